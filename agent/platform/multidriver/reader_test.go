package multidriver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// nonAdminQuerier reports a user outside group mqm, and passes on all other queries.
type nonAdminQuerier struct{ mq.Querier }

func (n nonAdminQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.CTL && q.Text == "id" {
		return mq.Response{Body: []byte("uid=54321(mqhk) gid=54321(mqhk) groups=54321(mqhk)\n")}, nil
	}
	return n.Querier.Query(ctx, q)
}

// The reader runs dspmqaut, so the SET LOG authority of a user outside group mqm is known.
func TestSetLogAuthorityThroughReader(t *testing.T) {
	for want, authorities := range map[platform.Verdict][]string{
		platform.Yes: {"connect", "inq", "dsp", "chg"},
		platform.No:  {"connect", "inq", "dsp"},
	} {
		m := defaultManager()
		m.Management, m.Authorities = "Archive", authorities
		fx := newFixture(t, m)
		reader, err := fx.dialer.Reader(t.Context())
		fx.must(err)
		target := mq.Target{Name: fx.name, Platform: mq.Multiplatforms}
		results, err := platform.Check(t.Context(), Driver{}, target, nonAdminQuerier{reader}, platform.Needs{Uses: []platform.Use{platform.ForSave}})
		fx.must(errors.Join(err, reader.Close()))
		i := slices.IndexFunc(results, func(r platform.CheckResult) bool { return strings.HasPrefix(r.Description, "SET LOG") })
		if i < 0 || results[i].Verdict != want {
			t.Errorf("authorities %v: got %+v, want the verdict %v for SET LOG", authorities, results, want)
		}
	}
}

// A query that could change something is refused, an unsupported one gets no response,
// and an unreadable file is an error. None of them runs an MQ command.
func TestRefusedAndUnsupportedQueries(t *testing.T) {
	fx := newFixture(t, defaultManager())
	for _, test := range []struct {
		language mq.Language
		text     string
		// a pointer to the expected error type
		want any
	}{
		{mq.MQSC, "SET LOG ARCHIVED(S0000100.LOG)", new(*mq.RefusedError)},
		{mq.MQSC, "DISPLAY QMSTATUS\nDELETE QLOCAL(A)", new(*mq.RefusedError)},
		{mq.CTL, "rcdmqimg -m QM.1 -t all '*'", new(*mq.RefusedError)},
		{mq.CTL, "setmqaut -m QM.1 -t qmgr -p mqhk +chg", new(*mq.RefusedError)},
		{mq.CTL, "sh -c 'rm x'", new(*mq.RefusedError)},
		{mq.CTL, "dspmq; rm x", new(*mq.RefusedError)},
		{mq.CTL, "dmpmqlog -m QM.1", new(*mq.NoResponseError)}, // not supported, because it prints message bodies
		{mq.SQL, "QSYS2.JOURNAL_INFO", new(*mq.NoResponseError)},
		{mq.File, "/no/such/file", new(*mq.NoResponseError)},
		{mq.File, fx.logDir, new(*mq.QueryError)}, // a directory
		{mq.LogDir, "/no/such/dir", new(*mq.QueryError)},
	} {
		if _, err := fx.query(test.language, test.text); !errors.As(err, test.want) {
			t.Errorf("%s: %v, want %T", test.text, err, test.want)
		}
	}
	fx.name = "QM1;rm"
	if _, err := fx.query(mq.MQSC, "DISPLAY QMSTATUS"); !errors.As(err, new(*mq.RefusedError)) {
		t.Errorf("invalid queue manager name: got %v, want the query refused", err)
	}
	if calls := fx.calls(); len(calls) > 0 {
		t.Errorf("ran %q, want no commands", calls)
	}
}

// A response that is incomplete, late, not in English or from another queue manager is an
// error and returns no output.
func TestInvalidResponses(t *testing.T) {
	tests := []struct {
		// how the fake runmqsc misbehaves
		behaviour fakemq.Behaviour
		timeout   time.Duration
		want      any
		wantText  string
	}{
		{fakemq.Truncated, time.Minute, new(*mq.QueryError), "incomplete"},
		{fakemq.Killed, time.Minute, new(*mq.QueryError), "signal"},
		{fakemq.Garbage, time.Minute, new(*mq.QueryError), "no line names the queue manager"},
		{fakemq.WrongManager, time.Minute, new(*mq.QueryError), `"OTHER"`},
		{fakemq.Refusing, time.Minute, new(*mq.QueryError), "AMQ8135E: Not authorized. (exit code 10)"},
		{fakemq.Failing, time.Minute, new(*mq.QueryError), "AMQ8146E: IBM MQ queue manager not available. (exit code 20)"},
		{fakemq.Forking, time.Minute, new(*mq.QueryError), "keeps the pipe open"},
		{fakemq.Flooding, time.Minute, new(*mq.QueryError), "the output is too long"},
		{fakemq.Hanging, time.Second, new(*mq.TimeoutError), "1s"},
		{fakemq.IgnoringSignals, time.Second, new(*mq.TimeoutError), "1s"},
		{fakemq.Trickling, time.Second, new(*mq.TimeoutError), "1s"},
	}
	results := make([]queryResult, len(tests))
	var wg sync.WaitGroup
	for i, test := range tests {
		if !testrun.RunsIntegration() && test.behaviour == fakemq.Flooding {
			continue // 64 MiB is slow, above all under the race detector
		}
		fx := newFixture(t, defaultManager(), withTimeout(test.timeout))
		fx.must(fx.host.SetBehaviour("runmqsc", test.behaviour))
		wg.Go(func() { results[i] = fx.tryQuery(mq.MQSC, "DISPLAY QMSTATUS ALL") })
	}
	testrun.Wait(t, &wg)
	for i, test := range tests {
		got := results[i]
		if !testrun.RunsIntegration() && test.behaviour == fakemq.Flooding {
			continue
		}
		if !errors.As(got.err, test.want) || !errorContains(got.err, test.wantText) || len(got.body) > 0 {
			t.Errorf("%s: got %v and %d bytes; want %T containing %q and no output", test.behaviour, got.err, len(got.body), test.want, test.wantText)
		}
	}
}

type queryResult struct {
	body []byte
	err  error
}

// tryQuery is like query, but can be called from any goroutine.
func (fx *fixture) tryQuery(language mq.Language, text string) queryResult {
	reader, err := fx.dialer.Reader(fx.t.Context())
	if err != nil {
		return queryResult{nil, err}
	}
	response, err := reader.Query(fx.t.Context(), mq.Query{Language: language, QueueManager: fx.name, Text: text})
	return queryResult{response.Body, errors.Join(err, reader.Close())}
}

// A connection can run its commands through a prefix such as "docker exec"; "env" stands
// in for it here. Killing the prefix's process does not stop the command inside the
// container, so that command needs its own timeout.
func TestTimeoutInContainer(t *testing.T) {
	behaviours := []fakemq.Behaviour{fakemq.Hanging, fakemq.IgnoringSignals}
	results := make([]queryResult, len(behaviours))
	var wg sync.WaitGroup
	for i, behaviour := range behaviours {
		fx := newFixture(t, defaultManager(), withTimeout(time.Second), func(s *local.Settings) { s.Prefix = []string{"env"} })
		fx.must(fx.host.SetBehaviour("dspmq", behaviour))
		wg.Go(func() { results[i] = fx.tryQuery(mq.CTL, "dspmq -m QM.1 -o status -x") })
	}
	testrun.Wait(t, &wg)
	for i, behaviour := range behaviours {
		if err := results[i].err; !errors.As(err, new(*mq.TimeoutError)) {
			t.Errorf("%s: got %v, want a timeout", behaviour, err)
		}
	}
}

// A query fails, with the reason, if the response is about another queue manager or the
// command exits with an error.
func TestControlCommandFailures(t *testing.T) {
	fx := newFixture(t, defaultManager())
	fx.must(fx.host.SetBehaviour("dspmq", fakemq.WrongManager))
	if _, err := fx.query(mq.CTL, "dspmq -m QM.1 -o status -x"); !errors.As(err, new(*mq.QueryError)) || !errorContains(err, `"OTHER"`) {
		t.Errorf("response of another queue manager: %v", err)
	}
	if _, err := fx.query(mq.CTL, "dspmqinf NONE"); !errorContains(err, "AMQ7048E", "exit code 36") {
		t.Errorf("unknown queue manager: %v", err)
	}
	fx.changeManager(func(m *fakemq.Manager) { m.Ended = true })
	if _, err := fx.query(mq.MQSC, "DISPLAY QMSTATUS ALL"); !errorContains(err, "AMQ8146E", "exit code 20") {
		t.Errorf("ended queue manager: %v", err)
	}
}

// The caller's deadline is reported as a context error, not as a timeout of the
// connection.
func TestCallerDeadline(t *testing.T) {
	fx := newFixture(t, defaultManager())
	fx.must(fx.host.SetBehaviour("runmqsc", fakemq.Hanging))
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	reader, err := fx.dialer.Reader(t.Context())
	fx.must(err)
	if _, err := reader.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: fx.name, Text: "DISPLAY QMSTATUS"}); !errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(*mq.TimeoutError)) {
		t.Errorf("error %v, want the context's", err)
	}
}

// When a command times out, the processes that it started are killed too.
func TestTimeoutKillsChildren(t *testing.T) {
	testrun.Unix(t) // process groups
	dir := t.TempDir()
	script := "#!/bin/sh\nsleep 300 &\necho $! > '" + dir + "/pid'\nwait\n"
	if err := os.WriteFile(filepath.Join(dir, "dspmq"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	// Retry with a longer timeout if the script had not yet started its child.
	var pid []byte
	for timeout := 100 * time.Millisecond; len(pid) == 0; timeout *= 2 {
		sess := openSession(t, local.Settings{Bin: dir, Timeout: timeout})
		_, err := reader{sess}.Query(t.Context(), mq.Query{Language: mq.CTL, QueueManager: "QM1", Text: "dspmq"})
		if !errors.As(err, new(*mq.TimeoutError)) {
			t.Fatal(err)
		}
		pid, _ = os.ReadFile(filepath.Join(dir, "pid"))
	}
	testrun.Until(t, "the child is gone or a zombie", func() bool {
		state, err := exec.CommandContext(t.Context(), "ps", "-o", "stat=", "-p", strings.TrimSpace(string(pid))).Output()
		return err != nil || strings.HasPrefix(string(state), "Z")
	})
}

func TestMissingProgram(t *testing.T) {
	sess := openSession(t, local.Settings{Bin: t.TempDir()})
	_, err := reader{sess}.Query(t.Context(), mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS"})
	if !errors.As(err, new(*mq.QueryError)) || !errorContains(err, "cannot run", "runmqsc") {
		t.Errorf("error %v, want a query error that names runmqsc", err)
	}
}

// A command that is not in PATH is run from the default installation directory.
func TestDefaultInstallationDirectory(t *testing.T) {
	testrun.Unix(t) // the command is a shell script
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "dspmqver"), []byte("#!/bin/sh\necho 9.4.0.0\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	original := defaultBins
	t.Cleanup(func() { defaultBins = original })
	defaultBins = []string{dir}
	t.Setenv("PATH", t.TempDir())
	sess := openSession(t, local.Settings{})
	if result, err := sess.runMQCommand(t.Context(), "", []string{"dspmqver"}, nil); err != nil || string(result.Stdout) != "9.4.0.0\n" {
		t.Errorf("dspmqver printed %q (error %v), want the version", result.Stdout, err)
	}
	if _, err := sess.runMQCommand(t.Context(), "", []string{"dspmq"}, nil); !errors.Is(err, connect.ErrNotSent) || !errorContains(err, "cannot run", "dspmq") {
		t.Errorf("missing dspmq: got %v, want ErrNotSent with the command's name", err)
	}
}

// Reading a named pipe fails without blocking, and so does reading a huge file.
func TestUnreadableFiles(t *testing.T) {
	fx := newFixture(t, defaultManager(), withTimeout(time.Minute))
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := exec.CommandContext(t.Context(), "mkfifo", pipe).Run(); err != nil {
		t.Skip(err)
	}
	if _, err := fx.query(mq.File, pipe); !errors.As(err, new(*mq.QueryError)) || !errorContains(err, "not a regular file") {
		t.Errorf("named pipe: got %v, want an error that it is not a regular file", err)
	}
	large := filepath.Join(t.TempDir(), "large")
	fx.must(os.WriteFile(large, nil, 0o600))
	fx.must(os.Truncate(large, connect.MaxOutput+1))
	if _, err := fx.query(mq.File, large); !errorContains(err, fmt.Sprint(connect.MaxOutput+1)) {
		t.Errorf("huge file: got %v, want an error with its size", err)
	}
}
