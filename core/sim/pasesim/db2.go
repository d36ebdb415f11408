package pasesim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	encodedSelect = lazyregexp.New(`HEX\(CAST\((.*) AS VARCHAR\(\d+\) CCSID 1208\)\) FROM (.*?QSYS2\.(\w+).*) SELECT N, T, LENGTH\(L\), P, SUBSTR\(L, P \+ 1, (\d+)\)`)
	cellColumn    = lazyregexp.New(`\((\w+)[), ]`)
	condition     = lazyregexp.New(`[ (](\w+) =>? '([^']*)'`)
)

// sqlError is the failure of a statement.
type sqlError struct {
	state string
	code  int
	text  string
}

func (e *sqlError) Error() string {
	return fmt.Sprintf("\n **** CLI ERROR *****\n         SQLSTATE: %s\nNATIVE ERROR CODE: %d\n%s \n", e.state, e.code, e.text)
}

// db2 runs the statements on standard input. Like the real program, it prints errors on
// standard output and goes on.
//
// It simulates QZDFMDB2, the program behind Qshell's db2 utility, and is not an SQL
// engine: it recognizes the statements of connection "ssh", and takes the service, the
// columns and the simple conditions from them.
func (p Process) db2(ctx context.Context) (int, error) {
	input, err := io.ReadAll(p.Stdin)
	if err != nil {
		return 0, err
	}
	var variants variant.Set
	output := "DB2>\n"
	open := sim.OpenReadOnly
	if strings.Contains(string(input), associateFunction) {
		open = sim.Open
	}
	err = p.withHost(ctx, open, func(h host) error {
		variants = h.Variants
		for statement := range strings.SplitSeq(strings.TrimSuffix(string(input), ";\n"), ";\n") {
			rows, err := p.execute(ctx, h, statement)
			if failed := asSQLError(err); failed != nil {
				output += failed.Error() + "DB2>\n"
				continue
			}
			if err != nil {
				return err
			}
			output += fmt.Sprintf("\n00001\n-----\n%s\n%3d RECORD(S) SELECTED.\n\nDB2>\n", strings.Join(append(rows, ""), "\n"), len(rows))
		}
		return nil
	})
	reply := variants.Rewrite(variant.Reply{Language: mq.CL, Request: "QZDFMDB2", Body: output})
	_, writeErr := io.WriteString(p.Stdout, reply.Body)
	return reply.ExitCode, errors.Join(err, writeErr)
}

// asSQLError converts an error of the simulated system, and returns nil for any other.
func asSQLError(err error) *sqlError {
	var failed *sqlError
	var query *mq.QueryError
	var escape *ibmisim.Error
	var id, text string
	switch {
	case errors.As(err, &failed):
		return failed
	case errors.As(err, &query):
		id, text, _ = strings.Cut(mq.FirstLine(query.Body), ": ")
	case errors.As(err, &escape):
		id = escape.ID
		text = escape.Text
	default:
		return nil
	}
	switch id {
	case "SQL0204":
		return &sqlError{"42704", -204, text}
	case "SQL0206":
		return &sqlError{"42703", -206, text}
	case "CPF9802", "CPF9820", "CPFA09C":
		return &sqlError{"42501", -443, text}
	}
	return &sqlError{"38501", -443, text}
}

const associateFunction = "QSYS2.ASSOCIATE_JOURNAL_RECEIVER("

// execute returns the lines that a statement selects.
func (p Process) execute(ctx context.Context, h host, statement string) ([]string, error) {
	if strings.HasPrefix(statement, "SELECT CURRENT TIMESTAMP, INTEGER(CURRENT TIMEZONE), SESSION_USER ") {
		now := h.Now()
		offset, err := strconv.Atoi(now.Format("-070000"))
		return []string{fmt.Sprintf("%s %11d %-18s", now.Format("2006-01-02-15.04.05.000000"), offset, p.User)}, err
	}
	args := map[string]string{}
	for _, c := range condition.FindAllStringSubmatch(statement, -1) {
		args[c[1]] = c[2]
	}
	if strings.Contains(statement, associateFunction) {
		text := "CHGJRN JRN(" + args["JOURNAL_LIBRARY"] + "/" + args["JOURNAL_NAME"] + ") JRNRCV(*ASSOC)"
		_, err := h.estate.CL(ctx, h.manager, h.estate.NewJobAs(p.User), text)
		return []string{"          1"}, err
	}
	parts := encodedSelect.FindStringSubmatch(statement)
	if parts == nil {
		return nil, &sqlError{"42601", -104, "The statement is not simulated."}
	}
	rows, err := p.selectRows(h, parts[3], parts[1], args)
	width, _ := strconv.Atoi(parts[4]) // the pattern matched only digits
	var lines []string
	for i, row := range rows {
		digits := fmt.Sprintf("%X", row)
		for offset := 0; offset == 0 || offset < len(digits); offset += max(width, 1) {
			lines = append(lines, fmt.Sprintf("%20d %11d %11d %11d %-*.*s", i+1, len(rows), len(digits), offset, width, width, digits[offset:]))
		}
	}
	return lines, err
}

// argumentColumns has the column that each argument of a table function selects on.
var argumentColumns = map[string]string{
	"QUEUE_LIBRARY": "MESSAGE_QUEUE_LIBRARY",
	"QUEUE_NAME":    "MESSAGE_QUEUE_NAME",
	"OBJECT_SCHEMA": "OBJLIB",
	"OBJTYPELIST":   "OBJTYPE",
}

// selectRows returns the value of expression for each row of a service.
func (p Process) selectRows(h host, service, expression string, args map[string]string) ([]string, error) {
	query := func(language mq.Language, text string) ([]byte, error) {
		response, err := h.Query(p.User, mq.Query{Language: language, QueueManager: h.manager, Text: text})
		return response.Body, err
	}
	switch service {
	case "IFS_READ_UTF8":
		content, err := query(mq.File, args["PATH_NAME"])
		return strings.Split(strings.TrimSuffix(string(content), "\n"), "\n"), err
	case "USER_SPACE":
		content, err := query(mq.UsrSpc, args["USER_SPACE_LIBRARY"]+"/"+args["USER_SPACE"])
		return []string{fmt.Sprintf("%.37X", content)}, err
	}
	text := "QSYS2." + service
	for column, value := range args {
		text += " " + cmp.Or(argumentColumns[column], column) + "='" + value + "'"
	}
	body, err := query(mq.SQL, text)
	if err != nil {
		return nil, err
	}
	table, err := mq.ReadTable(body)
	if err != nil {
		return nil, err
	}
	rows := make([]string, len(table.Rows()))
	for n, cell := range strings.Split(expression, " CONCAT ',' CONCAT ") {
		column := cellColumn.FindStringSubmatch(cell)
		if len(column) == 0 || !table.Has(column[1]) {
			return nil, &sqlError{"42703", -206, "Column or global variable " + strings.Join(column[min(1, len(column)):], "") + " not found."}
		}
		for i, row := range table.Rows() {
			value := row.Raw(column[1])
			if value == "" && strings.HasPrefix(column[1], "TOTAL_CAPACITY") {
				value = "1000000" // a real disk pool always has a size
			}
			if n > 0 {
				rows[i] += ","
			}
			if value != "" {
				rows[i] += `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
			}
		}
	}
	return rows, nil
}
