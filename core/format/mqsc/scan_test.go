package mqsc

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The functions in scan.go are handwritten equivalents of these regular expressions.
var (
	// For findMessageID: AMQ8409I or CSQM201I, possibly after a time and a job ID.
	messageIDPattern = regexp.MustCompile(`^[^a-z()'"]{0,64}?\b(AMQ[0-9]{4}[A-Z]?|CSQ[A-Z0-9][0-9]{3}[A-Z])(?::|[ \t]|$)`)
	// For showsObject: the ID of a message that introduces an object, such as CSQM201I.
	showsObjectPattern = regexp.MustCompile(`^(AMQ[0-9]{4}I?|CSQM[24][0-9]{2}I)$`)
	// For repeatsCommand: the ID of a message that is followed by command text.
	commandTextPattern = regexp.MustCompile(`^AMQ84(05|06|27)`)
	// For isSystemMessage: any z/OS message ID, such as *IXC585E.
	systemMessagePattern = regexp.MustCompile(`^[ ]*[*@]?[A-Z]{3,4}[A-Z0-9]{1,2}[0-9]{3,4}[A-Z]\b`)
	// For withoutConnectID: the number that links the lines of a console message, such
	// as 284 in "IXC360I 284".
	connectIDPattern = regexp.MustCompile(` +[0-9]{3}$`)
	// For isEndDetails: a line such as END CFSTATUS DETAILS.
	endDetailsPattern = regexp.MustCompile(`^[^a-z()'"]*\bEND [A-Z0-9 ]*DETAILS[ \t\f\r]*$`)
	// For commandPrefix: a first word, such as !QMA1, that identifies a queue manager.
	prefixPattern = regexp.MustCompile("^([!-/:-@\\[-`{-~]?[A-Z0-9@#$!-/:-@]{0,7})(?: |$)")
	// For commandPrefix: a program module (CSECT), such as CSQMDRTC, which is no prefix.
	csectPattern = regexp.MustCompile(`^CSQ[A-Z0-9]{5}$`)
)

// prefixByPattern is the equivalent of commandPrefix.
func prefixByPattern(text string) string {
	parts := prefixPattern.FindStringSubmatch(text)
	if parts == nil || csectPattern.MatchString(parts[1]) || strings.ContainsAny(parts[1], "='()") {
		return ""
	}
	return parts[1]
}

// checkAgainstPatterns checks that each function in scan.go gives the same result for
// line as its regular expression.
func checkAgainstPatterns(t interface {
	Helper()
	Errorf(format string, args ...any)
}, line string,
) {
	t.Helper()
	from, to, ok := findMessageID(line)
	match := messageIDPattern.FindStringSubmatchIndex(line)
	if ok != (match != nil) || ok && (match[2] != from || match[3] != to) {
		t.Errorf("message ID in %q: got %d to %d, %t; want %v", line, from, to, ok, match)
	}
	if match != nil {
		id := line[match[2]:match[3]]
		if got, want := showsObject(id), showsObjectPattern.MatchString(id); got != want {
			t.Errorf("%s shows an object: got %t, want %t", id, got, want)
		}
		if got, want := repeatsCommand(id), commandTextPattern.MatchString(id); got != want {
			t.Errorf("%s repeats a command: got %t, want %t", id, got, want)
		}
	}
	if got, want := isSystemMessage(line), systemMessagePattern.MatchString(line); got != want {
		t.Errorf("%q is a message: got %t, want %t", line, got, want)
	}
	if got, want := withoutConnectID(line), connectIDPattern.ReplaceAllString(line, ""); got != want {
		t.Errorf("%q without connect id: got %q, want %q", line, got, want)
	}
	if got, want := isEndDetails(line), endDetailsPattern.MatchString(line); got != want {
		t.Errorf("%q ends an object: got %t, want %t", line, got, want)
	}
	if got, want := commandPrefix(line), prefixByPattern(line); got != want {
		t.Errorf("prefix of %q: got %q, want %q", line, got, want)
	}
	if isEcho(line) != echoedCommand.MatchString(line) {
		t.Errorf("isEcho(%q) = %t, but echoedCommand gives the opposite", line, isEcho(line))
	}
	if consolePrefix.FindString(line) != "" && !mayHaveConsolePrefix(line) {
		t.Errorf("mayHaveConsolePrefix(%q) = false, but the line has a prefix", line)
	}
}

// sampleLines are typical lines and edge cases. The two lines that start with É test the
// limit on the number of characters (not bytes) before a message ID, maxIDPrefix: the
// first exceeds it by one, and the second just meets it.
var sampleLines = []string{
	"", " ", "CSQM201I !QMA1 CSQMDRTC DIS SMDSCONN DETAILS 284", "AMQ8409I: Display Queue details.", "AMQ8409", "AMQ8405I: Syntax error", "AMQ84091",
	"END SMDSCONN DETAILS", "END DETAILS  ", "END CFSTATUS DETAILS\v", "BEND A DETAILS", "END END A DETAILS", " 14.02.01 STC00123  CSQY000I +CSQ1 text", "(CSQM201I", "xCSQM201I CSQM201I",
	"IXC360I 284", "*IXC585E STRUCTURE", "ABCD12345A", "ABCDE12345A", "ABC1123A", "ABC1123AB", "ABCD1A1234Z",
	"!QMA1 CSQN", "_MQ12345 A", "CSQNRQST x", "ABCDEFGH x", "=A x", strings.Repeat("É", 64) + " CSQM201I", strings.Repeat("É", 63) + " CSQM201I",
	"   1 : DISPLAY", "  : x", "  :", "NR 0000000 12:00:00 X", "A 1 ", "AB\t12.00 X",
}

func TestScanMatchesPatterns(t *testing.T) {
	for _, line := range sampleLines {
		checkAgainstPatterns(t, line)
	}
	for _, text := range []string{runmqscResponse, consoleResponse, scopedResponse, logReport, utilityListing} {
		for line := range strings.SplitSeq(text, "\n") {
			checkAgainstPatterns(t, line)
		}
	}
	part := rapid.SampledFrom([]string{
		"CSQ", "AMQ", "M", "2", "201", "8409", "84", "05", "I", "E", ":", " ", "  ", "\t", "(", ")", "a", "É", "_", "END ", "DETAILS", "DIS", "284", "!", "@", "#", "=", "*", "QM", "IXC", "12.00.01", "\r", "\v", "-",
	})
	rapid.Check(t, func(t *rapid.T) {
		checkAgainstPatterns(t, strings.Join(rapid.SliceOfN(part, 0, 12).Draw(t, "parts"), ""))
	})
}

func FuzzScan(f *testing.F) {
	for _, line := range sampleLines {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		if !strings.Contains(line, "\n") {
			checkAgainstPatterns(t, strings.ToValidUTF8(line, "\uFFFD"))
		}
	})
}
