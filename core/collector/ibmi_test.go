package collector

import (
	"encoding/csv"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

var update = flag.Bool("update", false, "update the golden files")

// checkGolden compares got with a file in testdata.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := "testdata/" + name
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Error(diff)
	}
}

func mustIBMiScript(t *testing.T, o Options) string {
	t.Helper()
	got, err := IBMiScript(o)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestIBMiScriptGolden(t *testing.T) {
	checkGolden(t, "orders.sql", mustIBMiScript(t, Options{QueueManager: "ORDERS"}))
	checkGolden(t, "saturn.sql", mustIBMiScript(t, Options{
		QueueManager: "saturn.queue.manager", Library: "QMSATURN.Q", Zone: "Europe/Berlin", Output: "/home/mqadm/saturn.mqt",
	}))
}

func TestIBMiOptions(t *testing.T) {
	// The key is the expected library and output path.
	valid := map[string]Options{
		"QMORDERS /home/YOU/mqhk-ORDERS.mqt": {QueueManager: "ORDERS"},
		"QMPAY /home/YOU/mqhk-Pay.Roll.mqt":  {QueueManager: "Pay.Roll", Library: "QMPAY"},
		"QMA /home/YOU/mqhk-a-b.mqt":         {QueueManager: "a/b", Library: "QMA"},
		"QMSATURN.Q /home/x/saturn-1.mqt":    {QueueManager: "saturn", Library: "QMSATURN.Q", Output: "/home/x/saturn-1.mqt"},
	}
	for want, o := range valid {
		if got, err := o.forIBMi(); err != nil || got.Library+" "+got.displayPath() != want {
			t.Errorf("%+v: forIBMi() = %+v, %v; want %s", o, got, err, want)
		}
	}
	// The key is a part of the expected error message.
	invalid := map[string]Options{
		"invalid queue manager name": {QueueManager: "A'; DROP"},
		"queue manager name \"\"":    {},
		"mqs.ini":                    {QueueManager: "orders"},
		"library of LONGMANAGE":      {QueueManager: "LONGMANAGER"},
		"valid CL name":              {QueueManager: "A", Library: "QM'A"},
		"Area/City":                  {QueueManager: "A", Zone: "Mars/Base"},
		"zone \"Local\"":             {QueueManager: "A", Zone: "Local"},
		"absolute path":              {QueueManager: "A", Output: "a.mqt"},
		"output \"/a b\"":            {QueueManager: "A", Output: "/a b"},
		"256 letters":                {QueueManager: "A", Output: "/" + strings.Repeat("a", 256)},
	}
	for want, o := range invalid {
		if _, err := IBMiScript(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error = %v, want %q", o, err, want)
		}
	}
}

// The script's only effect is to create its output file, which it never overwrites.
func TestScriptOnlyReads(t *testing.T) {
	for _, o := range []Options{{QueueManager: "ORDERS"}, longestOptions} {
		got := withoutComments(mustIBMiScript(t, o))
		if found := regexp.MustCompile(`\b(INSERT|UPDATE|DELETE FROM|DROP|CREATE|MERGE|GRANT|QCMDEXC|EXECUTE IMMEDIATE)\b`).FindString(got); found != "" {
			t.Errorf("the script has %s", found)
		}
		calls, writes := strings.Count(got, "CALL "), strings.Count(got, "CALL QSYS2.IFS_WRITE_UTF8(PATH_NAME => V_PATH,")
		if calls != writes || strings.Count(got, "SET V_PATH = ") != 1 {
			t.Errorf("the script has %d CALL statements, of which %d write the output file; want all, with one output path", calls, writes)
		}
		modes := regexp.MustCompile(`OVERWRITE => '[A-Z]*'`).FindAllString(got, -1)
		if len(modes) != calls || modes[0] != "OVERWRITE => 'NONE'" || strings.Count(strings.Join(modes[1:], ""), "'APPEND'") != calls-1 {
			t.Errorf("the file is opened with %q, want 'NONE' once and then 'APPEND'", modes)
		}
	}
}

// longestOptions has every value at its maximum length.
var longestOptions = Options{
	QueueManager: strings.Repeat("q", 48), Library: "QMQQQQQQQQ", Zone: "America/North_Dakota/New_Salem",
	Output: "/" + strings.Repeat("o", 255),
}

// RUNSQLSTM silently ignores everything after column 80.
func TestScriptFitsMargins(t *testing.T) {
	longestDefaultPath := longestOptions
	longestDefaultPath.Output = ""
	for _, o := range []Options{{QueueManager: "ORDERS"}, longestOptions, longestDefaultPath} {
		for i, line := range strings.Split(mustIBMiScript(t, o), "\n") {
			if len(line) > maxLineLength {
				t.Errorf("line %d has %d columns: %s", i+1, len(line), line)
			}
		}
	}
}

// Every string literal ends on the line where it begins, and the script is one complete
// compound statement. The SQL of each attempt (one of the alternative statements for a
// query) has balanced parentheses and fits the script's variables.
func TestScriptIsWellFormed(t *testing.T) {
	got := withoutComments(mustIBMiScript(t, Options{QueueManager: "ORDERS", Zone: "Europe/Berlin"}))
	for i, line := range strings.Split(got, "\n") {
		if strings.Count(line, "'")%2 != 0 {
			t.Errorf("line %d leaves a literal open: %s", i+1, line)
		}
	}
	begins, ends := regexp.MustCompile(`(?m)^ *BEGIN$`).FindAllString(got, -1), regexp.MustCompile(`(?m)^ *END;$`).FindAllString(got, -1)
	if len(begins) != len(ends) || strings.Count(got, "\nBEGIN\n") != 1 || !strings.HasSuffix(got, "\nEND;\n") {
		t.Errorf("the script has %d BEGIN and %d END, want one balanced compound statement", len(begins), len(ends))
	}
	o, _ := longestOptions.forIBMi()
	for _, query := range append(queriesBeforeReread(o), queriesFromReread(o)...) {
		for i, attempt := range query.Attempts {
			statement := attempt.Select
			if strings.Count(statement, "(") != strings.Count(statement, ")") || strings.Count(statement, "'")%2 != 0 {
				t.Errorf("%s attempt %d has unbalanced parentheses or quotes:\n%s", query.Text, i+1, statement)
			}
			// The limits are the declared lengths of the variables in ibmi.sql.tmpl.
			if strings.Contains(attempt.Select, "\n") || len(statement) > 16000 || len(attempt.Columns) > 1000 || len(query.Header(o)) > 300 {
				t.Errorf("%s attempt %d does not fit into its variable", query.Text, i+1)
			}
		}
		// The script numbers the attempts of a query with one digit; see step.Number.
		if len(query.Attempts) > 9 {
			t.Errorf("%s: more than nine attempts", query.Text)
		}
	}
}

// Db2 sizes the result of REPLACE for the worst case, which for a whole statement exceeds
// the limit of VARCHAR. The script must therefore hold complete statements.
func TestStatementsAreComplete(t *testing.T) {
	o, _ := Options{QueueManager: "ORDERS"}.forIBMi()
	script, err := IBMiScript(o)
	script = regexp.MustCompile(`'\n +CONCAT '`).ReplaceAllString(script, "")
	const want = `COALESCE(VARCHAR(SIZE), '''') CONCAT '','' CONCAT COALESCE(VARCHAR(THRESHOLD)`
	if err != nil || strings.Contains(script, "REPLACE(V_SQL") || !strings.Contains(script, want) {
		t.Errorf("error %v; want %s and no REPLACE on V_SQL in:\n%s", err, want, script)
	}
}

// A query has several attempts: SQL statements that the script tries in turn. Every
// attempt to read a message queue must have a row limit. Only the last attempt may use
// the view, which is slow because it scans all queues on the system.
func TestMessageQueuesAreBounded(t *testing.T) {
	o, _ := Options{QueueManager: "ORDERS"}.forIBMi()
	for _, query := range []sqlQuery{recoveryMessagesQuery(o), operatorMessagesQuery(), journalMessagesQuery(o)} {
		for i, attempt := range query.Attempts {
			if !strings.Contains(attempt.Select, "FETCH FIRST 500 ROWS ONLY") {
				t.Errorf("%s attempt %d has no limit", query.Text, i+1)
			}
			if last := i == len(query.Attempts)-1; strings.Contains(attempt.Select, "TABLE(QSYS2.MESSAGE_QUEUE_INFO(QUEUE_LIBRARY => ") == last {
				t.Errorf("%s attempt %d: only the last attempt must use the view\n%s", query.Text, i+1, attempt.Select)
			}
		}
	}
}

// withoutComments removes SQL comments, which may contain unpaired apostrophes.
func withoutComments(sql string) string {
	return regexp.MustCompile(`(?m)^ *--.*$`).ReplaceAllString(sql, "")
}

// The literals that sqlLiteral returns concatenate to the original statement, and no line
// is too long.
func TestSQLLiteral(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		statement := rapid.StringMatching(`[A-Z', ]*`).Draw(t, "statement")
		indent := rapid.IntRange(0, 20).Draw(t, "indent")
		got := ""
		for literal := range strings.SplitSeq(sqlLiteral(indent, statement), "\n"+strings.Repeat(" ", indent)+"CONCAT ") {
			inner := strings.TrimSuffix(strings.TrimPrefix(literal, "'"), "'")
			if strings.Count(inner, "'")%2 != 0 || len(literal)+indent+len("CONCAT ;") > maxLineLength || got != "" && inner == "" {
				t.Fatalf("malformed or overlong literal %s", literal)
			}
			got += strings.ReplaceAll(inner, "''", "'")
		}
		if got != statement {
			t.Fatalf("%q, want %q", got, statement)
		}
	})
}

// shellAssignment splits a long value over several lines of an SQL comment: first
// "F=start", then "F=${F}rest". The parts must add up to the value.
func TestShellAssignment(t *testing.T) {
	value := "/" + strings.Repeat("abcdefghi/", 25)
	got := ""
	for i, line := range strings.Split(shellAssignment("F", value), "\n") {
		assigned, ok := strings.CutPrefix(line, "--     F=")
		if more, isContinuation := strings.CutPrefix(assigned, "${F}"); ok && isContinuation == (i > 0) {
			got += more
		}
	}
	if got != value {
		t.Errorf("%q, want %q", got, value)
	}
}

// Fallback statements for older releases must keep the columns and message IDs that a
// plan depends on.
func TestEveryAttemptSelectsRequiredData(t *testing.T) {
	o := Options{Library: "QMORDERS"}
	required := map[string][]string{
		"QSYS2.REMOTE_JOURNAL_INFO":   {"REMOTE_JOURNAL_STATE"},
		"QSYS2.JOURNAL_RECEIVER_INFO": {"JOURNAL_RECEIVER_ASP_NUMBER"},
		"QSYS2.MESSAGE_QUEUE_INFO":    {"CPI70E3", "CPA7090", "CPF7091", "CPF8135", "CPF8136", "CPF8137"},
	}
	for _, query := range append(queriesBeforeReread(o), queriesFromReread(o)...) {
		view, _, _ := strings.Cut(query.Text, " ")
		for i, attempt := range query.Attempts {
			for _, name := range required[view] {
				if !strings.Contains(attempt.Select, name) {
					t.Errorf("%s, attempt %d: %s is missing", query.Text, i+1, name)
				}
			}
		}
	}
}

// fakeIBMi emulates the script on an IBM i system. Both maps are keyed by query text.
type fakeIBMi struct {
	rows           map[string][]map[string]string // result rows; a missing cell is NULL
	failedAttempts map[string]int                 // how many attempts fail before one succeeds
}

// ordersSystem has three receivers, and a message with every character that is special in
// CSV or transcripts. The first attempt to read JOURNAL_INFO fails, as do all attempts to
// read REMOTE_JOURNAL_INFO and QSYSOPR.
var ordersSystem = fakeIBMi{
	rows: map[string][]map[string]string{
		"QSYS2.JOURNAL_INFO": {{
			"JOURNAL_NAME": "AMQAJRN", "JOURNAL_LIBRARY": "QMORDERS", "JOURNAL_TYPE": "*LOCAL", "JOURNAL_STATE": "*ACTIVE",
			"ATTACHED_JOURNAL_RECEIVER_NAME": "AMQA000010", "ATTACHED_JOURNAL_RECEIVER_LIBRARY": "QMORDERS",
			"MESSAGE_QUEUE": "QSYSOPR", "MESSAGE_QUEUE_LIBRARY": "QSYS", "MANAGE_RECEIVER_OPTION": "SYSTEM",
			"DELETE_RECEIVER_OPTION": "NO", "NUMBER_JOURNAL_RECEIVERS": "3", "TOTAL_SIZE_JOURNAL_RECEIVERS": "250352",
		}},
		"QSYS2.JOURNAL_RECEIVER_INFO": {
			receiverRow("AMQA000008", "SAVED", "2026-05-27-13.59.00.000000", "2026-05-27-15.00.00.000000"),
			receiverRow("AMQA000009", "ONLINE", "2026-05-27-15.00.00.000000", "2026-05-27-17.12.00.000000"),
			receiverRow("AMQA000010", "ATTACHED", "2026-05-27-17.12.00.000000", ""),
		},
		"QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QMORDERS' MESSAGE_QUEUE_NAME='QMQMMSG'": {{
			"MESSAGE_QUEUE_LIBRARY": "QMORDERS", "MESSAGE_QUEUE_NAME": "QMQMMSG", "MESSAGE_ID": "AMQ7462",
			"MESSAGE_TYPE": "INFORMATIONAL", "SEVERITY": "0", "MESSAGE_TIMESTAMP": "2026-05-27-14.05.36.000000",
			"MESSAGE_TEXT": "Entry \"2026-05-27\", 14.05.35\r\n>>> in AMQA000008\n\\end", "MESSAGE_TOKENS": "AMQA000008QMORDERS  ",
		}},
		// The user space has no columns. Its content is EBCDIC text in BASE64.
		"QMORDERS/AMQJRNINF": {{"": "wdTYwfDw8PDw+NjU1tnExdniQEDy8PL28PXy9/H08PXz9fHy8w=="}},
		"QSYS2.ASP_INFO":     {{"ASP_NUMBER": "1", "ASP_STATE": "NONE", "ASP_TYPE": "SYSTEM", "TOTAL_CAPACITY": "70564", "TOTAL_CAPACITY_AVAILABLE": "21034"}},
	},
	failedAttempts: map[string]int{
		"QSYS2.JOURNAL_INFO": 1, "QSYS2.REMOTE_JOURNAL_INFO": 2,
		"QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS' MESSAGE_QUEUE_NAME='QSYSOPR'": 3,
	},
}

func receiverRow(name, status, attach, detach string) map[string]string {
	return map[string]string{
		"JOURNAL_RECEIVER_LIBRARY": "QMORDERS", "JOURNAL_RECEIVER_NAME": name, "JOURNAL_LIBRARY": "QMORDERS", "JOURNAL_NAME": "AMQAJRN",
		"STATUS": status, "SIZE": "100412", "ATTACH_TIMESTAMP": attach, "DETACH_TIMESTAMP": detach,
	}
}

// run returns the transcript that the script would write.
func (i fakeIBMi) run(o Options) string {
	clock := ">>> CLOCK " + o.QueueManager + " 2026-05-28T02:00:0%d+02:00\n"
	out := "# mqhk transcript, written by the collector for IBM i\n# QTIMZON: QP0100CET3\n>>> QMGR " + o.QueueManager + " ibmi\n"
	out += ">>> ZONE " + o.QueueManager + " " + o.Zone + "\n" + fmt.Sprintf(clock, 0)
	for _, query := range queriesBeforeReread(o) {
		out += i.block(o, query)
	}
	out += fmt.Sprintf(clock, 7)
	for _, query := range queriesFromReread(o) {
		out += i.block(o, query)
	}
	return out
}

// block returns the transcript block that the script would write for one query.
func (i fakeIBMi) block(o Options, query sqlQuery) string {
	queryText, header := query.Text, query.Header(o)
	if i.failedAttempts[queryText] >= len(query.Attempts) {
		return ">>> ERROR " + header + "\nSQL0204 not found in QSYS2 type *FILE.\n"
	}
	attempt := query.Attempts[i.failedAttempts[queryText]]
	out := ">>> " + header + attempt.Suffix + "\n"
	if attempt.Columns != "" {
		out += attempt.Columns + "\n"
	}
	for _, values := range i.rows[queryText] {
		var cells []string
		for name := range strings.SplitSeq(attempt.Columns, ",") {
			cells = append(cells, formatCell(formatsByColumn()[name], values[name]))
		}
		out += strings.Join(cells, ",") + "\n"
	}
	return out
}

// formatCell emulates the SQL expression of a cell format.
func formatCell(format cellFormat, value string) string {
	if format == messageCell || format == tokensCell {
		value = strings.NewReplacer("\n", " ", "\r", " ").Replace(value)
	}
	if value == "" || format == numberCell || format == timestampCell || format == rawCell {
		return value
	}
	if format == textCell {
		value = strings.TrimRight(value, " ")
	}
	return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
}

// rawCell is the format of user space data, which is not CSV.
var rawCell = cellFormat{Open: "raw"}

func formatsByColumn() map[string]cellFormat {
	all := map[string]cellFormat{"": rawCell}
	for _, c := range concatColumns(journalColumns, receiverColumns, messageColumns, remoteColumns, aspColumns) {
		all[c.name] = c.format
	}
	return all
}

// TestSampleOutputGolden maintains a sample of the script's output. The tests of
// core/transcript parse it, so both packages agree on the format.
func TestSampleOutputGolden(t *testing.T) {
	o, err := Options{QueueManager: "ORDERS", Zone: "Europe/Berlin"}.forIBMi()
	if err != nil {
		t.Fatal(err)
	}
	got := ordersSystem.run(o)
	checkGolden(t, "orders.mqt", got)
	for i, line := range strings.Split(got, "\n") {
		// In a transcript, a leading backslash is an escape and ">>>" begins a header.
		// Elsewhere ">>>" may appear only in a CSV row, which begins with a quote.
		if strings.HasPrefix(line, `\`) || strings.Count(line, ">>>") > 0 && !strings.HasPrefix(line, ">>>") && !strings.HasPrefix(line, `"`) {
			t.Errorf("line %d would not be read back: %s", i+1, line)
		}
	}
}

// Responses are valid CSV, and no line needs transcript escaping.
func TestLinesAreCSV(t *testing.T) {
	o, _ := Options{QueueManager: "ORDERS", Zone: "Europe/Berlin"}.forIBMi()
	for _, query := range append(queriesBeforeReread(o), queriesFromReread(o)...) {
		block := ordersSystem.block(o, query)
		head, body, _ := strings.Cut(block, "\n")
		if !strings.HasPrefix(head, ">>> SQL ") {
			continue
		}
		if _, err := csv.NewReader(strings.NewReader(body)).ReadAll(); err != nil {
			t.Errorf("%s: %v", head, err)
		}
		// A line begins with a comma (NULL), a quote or a digit.
		for line := range strings.Lines(body) {
			if strings.HasPrefix(line, ">") || strings.HasPrefix(line, `\`) {
				t.Errorf("%s: line begins a header or an escape: %s", head, line)
			}
		}
	}
	for _, columns := range [][]column{journalColumns, receiverColumns, messageColumns, remoteColumns, aspColumns} {
		if columns[0].format != textCell {
			t.Errorf("column %s begins a line and is not in quotes", columns[0].name)
		}
	}
}
