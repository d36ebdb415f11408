package notify

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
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
	in.messages = append(in.messages, m)
	return nil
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

// fakeDaemon is a Daemon whose results the test supplies.
type fakeDaemon struct {
	t        *testing.T
	mu       sync.Mutex
	config   *policies.Configuration
	ledger   *ledger.Ledger
	onResult func(daemon.Result)
	onReload func(daemon.ConfigStatus)
	stop     func()
}

func openLedger(t *testing.T) *ledger.Ledger {
	l := must(ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{}))
	t.Cleanup(func() { l.Close() })
	return l
}

func startDaemon(t *testing.T, l *ledger.Ledger, in *inbox, channels string) *fakeDaemon {
	d := &fakeDaemon{t: t, config: loadConfig(t, site()+channels), ledger: l}
	d.stop = sync.OnceFunc(start(t.Context(), d, slog.New(slog.DiscardHandler), in.send))
	t.Cleanup(d.stop)
	return d
}

func (d *fakeDaemon) Config() *policies.Configuration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.config
}

func (d *fakeDaemon) Policies() []policies.Policy { return service.SitePolicies(d.Config()) }

func (d *fakeDaemon) Ledger() *ledger.Ledger {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ledger
}

func (d *fakeDaemon) OnResult(f func(daemon.Result))       { d.onResult = f }
func (d *fakeDaemon) OnReload(f func(daemon.ConfigStatus)) { d.onReload = f }

func (d *fakeDaemon) setLedger(l *ledger.Ledger) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ledger = l
}

func (d *fakeDaemon) reload(channels string) {
	d.mu.Lock()
	d.config = loadConfig(d.t, site()+channels)
	d.mu.Unlock()
	d.onReload(daemon.ConfigStatus{})
}

// newResult returns the result of a run on one target. failure may be empty.
func newResult(target, failure string, findings ...finding.Finding) daemon.Result {
	now := time.Now().Format(time.RFC3339)
	return daemon.Result{
		Scheduled: daemon.ScheduledRun{Task: daemon.Task{
			Policy:  policies.Policy{Name: "nightly", Tasks: []policies.Task{{Name: "logs"}}},
			Targets: []mq.Target{{Name: target, Platform: mq.Multiplatforms}},
		}},
		Record: record.Record{
			Schema: record.Schema, Run: record.Run{ID: rand.Text(), Mode: "apply", Started: now, Finished: now, Outcome: "done"},
			Targets: []record.Target{{Name: target, Platform: "multiplatforms", Policy: "nightly", Task: "logs", Error: failure, Findings: findings}},
		},
	}
}

func (d *fakeDaemon) run(target, failure string, findings ...finding.Finding) {
	d.onResult(newResult(target, failure, findings...))
}

func recordRun(t *testing.T, l *ledger.Ledger, rec record.Record) {
	t.Helper()
	for _, write := range []func(context.Context, record.Record) error{l.BeginRun, l.FinishRun} {
		if err := write(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
	}
}
