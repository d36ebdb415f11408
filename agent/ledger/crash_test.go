package ledger

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Killing a process that writes to the ledger leaves the database intact and loses no commit
// that the process has acknowledged by printing a line.
func TestKilledWriter(t *testing.T) {
	kills, random := testrun.Pick(4, 1000), testrun.Rand(0) // 4 kills normally, 1000 in the nightly run
	dir := stateDir(t)
	l := mustOpen(t, dir, Options{})
	for range kills {
		writer := startChild(t, "work", dir)
		acked := map[string]int{} // acknowledged commits by kind
		var task string
		count := func(line string) {
			kind, rest, _ := strings.Cut(line, " ")
			task, _, _ = strings.Cut(rest, " ")
			acked[kind]++
		}
		for range 1 + random.IntN(40) {
			count(writer.readLine(t))
		}
		must(t, writer.cmd.Process.Kill())
		for writer.out.Scan() { // drain the remaining output
			count(writer.out.Text())
		}
		_ = writer.cmd.Wait() // it was killed
		assertAcknowledgedCommits(t, l, task, acked)
	}
	if _, err := l.Verify(context.Background()); err != nil {
		t.Error(err)
	}
}

// assertAcknowledgedCommits compares the ledger with the commits that a killed child
// acknowledged. acked counts them by the word that childWork prints: "intent" or
// "outcome". The child may have committed once more without printing a line.
func assertAcknowledgedCommits(t *testing.T, l *Ledger, task string, acked map[string]int) {
	t.Helper()
	count := func(kind string) (n int) {
		must(t, l.db.QueryRow("SELECT count(*) FROM audit_log WHERE task = ? AND kind = ?", task, kind).Scan(&n))
		return n
	}
	intents, outcomes := count(kindIntent), count(kindOutcome)
	if intents < acked["intent"] || intents > acked["intent"]+1 {
		t.Errorf("%d intents, %d were acknowledged", intents, acked["intent"])
	}
	if outcomes < acked["outcome"] || outcomes > acked["outcome"]+1 {
		t.Errorf("%d outcomes, %d were acknowledged", outcomes, acked["outcome"])
	}
	all, err := l.OpenIntents(context.Background(), "ORDERS")
	must(t, err)
	open := map[string]bool{}
	for _, o := range all {
		if o.Task == task {
			open[o.Action.ID] = true
		}
	}
	want := 0
	if intents > outcomes { // the child was killed between an intent and its outcomes
		want = actionsPerIntent
		for i := range want {
			if id := fmt.Sprintf("%d.%d", intents-1, i); !open[id] {
				t.Errorf("%s has no outcome but is not open", id)
			}
		}
	}
	if len(open) != want {
		t.Errorf("%d actions are open, want %d", len(open), want)
	}
}

// When two processes claim the lease (the exclusive right to run on a target) for the
// same scheduled run, exactly one gets it. The other prints "held".
func TestTwoProcessesClaim(t *testing.T) {
	dir := stateDir(t)
	mustOpen(t, dir, Options{})
	children := []*child{startChild(t, "claim", dir), startChild(t, "claim", dir)}
	for n := range 50 {
		for _, claimer := range children {
			claimer.writeLine(t, fmt.Sprintf("2026-05-%d", n))
		}
		got := []string{children[0].readLine(t), children[1].readLine(t)}
		if got[0] != "won" && got[1] != "won" || got[0] != "held" && got[1] != "held" {
			t.Fatalf("round %d: got %v, want one won and one held", n, got)
		}
		for _, claimer := range children {
			claimer.writeLine(t, "") // makes the child release the lease
			claimer.readLine(t)
		}
	}
	for _, claimer := range children {
		must(t, claimer.in.Close())
		must(t, claimer.cmd.Wait())
	}
}

// These environment variables make the test binary run as a child process.
const (
	childRoleEnv = "MQHK_LEDGER_CHILD"
	childDirEnv  = "MQHK_LEDGER_DIR"
	childURLEnv  = "MQHK_LEDGER_CHILD_URL"
)

func TestMain(m *testing.M) {
	roles := map[string]func(*Ledger) error{"work": childWork, "claim": childClaim, "lock": childLock, "migrate": nil}
	runRole, ok := roles[os.Getenv(childRoleEnv)]
	if !ok {
		os.Exit(m.Run())
	}
	options := Options{URL: os.Getenv(childURLEnv)}
	if runRole == nil {
		pauseMigration(&options)
	}
	l, err := Open(context.Background(), os.Getenv(childDirEnv), options)
	if err == nil {
		err = runRole(l)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// actionsPerIntent is the number of actions in each intent that childWork records.
const actionsPerIntent = 20

// childWork records intents and outcomes until it is killed. After each commit it prints
// "intent" or "outcome", the task and the number of the intent. The action IDs have the
// form INTENT.ACTION, such as "3.0".
func childWork(l *Ledger) error {
	ctx := context.Background()
	run := scheduledRun("")
	run.TTL, run.Task = time.Hour, "receivers-"+rand.Text() // a task name that no earlier child has used
	lease, err := l.Claim(ctx, run)
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		var actions []sdk.Action
		var results []sdk.Result
		for i := range actionsPerIntent {
			id := fmt.Sprintf("%d.%d", n, i)
			actions = append(actions, deleteAction(id))
			results = append(results, sdk.Result{Action: id, State: sdk.Done})
		}
		if err := l.RecordIntent(ctx, lease, actions); err != nil {
			return err
		}
		fmt.Printf("intent %s %d\n", run.Task, n)
		if err := l.RecordOutcomes(ctx, lease, results); err != nil {
			return err
		}
		fmt.Printf("outcome %s %d\n", run.Task, n)
	}
}

// childClaim reads keys of scheduled runs from standard input, one per line. It claims
// each run and prints the result: "won", "held" (by another process) or "already run". An
// empty line releases the lease.
func childClaim(l *Ledger) error {
	ctx := context.Background()
	input := bufio.NewScanner(os.Stdin)
	var lease *Lease
	for input.Scan() {
		key, outcome := input.Text(), "won"
		switch key {
		case "":
			if lease != nil {
				if err := lease.Release(ctx, "done"); err != nil {
					return err
				}
			}
			lease, outcome = nil, "released"
		default:
			var err error
			lease, err = l.Claim(ctx, scheduledRun(key))
			switch {
			case errors.As(err, new(*LeaseHeldError)):
				outcome = "held"
			case errors.Is(err, ErrAlreadyRun):
				outcome = "already run"
			case err != nil:
				return err
			}
		}
		fmt.Println(outcome)
	}
	return input.Err()
}

// childLock begins a transaction, prints a line, and waits for the end of its input. Before it
// prints, it closes a second connection, which must not end the lock of the first.
func childLock(l *Ledger) error {
	ctx := context.Background()
	second, err := OpenReadOnly(ctx, os.Getenv(childDirEnv), Options{})
	if err != nil {
		return err
	}
	return l.update(ctx, "locking", func(*writeTx) error {
		if err := second.Close(); err != nil {
			return err
		}
		fmt.Println("locked")
		_, err := io.Copy(io.Discard, os.Stdin)
		return err
	})
}

// child is a running child process.
type child struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
}

// startChild starts a child process on the ledger in dir. role is "work" for childWork,
// "claim" for childClaim, "lock" for childLock or "migrate" for pauseMigration.
func startChild(t *testing.T, role, dir string) *child {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childRoleEnv+"="+role, childDirEnv+"="+dir, childURLEnv+"="+backendOptions(t, dir, Options{}).URL)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	testrun.Start(t, cmd)
	return &child{cmd, in, bufio.NewScanner(out)}
}

func (ch *child) readLine(t *testing.T) string {
	t.Helper()
	if !ch.out.Scan() {
		t.Fatalf("the child exited: %v", ch.out.Err())
	}
	return strings.TrimSpace(ch.out.Text())
}

func (ch *child) writeLine(t *testing.T, line string) {
	t.Helper()
	_, err := fmt.Fprintln(ch.in, line)
	must(t, err)
}
