package multidriver

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Remove refuses to delete the current extent, extents that a restart requires, files
// that are not extents, and extents that have changed since they were observed.
func TestRemoveRefuses(t *testing.T) {
	manager := defaultManager()
	manager.Reuse = []int{7} // creates R0000007.LOG, an extent that is kept for reuse
	forEachFS(t, manager, func(t *testing.T, fx *fixture) {
		symlink, hardLink, dir, changed := fx.path(101), fx.path(102), fx.path(103), fx.path(104)
		outside := filepath.Join(t.TempDir(), "outside")
		fx.must(os.WriteFile(outside, []byte("x"), 0o600))
		// A removal carries the fingerprint that the file had when it was observed. This
		// one is taken before extent 104 is modified.
		original := fx.removal(104)
		fx.must(errors.Join(os.Remove(symlink), os.Symlink(outside, symlink), os.Link(hardLink, hardLink+".other"),
			os.Remove(dir), os.Mkdir(dir, 0o700), os.Chtimes(changed, time.Time{}, time.Now().Add(time.Hour))))
		before := fx.listLogDir()
		removalOf := func(name string) connect.Removal {
			return connect.Removal{Segment: recovery.SegmentID{QueueManager: fx.name, Name: name}, Fingerprint: original.Fingerprint}
		}
		noFingerprint := fx.removal(100)
		noFingerprint.Fingerprint = ""
		w := fx.writer()
		// CURRLOG is the current extent, as DISPLAY QMSTATUS calls it.
		for name, test := range map[string]struct {
			removal connect.Removal
			// text that the error must contain
			want string
		}{
			"current extent":        {fx.removal(130), "CURRLOG"},
			"after the current one": {removalOf("S0000131.LOG"), "CURRLOG"},
			"kept for reuse":        {removalOf("R0000007.LOG"), "reuse"},
			"control file":          {removalOf("amqhlctl.lfh"), "not a log extent name"},
			"name is a path":        {removalOf("../amqhlctl.lfh"), "not a log extent name"},
			"symlink":               {fx.removal(101), "has changed"},
			"hard link":             {fx.removal(102), "has changed"},
			"directory":             {fx.removal(103), "has changed"},
			"modified":              {original, "has changed"},
			"no fingerprint":        {noFingerprint, "has changed"},
			"missing":               {removalOf("S0000099.LOG"), "S0000099.LOG"},
		} {
			_, state, err := w.Remove(t.Context(), test.removal)
			if state != sdk.Failed || !errorContains(err, test.want) {
				t.Errorf("%s: got %s, %v; want failed with %q", name, state, err, test.want)
			}
		}
		if after := fx.listLogDir(); !slices.Equal(before, after) {
			t.Errorf("files afterwards: %q, want %q", after, before)
		}
		if _, err := os.Stat(outside); err != nil {
			t.Errorf("the target of the symbolic link is gone: %v", err)
		}
	})
}

func TestSyncDetectsReplacedDirectory(t *testing.T) {
	fx := newFixture(t, defaultManager())
	w := fx.writer()
	_, state, err := w.Remove(t.Context(), fx.removal(100))
	fx.must(err)
	fx.must(os.Rename(fx.logDir, fx.logDir+".old"))
	fx.must(os.Mkdir(fx.logDir, 0o700))
	if err := w.Sync(t.Context()); state != sdk.Done || !errors.Is(err, connect.ErrNotLogDir) {
		t.Errorf("Remove: %s, Sync: %v; want done and ErrNotLogDir", state, err)
	}
}

// Extent numbers wrap from 9999999 to 0; the fake host takes 10000001 to mean extent 1.
// Here the current extent is 3, so the extents from 9999995 are older and can be deleted.
func TestRemoveAcrossWraparound(t *testing.T) {
	fx := newFixture(t, fakemq.Manager{Name: "QM1", First: 9999995, Current: 10000003, Restart: 10000001, Media: 9999998})
	w := fx.writer()
	for _, number := range []int{9999995, 9999996, 9999997} {
		if _, state, err := w.Remove(t.Context(), fx.removal(number)); state != sdk.Done {
			t.Errorf("deleting extent %d: %v", number, err)
		}
	}
	if _, state, err := w.Remove(t.Context(), fx.removal(3)); state != sdk.Failed || !fx.exists(3) {
		t.Errorf("deleting the current extent: got %s, %v; want failed, and the extent kept", state, err)
	}
}

// The log can be reached through a symbolic link or a relative path.
func TestSymlinkedLog(t *testing.T) {
	fx := newFixture(t, defaultManager())
	m, err := fx.host.Manager(fx.name)
	fx.must(err)
	movedDir := filepath.Join(t.TempDir(), "the disk", "active")
	fx.must(os.MkdirAll(filepath.Dir(movedDir), 0o700))
	fx.must(os.Rename(m.ActiveDir(), movedDir))
	fx.must(os.Symlink(movedDir, m.ActiveDir()))
	w := fx.writer()
	if _, state, err := w.Remove(t.Context(), fx.removal(100)); state != sdk.Done {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(movedDir, "S0000100.LOG")); !errors.Is(err, os.ErrNotExist) {
		t.Error("the extent still exists")
	}
	t.Chdir(filepath.Dir(fx.logDir))
	for _, path := range []string{fx.logDir, "active", movedDir} {
		body, err := fx.query(mq.LogDir, path)
		if err != nil || strings.Count(string(body), "\n") != 30 || !strings.Contains(string(body), "S0000101.LOG 65536 2") {
			t.Errorf("listing %s: got %v, %q; want the 30 remaining extents", path, err, body)
		}
	}
}

// The writer's method Do runs rcdmqimg (record media images) and MQSC commands that
// change the queue manager. It refuses all other commands, and those for another queue
// manager, without running them. The queue manager here is named QM.1.
func TestDo(t *testing.T) {
	fx := newFixture(t, defaultManager())
	images := sdk.Command{Language: mq.CTL, QueueManager: fx.name, Text: "rcdmqimg -m QM.1 -t all '*'"}
	if response, state, err := fx.gatedWriter().Do(t.Context(), images); state != sdk.Done || !bytes.Contains(response.Body, []byte("recorded")) {
		t.Errorf("rcdmqimg: %s, %v, %q", state, err, response.Body)
	}
	if m, _ := fx.host.Manager(fx.name); m.Media != 130 {
		t.Errorf("media recovery point after rcdmqimg: %d, want the current extent, 130", m.Media)
	}
	if calls := fx.calls(); !slices.Equal(calls, []string{"rcdmqimg -m QM.1 -t all *"}) {
		t.Errorf("ran %q, want only rcdmqimg", calls)
	}
	for _, code := range []int{28, 135} {
		fx.changeManager(func(m *fakemq.Manager) { m.ImageCode = code })
		if _, state, err := fx.writer().Do(t.Context(), images); state != sdk.Done || err != nil {
			t.Errorf("rcdmqimg that skips an object with exit code %d: %s, %v", code, state, err)
		}
	}
	fx.changeManager(func(m *fakemq.Manager) { m.ImageCode = 132 })
	if _, state, err := fx.writer().Do(t.Context(), images); state != sdk.Failed || !errorContains(err, "exit code 132") {
		t.Errorf("failing rcdmqimg: %s, %v", state, err)
	}
	if _, state, err := fx.writer().Do(t.Context(), mqscCommand(fx.name, "RESET QMGR TYPE(ADVANCELOG)")); state != sdk.Done || err != nil {
		t.Errorf("MQSC command: %s, %v", state, err)
	}
	before := fx.calls()
	for _, c := range []sdk.Command{
		{Language: mq.CTL, QueueManager: fx.name, Text: "rcdmqimg -t all '*'"}, // names no queue manager
		{Language: mq.CTL, QueueManager: fx.name, Text: "rcdmqimg -m QM2 -t all '*'"},
		{Language: mq.CTL, QueueManager: fx.name, Text: "rcdmqimg -m QM.1 -m QM2 -t all '*'"},
		{Language: mq.CTL, QueueManager: fx.name, Text: "rcrmqobj -m QM.1 -t all '*'"},
		{Language: mq.CTL, QueueManager: fx.name, Text: "rm x"},
		{Language: mq.MQSC, QueueManager: fx.name, Text: "DISPLAY QMGR"}, // a query
		{Language: mq.MQSC, QueueManager: fx.name, Text: "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000100.LOG)"},
		{Language: mq.CL, QueueManager: fx.name, Text: "RCDMQMIMG MQMNAME(X)"},
	} {
		if _, state, err := fx.writer().Do(t.Context(), c); state != sdk.Failed || !errors.As(err, new(*mq.RefusedError)) {
			t.Errorf("%s: got %s, %v; want it refused", c.Text, state, err)
		}
	}
	if after := fx.calls(); !slices.Equal(before, after) {
		t.Errorf("commands run: %q, want only the earlier %q", after, before)
	}
}

// Do reports Failed only if the command certainly had no effect. If runmqsc hangs, is
// killed or prints something unexpected, the outcome is Unknown. The empty behaviour is a
// runmqsc that works.
func TestDoOutcomes(t *testing.T) {
	wants := map[fakemq.Behaviour]sdk.State{
		"": sdk.Done, fakemq.Refusing: sdk.Failed, fakemq.Failing: sdk.Failed,
		fakemq.Hanging: sdk.Unknown, fakemq.IgnoringSignals: sdk.Unknown, fakemq.Truncated: sdk.Unknown,
		fakemq.Killed: sdk.Unknown, fakemq.WrongManager: sdk.Unknown, fakemq.Garbage: sdk.Unknown,
	}
	type outcome struct {
		state    sdk.State
		err      error
		timedOut bool
	}
	var mu sync.Mutex
	outcomes := map[fakemq.Behaviour]outcome{}
	var wg sync.WaitGroup
	for behaviour := range wants {
		fx := newFixture(t, defaultManager())
		fx.must(fx.host.SetBehaviour("runmqsc", behaviour))
		w := fx.writer()
		wg.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			if behaviour == fakemq.Hanging || behaviour == fakemq.IgnoringSignals {
				ctx, cancel = context.WithTimeout(t.Context(), time.Second)
			}
			defer cancel()
			_, state, err := w.Do(ctx, mqscCommand(fx.name, "RESET QMGR TYPE(ADVANCELOG)"))
			mu.Lock()
			defer mu.Unlock()
			outcomes[behaviour] = outcome{state, err, ctx.Err() != nil}
		})
	}
	testrun.Wait(t, &wg)
	for behaviour, want := range wants {
		got := outcomes[behaviour]
		if got.state != want || (got.err == nil) != (want == sdk.Done) {
			t.Errorf("runmqsc behaviour %q: got %s, %v; want %s", behaviour, got.state, got.err, want)
		}
		if timeout := new(connect.TimeoutError); got.timedOut && (!errors.As(got.err, &timeout) || !timeout.JobEnded) {
			t.Errorf("runmqsc behaviour %q: error %v, want a timeout that ended the job", behaviour, got.err)
		}
	}
}

// A writer can be closed twice, and deletes nothing after it is closed.
func TestClosedWriter(t *testing.T) {
	fx := newFixture(t, defaultManager())
	w, err := fx.dialer.Writer(t.Context())
	fx.must(err)
	fx.must(errors.Join(w.Close(), w.Close()))
	if _, state, err := w.Remove(t.Context(), fx.removal(100)); state != sdk.Failed || !errors.Is(err, connect.ErrNotSent) || !fx.exists(100) {
		t.Errorf("Remove after Close: got %s, %v; want failed with ErrNotSent", state, err)
	}
}

func mqscCommand(name, text string) sdk.Command {
	return sdk.Command{Language: mq.MQSC, QueueManager: name, Text: text}
}

// A batch never includes the extent that is being written, whatever the caller requests.
func TestRemoveBatchStopsAtCurrentExtent(t *testing.T) {
	fx := newFixture(t, defaultManager(), func(s *local.Settings) { s.Prefix = []string{"env"} })
	remover := fx.writer().(connect.BatchRemover)
	removals := []connect.Removal{fx.removal(111), fx.removal(130), fx.removal(110)}
	if deleted, state, err := remover.RemoveBatch(t.Context(), removals); len(deleted) != 1 || state != sdk.Done {
		t.Errorf("%d deleted, %s, %v", len(deleted), state, err)
	}
	if deleted, state, err := remover.RemoveBatch(t.Context(), removals[1:]); len(deleted) != 0 || state != sdk.Failed {
		t.Errorf("from the current extent: %d deleted, %s, %v", len(deleted), state, err)
	}
	if fx.exists(111) || !fx.exists(130) || !fx.exists(110) {
		t.Error("want only extent 111 to be deleted")
	}
}

func TestRemoveRequiresControlFile(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		fx.must(os.Remove(filepath.Join(fx.logDir, "..", "amqhlctl.lfh")))
		if _, _, err := fx.writer().Remove(t.Context(), fx.removal(100)); !errors.Is(err, connect.ErrNotLogDir) || !fx.exists(100) {
			t.Errorf("got %v, want ErrNotLogDir and the extent kept", err)
		}
	})
}
