package classify

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// Fold normalizes text for comparison: it trims and collapses white space and converts
// a-z to upper case, inside quotes too.
func Fold(text string) string { return asciiUpper(strings.Join(strings.Fields(text), " ")) }

// Canonical returns a form that is equal for equivalent spellings of a query. It applies
// [Fold] and, for MQSC, expands synonyms and drops a redundant ALL. For example, "dis
// cfstatus(*) all" and "DISPLAY CFSTATUS(*)" have the same form.
func Canonical(language mq.Language, text string) string {
	if language != mq.MQSC {
		return Fold(text)
	}
	command, err := ParseMQSC(text)
	if err != nil {
		return Fold(text)
	}
	if slices.Contains(allByDefault, command.Object()) && command.Name() != "" {
		command.Params = slices.DeleteFunc(command.Params, func(p mqsc.Param) bool { return p.Keyword == "ALL" })
	}
	return Fold(command.String())
}

// allByDefault lists the objects for which DISPLAY shows all attributes by default.
var allByDefault = []string{"CFSTATUS", "SMDS", "SMDSCONN"}

// VerbObject reduces a command to its verb and object. It is used to replay a transcript
// (a recorded session): a response that was recorded for only a verb and object (see
// [IsVerbObject]) answers every query with the same verb and object. The result is, by
// language:
//
//   - MQSC: the full verb and object type, and TYPE unless it is the default: DISPLAY
//     QMSTATUS, DISPLAY CFSTATUS TYPE(BACKUP)
//   - SQL, DB2: the table or view with its schema, as in QSYS2.JOURNAL_INFO
//   - CL (IBM i), CTL (MQ control commands), IDCAMS (z/OS): the command name
//   - MVS (z/OS console): the verb and its first operand, as in DISPLAY XCF
//
// It returns "" for other languages and for text that cannot be parsed.
func VerbObject(language mq.Language, text string) string {
	switch language {
	case mq.MQSC:
		form, _ := mqscVerbObject(text)
		return form
	case mq.SQL, mq.DB2:
		service, _, err := ParseService(text)
		if err != nil {
			return ""
		}
		return withSchema(language, service)
	case mq.CL, mq.CTL, mq.IDCAMS, mq.MVS:
		result, _ := classifyByLanguage(language, text) // a refused command still has a verb
		return string(result.verb)
	default:
		return ""
	}
}

// IsVerbObject reports whether text consists of only a verb and object. DIS QMSTATUS
// does; DISPLAY QMSTATUS ALL and DISPLAY QUEUE(A) do not.
func IsVerbObject(language mq.Language, text string) bool {
	switch language {
	case mq.MQSC:
		_, isBare := mqscVerbObject(text)
		return isBare
	case mq.SQL, mq.DB2:
		_, conditions, err := ParseService(text)
		return err == nil && len(conditions) == 0
	case mq.CL, mq.CTL, mq.IDCAMS:
		return VerbObject(language, text) != "" && len(strings.Fields(text)) == 1
	case mq.MVS:
		words := strings.Fields(text)
		return VerbObject(language, text) != "" && len(words) == 2 && asciiUpper(words[1]) == strings.TrimPrefix(VerbObject(language, text), "DISPLAY ")
	default:
		return false
	}
}

// defaultTypes maps an object to the default TYPE of its DISPLAY command.
var defaultTypes = map[string]string{"QMSTATUS": "QMGR", "QSTATUS": "QUEUE", "CFSTATUS": "SUMMARY", "CONN": "CONN"}

// mqscVerbObject returns the verb and object of an MQSC command. isBare is true if the
// command has no other parameters than TYPE, and no object name.
func mqscVerbObject(text string) (form string, isBare bool) {
	command, err := ParseMQSC(text)
	if err != nil || len(command.Params) == 0 || !slices.Contains(mqscVerbs, command.Verb) {
		return "", false
	}
	form = command.Verb + " " + command.Object()
	isBare = command.Params[0].Values == nil
	for _, param := range command.Params[1:] {
		if param.Keyword != "TYPE" || len(param.Values) != 1 {
			isBare = false
			continue
		}
		if kind := asciiUpper(param.Values[0]); kind != defaultTypes[command.Object()] {
			form += " " + mqsc.Param{Keyword: "TYPE", Values: []string{kind}}.String()
		}
	}
	return form, isBare
}
