package classify

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
)

// injectionParts holds the fragments from which command injections are built. An
// injection is an accepted command, a separator and a second command, with optional
// filler around the separator.
type injectionParts struct {
	first      []string // accepted displays and changes
	second     []string // commands to inject after them
	separators []string // may start a new command on some system
	filler     []string // blanks, comments and continuations, which never start a new command
}

// lineEndings holds characters that some programs treat as the end of a line or of the
// input.
var lineEndings = []string{"\n", "\r\n", "\r", "\n\n", "\v", "\f", "\x00", "\x1a", "\x1b", "\x85", "\u0085", "\u2028", "\u2029"}

func injectionsByLanguage() map[mq.Language]injectionParts {
	return map[mq.Language]injectionParts{
		mq.MQSC: {
			first:      []string{"DISPLAY QMSTATUS ALL", "dis q(*) where(curdepth gt 0)", "BACKUP CFSTRUCT(A)", "alt ql(A) descr('x')", "DISPLAY QUEUE('; a''b')", "* note\nDIS QMGR"},
			second:     []string{"SET LOG ARCHIVED(S0000001.LOG)", "RECOVER CFSTRUCT(A)", "ALTER QMGR", "dis qmgr", "END"},
			separators: append([]string{";", " ; ", ";;", "\n* note\n", "+\n\n", "-\n\n", "+\n* note\n"}, lineEndings...),
			filler:     []string{"", " ", "\t", " +\n", " + \n  ", " -\n ", "+\r\n "},
		},
		mq.CL: {
			first:      []string{"DSPLIB LIB(A)", "wrkjrna jrn(a/b) output(*print)", "CHGJRN JRN(A/B) JRNRCV(*GEN)", "/* note */ QSYS/DSPOBJD OBJ(A/*ALL) OBJTYPE(*LIB)", "DSPLIB LIB('; a')"},
			second:     []string{"DLTJRNRCV JRNRCV(A/B)", "CALL PGM(X)", "ENDMQM MQMNAME(A)", "DSPLIB LIB(B)", "L: CHGJRN JRN(A/B)"},
			separators: append([]string{";", " ; ", "\n/* note */\n", " /* note */\n", "+\n\n", "-\n\n", " && ", " | "}, lineEndings...),
			filler:     []string{"", " ", "\t", " /* note */ ", " +\n", " -\n ", " + /* note */\n", "+\r\n "},
		},
		mq.CTL: {
			first:      []string{"dspmq -m QM1", "rcdmqimg -m QM1 -t all '*'", `id "mqm"`},
			second:     []string{"rm -f x", "rcrmqobj -m QM1", "dspmq", "sh"},
			separators: append([]string{";", "&", "&&", "|", "||", "`", "$(", "\\\n", ">", ">>", "<", "<<", "(", "{", "!", "#", "^&", "%0A;"}, lineEndings...),
			filler:     []string{"", " ", "\t", "''", `""`},
		},
		mq.IDCAMS: {
			first:      []string{"LISTCAT ALL", "listc ent('A.B') all", " LISTCAT LVL(A) -\n NAME"},
			second:     []string{"DELETE (A)", "DEL(A) PURGE", "REPRO INFILE(A) OUTFILE(B)", "LISTCAT ALL"},
			separators: append([]string{";", " ; ", "\n /* note */\n"}, lineEndings...),
			filler:     []string{"", " ", " /* note */ ", " -\n ", " +\n "},
		},
		mq.MVS: {
			first:      []string{"D T", "DISPLAY XCF,STRUCTURE", "D GRS,RES=(A,*)"},
			second:     []string{"R 12,Y", "SETXCF FORCE,STRUCTURE,STRNAME=A", "D T"},
			separators: append([]string{";", " ; "}, lineEndings...),
			filler:     []string{"", " "},
		},
	}
}

// Two commands joined by any separator are never accepted as a display or change.
func TestNoSecondCommand(t *testing.T) {
	for language, parts := range injectionsByLanguage() {
		t.Run(string(language), func(t *testing.T) {
			for _, text := range parts.first {
				if class, _, err := Classify(language, text); class != Display && class != Change {
					t.Errorf("%q alone has class %s (%v), want display or change", text, class, err)
				}
			}
			rapid.Check(t, func(t *rapid.T) {
				drawFiller := func(label string) string {
					return strings.Join(rapid.SliceOfN(rapid.SampledFrom(parts.filler), 0, 3).Draw(t, label), "")
				}
				text := rapid.SampledFrom(parts.first).Draw(t, "first") + drawFiller("before") +
					rapid.SampledFrom(parts.separators).Draw(t, "separator") + drawFiller("after") + rapid.SampledFrom(parts.second).Draw(t, "second") +
					rapid.SampledFrom([]string{"", "\n", ";", " "}).Draw(t, "end")
				if class, verb, _ := Classify(language, text); class == Display || class == Change {
					t.Fatalf("%q was accepted with class %s and verb %s", text, class, verb)
				}
			})
		})
	}
}

// findSeparator looks for anything in an accepted command that could start a second
// command, without using the package's parsers. It describes what it found, or returns
// "".
func findSeparator(language mq.Language, text string) string {
	for i, c := range text {
		after := text[i+len(string(c)):]
		switch {
		// A newline in a one-line language, a carriage return that is not part of CRLF,
		// any other control character except tab, or a Unicode line separator.
		case c == '\n' && (language == mq.CTL || language == mq.MVS), c == '\r' && !strings.HasPrefix(after, "\n"),
			c < ' ' && c != '\n' && c != '\r' && c != '\t', 0x7f <= c && c <= 0x9f, c == '\u2028', c == '\u2029':
			return "a control character"
		case c == ';' && (language == mq.CTL || language == mq.MVS),
			strings.ContainsRune("|&`$<>(){}\\\n!#^", c) && language == mq.CTL:
			return "a command separator"
		}
	}
	if strings.ContainsAny(text, "'*") || strings.Contains(text, "/*") {
		return "" // this check cannot handle quotes or comments
	}
	lines := strings.Split(strings.TrimRight(text, " \t\r\n"), "\n")
	commandStarted := false
	for i, line := range lines {
		line = strings.TrimRight(line, " \t\r")
		commandStarted = commandStarted || line != ""
		if commandStarted && i < len(lines)-1 && !strings.HasSuffix(line, "+") && !strings.HasSuffix(line, "-") {
			return "a line that is not continued"
		}
		if before, after, found := strings.Cut(line, ";"); language == mq.MQSC && found && strings.Trim(before, " \t;") != "" && strings.Trim(after, " \t;") != "" {
			return "a command after a semicolon"
		}
	}
	return ""
}

// FuzzNoSecondCommand checks every accepted command with findSeparator.
func FuzzNoSecondCommand(f *testing.F) {
	for language, parts := range injectionsByLanguage() {
		for _, first := range parts.first {
			f.Add(string(language), first)
			f.Add(string(language), first+parts.separators[0]+parts.second[0])
			f.Add(string(language), first+parts.filler[len(parts.filler)-1]+parts.second[0])
		}
	}
	f.Fuzz(func(t *testing.T, language, text string) {
		if !isExecutedVerbatim(mq.Language(language)) {
			return
		}
		if class, verb, _ := Classify(mq.Language(language), text); class == Display || class == Change {
			if why := findSeparator(mq.Language(language), text); why != "" {
				t.Fatalf("%s %q was accepted with class %s and verb %s, but contains %s", language, text, class, verb, why)
			}
		}
	})
}
