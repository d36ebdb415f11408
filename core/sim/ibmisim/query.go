package ibmisim

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// Query runs a read-only query with a user's authority. It is safe to call concurrently
// with itself. The error is a *mq.RefusedError if the query is not a display, a
// *mq.NoResponseError for an unknown language or queue manager, and a *mq.QueryError if the
// system reports an error.
func (s *System) Query(user string, q mq.Query) (mq.Response, error) {
	s.queryMu.Lock()
	defer s.queryMu.Unlock()
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is a " + class.String()}
	}
	body, err := s.query(user, q)
	if len(s.Variants) > 0 && q.Language != mq.CL { // Run has rewritten that
		var text string
		text, err = s.rewrite(q.Language, q.Text, string(body), err)
		body = []byte(text)
	}
	if escaped := new(Error); errors.As(err, &escaped) {
		// The messages of a CL command follow its escape message, as with PASE's "system".
		suffix := ifElse(q.Language == mq.MQSC && strings.HasPrefix(escaped.ID, "AMQ"), "E", "")
		err = &mq.QueryError{Query: q, Body: fmt.Appendf(nil, "%s%s: %s\n%s", escaped.ID, suffix, escaped.Text, body)}
	}
	if err != nil {
		return mq.Response{}, err
	}
	return mq.Response{Body: body, At: s.Now()}, nil
}

// rewrite applies the variants of layout. They see an escape message as standard error.
func (s *System) rewrite(language mq.Language, request, body string, err error) (string, error) {
	original := variant.Reply{Language: language, Request: request, Body: body}
	if escaped, ok := errors.AsType[*Error](err); ok {
		original.Stderr = escaped.Error()
	}
	reply := s.Variants.Rewrite(original)
	if reply.Stderr != original.Stderr {
		id, text, _ := strings.Cut(reply.Stderr, ": ")
		err = &Error{ID: id, Text: text}
	}
	return reply.Body, err
}

// receiverASP returns the number of the ASP that has the receivers and save files.
func (s *System) receiverASP() string {
	return ifElse(s.Variants.Has(variant.IBMiUserASPHidden), "2", "1")
}

func (s *System) query(user string, q mq.Query) ([]byte, error) {
	m, err := s.Manager(q.QueueManager)
	if err != nil {
		return nil, &mq.NoResponseError{Query: q}
	}
	if err := s.checkUser(user); err != nil {
		return nil, err
	}
	switch text := strings.TrimSpace(q.Text); q.Language {
	case mq.SQL:
		return s.queryService(user, text)
	case mq.MQSC:
		if user != DefaultUser && s.Groups[user] != mqGroup {
			return nil, escape("AMQ8135")
		}
		return m.display(text)
	case mq.CL:
		output, err := s.Run(&Job{Name: "000000/" + user + "/MQHKASK", User: user}, text)
		return []byte(output), err
	case mq.UsrSpc:
		library, name, _ := strings.Cut(strings.ToUpper(text), "/")
		space := object{library, name, "USRSPC"}
		if err := s.access(user, space, autUse); err != nil {
			return nil, err
		}
		return s.ReadFile(space.file())
	case mq.File:
		return s.readText(user, text)
	case mq.Space:
		if name := strings.ToUpper(text); !slices.Contains([]string{"*SYSTEM", "*SYSBAS", "1", s.receiverASP()}, name) {
			return nil, escape("CPF9801", name, "QSYS", "ASP")
		}
		if s.Capacity == 0 {
			return []byte("size *NOMAX\nfree *NOMAX\n"), nil
		}
		return fmt.Appendf(nil, "size %d\nfree %d\n", s.Capacity, s.Free()), nil
	}
	return nil, &mq.NoResponseError{Query: q}
}

// service is an SQL view in the schema QSYS2. As on a real system, it silently omits the
// objects that the user is not authorized to. An empty value stands for NULL.
type service struct {
	columns string
	rows    func(s *System, user string) ([]row, error)
}

type row = []any

var services = map[string]service{
	"JOURNAL_INFO": {`JOURNAL_NAME JOURNAL_LIBRARY JOURNAL_TYPE JOURNAL_STATE ASP_NUMBER ATTACHED_JOURNAL_RECEIVER_NAME
		ATTACHED_JOURNAL_RECEIVER_LIBRARY MESSAGE_QUEUE MESSAGE_QUEUE_LIBRARY MANAGE_RECEIVER_OPTION MANAGE_RECEIVER_DELAY
		DELETE_RECEIVER_OPTION DELETE_RECEIVER_DELAY RECEIVER_MAXIMUM_SIZE NUMBER_JOURNAL_RECEIVERS
		TOTAL_SIZE_JOURNAL_RECEIVERS NUMBER_REMOTE_JOURNALS`, journalRows},
	"JOURNAL_RECEIVER_INFO": {`JOURNAL_RECEIVER_LIBRARY JOURNAL_RECEIVER_NAME JOURNAL_RECEIVER_ASP_NUMBER JOURNAL_LIBRARY
		JOURNAL_NAME THRESHOLD SIZE STATUS NUMBER_OF_JOURNAL_ENTRIES FIRST_SEQUENCE_NUMBER LAST_SEQUENCE_NUMBER
		ATTACH_TIMESTAMP DETACH_TIMESTAMP SAVE_TIMESTAMP PREVIOUS_JOURNAL_RECEIVER PREVIOUS_JOURNAL_RECEIVER_LIBRARY
		NEXT_JOURNAL_RECEIVER NEXT_JOURNAL_RECEIVER_LIBRARY`, receiverRows},
	"REMOTE_JOURNAL_INFO": {`SOURCE_JOURNAL_LIBRARY SOURCE_JOURNAL REMOTE_DATABASE_NAME REMOTE_JOURNAL_LIBRARY REMOTE_JOURNAL
		REMOTE_JOURNAL_STATE DELIVERY_MODE ESTIMATED_TIME_BEHIND NUMBER_ENTRIES_BEHIND`, remoteRows},
	"MESSAGE_QUEUE_INFO": {`MESSAGE_QUEUE_LIBRARY MESSAGE_QUEUE_NAME MESSAGE_ID MESSAGE_TYPE MESSAGE_TEXT SEVERITY
		MESSAGE_TIMESTAMP MESSAGE_KEY ASSOCIATED_MESSAGE_KEY FROM_USER FROM_JOB FROM_PROGRAM MESSAGE_TOKENS
		MESSAGE_SECOND_LEVEL_TEXT`, messageRows},
	"ACTIVE_JOB_INFO":   {`JOB_NAME AUTHORIZATION_NAME JOB_STATUS FUNCTION_TYPE FUNCTION MESSAGE_KEY`, jobRows},
	"ASP_INFO":          {`ASP_NUMBER DEVICE_DESCRIPTION_NAME ASP_STATE ASP_TYPE TOTAL_CAPACITY TOTAL_CAPACITY_AVAILABLE`, aspRows},
	"LIBRARY_INFO":      {`LIBRARY_NAME IASP_NUMBER`, libraryRows},
	"OBJECT_STATISTICS": {`OBJLIB OBJNAME OBJTYPE RESTORE_TIMESTAMP`, objectRows},
	"OBJECT_PRIVILEGES": {`SYSTEM_OBJECT_SCHEMA SYSTEM_OBJECT_NAME OBJECT_TYPE AUTHORIZATION_NAME OBJECT_AUTHORITY
		OBJECT_OPERATIONAL DATA_READ DATA_EXECUTE`, privilegeRows},
}

// queryService answers a service name with optional COLUMN='value' conditions, in CSV.
func (s *System) queryService(user, text string) ([]byte, error) {
	name, where, err := classify.ParseService(text)
	if err != nil {
		return nil, err
	}
	schema, view, isQualified := strings.Cut(name, ".")
	if !isQualified {
		schema = "QSYS2"
		view = name
	}
	service, ok := services[view]
	if !ok || schema != "QSYS2" {
		return nil, escape("SQL0204", view, schema)
	}
	columns := strings.Fields(service.columns)
	for _, condition := range where {
		if !slices.Contains(columns, condition.Column) {
			return nil, escape("SQL0206", condition.Column)
		}
	}
	rows, err := service.rows(s, user)
	records := [][]string{columns}
	for _, values := range rows {
		record := make([]string, len(values))
		for i, value := range values {
			if t, ok := value.(time.Time); ok {
				value = s.format(t, "2006-01-02-15.04.05.000000")
			}
			record[i] = fmt.Sprint(value)
		}
		differs := func(c classify.Condition) bool {
			return record[slices.Index(columns, c.Column)] != strings.TrimRight(c.Value, " ")
		}
		if !slices.ContainsFunc(where, differs) {
			records = append(records, record)
		}
	}
	var body bytes.Buffer
	err = errors.Join(err, csv.NewWriter(&body).WriteAll(records))
	return body.Bytes(), err
}

// visibleManagers returns the queue managers to whose journal the user has an authority,
// with the attached receiver brought up to date.
func (s *System) visibleManagers(user string, wanted authority) []*Manager {
	var all []*Manager
	for _, m := range s.Managers {
		if s.authorize(user, m.journalObject(), wanted) == nil {
			m.Attached()
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b *Manager) int { return strings.Compare(a.Library, b.Library) })
	return all
}

func journalRows(s *System, user string) (rows []row, _ error) {
	for _, m := range s.visibleManagers(user, autOperate|autRead) {
		rows = append(rows, row{
			Journal, m.Library, ifElse(m.Standby, "*REMOTE", "*LOCAL"), "*ACTIVE", s.receiverASP(),
			m.Attached().Name, m.Library, m.journalQueue().name, m.journalQueue().library,
			ifElse(m.UserManaged, "USER", "SYSTEM"), 10, ifElse(m.DeleteReceivers, "YES", "NO"), 10,
			"", len(m.Receivers), m.totalKB(), len(m.Remotes),
		})
		for _, r := range m.Remotes {
			rows = append(rows, row{r.Name, m.Library, "*REMOTE", "*ACTIVE", 1, "", "", operatorQueue.name, operatorQueue.library, "SYSTEM", 10, "NO", 10, "", 0, 0, 0})
		}
	}
	return rows, nil
}

func receiverRows(s *System, user string) (rows []row, _ error) {
	for _, m := range s.visibleManagers(user, autOperate) {
		if !s.may(user, object{m.Library, "*ALL", "JRNRCV"}, autOperate|autRead) {
			continue
		}
		libraryOf := func(name string) string { return ifElse(name == "", "", m.Library) }
		for _, r := range m.allReceivers() {
			var first, last any = "", ""
			if r.Entries > 0 {
				first, last = r.First, r.First+r.Entries-1
			}
			journal := ifElse(r.Status == Empty, "", Journal)
			rows = append(rows, row{
				m.Library, r.Name, s.receiverASP(), libraryOf(journal), journal, m.Threshold, r.kilobytes(), r.Status, r.Entries, first, last,
				r.Attach, r.Detach, r.Save, r.Previous, libraryOf(r.Previous), r.Next, libraryOf(r.Next),
			})
		}
	}
	return rows, nil
}

func remoteRows(s *System, user string) (rows []row, _ error) {
	for _, m := range s.visibleManagers(user, autOperate|autRead) {
		for _, r := range m.Remotes {
			lag, entries := m.lagOf(r)
			var hundredths any = ""
			if lag > 0 {
				hundredths = lag.Milliseconds() / 10
			}
			rows = append(rows, row{
				m.Library, Journal, r.Database, m.Library, r.Name, ifElse(r.Active, "*ACTIVE", "*INACTIVE"), r.Delivery, hundredths, entries,
			})
		}
	}
	return rows, nil
}

func formatKey(key int) string { return ifElse(key == 0, "", fmt.Sprintf("%08X", key)) }

func messageRows(s *System, user string) (rows []row, _ error) {
	for _, queue := range s.messageQueues() {
		if s.authorize(user, queue, autUse) != nil {
			continue
		}
		messages, err := s.messages(queue)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			rows = append(rows, row{
				queue.library, queue.name, m.ID, m.kind(), m.Text, severities[m.ID], m.Sent, formatKey(m.Key), formatKey(m.InquiryKey),
				m.User, m.Job, m.Program, m.Tokens, helpTexts[m.ID],
			})
		}
	}
	return rows, nil
}

// jobRows lists only the jobs that wait for a reply.
func jobRows(s *System, _ string) (rows []row, _ error) {
	for _, w := range s.Waiting {
		rows = append(rows, row{w.Job.Name, w.Job.User, "MSGW", "CMD", "DLTJRNRCV", formatKey(w.Key)})
	}
	return rows, nil
}

// aspRows gives sizes in millions of bytes, or NULL if there is no limit.
func aspRows(s *System, _ string) ([]row, error) {
	if s.Capacity == 0 {
		return []row{{1, "", "NONE", "SYSTEM", "", ""}}, nil
	}
	return []row{{1, "", "NONE", "SYSTEM", s.Capacity / 1e6, s.Free() / 1e6}}, nil
}

// libraryRows has the argument of the real table function as a column.
// objectRows lists only journal receivers.
func objectRows(s *System, user string) (rows []row, _ error) {
	for _, m := range s.visibleManagers(user, autOperate) {
		for _, r := range m.Receivers {
			rows = append(rows, row{m.Library, r.Name, "*JRNRCV", r.Restore})
		}
	}
	return rows, nil
}

func libraryRows(s *System, user string) (rows []row, _ error) {
	for _, name := range s.Libraries {
		if s.may(user, libraryObject(name), autRead) {
			rows = append(rows, row{name, 1})
		}
	}
	return rows, nil
}

// privilegeRows lists only the authorities to commands.
func privilegeRows(s *System, _ string) (rows []row, _ error) {
	predefined := map[authority]string{0: "*EXCLUDE", autUse: "*USE", autChange: "*CHANGE", autAll: "*ALL"}
	for _, name := range Commands() {
		o := commandObject(name)
		holders := s.holders(o)
		for _, user := range slices.Sorted(maps.Keys(holders)) {
			held := holders[user]
			has := func(a authority) string { return ifElse(held&a != 0, "YES", "NO") }
			rows = append(rows, row{
				o.library, name, "*CMD", user, ifElse(predefined[held] == "", "USER DEFINED", predefined[held]), has(autOperate), has(autRead), has(autExecute),
			})
		}
	}
	return rows, nil
}
