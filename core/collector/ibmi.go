package collector

import (
	_ "embed"
	"fmt"
	"strings"
	"text/template"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// ibmiTemplate is the template of the IBM i script, a single SQL compound statement
// (BEGIN ... END) that the administrator runs with the command RUNSQLSTM.
//
//go:embed ibmi.sql.tmpl
var ibmiTemplate string

var (
	// managerNamePattern matches an MQ object name (IBM Docs "Rules for naming IBM MQ
	// objects").
	managerNamePattern = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)
	// libraryNamePattern matches a simple name in IBM i's control language (CL). It also
	// allows the period that CRTMQM puts in some library names, such as QMSATURN.Q.
	libraryNamePattern = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@_.]{0,9}$`)
	// autoLibraryPattern matches the queue manager names for which CRTMQM MQMLIB(*AUTO)
	// forms the library name by simply prefixing QM.
	autoLibraryPattern = lazyregexp.New(`^[A-Z0-9]{1,8}$`)
)

// forIBMi validates the options for IBM i and fills in defaults.
func (o Options) forIBMi() (Options, error) {
	if !managerNamePattern.MatchString(o.QueueManager) {
		return o, fmt.Errorf("invalid queue manager name %q: must be 1 to 48 of A-Z a-z 0-9 . _ / %%", o.QueueManager)
	}
	if o.Zone != "" {
		if err := validateZone(o.Zone); err != nil {
			return o, err
		}
	}
	if o.Library == "" {
		if !autoLibraryPattern.MatchString(o.QueueManager) {
			return o, fmt.Errorf("cannot derive the library of %s from its name: look it up in /QIBM/UserData/mqm/mqs.ini", o.QueueManager)
		}
		o.Library = "QM" + o.QueueManager
	}
	if !libraryNamePattern.MatchString(o.Library) {
		return o, fmt.Errorf("library %q is not a valid CL name", o.Library)
	}
	if o.Output != "" && (!outputPathPattern.MatchString(o.Output) || len(o.Output) > 256) {
		return o, fmt.Errorf("output %q is not an absolute path of 2 to 256 letters, digits and . _ - /", o.Output)
	}
	return o, nil
}

// defaultFileName returns the output file name to use if Output is empty.
func (o Options) defaultFileName() string {
	return "mqhk-" + strings.NewReplacer("/", "-", "%", "-").Replace(o.QueueManager) + ".mqt"
}

// pathSQL returns an SQL expression for the output path on IBM i. The default is in the
// user's home directory, because in a world-writable directory another user could create
// the file first.
func (o Options) pathSQL() string {
	const indent = 4
	if o.Output != "" {
		return sqlLiteral(indent, o.Output)
	}
	return "'/home/' CONCAT RTRIM(SESSION_USER)\n    CONCAT " + sqlLiteral(indent, "/"+o.defaultFileName())
}

// displayPath returns the output path as shown in the instructions.
func (o Options) displayPath() string {
	if o.Output != "" {
		return o.Output
	}
	return "/home/YOU/" + o.defaultFileName()
}

// sqlQuery describes one block of the transcript (a query and its response) that the IBM
// i script writes.
type sqlQuery struct {
	Language mq.Language
	Text     string // query text in the block's header
	About    string // comment in the script
	OneRow   bool   // an empty result is an error
	Attempts []attempt
}

// Header returns the block's header line without the ">>> " prefix.
func (q sqlQuery) Header(o Options) string {
	return mq.Query{Language: q.Language, QueueManager: o.QueueManager, Text: q.Text}.String()
}

// attempt is one SQL statement that can answer a query. If it fails, the script tries the
// query's next attempt, which is written for older IBM i releases.
type attempt struct {
	Suffix  string // appended to the header
	Columns string // CSV header line; empty for none
	Select  string // returns the response lines
}

// The columns that the script selects from IBM i's SQL services, the views and table
// functions in the library QSYS2. An ASP (auxiliary storage pool) is a group of disks.
var (
	journalColumns = append(columnsOf(textCell, `JOURNAL_NAME JOURNAL_LIBRARY JOURNAL_TYPE JOURNAL_STATE
		ATTACHED_JOURNAL_RECEIVER_NAME ATTACHED_JOURNAL_RECEIVER_LIBRARY MESSAGE_QUEUE MESSAGE_QUEUE_LIBRARY
		MANAGE_RECEIVER_OPTION DELETE_RECEIVER_OPTION RECEIVER_MAXIMUM_SIZE`),
		columnsOf(numberCell, `NUMBER_JOURNAL_RECEIVERS TOTAL_SIZE_JOURNAL_RECEIVERS NUMBER_REMOTE_JOURNALS`)...)

	receiverColumns = concatColumns(columnsOf(textCell, `JOURNAL_RECEIVER_LIBRARY JOURNAL_RECEIVER_NAME JOURNAL_LIBRARY JOURNAL_NAME STATUS`),
		columnsOf(numberCell, `SIZE THRESHOLD JOURNAL_RECEIVER_ASP_NUMBER`),
		columnsOf(timestampCell, `ATTACH_TIMESTAMP DETACH_TIMESTAMP SAVE_TIMESTAMP`),
		columnsOf(numberCell, `FIRST_SEQUENCE_NUMBER LAST_SEQUENCE_NUMBER NUMBER_OF_JOURNAL_ENTRIES`),
		columnsOf(textCell, `PREVIOUS_JOURNAL_RECEIVER PREVIOUS_JOURNAL_RECEIVER_LIBRARY NEXT_JOURNAL_RECEIVER NEXT_JOURNAL_RECEIVER_LIBRARY
			RECEIVER_MAXIMUM_SIZE PENDING_TRANSACTIONS REMOTE_JOURNAL_TYPE`))

	remoteColumns = concatColumns(columnsOf(textCell, `SOURCE_JOURNAL_LIBRARY SOURCE_JOURNAL REMOTE_DATABASE_NAME REMOTE_JOURNAL_LIBRARY REMOTE_JOURNAL
		REMOTE_JOURNAL_STATE DELIVERY_MODE`), columnsOf(numberCell, `ESTIMATED_TIME_BEHIND`))

	aspColumns = concatColumns(columnsOf(textCell, `DEVICE_DESCRIPTION_NAME`), columnsOf(numberCell, `ASP_NUMBER`), columnsOf(textCell, `ASP_STATE ASP_TYPE`),
		columnsOf(numberCell, `TOTAL_CAPACITY TOTAL_CAPACITY_AVAILABLE`))
)

// selectFrom returns an attempt that selects columns from a QSYS2 view.
func selectFrom(columns []column, from string) attempt {
	return attempt{Columns: csvHeader(columns), Select: "SELECT " + rowExpression(columns) + " FROM " + from}
}

// queriesBeforeReread returns the first part of the script's queries, up to and including
// the receiver list.
//
// One of them reads AMQJRNINF, a user space (a small binary object) in which MQ records
// the oldest receiver that it needs. The second part, queriesFromReread, begins by
// rereading AMQJRNINF, to detect whether it changed while the receivers were listed.
func queriesBeforeReread(o Options) []sqlQuery {
	return []sqlQuery{
		{
			Language: mq.SQL,
			Text:     "QSYS2.JOURNAL_INFO",
			About:    "The library's journals. A queue manager has one local journal.",
			Attempts: withFallback(journalColumns, "NUMBER_REMOTE_JOURNALS RECEIVER_MAXIMUM_SIZE",
				"QSYS2.JOURNAL_INFO WHERE JOURNAL_LIBRARY = '"+o.Library+"'"),
		},
		recoveryMessagesQuery(o),
		operatorMessagesQuery(),
		journalMessagesQuery(o),
		userSpaceQuery(o),
		{
			Language: mq.SQL,
			Text:     "QSYS2.JOURNAL_RECEIVER_INFO",
			About:    "Their receivers, and all other receivers in the library.",
			Attempts: withFallback(receiverColumns, "RECEIVER_MAXIMUM_SIZE PENDING_TRANSACTIONS REMOTE_JOURNAL_TYPE NUMBER_OF_JOURNAL_ENTRIES",
				"QSYS2.JOURNAL_RECEIVER_INFO WHERE JOURNAL_LIBRARY = '"+o.Library+"' OR JOURNAL_RECEIVER_LIBRARY = '"+o.Library+"'"),
		},
	}
}

// queriesFromReread returns the remaining queries, starting with the second read of the
// user space.
func queriesFromReread(o Options) []sqlQuery {
	return []sqlQuery{
		userSpaceQuery(o),
		{
			Language: mq.SQL,
			Text:     "QSYS2.REMOTE_JOURNAL_INFO",
			About:    "Remote journals that may not have received everything yet.",
			Attempts: withFallback(remoteColumns, "ESTIMATED_TIME_BEHIND",
				"QSYS2.REMOTE_JOURNAL_INFO WHERE SOURCE_JOURNAL_LIBRARY = '"+o.Library+"'"),
		},
		{
			Language: mq.SQL,
			Text:     "QSYS2.ASP_INFO",
			About:    "Free disk space.",
			Attempts: []attempt{selectFrom(aspColumns, "QSYS2.ASP_INFO")},
		},
	}
}

// withFallback returns two attempts. The first selects all columns. The second omits
// newerColumns, a blank-separated list of the columns that older IBM i releases lack.
func withFallback(columns []column, newerColumns, from string) []attempt {
	return []attempt{selectFrom(columns, from), selectFrom(withoutColumns(columns, newerColumns), from)}
}

// userSpaceQuery reads the 37 bytes of the user space AMQJRNINF as BASE64 or, on a
// release that lacks BASE64_ENCODE, as text.
func userSpaceQuery(o Options) sqlQuery {
	from := " FROM TABLE(QSYS2.USER_SPACE(USER_SPACE => 'AMQJRNINF', USER_SPACE_LIBRARY => '" + o.Library + "'))"
	return sqlQuery{
		Language: mq.UsrSpc,
		Text:     o.Library + "/AMQJRNINF",
		About:    "The older of the two recovery points, as MQ publishes it.",
		OneRow:   true,
		Attempts: []attempt{
			{Suffix: " BASE64", Select: "SELECT QSYS2.BASE64_ENCODE(SUBSTR(DATA_BINARY, 1, 37))" + from},
			{Select: "SELECT SUBSTR(DATA, 1, 37)" + from},
		},
	}
}

// step is a query with its position in the script. The template uses it.
type step struct {
	sqlQuery
	N       int // position, counted from 1
	Options Options
}

// Number returns the number by which the script identifies one of the step's attempts,
// given the attempt's index: 31 for the first attempt of step 3, 32 for the second. A
// step can therefore have at most nine attempts.
func (s step) Number(attempt int) int { return 10*s.N + attempt + 1 }

// IBMiScript returns the SQL script for IBM i. The error for an invalid option names the option.
func IBMiScript(o Options) (string, error) {
	o, err := o.forIBMi()
	if err != nil {
		return "", err
	}
	t, err := template.New("ibmi").Funcs(template.FuncMap{
		"literal": sqlLiteral,
		"comment": sqlComment,
		"shell":   shellAssignment,
	}).Parse(ibmiTemplate)
	if err != nil {
		return "", fmt.Errorf("collector for ibmi: %w", err)
	}
	before := queriesBeforeReread(o)
	data := struct {
		Options
		Path, File string // the output file, as an SQL expression and as shown in comments
		Steps      []step
		After      int // the number of the first step after the receiver list
		Displays   []string
	}{Options: o, Path: o.pathSQL(), File: o.displayPath(), After: len(before) + 1, Displays: queries.CollectedOnIBMi()}
	for i, query := range append(before, queriesFromReread(o)...) {
		data.Steps = append(data.Steps, step{query, i + 1, o})
	}
	var out strings.Builder
	if err := t.Execute(&out, data); err != nil {
		return "", fmt.Errorf("collector for ibmi: %w", err)
	}
	return out.String(), nil
}

// messageColumns are the columns of the QSYS2.MESSAGE_QUEUE_INFO view. The table function
// of the same name reads a single queue and lacks the first two.
var messageColumns = concatColumns(columnsOf(textCell, `MESSAGE_QUEUE_LIBRARY MESSAGE_QUEUE_NAME MESSAGE_ID MESSAGE_TYPE`),
	columnsOf(numberCell, `SEVERITY`), columnsOf(timestampCell, `MESSAGE_TIMESTAMP`),
	columnsOf(messageCell, `MESSAGE_TEXT`), columnsOf(tokensCell, `MESSAGE_TOKENS`), columnsOf(messageCell, `MESSAGE_SECOND_LEVEL_TEXT`),
	columnsOf(keyCell, `MESSAGE_KEY ASSOCIATED_MESSAGE_KEY`), columnsOf(textCell, `FROM_JOB`))

// SQL conditions that select the relevant messages. managerFilter selects the queue
// manager's messages about recovery points, missing journal entries and damaged or re-created objects.
// journalFilter selects the last month's messages about failed receiver changes, entries
// that could not be journaled and deletions that wait for an operator's reply, as well as
// the replies.
const (
	managerFilter = "M.MESSAGE_ID IN ('AMQ7460', 'AMQ7462', 'AMQ7432', 'AMQ7472', 'AMQ7461')"
	journalFilter = "(M.MESSAGE_ID IN ('CPI70E3', 'CPA7090', 'CPA7025', 'CPA705E', 'CPF7091', 'CPF8135', 'CPF8136', 'CPF8137') OR M.MESSAGE_TYPE = 'REPLY') AND M.MESSAGE_TIMESTAMP > CURRENT TIMESTAMP - 31 DAYS"

	recoveryFilter = "(" + managerFilter + " OR " + journalFilter + ")"
)

// maxMessages limits the number of messages in a response, since a message queue may not
// have been cleared for years.
const maxMessages = 500

// recoveryMessagesQuery returns the query for the message queue QMQMMSG in the queue
// manager's library (not the queue of the same name in the product library QMQM). The
// journal may send its messages there too, so the query uses both filters.
func recoveryMessagesQuery(o Options) sqlQuery {
	return messageQueueQuery(o.Library, "QMQMMSG", recoveryFilter, "The recovery points as messages: AMQ7460 and AMQ7462.")
}

// operatorMessagesQuery returns the query for QSYSOPR, the system operator's message
// queue, to which most journals send their messages.
func operatorMessagesQuery() sqlQuery {
	return messageQueueQuery("QSYS", "QSYSOPR", journalFilter, "Receivers that could not be changed: CPI70E3 on QSYSOPR.")
}

// journalMessagesQuery returns the query for the journal's message queue, if that is not
// QSYSOPR. The queue's name is known only when the script runs, so the transcript header
// names no queue. When the transcript is replayed, such a block answers the query for any
// queue that has no block of its own.
func journalMessagesQuery(o Options) sqlQuery {
	journal := "QSYS2.JOURNAL_INFO J, "
	filter := "J.JOURNAL_LIBRARY = '" + o.Library + "' AND J.JOURNAL_NAME LIKE 'AMQ%' AND J.MESSAGE_QUEUE <> 'QSYSOPR'"
	function := messageSource{
		columns: "J.MESSAGE_QUEUE_LIBRARY, J.MESSAGE_QUEUE AS MESSAGE_QUEUE_NAME, M.*",
		from:    journal + "TABLE(QSYS2.MESSAGE_QUEUE_INFO(QUEUE_LIBRARY => J.MESSAGE_QUEUE_LIBRARY, QUEUE_NAME => J.MESSAGE_QUEUE)) M",
		where:   filter,
	}
	view := messageSource{
		columns: "M.*",
		from:    journal + "QSYS2.MESSAGE_QUEUE_INFO M",
		where:   filter + " AND M.MESSAGE_QUEUE_LIBRARY = J.MESSAGE_QUEUE_LIBRARY AND M.MESSAGE_QUEUE_NAME = J.MESSAGE_QUEUE",
	}
	return sqlQuery{
		Language: mq.SQL,
		Text:     "QSYS2.MESSAGE_QUEUE_INFO",
		About:    "The same from the journal's own message queue, if any.",
		Attempts: messageAttempts(function, view, journalFilter),
	}
}

// messageQueueQuery returns the query for a named message queue.
func messageQueueQuery(library, name, filter, about string) sqlQuery {
	function := queueFunction("'"+library+"'", "'"+name+"'")
	view := messageSource{
		columns: "M.*",
		from:    "QSYS2.MESSAGE_QUEUE_INFO M",
		where:   fmt.Sprintf("M.MESSAGE_QUEUE_LIBRARY = '%s' AND M.MESSAGE_QUEUE_NAME = '%s'", library, name),
	}
	return sqlQuery{
		Language: mq.SQL,
		Text:     fmt.Sprintf("QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='%s' MESSAGE_QUEUE_NAME='%s'", library, name),
		About:    about,
		Attempts: messageAttempts(function, view, filter),
	}
}

// messageSource holds the SELECT, FROM and optional WHERE clauses that read a message
// queue.
type messageSource struct{ columns, from, where string }

// queueFunction returns the table function that reads one message queue. Its arguments
// are SQL literals.
func queueFunction(library, name string) messageSource {
	return messageSource{
		columns: fmt.Sprintf("%s AS MESSAGE_QUEUE_LIBRARY, %s AS MESSAGE_QUEUE_NAME, M.*", library, name),
		from:    fmt.Sprintf("TABLE(QSYS2.MESSAGE_QUEUE_INFO(QUEUE_LIBRARY => %s, QUEUE_NAME => %s)) M", library, name),
	}
}

// messageAttempts returns three attempts to read a message queue:
//
//   - The table function with all columns. It is fast, because it opens only one queue.
//   - The table function with the basic columns. Older releases may lack the message
//     keys, or be unable to convert MESSAGE_TOKENS. The message texts also name the
//     receivers.
//   - The view, for releases without the function. It scans all queues on the system.
func messageAttempts(function, view messageSource, filter string) []attempt {
	basic := messageColumns
	for _, name := range []string{"MESSAGE_TOKENS", "MESSAGE_KEY", "ASSOCIATED_MESSAGE_KEY", "FROM_JOB"} {
		basic = withoutColumns(basic, name)
	}
	return []attempt{function.attempt(messageColumns, filter), function.attempt(basic, filter), view.attempt(basic, filter)}
}

// attempt selects the newest messages that match filter, oldest first.
func (s messageSource) attempt(columns []column, filter string) attempt {
	return selectFrom(columns, s.newest(filter)+" ORDER BY MESSAGE_TIMESTAMP")
}

// newest returns the table of the newest messages that match filter.
func (s messageSource) newest(filter string) string {
	if s.where != "" {
		filter = s.where + " AND " + filter
	}
	return fmt.Sprintf("(SELECT %s FROM %s WHERE %s ORDER BY M.MESSAGE_TIMESTAMP DESC FETCH FIRST %d ROWS ONLY) X", s.columns, s.from, filter, maxMessages)
}
