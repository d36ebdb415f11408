package classify

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// bareVerbPattern matches a command without parameters: "BACKUP CFSTRUCT", "CHGJRN".
var bareVerbPattern = lazyregexp.New(`^[A-Z][A-Z0-9]*(?: [A-Z][A-Z0-9]*)?$`)

// ChangeVerbs returns the sorted verbs of all [Change] commands. No two languages share a
// verb, so the verb alone identifies the command.
func ChangeVerbs() []Verb {
	var verbs []Verb
	// An MQSC verb has two words, an action and an object type, as in BACKUP CFSTRUCT.
	for action, objects := range mqscChanges {
		for _, object := range objects {
			if command := action + " " + object; mqscRefused[command] == "" && !slices.Contains(mqscOperatorOnly, command) {
				verbs = append(verbs, Verb(command))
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
//
// Only commands of the class [Change] can be allowed. [Release] and [Never] cannot, and
// [Display] needs no permission.
func ChangeVerb(name string) (Verb, error) {
	// Fold converts to upper case and collapses blanks.
	normalized := Fold(name)
	if !bareVerbPattern.MatchString(normalized) {
		return "", notBareVerbError(name)
	}
	for _, verb := range []Verb{Verb(normalized), expandMQSCVerb(normalized)} {
		if slices.Contains(ChangeVerbs(), verb) {
			return verb, nil
		}
		if err := checkNotForbidden(verb); err != nil {
			return "", err
		}
	}
	if slices.Contains(mqscVerbs, expandVerb(normalized)) { // only the first word, such as BACKUP
		return "", fmt.Errorf("%s has no object; name it too, as in BACKUP CFSTRUCT", normalized)
	}
	return "", fmt.Errorf("%s is not on the allow-list", normalized)
}

// expandMQSCVerb expands an abbreviated MQSC command name: ALT QL becomes ALTER QLOCAL.
func expandMQSCVerb(normalized string) Verb {
	verb, object, _ := strings.Cut(normalized, " ")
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
	if controlName(name) != name { // controlName strips a directory and an extension such as .EXE
		return fmt.Errorf("%q: name a control command without its directory or "+
			"extension, as in rcdmqimg; the connection supplies the path", name)
	}
	return fmt.Errorf("%q: name the command alone, without parameters, as in BACKUP CFSTRUCT or CHGJRN", name)
}

// checkNotForbidden returns an error that explains why a task cannot allow verb, if it is
// a known command outside the class [Change]. It returns nil for any other verb,
// including an unknown one.
func checkNotForbidden(verb Verb) error {
	name := string(verb)
	if err := checkNotDestructive(name, mq.MQSC, mq.MVS, mq.Job); err != nil {
		return err
	}
	class, _, err := Classify(mq.MQSC, name)
	// Some commands release log segments only with certain parameters, so Classify cannot
	// recognize them by name. They are forbidden, except for IBM i commands that also have
	// a harmless use, which is listed in clChanges.
	releasesWithParameters := verb == "SET LOG" || name == "DELETE" || len(clReleaseOptions[name]) > 0 && len(clChanges[name]) == 0
	switch {
	case releasesWithParameters, slices.Contains(clRelease, name):
		return forbiddenError(verb, Release)
	case slices.Contains(clOperatorOnly, name), slices.Contains(controlOperatorOnly, name):
		return forbiddenError(verb, Never)
	case class == Display, slices.Contains(clDisplays, name), slices.Contains(clPanels, name), slices.Contains(controlDisplays, name):
		return fmt.Errorf("%s changes nothing, so a plugin needs no permission for it", verb)
	case slices.Contains(clWrappers, name), slices.Contains(controlWrappers, name):
		return fmt.Errorf("%s runs another command, which cannot be checked, so it is always refused", verb)
	case slices.Contains(controlFileCommands, name):
		return fmt.Errorf("%s operates on files; log segments can be removed only by a delete action", verb)
	case clRefused[name] != "":
		return fmt.Errorf("%s is always refused: %s", verb, clRefused[name])
	case mqscRefused[name] != "":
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
