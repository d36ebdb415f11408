package ibmi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

var _ mq.Querier = (*Machine)(nil)

// defaultUser is the user profile for queries that do not name one.
const defaultUser = "QMQM"

// Query calls [Machine.QueryAs] as the user QMQM, who has all authorities.
func (m *Machine) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	return m.QueryAs(ctx, defaultUser, q)
}

// QueryAs runs a read-only query against a queue manager as the given user. As on a real
// system, objects the user is not authorized to are omitted or cause an error.
//
// It returns *mq.RefusedError if the query is not a display, *mq.NoResponseError for an
// unsupported language or unknown queue manager, and *mq.QueryError with the message text
// if the system reports an error.
func (m *Machine) QueryAs(ctx context.Context, user string, q mq.Query) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, fmt.Errorf("running query %s: %w", q, err)
	}
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is a " + class.String()}
	}
	if _, err := m.Manager(q.QueueManager); err != nil {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	now := m.sys.Now()
	body, err := userView{m, user}.query(ctx, q)
	if err != nil {
		return mq.Response{}, queryError(q, err)
	}
	return mq.Response{Body: body, At: now}, nil
}

// query dispatches q by language.
func (v userView) query(ctx context.Context, q mq.Query) ([]byte, error) {
	if _, err := v.sys.Profile(v.user); err != nil {
		return nil, err
	}
	switch q.Language {
	case mq.SQL:
		return v.queryService(q.Text)
	case mq.MQSC:
		return v.queryMQSC(q)
	case mq.CL:
		return v.queryCL(ctx, q.Text)
	case mq.UsrSpc:
		library, name, _ := strings.Cut(strings.ToUpper(strings.TrimSpace(q.Text)), "/")
		return v.readUserSpace(os400.ID{Library: library, Name: name})
	case mq.File:
		return v.readStreamFile(strings.TrimSpace(q.Text))
	case mq.Space:
		return v.queryDiskSpace(q.Text)
	default:
		return nil, &mq.NoResponseError{Query: q}
	}
}

// readUserSpace returns the content of a user space, an IBM i object that holds raw
// bytes. It fails with CPF9802 or CPF9820 if the user is not authorized to the user space
// or its library.
func (v userView) readUserSpace(id os400.ID) ([]byte, error) {
	if err := v.authorize(v.user, requireAuthority("USRSPC", id, os400.AutUse)); err != nil {
		return nil, err
	}
	return v.sys.ReadUserSpace(id)
}

// readStreamFile returns the file at path. It fails with CPFA09C if the path names a user
// space that the user is not authorized to.
func (v userView) readStreamFile(path string) ([]byte, error) {
	if id, isSpace := parseUserSpacePath(path); isSpace && !v.isAuthorized(requireAuthority("USRSPC", id, os400.AutUse)) {
		return nil, newCommandError("CPFA09C", os400.ID{}, path)
	}
	return v.readFile(path)
}

// queryError converts system errors to *mq.QueryError. Other errors are failures of the
// simulator and are only wrapped.
func queryError(q mq.Query, err error) error {
	var escaped *os400.Error
	switch {
	case errors.As(err, new(*mq.NoResponseError)), errors.As(err, new(*mq.QueryError)):
		return err
	case errors.Is(err, fs.ErrNotExist) && q.Language == mq.File:
		template := msgtable.Lookup("CPFA0A9")
		return &mq.QueryError{Query: q, Body: []byte("CPFA0A9: " + template.Fill(q.Text) + "\n")}
	case errors.As(err, &escaped):
		return &mq.QueryError{Query: q, Body: []byte(escaped.ID + ": " + escaped.Text + "\n")}
	default:
		return fmt.Errorf("running query %s: %w", q, err)
	}
}

// queryCL runs a CL display command in its own job. A command fails by sending an
// "escape" message. Any messages that it sent before that one are appended to the error
// text, as the IBM i utility "system" does when it runs CL commands from a shell.
func (v userView) queryCL(ctx context.Context, text string) ([]byte, error) {
	result, err := v.RunUnsynced(ctx, &os400.Job{Name: "000000/" + v.user + "/MQHKASK", User: v.user}, text)
	var escaped *os400.Error
	if errors.As(err, &escaped) && len(result.Messages) > 0 {
		combined := *escaped
		combined.Text = strings.TrimRight(combined.Text+"\n"+result.String(), "\n")
		return nil, &combined
	}
	return []byte(result.String()), err
}

// queryDiskSpace reports the size and free space of an auxiliary storage pool (ASP), a
// group of disks, in bytes, or *NOMAX if it is unlimited. The text names the pool. Only
// the system pool is simulated; it has three names.
func (m *Machine) queryDiskSpace(text string) ([]byte, error) {
	switch name := strings.ToUpper(strings.TrimSpace(text)); name {
	case "*SYSTEM", "*SYSBAS", "1":
	default:
		return nil, os400.Escape("CPF9801", os400.ID{Library: systemLib, Name: name}, "ASP")
	}
	storage := m.sys.Storage()
	if storage.Total == 0 {
		return []byte("size *NOMAX\nfree *NOMAX\n"), nil
	}
	return fmt.Appendf(nil, "size %d\nfree %d\n", storage.Total, storage.Free), nil
}

// userView is the system as one user sees it. The SQL services silently omit objects that
// the user is not authorized to, but a journal's number of receivers still includes the
// omitted receivers.
type userView struct {
	*Machine
	user string
}

func (v userView) isAuthorized(reqs ...requirement) bool { return v.authorize(v.user, reqs...) == nil }

func (v userView) visibleJournals() []os400.Journal {
	return slices.DeleteFunc(v.sys.Journals(""), func(j os400.Journal) bool { return !v.isAuthorized(viewJournalRequirement(j.ID)) })
}

func (v userView) visibleReceivers() []os400.Receiver {
	all := v.allReceivers()
	if v.sys.HasSpecialAuthority(v.user, "*ALLOBJ") {
		return all
	}
	return slices.DeleteFunc(all, func(r os400.Receiver) bool { return !v.isAuthorized(v.viewReceiverRequirements(r.ID)...) })
}
