package classify

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// This file validates the command names in a task's allow list. Such a name is a [Verb]:
// a command without its parameters. Only commands of the class [Change] can be allowed.

// bareVerbPattern matches a command without parameters: "BACKUP CFSTRUCT", "CHGJRN".
var bareVerbPattern = regexp.MustCompile(`^[A-Z][A-Z0-9]*(?: [A-Z][A-Z0-9]*)?$`)

// ChangeVerbs returns the sorted verbs of all [Change] commands. No two languages share a
// verb, so the verb alone identifies the command.
func ChangeVerbs() []Verb {
	var verbs []Verb
	for verb, objects := range mqscChanges {
		for _, object := range objects {
			if pair := verb + " " + object; mqscRefused[pair] == "" && !slices.Contains(mqscOperatorOnly, pair) {
				verbs = append(verbs, Verb(pair))
			}
		}
	}
	for name := range maps.Keys(clChanges) {
		verbs = append(verbs, Verb(name))
	}
	for _, name := range controlChanges {
		verbs = append(verbs, Verb(name))
	}
	slices.Sort(verbs)
	return slices.Compact(verbs)
}

// ChangeVerb converts a command name in a policy to the verb that [Classify] returns for
// it. It ignores case and expands MQSC abbreviations: "alt ql" becomes ALTER QLOCAL. The
// name must not include parameters, which are checked each time the command is sent. It
// returns an error if the name is not a change that a task can allow.
func ChangeVerb(name string) (Verb, error) {
	folded := Fold(name)
	if !bareVerbPattern.MatchString(folded) {
		return "", notBareVerbError(name)
	}
	for _, verb := range []Verb{Verb(folded), expandMQSCVerb(folded)} {
		if slices.Contains(ChangeVerbs(), verb) {
			return verb, nil
		}
		if err := checkAllowable(verb); err != nil {
			return "", err
		}
	}
	if slices.Contains(mqscVerbs, expandVerb(folded)) {
		return "", fmt.Errorf("%s has no object; name it too, as in BACKUP CFSTRUCT", folded)
	}
	return "", fmt.Errorf("%s is not on the allow-list", folded)
}

// expandMQSCVerb expands an abbreviated MQSC verb and object, such as ALT QL.
func expandMQSCVerb(folded string) Verb {
	verb, object, _ := strings.Cut(folded, " ")
	command := mqsc.Command{Verb: verb, Params: []mqsc.Param{{Keyword: object}}}
	expandAbbreviations(&command)
	return Verb(command.Verb + " " + command.Object())
}

// notBareVerbError returns the error for a name that has parameters or a path. If the
// command can never be allowed, the error says that instead, so that the user does not
// try other spellings.
func notBareVerbError(name string) error {
	if err := checkNotDestructive(name, mq.MQSC, mq.CL, mq.CTL, mq.MVS, mq.Job); err != nil {
		return err
	}
	if controlName(name) != name {
		return fmt.Errorf("%q: name a control command without its directory or "+
			"extension, as in rcdmqimg; the connection supplies the path", name)
	}
	return fmt.Errorf("%q: name the command alone, without parameters, as in BACKUP CFSTRUCT or CHGJRN", name)
}

// checkAllowable returns an error if verb is a known command that a task cannot allow.
func checkAllowable(verb Verb) error {
	word := string(verb)
	if err := checkNotDestructive(word, mq.MQSC, mq.MVS, mq.Job); err != nil {
		return err
	}
	class, _, err := Classify(mq.MQSC, word)
	switch {
	case verb == "SET LOG", slices.Contains(clRelease, word), len(clReleaseOptions[word]) > 0 && len(clChanges[word]) == 0, word == "DELETE":
		return forbiddenError(verb, Release)
	case slices.Contains(clOperatorOnly, word), slices.Contains(controlOperatorOnly, word):
		return forbiddenError(verb, Never)
	case class == Display, slices.Contains(clDisplays, word), slices.Contains(clPanels, word), slices.Contains(controlDisplays, word):
		return fmt.Errorf("%s changes nothing, so a plugin needs no permission for it", verb)
	case slices.Contains(clWrappers, word), slices.Contains(controlWrappers, word):
		return fmt.Errorf("%s runs another command, which cannot be checked, so it is always refused", verb)
	case slices.Contains(controlFileCommands, word):
		return fmt.Errorf("%s operates on files; log segments can be removed only by a delete action", verb)
	case clRefused[word] != "":
		return fmt.Errorf("%s is always refused: %s", verb, clRefused[word])
	case mqscRefused[word] != "":
		return err // from Classify, with the reason
	}
	return nil
}

// checkNotDestructive returns an error if text has the class [Release] or [Never] in any
// of the languages.
func checkNotDestructive(text string, languages ...mq.Language) error {
	for _, language := range languages {
		if class, verb, _ := Classify(language, text); class == Release || class == Never {
			return forbiddenError(verb, class)
		}
	}
	return nil
}

// forbiddenError returns the error for a verb of the class [Release] or [Never].
func forbiddenError(verb Verb, class Class) error {
	if class == Release {
		return fmt.Errorf("%s releases log segments, which only a delete or mark-archived action may do", verb)
	}
	return errors.New(string(verb) + " is never run automatically; an operator must run it")
}
