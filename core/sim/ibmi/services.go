package ibmi

import (
	"bytes"
	"encoding/csv"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file simulates IBM i's SQL services: read-only views in the schema QSYS2 that
// describe the system. Each function named ...Info defines one view, with IBM's column
// names.

// column is one column of a service whose rows describe objects of type T. An empty value
// stands for SQL NULL.
type column[T any] struct {
	name  string
	value func(T) string
}

// service is a simulated SQL service.
type service struct {
	columns []string
	// rows returns the rows that match all conditions. The conditions must name existing
	// columns.
	rows func(v userView, where []classify.Condition) ([][]string, error)
}

// newService returns a service that shows the given columns of the objects that list
// returns.
func newService[T any](list func(userView) ([]T, error), columns ...column[T]) service {
	index := make(map[string]int, len(columns))
	s := service{}
	for i, c := range columns {
		index[c.name] = i
		s.columns = append(s.columns, c.name)
	}
	s.rows = func(v userView, where []classify.Condition) ([][]string, error) {
		objects, err := list(v)
		if err != nil {
			return nil, err
		}
		var rows [][]string
	next:
		for _, object := range objects {
			for _, condition := range where {
				// Trailing blanks are ignored, as in SQL. NULL, which is "" here,
				// therefore matches only a blank value.
				if columns[index[condition.Column]].value(object) != strings.TrimRight(condition.Value, " ") {
					continue next
				}
			}
			row := make([]string, len(columns))
			for i, c := range columns {
				row[i] = c.value(object)
			}
			rows = append(rows, row)
		}
		return rows, nil
	}
	return s
}

// services returns the supported services by name.
var services = sync.OnceValue(func() map[string]service {
	return map[string]service{
		"JOURNAL_INFO":          journalInfo(),
		"JOURNAL_RECEIVER_INFO": receiverInfo(),
		"REMOTE_JOURNAL_INFO":   remoteInfo(),
		"MESSAGE_QUEUE_INFO":    messageInfo(),
		"REPLY_LIST_INFO":       replyInfo(),
		"ACTIVE_JOB_INFO":       jobInfo(),
		"ASP_INFO":              aspInfo(),
		"USER_SPACE":            userSpaceInfo(),
		"OBJECT_PRIVILEGES":     privilegeInfo(),
	}
})

// queryService runs a query that consists of a service name and optional COLUMN='value'
// conditions. It returns the matching rows as CSV with a header. It fails with SQL0204
// for an unknown service and SQL0206 for an unknown column.
func (v userView) queryService(text string) ([]byte, error) {
	name, where, err := classify.ParseService(text)
	if err != nil {
		return nil, fmt.Errorf("reading the name of a service: %w", err)
	}
	schema, serviceName, qualified := strings.Cut(name, ".")
	if !qualified {
		schema, serviceName = "QSYS2", name
	}
	s, known := services()[serviceName]
	if !known || schema != "QSYS2" {
		return nil, &os400.Error{ID: "SQL0204", Text: fmt.Sprintf("%s in %s type *FILE not found.", serviceName, schema)}
	}
	for _, condition := range where {
		if !slices.Contains(s.columns, condition.Column) {
			return nil, &os400.Error{ID: "SQL0206", Text: fmt.Sprintf("Column or global variable %s not found.", condition.Column)}
		}
	}
	rows, err := s.rows(v, where)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	if err := w.WriteAll(append([][]string{s.columns}, rows...)); err != nil {
		return nil, fmt.Errorf("writing the rows of %s: %w", name, err)
	}
	return b.Bytes(), nil
}

// sqlTimestamp formats t as Db2 does. For the zero time it returns "", which stands for
// NULL.
func sqlTimestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format("2006-01-02-15.04.05.000000")
}

// nullIfZero formats n. For 0 it returns "", which stands for NULL.
func nullIfZero(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// journalRow is a journal with the list of its receivers.
type journalRow struct {
	os400.Journal
	receivers []os400.Receiver
}

func (r journalRow) totalKB() (sum int64) {
	for _, receiver := range r.receivers {
		sum += kilobytes(receiver.Size)
	}
	return sum
}

func journalInfo() service {
	return newService(
		func(v userView) (rows []journalRow, _ error) {
			for _, j := range v.visibleJournals() {
				rows = append(rows, journalRow{j, v.sys.Receivers(j.ID)})
			}
			return rows, nil
		},
		column[journalRow]{"JOURNAL_NAME", func(r journalRow) string { return r.Name }},
		column[journalRow]{"JOURNAL_LIBRARY", func(r journalRow) string { return r.Library }},
		column[journalRow]{"JOURNAL_TYPE", func(r journalRow) string { return ifElse(r.Remote, "*REMOTE", "*LOCAL") }},
		column[journalRow]{"ASP_NUMBER", func(journalRow) string { return "1" }},
		column[journalRow]{"ATTACHED_JOURNAL_RECEIVER_NAME", func(r journalRow) string { return r.Attached.Name }},
		column[journalRow]{"ATTACHED_JOURNAL_RECEIVER_LIBRARY", func(r journalRow) string { return r.Attached.Library }},
		column[journalRow]{"MESSAGE_QUEUE", func(r journalRow) string { return messageQueue(r.Journal).Name }},
		column[journalRow]{"MESSAGE_QUEUE_LIBRARY", func(r journalRow) string { return messageQueue(r.Journal).Library }},
		column[journalRow]{"MANAGE_RECEIVER_OPTION", func(r journalRow) string { return ifElse(r.UserManaged, "USER", "SYSTEM") }},
		column[journalRow]{"MANAGE_RECEIVER_DELAY", func(journalRow) string { return "10" }},
		column[journalRow]{"DELETE_RECEIVER_OPTION", func(r journalRow) string { return ifElse(r.DeleteReceivers, "YES", "NO") }},
		column[journalRow]{"DELETE_RECEIVER_DELAY", func(journalRow) string { return "10" }},
		column[journalRow]{"RECEIVER_MAXIMUM_SIZE", func(r journalRow) string { return r.SizeOption }},
		column[journalRow]{"NUMBER_JOURNAL_RECEIVERS", func(r journalRow) string { return strconv.Itoa(len(r.receivers)) }},
		column[journalRow]{"TOTAL_SIZE_JOURNAL_RECEIVERS", func(r journalRow) string { return strconv.FormatInt(r.totalKB(), 10) }},
		column[journalRow]{"NUMBER_REMOTE_JOURNALS", func(r journalRow) string { return strconv.Itoa(len(r.Remotes)) }},
	)
}

// allReceivers returns the receivers of each journal in the order of its receiver
// directory, followed by the receivers that belong to no journal.
func (m *Machine) allReceivers() []os400.Receiver {
	var all []os400.Receiver
	seen := map[os400.ID]bool{}
	add := func(receivers []os400.Receiver) {
		for _, r := range receivers {
			if !seen[r.ID] {
				all, seen[r.ID] = append(all, r), true
			}
		}
	}
	libraries := []string{defaultLib}
	for _, j := range m.sys.Journals("") {
		add(m.sys.Receivers(j.ID))
		libraries = append(libraries, j.Library)
	}
	for _, manager := range m.Managers() {
		libraries = append(libraries, manager.Library())
	}
	slices.Sort(libraries)
	for _, library := range slices.Compact(libraries) {
		add(m.sys.ReceiversIn(library))
	}
	return all
}

func receiverInfo() service {
	type row = os400.Receiver
	return newService(
		func(v userView) ([]row, error) { return v.visibleReceivers(), nil },
		column[row]{"JOURNAL_RECEIVER_LIBRARY", func(r row) string { return r.Library }},
		column[row]{"JOURNAL_RECEIVER_NAME", func(r row) string { return r.Name }},
		column[row]{"JOURNAL_RECEIVER_ASP_NUMBER", func(row) string { return "1" }},
		column[row]{"JOURNAL_LIBRARY", func(r row) string { return r.Journal.Library }},
		column[row]{"JOURNAL_NAME", func(r row) string { return r.Journal.Name }},
		column[row]{"THRESHOLD", func(r row) string { return strconv.FormatInt(r.Threshold, 10) }},
		column[row]{"SIZE", func(r row) string { return strconv.FormatInt(kilobytes(r.Size), 10) }},
		column[row]{"STATUS", func(r row) string { return string(r.Status) }},
		column[row]{"NUMBER_OF_JOURNAL_ENTRIES", func(r row) string { return strconv.FormatUint(r.Entries(), 10) }},
		column[row]{"FIRST_SEQUENCE_NUMBER", func(r row) string { return nullIfZero(r.First) }},
		column[row]{"LAST_SEQUENCE_NUMBER", func(r row) string { return nullIfZero(r.Last) }},
		column[row]{"ATTACH_TIMESTAMP", func(r row) string { return sqlTimestamp(r.Attach) }},
		column[row]{"DETACH_TIMESTAMP", func(r row) string { return sqlTimestamp(r.Detach) }},
		column[row]{"SAVE_TIMESTAMP", func(r row) string { return sqlTimestamp(r.Save) }},
		column[row]{"PREVIOUS_JOURNAL_RECEIVER", func(r row) string { return r.Previous.Name }},
		column[row]{"PREVIOUS_JOURNAL_RECEIVER_LIBRARY", func(r row) string { return r.Previous.Library }},
		column[row]{"NEXT_JOURNAL_RECEIVER", func(r row) string { return r.Next.Name }},
		column[row]{"NEXT_JOURNAL_RECEIVER_LIBRARY", func(r row) string { return r.Next.Library }},
	)
}

// remoteRow is a remote journal with its source journal.
type remoteRow struct {
	os400.Remote
	source os400.ID
}

// remoteInfo defines REMOTE_JOURNAL_INFO. ESTIMATED_TIME_BEHIND is not simulated and is
// always null.
func remoteInfo() service {
	type row = remoteRow
	return newService(
		func(v userView) (rows []row, _ error) {
			for _, j := range v.visibleJournals() {
				for _, r := range j.Remotes {
					rows = append(rows, row{r, j.ID})
				}
			}
			return rows, nil
		},
		column[row]{"SOURCE_JOURNAL_LIBRARY", func(r row) string { return r.source.Library }},
		column[row]{"SOURCE_JOURNAL", func(r row) string { return r.source.Name }},
		column[row]{"REMOTE_DATABASE_NAME", func(r row) string { return r.Database }},
		column[row]{"REMOTE_JOURNAL_LIBRARY", func(r row) string { return r.Library }},
		column[row]{"REMOTE_JOURNAL", func(r row) string { return r.Name }},
		column[row]{"REMOTE_JOURNAL_STATE", func(r row) string { return "*" + remoteState(r.Remote) }},
		column[row]{"DELIVERY_MODE", func(r row) string { return deliveryMode(r.Remote) }},
		column[row]{"ESTIMATED_TIME_BEHIND", func(row) string { return "" }},
		column[row]{"NUMBER_ENTRIES_BEHIND", func(r row) string { return strconv.FormatUint(r.Behind, 10) }},
	)
}

// queuedMessage is a message with the queue that it is on.
type queuedMessage struct {
	os400.Message
	queue os400.ID
}

func messageInfo() service {
	type row = queuedMessage
	return newService(
		func(v userView) (rows []row, _ error) {
			for _, queue := range v.sys.Queues("") {
				if !v.isAuthorized(requireAuthority("MSGQ", queue, os400.AutUse)) {
					continue
				}
				messages, err := v.sys.Messages(queue)
				if err != nil {
					return nil, fmt.Errorf("reading message queue %s: %w", queue, err)
				}
				for _, message := range messages {
					rows = append(rows, row{message, queue})
				}
			}
			return rows, nil
		},
		column[row]{"MESSAGE_QUEUE_LIBRARY", func(r row) string { return r.queue.Library }},
		column[row]{"MESSAGE_QUEUE_NAME", func(r row) string { return r.queue.Name }},
		column[row]{"MESSAGE_ID", func(r row) string { return r.ID }},
		column[row]{"MESSAGE_TYPE", func(r row) string { return string(r.Kind) }},
		column[row]{"MESSAGE_TEXT", func(r row) string { return r.Text }},
		column[row]{"SEVERITY", func(r row) string { return strconv.Itoa(r.Severity) }},
		column[row]{"MESSAGE_TIMESTAMP", func(r row) string { return sqlTimestamp(r.Sent) }},
		column[row]{"MESSAGE_KEY", func(r row) string { return fmt.Sprintf("%08X", r.Key) }},
		column[row]{"ASSOCIATED_MESSAGE_KEY", func(r row) string {
			if r.InquiryKey == 0 {
				return ""
			}
			return fmt.Sprintf("%08X", r.InquiryKey)
		}},
		column[row]{"FROM_USER", func(r row) string { return r.User }},
		column[row]{"FROM_JOB", func(r row) string { return r.Job }},
		column[row]{"FROM_PROGRAM", func(r row) string { return r.Program }},
		column[row]{"MESSAGE_TOKENS", func(r row) string { return r.Tokens }},
		column[row]{"MESSAGE_SECOND_LEVEL_TEXT", func(r row) string { return r.Help }},
	)
}

// replyInfo defines REPLY_LIST_INFO, which lists the automatic replies to inquiry
// messages. The column name MESSAGE_REPLY has not been checked against a real system.
func replyInfo() service {
	type row = os400.ReplyEntry
	return newService(
		func(v userView) ([]row, error) { return v.sys.ReplyEntries(), nil },
		column[row]{"SEQUENCE_NUMBER", func(r row) string { return strconv.Itoa(r.Sequence) }},
		column[row]{"MESSAGE_ID", func(r row) string { return r.Message }},
		column[row]{"MESSAGE_REPLY", func(r row) string { return r.Reply }},
	)
}

// jobInfo defines ACTIVE_JOB_INFO. It shows only the jobs that wait for a reply.
func jobInfo() service {
	type row = os400.WaitingJob
	return newService(
		func(v userView) ([]row, error) { return v.sys.WaitingJobs(), nil },
		column[row]{"JOB_NAME", func(r row) string { return r.Job.Name }},
		column[row]{"AUTHORIZATION_NAME", func(r row) string { return r.Job.User }},
		column[row]{"JOB_STATUS", func(row) string { return "MSGW" }},
		column[row]{"FUNCTION_TYPE", func(row) string { return "CMD" }},
		column[row]{"FUNCTION", func(row) string { return "DLTJRNRCV" }},
		column[row]{"MESSAGE_KEY", func(r row) string { return fmt.Sprintf("%08X", r.Key) }},
	)
}

// aspInfo defines ASP_INFO for the system's auxiliary storage pool (ASP), its disk space.
// Capacities are null if unlimited. They are in millions of bytes, a unit that has not
// been checked against a real system.
func aspInfo() service {
	type row = os400.Storage
	millions := func(s row, n int64) string {
		if s.Total == 0 {
			return ""
		}
		return strconv.FormatInt(n/1_000_000, 10)
	}
	return newService(
		func(v userView) ([]row, error) { return []row{v.sys.Storage()}, nil },
		column[row]{"ASP_NUMBER", func(row) string { return "1" }},
		column[row]{"DEVICE_DESCRIPTION_NAME", func(row) string { return "" }},
		column[row]{"ASP_STATE", func(row) string { return "NONE" }},
		column[row]{"ASP_TYPE", func(row) string { return "SYSTEM" }},
		column[row]{"TOTAL_CAPACITY", func(s row) string { return millions(s, s.Total) }},
		column[row]{"TOTAL_CAPACITY_AVAILABLE", func(s row) string { return millions(s, s.Free) }},
	)
}

type userSpace struct {
	id      os400.ID
	content []byte
}

// userSpaceInfo defines USER_SPACE for the queue managers' user spaces. A user space is
// an IBM i object that holds raw bytes. DATA_BINARY is in hexadecimal.
func userSpaceInfo() service {
	return newService(
		func(v userView) (rows []userSpace, _ error) {
			for _, manager := range v.Managers() {
				if !v.isAuthorized(requireAuthority("USRSPC", manager.Space(), os400.AutUse)) {
					continue
				}
				content, err := v.sys.ReadUserSpace(manager.Space())
				if errors.As(err, new(*os400.Error)) {
					continue // the user space does not exist until the queue manager first starts
				}
				if err != nil {
					return nil, fmt.Errorf("reading user space %s: %w", manager.Space(), err)
				}
				rows = append(rows, userSpace{manager.Space(), content})
			}
			return rows, nil
		},
		column[userSpace]{"USER_SPACE_LIBRARY", func(s userSpace) string { return s.id.Library }},
		column[userSpace]{"USER_SPACE", func(s userSpace) string { return s.id.Name }},
		column[userSpace]{"DATA", func(s userSpace) string { return fromEBCDIC(s.content) }},
		column[userSpace]{"DATA_BINARY", func(s userSpace) string { return strings.ToUpper(hex.EncodeToString(s.content)) }},
	)
}

// privilege is one user's authority to an object.
type privilege struct {
	object os400.Object
	os400.Grant
}

// authorityName returns the OBJECT_AUTHORITY value: a predefined authority or USER
// DEFINED.
func (p privilege) authorityName() string {
	sets := []os400.Authority{os400.AutAll, os400.AutChange, os400.AutUse, os400.AutExclude}
	return ifElse(slices.Contains(sets, p.Authority), p.Authority.String(), "USER DEFINED")
}

func (p privilege) yesOrNo(a os400.Authority) string { return ifElse(p.Authority.Has(a), "YES", "NO") }

// privilegeInfo defines OBJECT_PRIVILEGES for commands and libraries (IBM Documentation,
// OBJECT_PRIVILEGES view). A user without the object management authority *OBJMGT sees
// only their own and the public authority; this is an assumption.
func privilegeInfo() service {
	type row = privilege
	return newService(
		func(v userView) (rows []row, _ error) {
			for _, o := range v.commandsAndLibraries() {
				own := v.effectiveAuthority(v.user, o)
				for _, g := range v.privileges(o) {
					if own.Has(os400.ObjMgt) || g.User == publicUser || v.sys.InGroup(v.user, g.User) {
						rows = append(rows, row{o, g})
					}
				}
			}
			return rows, nil
		},
		column[row]{"SYSTEM_OBJECT_SCHEMA", func(r row) string { return r.object.Library }},
		column[row]{"SYSTEM_OBJECT_NAME", func(r row) string { return r.object.Name }},
		column[row]{"OBJECT_TYPE", func(r row) string { return "*" + r.object.Type }},
		column[row]{"AUTHORIZATION_NAME", func(r row) string { return r.User }},
		column[row]{"OBJECT_AUTHORITY", func(r row) string { return r.authorityName() }},
		// The next three column names have not been checked against a real system.
		column[row]{"OBJECT_OPERATIONAL", func(r row) string { return r.yesOrNo(os400.ObjOpr) }},
		column[row]{"DATA_READ", func(r row) string { return r.yesOrNo(os400.Read) }},
		column[row]{"DATA_EXECUTE", func(r row) string { return r.yesOrNo(os400.Execute) }},
	)
}

func (m *Machine) commandsAndLibraries() []os400.Object {
	var all []os400.Object
	for _, name := range Commands() {
		all = append(all, commandObject(name))
	}
	for _, name := range m.sys.Libraries() {
		all = append(all, libraryObject(name))
	}
	return all
}

// privileges returns the explicit grants on o, plus the default authorities that those
// grants do not override.
func (m *Machine) privileges(o os400.Object) []os400.Grant {
	all := m.sys.Grants(o)
	defaults := m.defaultAuthorities(o)
	for _, user := range []string{mqGroup, publicUser} {
		overridden := slices.ContainsFunc(all, func(g os400.Grant) bool { return g.User == user })
		if a, ok := defaults[user]; ok && !overridden {
			all = append(all, os400.Grant{User: user, Authority: a})
		}
	}
	return all
}
