package idcams

import "fmt"

// NameError reports an invalid data set name.
type NameError struct{ Name string }

// Error implements the error interface.
func (e *NameError) Error() string { return fmt.Sprintf("%.60q is not a valid data set name", e.Name) }

// Delete returns the one-line IDCAMS statement that deletes an archive log. The error is
// a [*NameError].
//
// NOPURGE protects a data set whose retention period has not ended. NONVSAM limits the
// statement to an ordinary (non-VSAM) data set, so that it cannot delete another kind of
// catalog entry with that name. NONVSAM is omitted if the data set is migrated, that is,
// moved to cheaper storage by DFSMShsm, because the data set would then be recalled
// before it is deleted (DFSMS Access Method Services Commands, DELETE).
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

// Quote returns a data set name in apostrophes, where no character has a special meaning.
// It rejects invalid names, including names with an apostrophe and generic (wildcard)
// names, which could match other data sets.
func Quote(name string) (string, error) {
	if !isDataSetName(name) {
		return "", &NameError{name}
	}
	return "'" + name + "'", nil
}

const maxNameLength = 44

// isDataSetName reports whether name consists of dot-separated qualifiers of up to 8
// characters and is at most 44 characters long (DFSMS Using Data Sets).
func isDataSetName(name string) bool {
	if len(name) > maxNameLength {
		return false
	}
	length := 0 // of the qualifier so far
	for _, c := range []byte(name) {
		switch {
		case c == '.' && length > 0:
			length = 0
		case length == 8:
			return false
		case 'A' <= c && c <= 'Z', length > 0 && ('0' <= c && c <= '9' || c == '-'), c == '@', c == '#', c == '$':
			length++
		default:
			return false
		}
	}
	return length > 0
}
