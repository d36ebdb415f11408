package idcams

import (
	"fmt"
	"strings"
)

// NameError says that a text can't be a data set's name in a statement.
type NameError struct{ Name string }

// Error names it.
func (e *NameError) Error() string { return fmt.Sprintf("%.60q is no name of a data set", e.Name) }

// Delete writes the statement that deletes an archive log, on one line. It is of a
// data set that is not VSAM, and of nothing else by that name; NOPURGE leaves one whose
// retention has not ended. Of one that DFSMShsm has migrated the kind of entry is left
// out: with it the data set is recalled before it is deleted, without it DFSMShsm
// deletes it where it is (DFSMS Access Method Services Commands, DELETE). The error is
// a [*NameError].
func Delete(name string, migrated bool) (string, error) {
	quoted, err := Quote(name)
	switch {
	case err != nil:
		return "", err
	case migrated:
		return "DELETE " + quoted + " NOPURGE", nil
	}
	return "DELETE " + quoted + " NONVSAM NOPURGE", nil
}

// Quote gives the name of a data set as it stands in a statement. Within
// apostrophes no character of it means anything else; a name with one in it is
// none. So is a generic one: an asterisk would stand for more than was meant.
func Quote(name string) (string, error) {
	if !isName(name) {
		return "", &NameError{name}
	}
	return "'" + name + "'", nil
}

// The characters of a qualifier, and those that it can't begin with.
const (
	nameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ@#$0123456789-"
	notFirst       = "0123456789-"
	longestName    = 44
)

// isName tells whether a text is the name of a data set: qualifiers of up to
// eight characters with points between, 44 in all (DFSMS Using Data Sets).
func isName(name string) bool {
	if len(name) > longestName {
		return false
	}
	for qualifier := range strings.SplitSeq(name, ".") {
		if qualifier == "" || len(qualifier) > 8 || strings.Trim(qualifier, nameCharacters) != "" || strings.Contains(notFirst, qualifier[:1]) {
			return false
		}
	}
	return true
}
