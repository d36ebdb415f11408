package classify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

func classifyMQSC(text string) (result, error) {
	command, err := ParseMQSC(text)
	if err != nil {
		return result{}, err
	}
	verb, object := command.Verb, command.Object()
	res := result{verb: Verb(strings.TrimSuffix(verb+" "+object, " "))}
	if !slices.Contains(mqscVerbs, verb) {
		return res, fmt.Errorf("the verb %s is not known", verb)
	}
	if object == "" {
		return res, fmt.Errorf("%s has no object", verb)
	}
	res.class, err = mqscClass(command)
	return res, err
}

// ParseMQSC parses one command and expands the synonyms of its verb and object:
// DIS Q(X) becomes DISPLAY QUEUE(X). It rejects a comment line inside a command,
// because some MQSC readers would take the rest for a second command.
func ParseMQSC(text string) (mqsc.Command, error) {
	command, err := mqsc.ParseCommand(text)
	if err != nil {
		return command, err
	}
	if hasInnerComment(text) {
		return command, errors.New("a comment line inside a command")
	}
	expandAbbreviations(&command)
	return command, nil
}

// expandAbbreviations rewrites the verb and object of a command in full.
func expandAbbreviations(command *mqsc.Command) {
	command.Verb = mqscVerb(command.Verb)
	if len(command.Params) > 0 {
		first := &command.Params[0]
		if full, ok := mqscSynonyms[first.Keyword]; ok {
			first.Keyword = full
		}
	}
}

func hasInnerComment(text string) bool {
	begun := false
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.TrimLeft(line, " \t\r")
		if begun && strings.HasPrefix(line, "*") {
			return true
		}
		begun = begun || line != "" && !strings.HasPrefix(line, "*")
	}
	return false
}

// mqscVerb expands word if it is an unambiguous abbreviation of at least three letters,
// and otherwise returns it unchanged.
func mqscVerb(word string) string {
	if word == "REV" { // the documented synonym of RVERIFY
		return "RVERIFY"
	}
	match := ""
	for _, verb := range mqscVerbs {
		if len(word) < 3 || !strings.HasPrefix(verb, word) {
			continue
		}
		if match != "" {
			return word
		}
		match = verb
	}
	if match == "" {
		return word
	}
	return match
}

// mqscClass classifies an MQSC command. The classes [Never] and [Release] must be checked
// before the allowed changes.
func mqscClass(command mqsc.Command) (Class, error) {
	verb, object := command.Verb, command.Object()
	has := func(keyword string) bool { _, ok := command.Get(keyword); return ok }
	pair := verb + " " + object
	switch {
	case verb == "DISPLAY":
		return Display, nil
	case verb == "RECOVER", slices.Contains(mqscNever, pair), hasValue(command, "TYPE", "ARCHLOG"), has("ARCHLOG"):
		return Never, nil
	case (pair == "SUSPEND QMGR" || pair == "RESUME QMGR") && has("LOG"):
		return Never, nil
	case pair == "SET LOG" && has("ARCHIVED"):
		return Release, nil
	case pair == "RESET QMGR" && !hasAllowedResetType(command):
		return Unknown, errors.New("RESET QMGR with a missing or unsupported TYPE")
	}
	if why, ok := mqscRefused[pair]; ok {
		return Unknown, fmt.Errorf("%s: %s", pair, why)
	}
	for _, keyword := range []string{"RECOVER", "IMGRCOVQ", "IMGRCOVO"} {
		if hasValue(command, keyword, "NO") {
			return Unknown, fmt.Errorf("%s %s(NO) disables recovery", pair, keyword)
		}
	}
	if slices.Contains(mqscChanges[verb], object) {
		return Change, nil
	}
	return Unknown, fmt.Errorf("%s is not on the allow-list", pair)
}

// hasAllowedResetType reports whether RESET QMGR has exactly one TYPE and it is allowed.
func hasAllowedResetType(command mqsc.Command) bool {
	count := 0
	for _, param := range command.Params {
		if param.Keyword != "TYPE" {
			continue
		}
		if len(param.Values) != 1 || !slices.Contains(mqscResetTypes, param.Values[0]) {
			return false
		}
		count++
	}
	return count == 1
}

// hasValue reports whether any parameter with the keyword has the value, ignoring case.
func hasValue(command mqsc.Command, keyword, value string) bool {
	for _, param := range command.Params {
		if param.Keyword == keyword && slices.ContainsFunc(param.Values, func(v string) bool { return strings.EqualFold(v, value) }) {
			return true
		}
	}
	return false
}
