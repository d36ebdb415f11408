package mq

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Language identifies the syntax of a query and the component that serves it.
type Language string

// Query languages, in three groups that are separated by blank lines. The first group is
// served by the target system, the second reads the target's storage, and the third is
// served by the agent.
const (
	MQSC   Language = "MQSC"   // queue manager commands
	CL     Language = "CL"     // IBM i control language
	SQL    Language = "SQL"    // IBM i's SQL services: the name of one service with COLUMN='value' conditions
	DB2    Language = "DB2"    // tables of the z/OS shared repository, in the same syntax as SQL
	CTL    Language = "CTL"    // control commands: rcdmqimg, dspmq
	IDCAMS Language = "IDCAMS" // z/OS catalog commands, such as LISTCAT
	MVS    Language = "MVS"    // z/OS console display commands
	Job    Language = "JOB"    // the output of a z/OS batch utility, such as CSQJU004
	Syslog Language = "SYSLOG" // messages in the z/OS system log

	LogDir Language = "LOGDIR" // a listing of a directory of log extents, with lines of the form: name size [mtime owner mode]
	Zeroed Language = "ZEROED" // the names of the extents in a directory whose first [ZeroedBytes] bytes are zero, one on each line
	Heads  Language = "HEADS"  // the beginning of each FDC file in a directory; see observe.ReadHeads
	DirID  Language = "DIRID"  // the identity of a directory; see observe.ReadDirectoryID
	File   Language = "FILE"   // the content of a file
	UsrSpc Language = "USRSPC" // the content of an IBM i user space (a binary object), given as LIBRARY/NAME
	Space  Language = "SPACE"  // size and free bytes of a file system or an IBM i auxiliary storage pool (ASP)

	Store   Language = "STORE"   // the manifests of the verified copies in a store
	Note    Language = "NOTE"    // backups and similar events that jobs outside mqhk reported to the agent
	Hold    Language = "HOLD"    // holds, with which an operator prevents deletion
	History Language = "HISTORY" // observations of earlier runs
)

// ZeroedBytes is how much of an extent a [Zeroed] query examines: the first sector of its header.
const ZeroedBytes = 512

// ExtentHeaderBytes is examined instead if that sector is unused in all extents.
const ExtentHeaderBytes = 2 * 4096

// TSO is the language of z/OS commands such as HMIGRATE, which moves a data set to
// cheaper storage. It is not one of [Languages]: plugins cannot use it, and the agent
// sends it only for such a migration.
const TSO Language = "TSO"

// Sidecar is the language in which the agent reads its own file beside a queue manager's
// log. It is not one of [Languages] either. The body is nil if the file does not exist.
const Sidecar Language = "SIDECAR"

// Languages lists every language that plugins can use.
func Languages() []Language {
	return []Language{MQSC, CL, SQL, DB2, CTL, IDCAMS, MVS, Job, Syslog, LogDir, Zeroed, Heads, DirID, File, UsrSpc, Space, Store, Note, Hold, History}
}

// Known reports whether l is one of [Languages].
func (l Language) Known() bool { return slices.Contains(Languages(), l) }

// ServedByAgent reports whether the agent itself serves the language. For these languages
// a missing response means an empty result.
func (l Language) ServedByAgent() bool {
	return l == Store || l == Note || l == Hold || l == History
}

// Query is a read-only request to one queue manager. Scope is the queue-sharing group or
// command scope, if any.
type Query struct {
	Language     Language `json:"language"`
	QueueManager string   `json:"queue_manager"`
	Scope        string   `json:"scope,omitzero"`
	Text         string   `json:"text"`
}

// String formats the query like a transcript header: "MQSC QM1: DISPLAY QMSTATUS".
func (q Query) String() string {
	return fmt.Sprintf("%s %s: %s", q.Language, q.QueueManager, q.Text)
}

// Response is the raw result of a query: CSV with a header row for SQL, binary data for
// USRSPC, text otherwise. Body is shared by all callers that sent the same query and must
// not be modified. At is the time of the response, by the responding system's clock if it
// has one.
type Response struct {
	Body []byte
	At   time.Time
}

// Querier runs queries. It returns [NoResponseError], [RefusedError], [QueryError] or
// [TimeoutError] (use errors.As), or the context's error. Implementations are safe for
// concurrent use.
type Querier interface {
	Query(context.Context, Query) (Response, error)
}

// NoResponseError means that no source can serve the query: the transcript has no block
// for it, or there is no suitable connection.
type NoResponseError struct {
	Query Query
	// Needs is set if the target's connections never serve the query's language. It is
	// the kind of connection that does.
	Needs string
}

// Values of [NoResponseError.Needs].
const (
	NeedsZOSMF      = "zosmf"
	NeedsTranscript = "transcript"
)

func (e *NoResponseError) Error() string {
	if e.Needs != "" {
		return fmt.Sprintf("%s needs connection %q", e.Query, e.Needs)
	}
	return "no response: " + e.Query.String()
}

// RefusedError means that the query was not sent because it is not known to be read-only.
type RefusedError struct {
	Query  Query
	Reason string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("refused: %s: %s", e.Query, e.Reason) }

// QueryError means that the system responded with an error. Body is its output.
type QueryError struct {
	Query Query
	Body  []byte
}

func (e *QueryError) Error() string {
	return fmt.Sprintf("failed: %s: %s", e.Query, FirstMessage(e.Body))
}

// amqMessageLine matches a line that holds an MQ message, such as "AMQ8146E: IBM MQ queue
// manager not available.", and captures it without surrounding blanks.
var amqMessageLine = lazyregexp.New(`(?m)^[ \t]*(AMQ[0-9]{4}[A-Z]? ?:[^\r\n]*?)[ \t]*\r?$`)

// FirstMessage returns the first AMQ message in body, skipping any banner. If there is
// none it returns the first line.
func FirstMessage(body []byte) string {
	if match := amqMessageLine.FindSubmatch(body); match != nil {
		return FirstLine(match[1])
	}
	return FirstLine(body)
}

// TimeoutError means that the query timed out.
type TimeoutError struct {
	Query Query
	After time.Duration
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("timed out after %s: %s", e.After, e.Query)
}

// Timeout reports true, in the manner of net.Error.
func (e *TimeoutError) Timeout() bool { return true }

// FirstLine returns the first line of a response, limited by [Shorten].
func FirstLine(body []byte) string {
	if end := bytes.IndexAny(body, "\r\n"); end >= 0 {
		body = body[:end]
	}
	return Shorten(body)
}

// MaxMessage limits a message that quotes a target, in bytes.
const MaxMessage = 4 << 10

// Shorten removes the middle of a text that is longer than [MaxMessage]. The end stays,
// because it often says what to do.
func Shorten[T string | []byte](text T) string {
	if len(text) <= MaxMessage {
		return string(text)
	}
	const keep = MaxMessage / 8
	start := plaintext.Truncate(string(text[:MaxMessage]), keep)
	return strings.ToValidUTF8(start+" "+string(text[len(text)-keep:]), "")
}

// QMStatusSuffix ends the text that says where a recovery point was read, if it was read
// from DISPLAY QMSTATUS, as in "RECLOG of DISPLAY QMSTATUS".
const QMStatusSuffix = " of DISPLAY QMSTATUS"

// UnavailablePattern matches the runmqsc messages for a queue manager that is not running
// (AMQ8146), does not exist (AMQ8118) or is a standby.
var UnavailablePattern = lazyregexp.New(`AMQ8146|AMQ8118|` + StandbyMessage)

// UnknownManagerPattern matches the messages of runmqsc and dspmq about a queue manager that does not exist.
var UnknownManagerPattern = lazyregexp.New(`AMQ8118|AMQ7048`)

// StandbyMessage is the ID of the message with which a standby instance refuses runmqsc.
const StandbyMessage = "AMQ8478"

// IsOptional reports whether a transcript is complete without a response to q. A step that
// needs the free space has a finding if that is unknown.
func (q Query) IsOptional() bool {
	switch q.Language {
	case Zeroed, Space:
		return true
	case CTL: // the user's groups and the role for disaster recovery, which a transcript may lack
		return q.Text == "id" || strings.HasPrefix(q.Text, "dspmq ") && strings.HasSuffix(q.Text, " -o all")
	case SQL:
		service, _, _ := strings.Cut(q.Text, " ")
		return service == "QSYS2.ASP_INFO" || service == "QSYS2.LIBRARY_INFO" || service == "QSYS2.OBJECT_STATISTICS"
	}
	return false
}

// UnavailableMessage returns the message in body that reports the queue manager as
// unavailable, or "" if there is none.
func UnavailableMessage(body []byte) string {
	for _, line := range amqMessageLine.FindAllSubmatch(body, -1) {
		if UnavailablePattern.Match(line[1]) {
			return FirstLine(line[1])
		}
	}
	return FirstLine(UnavailablePattern.Find(body))
}

// SpaceSeparator joins the directories of a SPACE query that measures several with one command.
// The names "errors" and "trace" stand for those in MQ's data directory.
const SpaceSeparator = " | "

// NoDirectory is the error of a directory that does not exist.
const NoDirectory = "the directory does not exist"

// SyslogGap is the ID of the line with which a connection reports that a [Syslog] response may
// lack messages. The time of the line is the end of the gap, and its text is the start.
const SyslogGap = "MQHK001W"
