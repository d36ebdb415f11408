package collector

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Select holds the parts of an SQL statement that reads an IBM i service as CSV. It lets a
// live connection return the same responses as the IBM i script.
type Select struct {
	Columns []string // the CSV header
	Row     string   // an expression for one CSV line
	From    string   // the tables, with any WHERE clause
	Order   string   // the column to order by, if any
}

// ErrUnknownService means that mqhk does not know the columns of an SQL service.
var ErrUnknownService = errors.New("unknown SQL service")

// services holds the columns and the table of each service that mqhk reads.
var services = map[string]struct {
	columns []column
	from    string // empty for the view of the same name
}{
	"JOURNAL_INFO":          {columns: journalColumns},
	"JOURNAL_RECEIVER_INFO": {columns: receiverColumns},
	"REMOTE_JOURNAL_INFO":   {columns: remoteColumns},
	"MESSAGE_QUEUE_INFO":    {columns: messageColumns},
	"ASP_INFO":              {columns: aspColumns},
	"LIBRARY_INFO":          {columns: columnsOf(numberCell, `IASP_NUMBER`)},
	"OBJECT_STATISTICS":     {columns: columnsOf(timestampCell, `RESTORE_TIMESTAMP`)}, // only of journal receivers
	"ACTIVE_JOB_INFO":       {columnsOf(textCell, `JOB_NAME JOB_STATUS`), "TABLE(QSYS2.ACTIVE_JOB_INFO(CURRENT_USER_LIST_FILTER => SESSION_USER)) X"},
	"OBJECT_PRIVILEGES": {columns: columnsOf(textCell, `SYSTEM_OBJECT_SCHEMA SYSTEM_OBJECT_NAME OBJECT_TYPE AUTHORIZATION_NAME OBJECT_AUTHORITY
		OBJECT_OPERATIONAL DATA_READ DATA_EXECUTE`)},
}

// SelectService translates a query in the language SQL. It leaves out the columns in
// omit, which an older release of IBM i may lack.
//
// Like the script, it reads from a message queue only the newest messages that matter to a
// plan, unless the query has a condition other than the name of the queue.
func SelectService(query string, omit []string) (Select, error) {
	name, conditions, err := classify.ParseService(query)
	if err != nil {
		return Select{}, err
	}
	name = strings.TrimPrefix(name, "QSYS2.")
	service, ok := services[name]
	if !ok {
		return Select{}, fmt.Errorf("%w %s", ErrUnknownService, name)
	}
	var where []string
	var library, queue string
	for _, c := range conditions {
		value, err := SQLString(c.Value)
		switch {
		case err != nil:
			return Select{}, err
		case c.Column == "MESSAGE_QUEUE_LIBRARY" && name == "MESSAGE_QUEUE_INFO", c.Column == "LIBRARY_NAME" && name == "LIBRARY_INFO",
			c.Column == "OBJLIB" && name == "OBJECT_STATISTICS":
			library = value
		case c.Column == "MESSAGE_QUEUE_NAME" && name == "MESSAGE_QUEUE_INFO":
			queue = value
		default:
			where = append(where, c.Column+" = "+value)
		}
	}
	s := Select{From: cmp.Or(service.from, "QSYS2."+name)}
	switch filter := strings.Join(where, " AND "); {
	case name == "MESSAGE_QUEUE_INFO" && (library == "" || queue == ""):
		return Select{}, errors.New("the query must name MESSAGE_QUEUE_LIBRARY and MESSAGE_QUEUE_NAME")
	case name == "MESSAGE_QUEUE_INFO":
		s.From = queueFunction(library, queue).newest(cmp.Or(filter, recoveryFilter))
		s.Order = "MESSAGE_TIMESTAMP"
	case name == "LIBRARY_INFO" && (library == "" || filter != ""):
		return Select{}, errors.New("the query must name LIBRARY_NAME, and nothing else")
	case name == "LIBRARY_INFO":
		s.From = "TABLE(QSYS2.LIBRARY_INFO(LIBRARY_NAME => " + library + ")) X"
	case name == "OBJECT_STATISTICS" && (library == "" || filter == ""):
		return Select{}, errors.New("the query must name OBJLIB and OBJNAME")
	case name == "OBJECT_STATISTICS":
		s.From = "TABLE(QSYS2.OBJECT_STATISTICS(OBJECT_SCHEMA => " + library + ", OBJTYPELIST => '*JRNRCV')) X WHERE " + filter
	case filter != "":
		s.From += " WHERE " + filter
	}
	columns := withoutColumns(service.columns, strings.Join(omit, " "))
	s.Columns = columnNames(columns)
	s.Row = rowExpression(columns)
	return s, nil
}

// sqlValue matches the values that can be sent: object, job and path names. It excludes
// quotes, and the semicolon and line breaks, which the db2 utility interprets itself.
var sqlValue = lazyregexp.New(`^[A-Za-z0-9$#@_.*/%&!+ -]{1,1000}$`)

// SQLString returns value as an SQL string constant.
func SQLString(value string) (string, error) {
	if !sqlValue.MatchString(value) {
		return "", fmt.Errorf("%q cannot be sent in SQL: it is empty, too long or has an unsupported character", value)
	}
	return "'" + value + "'", nil
}
