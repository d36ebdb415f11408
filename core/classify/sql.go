package classify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// Condition is a COLUMN='value' filter of an SQL or DB2 query.
type Condition struct{ Column, Value string }

// ParseService parses an SQL or DB2 query: a service or table name with an optional
// schema, followed by COLUMN='value' conditions separated by blanks or AND. For example:
//
//	QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='QMORDERS' AND JOURNAL_NAME='AMQAJRN'
//
// A doubled quote in a value stands for one quote. Names are returned in upper case.
//
// The query is not an SQL statement, and text that starts like one is rejected. The
// connection builds the SELECT from the result.
func ParseService(text string) (service string, conditions []Condition, err error) {
	if err := checkOneLine(text); err != nil {
		return "", nil, err
	}
	scanner := serviceScanner{text}
	scanner.skipBlanks()
	service = scanner.scanName()
	if strings.HasPrefix(scanner.rest, ".") && service != "" {
		scanner.rest = scanner.rest[1:]
		name := scanner.scanName()
		if name == "" {
			return "", nil, errors.New("a schema without a service")
		}
		service += "." + name
	}
	switch {
	case service == "":
		return "", nil, errors.New("no service or table name")
	case slices.Contains(statementKeywords, service):
		return "", nil, fmt.Errorf("%s begins a statement; give only the name of a service", service)
	}
	for scanner.skipBlanks() && scanner.rest != "" {
		condition, err := scanner.scanCondition(len(conditions) > 0)
		if err != nil {
			return "", nil, fmt.Errorf("%s: %w", service, err)
		}
		conditions = append(conditions, condition)
	}
	if scanner.rest != "" {
		return "", nil, fmt.Errorf("%s: %.8q where a blank was expected", service, scanner.rest)
	}
	return service, conditions, nil
}

// statementKeywords lists the words that begin an SQL statement.
var statementKeywords = []string{
	"SELECT", "WITH", "VALUES", "CALL", "INSERT", "UPDATE", "DELETE", "MERGE", "TRUNCATE", "DROP", "CREATE", "ALTER", "RENAME", "SET",
	"LOCK", "GRANT", "REVOKE", "BEGIN", "COMMIT", "ROLLBACK", "DECLARE", "EXECUTE", "PREPARE", "COMMENT", "LABEL", "CL",
}

// serviceScanner holds the unparsed rest of a query.
type serviceScanner struct{ rest string }

// skipBlanks skips blanks and reports whether there were any.
func (s *serviceScanner) skipBlanks() bool {
	rest := strings.TrimLeft(s.rest, " ")
	skipped := len(rest) < len(s.rest)
	s.rest = rest
	return skipped
}

// scanName consumes an unquoted SQL name and returns it in upper case, or "" if there is
// none.
func (s *serviceScanner) scanName() string {
	end := 0
	for end < len(s.rest) {
		c := s.rest[end]
		isLetter := 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z'
		isDigitOrSymbol := '0' <= c && c <= '9' || c == '_' || c == '#' || c == '@' || c == '$'
		if !isLetter && (end == 0 || !isDigitOrSymbol) { // a name starts with a letter
			break
		}
		end++
	}
	name := asciiUpper(s.rest[:end])
	s.rest = s.rest[end:]
	return name
}

// scanCondition consumes COLUMN='value', preceded by an optional AND if allowAnd is set.
func (s *serviceScanner) scanCondition(allowAnd bool) (Condition, error) {
	column := s.scanName()
	if column == "AND" && allowAnd && s.skipBlanks() {
		column = s.scanName()
	}
	if column == "" {
		return Condition{}, fmt.Errorf("%.8q where a column was expected", s.rest)
	}
	s.skipBlanks()
	if !strings.HasPrefix(s.rest, "=") {
		return Condition{}, fmt.Errorf("missing = after column %s", column)
	}
	s.rest = s.rest[1:]
	s.skipBlanks()
	if !strings.HasPrefix(s.rest, "'") {
		return Condition{}, fmt.Errorf("the value of %s is not in quotes", column)
	}
	var value strings.Builder
	for text := s.rest[1:]; ; {
		part, after, closed := strings.Cut(text, "'")
		if !closed {
			return Condition{}, fmt.Errorf("the value of %s is not closed", column)
		}
		value.WriteString(part)
		if !strings.HasPrefix(after, "'") {
			s.rest = after
			return Condition{column, value.String()}, nil
		}
		value.WriteByte('\'')
		text = after[1:]
	}
}

// classifyService classifies an SQL or DB2 query as read-only (Display). It returns an
// error if the query is malformed or its service is not allowed.
func classifyService(language mq.Language, text string) (classification, error) {
	service, _, err := ParseService(text)
	if err != nil {
		return classification{}, err
	}
	service = withSchema(language, service)
	result := classification{Display, Verb(service)}
	schema, _, _ := strings.Cut(service, ".")
	switch {
	case !slices.Contains(allowedSchemas[language], schema):
		return result, fmt.Errorf("the schema %s is not one of %s", schema, strings.Join(allowedSchemas[language], ", "))
	case slices.Contains(forbiddenServices, service):
		return result, fmt.Errorf("%s has side effects or exposes message bodies", service)
	case strings.Contains(service, "DLTJRNRCV"): // the IBM i command that deletes a journal receiver
		return result, errors.New("service name contains DLTJRNRCV")
	}
	return result, nil
}

// withSchema adds the default schema, which is the language's first allowed schema, to a
// service name that has none.
func withSchema(language mq.Language, service string) string {
	if strings.Contains(service, ".") {
		return service
	}
	return allowedSchemas[language][0] + "." + service
}
