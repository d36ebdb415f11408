package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // puts the ledgers in memory
	"github.com/mqhk/mqhk/policies"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func loadConfig(t *testing.T, text string) *policies.Configuration {
	t.Helper()
	config, err := policies.Load(policies.Checks{ChannelSecrets: true}, writeFile(t, filepath.Join(t.TempDir(), "site.hcl"), text))
	if err != nil {
		t.Fatal(err)
	}
	return config
}

func wantText(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("missing %q in:\n%s", part, got)
		}
	}
}

// site returns a configuration with the task nightly/logs on the targets QM1 to QM5.
func site() string {
	text := `policy "nightly" {
		schedule { cron = "0 2 * * *" }
		task "archive" "logs" {
			targets  = ["multiplatforms/*"]
			strategy = "conservative"
		}
	}
	`
	for i := 1; i <= 5; i++ {
		text += fmt.Sprintf("queue_manager \"QM%d\" {\nplatform = \"multiplatforms\"\nconnection \"local\" {}\n}\n", i)
	}
	return text
}

// hook returns a notify block.
func hook(name string, arguments ...string) string {
	return fmt.Sprintf("notify %q {\nkind = \"webhook\"\nurl = \"https://example.com/\"\n%s\n}\n", name, strings.Join(arguments, "\n"))
}

// inbox is a sender that keeps the messages.
type inbox struct {
	mu       sync.Mutex
	messages []Message
	attempts int
	// before, if set, is called for each attempt and can make it fail.
	before func(context.Context, policies.Channel) error
	// filter, if set, can make an attempt fail because of its message.
	filter func(Message) error
}

func (in *inbox) send(ctx context.Context, config policies.Channel, m Message) error {
	in.mu.Lock()
	in.attempts++
	before := in.before
	in.mu.Unlock()
	if before != nil {
		if err := before(ctx, config); err != nil {
			return err
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.filter != nil {
		if err := in.filter(m); err != nil {
			return err
		}
	}
	in.messages = append(in.messages, m)
	return nil
}

func (in *inbox) setFilter(filter func(Message) error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.filter = filter
}

func (in *inbox) wantAttempts(t *testing.T, want int) {
	t.Helper()
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.attempts != want {
		t.Fatalf("got %d attempts, want %d", in.attempts, want)
	}
}

func (in *inbox) failWith(err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.before = func(context.Context, policies.Channel) error { return err }
}

// expect lets time pass and checks the titles of the messages that arrived since the last
// call. It returns the last message.
func (in *inbox) expect(t *testing.T, wait time.Duration, titles ...string) (last Message) {
	t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	in.mu.Lock()
	defer in.mu.Unlock()
	var got []string
	for _, last = range in.messages {
		got = append(got, strings.TrimPrefix(last.Title, "mqhk: "))
	}
	in.messages = nil
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", titles) {
		t.Fatalf("got messages %q, want %q", got, titles)
	}
	return last
}

// fakeDaemon is a Daemon whose runs the test records.
type fakeDaemon struct {
	*fleet.Fleet
	t          *testing.T
	config     atomic.Pointer[policies.Configuration]
	retrying   atomic.Bool
	editStatus atomic.Pointer[func(*fleet.Status)]
	ledger     *ledger.Ledger
	onReload   func()
	stop       func()
}

func openLedger(t *testing.T) *ledger.Ledger {
	l := must(ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{}))
	t.Cleanup(func() { l.Close() })
	return l
}

func newDaemon(t *testing.T, l *ledger.Ledger, config *policies.Configuration) *fakeDaemon {
	expected := fleet.Config{Policies: must(config.Find("nightly"))}
	for _, target := range config.Targets {
		expected.Targets = append(expected.Targets, target.Target)
		// A standby needs no other evidence, so the findings are only those that a test records.
		watch := record.Watch{Target: target.Name, At: time.Now(), Interval: 1000 * time.Hour, Standby: true}
		if err := l.UpdateWatch(t.Context(), watch.Target, func(w *record.Watch) { *w = watch }); err != nil {
			t.Log(err)
		}
	}
	d := &fakeDaemon{Fleet: fleet.New(l, expected), t: t, ledger: l}
	d.config.Store(config)
	return d
}

func startDaemon(t *testing.T, l *ledger.Ledger, in *inbox, channels string) *fakeDaemon {
	d := newDaemon(t, l, loadConfig(t, site()+channels))
	d.stop = sync.OnceFunc(start(t.Context(), d, slog.New(slog.DiscardHandler), in.send))
	t.Cleanup(d.stop)
	return d
}

func (d *fakeDaemon) Config() *policies.Configuration { return d.config.Load() }
func (d *fakeDaemon) Ledger() *ledger.Ledger          { return d.ledger }
func (d *fakeDaemon) IsRetrying(_, _ string) bool     { return d.retrying.Load() }
func (d *fakeDaemon) OnReload(f func())               { d.onReload = f }

func (d *fakeDaemon) Status(ctx context.Context) fleet.Status {
	status := d.Fleet.Status(ctx)
	if edit := d.editStatus.Load(); edit != nil {
		(*edit)(&status)
	}
	return status
}

func (d *fakeDaemon) reload(channels string) {
	d.config.Store(loadConfig(d.t, site()+channels))
	d.onReload()
}

// run records a scheduled apply and returns its ID. failure may be empty.
func (d *fakeDaemon) run(target, failure string, findings ...finding.Finding) string {
	return d.record(record.Target{Name: target, Error: failure, Findings: findings})
}

func (d *fakeDaemon) record(t record.Target) string {
	now := time.Now().Format(time.RFC3339)
	t.Platform, t.Policy, t.Task = "multiplatforms", "nightly", "logs"
	rec := record.Record{Schema: record.Schema, Targets: []record.Target{t}, Run: record.Run{ID: rand.Text(), Key: now, Mode: "apply", Started: now, Finished: now, Outcome: "done"}}
	if err := errors.Join(d.ledger.BeginRun(d.t.Context(), rec), d.ledger.FinishRun(d.t.Context(), rec)); err != nil {
		d.t.Fatal(err)
	}
	return rec.Run.ID
}
