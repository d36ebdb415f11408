package classify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// classifyMQSC classifies an MQSC command. The tables that it uses are in allowlist.go.
func classifyMQSC(text string) (classification, error) {
	command, err := ParseMQSC(text)
	if err != nil {
		return classification{}, err
	}
	verb, object := command.Verb, command.Object()
	result := classification{verb: Verb(strings.TrimSuffix(verb+" "+object, " "))}
	if !slices.Contains(mqscVerbs, verb) {
		return result, fmt.Errorf("the verb %s is not known", verb)
	}
	if object == "" {
		return result, fmt.Errorf("%s has no object", verb)
	}
	result.class, err = mqscClass(command)
	return result, err
}

// ParseMQSC parses one command and expands the synonyms of its verb and object: DIS Q(X)
// becomes DISPLAY QUEUE(X). It rejects a comment line inside a command, because some MQSC
// processors would treat the lines after the comment as a second command.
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
	command.Verb = expandVerb(command.Verb)
	if len(command.Params) > 0 {
		first := &command.Params[0]
		if full, ok := mqscSynonyms[first.Keyword]; ok {
			first.Keyword = full
		}
	}
}

// hasInnerComment reports whether a comment line follows the start of the command.
func hasInnerComment(text string) bool {
	commandStarted := false
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.TrimLeft(line, " \t\r")
		if commandStarted && strings.HasPrefix(line, "*") {
			return true
		}
		commandStarted = commandStarted || line != "" && !strings.HasPrefix(line, "*")
	}
	return false
}

// expandVerb expands word if it is an unambiguous abbreviation of at least three letters,
// and otherwise returns it unchanged.
func expandVerb(word string) string {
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

// mqscClass returns the class of a parsed MQSC command. The cases for the classes [Never]
// (only for an operator) and [Release] (lets MQ remove a log extent) must come before the
// lookup in mqscChanges, which ignores a command's parameters.
func mqscClass(command mqsc.Command) (Class, error) {
	verb, object := command.Verb, command.Object()
	has := func(keyword string) bool { _, ok := command.Get(keyword); return ok }
	verbObject := verb + " " + object
	switch {
	case verb == "DISPLAY":
		return Display, nil
	case verb == "RECOVER", slices.Contains(mqscOperatorOnly, verbObject), hasValue(command, "TYPE", "ARCHLOG"), has("ARCHLOG"): // TYPE(ARCHLOG) marks many extents as archived at once
		return Never, nil
	case (verbObject == "SUSPEND QMGR" || verbObject == "RESUME QMGR") && has("LOG"): // stops or resumes logging
		return Never, nil
	case verbObject == "SET LOG" && has("ARCHIVED"):
		return Release, nil
	case verbObject == "RESET QMGR" && !hasAllowedResetType(command):
		return Unknown, errors.New("RESET QMGR with a missing or unsupported TYPE")
	}
	if why, ok := mqscRefused[verbObject]; ok {
		return Unknown, fmt.Errorf("%s: %s", verbObject, why)
	}
	// These attributes enable the recovery of a z/OS structure (RECOVER) and the media
	// images of queues and other objects (IMGRCOVQ, IMGRCOVO).
	for _, keyword := range []string{"RECOVER", "IMGRCOVQ", "IMGRCOVO"} {
		if hasValue(command, keyword, "NO") {
			return Unknown, fmt.Errorf("%s %s(NO) disables recovery", verbObject, keyword)
		}
	}
	for _, param := range command.Params {
		if strings.HasSuffix(param.Keyword, "EXIT") || slices.Contains(mqscProgramKeywords, param.Keyword) {
			return Unknown, fmt.Errorf("%s with %s can make MQ run a program, which cannot be checked", verbObject, param.Keyword)
		}
	}
	if slices.Contains([]string{"CLEAR", "DELETE", "MOVE"}, verb) || verb == "DEFINE" && has("REPLACE") {
		if name, ok := systemObject(command); ok {
			return Unknown, fmt.Errorf("%s of %s: only an operator may empty, delete or replace a SYSTEM object", verbObject, name)
		}
	}
	if slices.Contains(mqscChanges[verb], object) {
		return Change, nil
	}
	return Unknown, fmt.Errorf("%s is not on the allow-list", verbObject)
}

// systemObject returns a name, or a generic name, by which the command acts on one of
// MQ's own objects.
func systemObject(command mqsc.Command) (string, bool) {
	const prefix = "SYSTEM."
	for i, param := range command.Params {
		if i > 0 && param.Keyword != "TOQLOCAL" && param.Keyword != "PROFILE" {
			continue
		}
		for _, value := range param.Values {
			name, _, isGeneric := strings.Cut(Fold(value), "*")
			if strings.HasPrefix(name, prefix) || isGeneric && strings.HasPrefix(prefix, name) {
				return value, true
			}
		}
	}
	return "", false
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
