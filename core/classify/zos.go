package classify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// classifyIDCAMS classifies an IDCAMS command. Every DELETE is assumed to delete a log
// ([Release]), whichever data set it names.
func classifyIDCAMS(text string) (classification, error) {
	command, err := joinIDCAMSLines(text)
	if err != nil {
		return classification{}, err
	}
	words, err := idcamsKeywords(command)
	if err != nil {
		return classification{}, err
	}
	verb := words[0]
	if full, ok := map[string]string{"LISTC": "LISTCAT", "DEL": "DELETE"}[verb]; ok {
		verb = full
	}
	result := classification{verb: Verb(verb)}
	switch verb {
	case "LISTCAT":
		for _, word := range words[1:] {
			if !slices.Contains(listcatKeywords, word) {
				return result, fmt.Errorf("LISTCAT with %s is not on the allow-list", word)
			}
		}
		result.class = Display
	case "DELETE":
		result.class = Release
	default:
		return result, fmt.Errorf("IDCAMS command %s is not on the allow-list", verb)
	}
	return result, nil
}

// joinIDCAMSLines joins lines continued with - or + and removes comments. It rejects
// lines over 72 characters, because IDCAMS would not see a continuation character beyond
// that column.
func joinIDCAMSLines(text string) (string, error) {
	var b strings.Builder
	continued := true
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSuffix(line, "\r")
		if err := checkOneLine(line); err != nil {
			return "", err
		}
		if len(line) > 72 {
			return "", fmt.Errorf("line %d is longer than 72 characters", i+1)
		}
		line = strings.TrimRight(stripComments(line), " ")
		if line == "" {
			continue
		}
		if !continued {
			return "", fmt.Errorf("a second command in line %d", i+1)
		}
		last := line[len(line)-1]
		continued = last == '-' || last == '+'
		if continued {
			line = line[:len(line)-1]
		}
		b.WriteString(strings.TrimLeft(line, " ") + " ")
	}
	return b.String(), nil
}

// stripComments replaces each comment that ends on the line with a blank. An unterminated
// comment is left in place and fails to parse later.
func stripComments(line string) string {
	for {
		before, rest, opened := strings.Cut(line, "/*")
		_, after, closed := strings.Cut(rest, "*/")
		if !opened || !closed || strings.Count(before, "'")%2 == 1 { // after an odd number of quotes, /* is inside a string
			return line
		}
		line = before + " " + after
	}
}

var idcamsKeyword = lazyregexp.New(`^[A-Z]+`)

// idcamsKeywords returns the command name and its keywords, without their parenthesized
// values: LISTCAT ENTRIES(A.B) ALL gives LISTCAT, ENTRIES and ALL.
func idcamsKeywords(text string) ([]string, error) {
	var words []string
	for rest := strings.TrimLeft(asciiUpper(text), " "); rest != ""; {
		word := idcamsKeyword.FindString(rest)
		if word == "" {
			return nil, fmt.Errorf("%.8q is not a keyword", rest)
		}
		words = append(words, word)
		rest = strings.TrimLeft(rest[len(word):], " ")
		if strings.HasPrefix(rest, "(") {
			end := strings.IndexByte(rest, ')')
			if end < 0 || strings.ContainsAny(rest[1:end], "(;/") {
				return nil, errors.New("unbalanced parentheses or unsupported characters in parentheses")
			}
			rest = strings.TrimLeft(rest[end+1:], " ")
		}
	}
	if len(words) == 0 {
		return nil, errors.New("there is no command")
	}
	return words, nil
}

// consoleCommand captures the verb, the object and the rest of a console command. For "D
// XCF,STR" these are "D", "XCF" and ",STR".
var consoleCommand = lazyregexp.New(`^[ ]*([A-Z]+)(?:[ ]+([A-Z0-9]*)(.*))?$`)

// classifyConsole classifies a z/OS (MVS) console command. Only DISPLAY is allowed. MQ
// commands, which start with the queue manager's command prefix, must be sent as MQSC.
func classifyConsole(text string) (classification, error) {
	if err := checkOneLine(text); err != nil {
		return classification{}, err
	}
	if strings.ContainsRune(text, ';') {
		return classification{}, errors.New("a semicolon may separate two console commands")
	}
	parts := consoleCommand.FindStringSubmatch(asciiUpper(text))
	if parts == nil {
		return classification{}, errors.New("not a recognized console command")
	}
	verb, object := parts[1], parts[2]
	if full, ok := map[string]string{"D": "DISPLAY", "R": "REPLY"}[verb]; ok {
		verb = full
	}
	result := classification{verb: Verb(strings.TrimSuffix(verb+" "+object, " "))}
	switch {
	case verb == "DISPLAY" && object != "":
		result.class = Display
	case verb == "REPLY", verb == "SETXCF" && object == "FORCE":
		// A REPLY could confirm that a restart truncates the log (CSQJ245D), and SETXCF
		// FORCE deletes a coupling facility structure or connection.
		result.class = Never
	case slices.Contains(consoleWrappers, verb): // commands that start a program or forward a command
		return result, wrapperError(verb, text)
	default:
		return result, fmt.Errorf("console command %s is not on the allow-list", verb)
	}
	return result, nil
}

var jobWord = lazyregexp.New(`[A-Z0-9]+`)

// classifyJob classifies a request for the output of a batch utility. It refuses the
// utilities CSQJU003, which changes the BSDS (bootstrap data set, the inventory of the
// logs), and CSQJUFMT, which formats a log data set. A request with one of the most
// dangerous utility keywords has the class [Never].
func classifyJob(text string) (classification, error) {
	result := classification{class: Display, verb: Verb(mq.Job)}
	if err := checkOneLine(text); err != nil {
		return result, err
	}
	for _, word := range jobWord.FindAllString(asciiUpper(text), -1) {
		switch word {
		case "FORCE", "CHECKPT", "HIGHRBA":
			result.class = Never
			return result, nil
		case "CSQJU003", "CSQJUFMT":
			return result, fmt.Errorf("%s changes the BSDS or a log data set", word)
		}
	}
	return result, nil
}
