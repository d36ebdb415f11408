package ledger

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// InputError reports an invalid value in what an operator asked to record.
type InputError struct{ error }

const maxFieldBytes = 1000

// Values for the required parameter of validateField.
const (
	requiredField = true
	optionalField = false
)

// validateField checks that text, the value of the named field, is a single line of
// printable UTF-8. Such values are shown on terminals and written to transcripts.
func validateField(name, text string, required bool) error {
	switch {
	case required && strings.TrimSpace(text) == "":
		return fmt.Errorf("%s is missing", name)
	case len(text) > maxFieldBytes:
		return fmt.Errorf("%s has %d bytes, more than %d", name, len(text), maxFieldBytes)
	case !utf8.ValidString(text):
		return fmt.Errorf("%s is not UTF-8", name)
	case strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%s: %q contains a line break or unprintable characters", name, text)
	}
	return nil
}

// validateSegmentName checks the library and segment of a hold or note. Among other names
// it rejects "-" and "NULL", because the parser of query responses treats them as empty
// cells. A hold on such a segment would appear to have no segment, and so apply to the
// whole target.
func validateSegmentName(library, segment string) error {
	for field, name := range map[string]string{"library": library, "segment": segment} {
		if err := validateField(field, name, optionalField); err != nil {
			return err
		}
		if name != strings.TrimSpace(name) || isEmptyCell(name) {
			return fmt.Errorf("%s: %q is not a valid name", field, name)
		}
	}
	if library != "" && segment == "" {
		return errors.New("a library requires a segment")
	}
	return nil
}

func isEmptyCell(text string) bool { return text == "-" || strings.EqualFold(text, "NULL") }

// splitSegmentName splits a segment of the form LIBRARY/SEGMENT if library is empty.
func splitSegmentName(library, segment string) (string, string) {
	library = strings.TrimSpace(library)
	segment = strings.TrimSpace(segment)
	if before, after, ok := strings.Cut(segment, "/"); ok && library == "" {
		return before, after
	}
	return library, segment
}
