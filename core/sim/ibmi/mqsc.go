package ibmi

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

// attribute is an attribute that an MQSC DISPLAY command shows for an object of type T.
// An empty value is printed as NAME( ).
type attribute[T any] struct {
	name  string
	value func(T) string
}

// displayCommand defines one MQSC DISPLAY command, such as DISPLAY QLOCAL.
type displayCommand struct {
	attributes  []string            // names of all attributes, in output order
	alwaysShown int                 // number of leading attributes that are always shown
	takesName   bool                // the command takes an object name
	types       []string            // accepted values of the TYPE parameter
	groups      map[string][]string // keywords that stand for several attributes
	headline    string              // message printed before each object
	notFound    string              // message printed when no object matches; &1 stands for the name
	// values returns the values of all attributes for each matching object.
	values func(manager *qmgr.Manager, name string) [][]string
}

// newDisplay returns d with its attributes and values fields set. list returns the
// objects that match a name, and attributes are the attributes that can be shown for each
// object.
func newDisplay[T any](d displayCommand, list func(*qmgr.Manager, string) []T, attributes ...attribute[T]) displayCommand {
	for _, a := range attributes {
		d.attributes = append(d.attributes, a.name)
	}
	d.values = func(manager *qmgr.Manager, name string) [][]string {
		var objects [][]string
		for _, object := range list(manager, name) {
			values := make([]string, len(attributes))
			for i, a := range attributes {
				values[i] = a.value(object)
			}
			objects = append(objects, values)
		}
		return objects
	}
	return d
}

// errSyntax is reported as AMQ8405I.
var errSyntax = errors.New("syntax error")

// queryMQSC runs a DISPLAY command and formats the response as runmqsc does, with
// AMQ8405I for a syntax error. It returns *mq.QueryError with AMQ8146E if the queue
// manager is not running, and with AMQ8135E if the user is not authorized.
func (v userView) queryMQSC(q mq.Query) ([]byte, error) {
	manager, err := v.Manager(q.QueueManager)
	if err != nil {
		return nil, err
	}
	if !v.isMQAdmin(v.user) {
		return nil, &mq.QueryError{Query: q, Body: []byte("AMQ8135E: " + msgtable.Lookup("AMQ8135").Text + "\n")}
	}
	if !isRunning(manager) {
		template := msgtable.Lookup("AMQ8146")
		return nil, &mq.QueryError{Query: q, Body: []byte("AMQ8146E: " + template.Fill(manager.Name()) + "\n")}
	}
	command, err := mqsc.ParseCommand(q.Text)
	if err != nil {
		return nil, fmt.Errorf("reading MQSC: %w", err)
	}
	echo := "     1 : " + command.String() + "\n"
	shown, err := runDisplay(command, manager)
	if err != nil { // runmqsc reports syntax errors in its normal output
		shown = "AMQ8405I: Syntax error detected at or near end of command segment below:-\n" + command.String() + "\n"
	}
	return []byte(echo + shown), nil
}

// runDisplay returns the output of a DISPLAY command, or errSyntax.
func runDisplay(command mqsc.Command, manager *qmgr.Manager) (string, error) {
	d, known := findDisplay(command.Object())
	// The command must have an object name if, and only if, it takes one.
	if !known || d.takesName == (command.Name() == "") {
		return "", errSyntax
	}
	selected, err := d.selectAttributes(command)
	if err != nil {
		return "", err
	}
	filter, err := d.filter(command)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, values := range d.values(manager, command.Name()) {
		if !filter(values) {
			continue
		}
		b.WriteString(d.headline + "\n")
		b.WriteString(d.layout(values, selected))
	}
	if b.Len() == 0 {
		return strings.ReplaceAll(d.notFound, "&1", command.Name()) + "\n", nil
	}
	return b.String(), nil
}

// selectAttributes reports, for each element of d.attributes, whether the command
// requests it. A command that names no attribute requests all of them.
func (d displayCommand) selectAttributes(command mqsc.Command) ([]bool, error) {
	selected := make([]bool, len(d.attributes))
	explicit := false
	for _, param := range command.Params[1:] {
		switch names, isGroup := d.groups[param.Keyword]; {
		case param.Keyword == "WHERE": // handled by filter
		case param.Keyword == "TYPE" && param.Values != nil:
			if len(param.Values) != 1 || !slices.Contains(d.types, param.Values[0]) {
				return nil, errSyntax
			}
		case param.Values != nil:
			return nil, errSyntax
		case param.Keyword == "ALL":
			names = d.attributes
			fallthrough
		case isGroup:
			for _, name := range names {
				selected[slices.Index(d.attributes, name)] = true
			}
			explicit = true
		case slices.Contains(d.attributes, param.Keyword):
			selected[slices.Index(d.attributes, param.Keyword)] = true
			explicit = true
		default:
			return nil, errSyntax
		}
	}
	for i := range selected {
		selected[i] = selected[i] || !explicit || i < d.alwaysShown
	}
	return selected, nil
}

// columnWidth is the width of runmqsc's first column, after the three-space indent.
const columnWidth = 40

// layout formats attributes in two columns. An attribute too wide for the first column
// gets its own line.
func (d displayCommand) layout(values []string, selected []bool) string {
	var b strings.Builder
	pendingLine := ""
	flush := func() {
		if pendingLine != "" {
			b.WriteString("   " + pendingLine + "\n")
			pendingLine = ""
		}
	}
	for i, name := range d.attributes {
		if !selected[i] {
			continue
		}
		text := name + "(" + ifElse(values[i] == "", " ", values[i]) + ")"
		gap := columnWidth - utf8.RuneCountInString(pendingLine)
		if pendingLine != "" && gap > 0 {
			pendingLine += strings.Repeat(" ", gap) + text
			flush()
			continue
		}
		flush()
		pendingLine = text
	}
	flush()
	return b.String()
}

// filter parses WHERE(attribute operator value). Without WHERE, every object matches.
func (d displayCommand) filter(command mqsc.Command) (func(values []string) bool, error) {
	where, hasWhere := command.Get("WHERE")
	if !hasWhere {
		return func([]string) bool { return true }, nil
	}
	filter := mqsc.ParseFilter(where)
	if filter == nil || !slices.Contains(d.attributes, filter.Attribute) {
		return nil, errSyntax
	}
	column := slices.Index(d.attributes, filter.Attribute)
	return func(values []string) bool { return filter.Match(values[column]) }, nil
}

// displays returns the supported DISPLAY commands, keyed by object type and by its
// abbreviations.
var displays = sync.OnceValue(func() map[string]displayCommand {
	status, manager, queueStatus, localQueue, connection := displayStatus(), displayManager(), displayQueueStatus(), displayLocalQueue(), displayConnection()
	return map[string]displayCommand{
		"QMSTATUS": status,
		"QMGR":     manager,
		"QSTATUS":  queueStatus, "QS": queueStatus,
		"QUEUE": localQueue, "Q": localQueue, "QLOCAL": localQueue, "QL": localQueue,
		"CONN": connection,
	}
})

func findDisplay(object string) (displayCommand, bool) {
	d, known := displays()[object]
	return d, known
}

// MQSC date and time layouts.
const (
	mqscDate = "2006-01-02"
	mqscTime = "15.04.05"
)

// formatMQSCTime formats t, or returns "" for the zero time.
func formatMQSCTime(t time.Time, layout string) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(layout)
}

// displayStatus defines DISPLAY QMSTATUS. RECLOG and MEDIALOG name the journal receivers
// at which a restart and a media recovery begin, as the queue manager last reported them
// (see package qmgr). Asterisks stand for a receiver that is not on the system.
func displayStatus() displayCommand {
	type row struct {
		qmgr.Status
		connections int
	}
	return newDisplay(
		displayCommand{
			alwaysShown: 2, headline: "AMQ8705I: Display Queue Manager Status Details.",
			groups: map[string][]string{"LOG": {"CURRLOG", "LOGPATH", "MEDIALOG", "RECLOG"}},
		},
		func(m *qmgr.Manager, _ string) []row { return []row{{m.Status(), len(m.Transactions())}} },
		attribute[row]{"QMNAME", func(r row) string { return r.Name }},
		attribute[row]{"STATUS", func(r row) string { return r.State }},
		attribute[row]{"CONNS", func(r row) string { return strconv.Itoa(r.connections) }},
		attribute[row]{"CURRLOG", func(r row) string { return r.CurrLog }},
		attribute[row]{"LOGPATH", func(r row) string { return r.LogPath }},
		attribute[row]{"MEDIALOG", func(r row) string { return r.MediaLog }},
		attribute[row]{"RECLOG", func(r row) string { return r.RecLog }},
		attribute[row]{"STARTDA", func(r row) string { return formatMQSCTime(r.Started, mqscDate) }},
		attribute[row]{"STARTTI", func(r row) string { return formatMQSCTime(r.Started, mqscTime) }},
	)
}

// displayManager defines DISPLAY QMGR for the attributes that are simulated.
func displayManager() displayCommand {
	constant := func(text string) func(*qmgr.Manager) string { return func(*qmgr.Manager) string { return text } }
	return newDisplay(
		displayCommand{alwaysShown: 1, headline: "AMQ8408I: Display Queue Manager details."},
		func(m *qmgr.Manager, _ string) []*qmgr.Manager { return []*qmgr.Manager{m} },
		attribute[*qmgr.Manager]{"QMNAME", (*qmgr.Manager).Name},
		attribute[*qmgr.Manager]{"PLATFORM", constant("OS400")},
		attribute[*qmgr.Manager]{"CMDLEVEL", constant("930")},
		attribute[*qmgr.Manager]{"VERSION", constant("09030000")},
		attribute[*qmgr.Manager]{"CCSID", constant("37")},
		attribute[*qmgr.Manager]{"DESCR", constant("")},
		attribute[*qmgr.Manager]{"QMID", (*qmgr.Manager).QMID},
		attribute[*qmgr.Manager]{"SYNCPT", constant("")},
	)
}

// matchingQueues returns the local queues that match a name, which may be generic, such
// as APP.*.
func matchingQueues(m *qmgr.Manager, name string) []qmgr.Queue {
	var found []qmgr.Queue
	for _, q := range m.Queues() {
		if matchName(name, q.Name) {
			found = append(found, q)
		}
	}
	return found
}

// displayQueueStatus defines DISPLAY QSTATUS TYPE(QUEUE). MEDIALOG is the receiver of the
// queue's last media image.
func displayQueueStatus() displayCommand {
	type row = qmgr.Queue
	return newDisplay(
		displayCommand{
			alwaysShown: 2, takesName: true, types: []string{"QUEUE"},
			headline: "AMQ8450I: Display queue status details.", notFound: "AMQ8147I: IBM MQ object &1 not found.",
		},
		matchingQueues,
		attribute[row]{"QUEUE", func(q row) string { return q.Name }},
		attribute[row]{"TYPE", func(row) string { return "QUEUE" }},
		attribute[row]{"CURDEPTH", func(q row) string { return strconv.Itoa(q.Depth) }},
		attribute[row]{"MEDIALOG", func(q row) string { return q.MediaReceiver }},
		attribute[row]{"UNCOM", func(q row) string { return ifElse(q.Uncommitted > 0, "YES", "NO") }},
	)
}

// displayLocalQueue defines DISPLAY QLOCAL and DISPLAY QUEUE; all queues are local. Unset
// attributes show their defaults.
func displayLocalQueue() displayCommand {
	type row = qmgr.Queue
	withDefault := func(name, defaultValue string) attribute[row] {
		return attribute[row]{name, func(q row) string {
			if value, set := q.Attributes[name]; set {
				return value
			}
			return defaultValue
		}}
	}
	return newDisplay(
		displayCommand{
			alwaysShown: 2, takesName: true, types: []string{"QLOCAL", "ALL"},
			headline: "AMQ8409I: Display Queue details.", notFound: "AMQ8147I: IBM MQ object &1 not found.",
		},
		matchingQueues,
		attribute[row]{"QUEUE", func(q row) string { return q.Name }},
		attribute[row]{"TYPE", func(row) string { return "QLOCAL" }},
		attribute[row]{"CURDEPTH", func(q row) string { return strconv.Itoa(q.Depth) }},
		withDefault("DEFPSIST", "NO"), withDefault("DESCR", ""), withDefault("GET", "ENABLED"), withDefault("MAXDEPTH", "5000"),
		withDefault("MAXMSGL", "4194304"), withDefault("PUT", "ENABLED"), withDefault("USAGE", "NORMAL"),
	)
}

// displayConnection defines DISPLAY CONN, with one connection per open unit of work
// (UOW). UOWLOG, the receiver of the unit's first journal entry, is blank until the unit
// has such an entry.
func displayConnection() displayCommand {
	type row = qmgr.Transaction
	return newDisplay(
		displayCommand{
			alwaysShown: 2, takesName: true, types: []string{"CONN", "*"},
			headline: "AMQ8276I: Display Connection details.", notFound: "AMQ8461I: Connection identifier &1 not found.",
		},
		func(m *qmgr.Manager, name string) []row {
			var found []row
			for _, t := range m.Transactions() {
				if matchName(name, connectionID(t)) {
					found = append(found, t)
				}
			}
			return found
		},
		attribute[row]{"CONN", connectionID},
		attribute[row]{"TYPE", func(row) string { return "CONN" }},
		attribute[row]{"APPLTAG", func(t row) string { return t.Application }},
		attribute[row]{"UOWLOG", func(t row) string { return t.Receiver }},
		attribute[row]{"UOWLOGDA", func(t row) string { return formatMQSCTime(t.Started, mqscDate) }},
		attribute[row]{"UOWLOGTI", func(t row) string { return formatMQSCTime(t.Started, mqscTime) }},
		attribute[row]{"UOWSTATE", func(t row) string { return t.State }},
		attribute[row]{"UOWSTDA", func(t row) string { return formatMQSCTime(t.Started, mqscDate) }},
		attribute[row]{"UOWSTTI", func(t row) string { return formatMQSCTime(t.Started, mqscTime) }},
	)
}

// connectionID returns the connection identifier of a unit of work.
func connectionID(t qmgr.Transaction) string { return fmt.Sprintf("%016X", t.Number) }
