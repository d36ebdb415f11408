package simulator

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const (
	changeOrdersReceiver = "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"
	recordOrdersImages   = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
	// unusedQueue exists on IBM i and Multiplatforms, and no workload uses it.
	unusedQueue = "SYSTEM.DEFAULT.LOCAL.QUEUE"
)

// simDir is the directory of an estate.
type simDir string

// run runs "mqhk sim" on the estate and fails the test if the command fails.
func (d simDir) run(t *testing.T, args ...string) string {
	t.Helper()
	return harness.Run(t, append([]string{"sim", "--estate", string(d)}, args...)...)
}

// try runs "mqhk sim" on the estate, and returns its output and whether it succeeded.
func (d simDir) try(args ...string) (string, bool) {
	var out strings.Builder
	status := harness.Execute(append([]string{"sim", "--estate", string(d)}, args...), &out, &out)
	return out.String(), status == 0
}

// commitMessage puts a persistent message on unusedQueue and commits it.
func (d simDir) commitMessage(t *testing.T, manager string) {
	t.Helper()
	var unit string
	if _, err := fmt.Sscanf(d.run(t, "fault", manager, "open-unit", unusedQueue), "unit of work %s", &unit); err != nil {
		t.Fatal(err)
	}
	d.run(t, "fault", manager, "end-unit", unit, "commit")
}

// A restart needs exactly the receivers from the published startup point on, and media
// recovery those from the published media recovery point on.
func TestEachReceiverRemoved(t *testing.T) {
	testrun.Integration(t)
	original := simDir(filepath.Join(t.TempDir(), "estate"))
	original.run(t, "init", "ORDERS", "--threshold", "128KiB", "--no-sync")
	original.commitMessage(t, "ORDERS")
	original.run(t, "workload", "ORDERS", "office", "--seed", "7")
	original.run(t, "advance", "30m")
	original.run(t, "cl", "ORDERS", changeOrdersReceiver, changeOrdersReceiver, recordOrdersImages, changeOrdersReceiver)
	original.run(t, "advance", "20m")
	original.run(t, "cl", "ORDERS", changeOrdersReceiver, "ENDMQM MQMNAME(ORDERS)", "STRMQM MQMNAME(ORDERS)")
	original.run(t, "fault", "ORDERS", "open-unit", unusedQueue) // holds the startup point
	for range 2 {
		original.run(t, "cl", "ORDERS", changeOrdersReceiver)
		original.run(t, "advance", "10m")
		original.commitMessage(t, "ORDERS")
	}
	original.run(t, "workload", "ORDERS", "stop")
	messages := original.run(t, "messages", "ORDERS")

	var status struct {
		Managers []struct {
			Attached       string
			Receivers      int
			Startup, Media struct{ Receiver string }
		} `json:"queue_managers"`
	}
	if err := json.Unmarshal([]byte(original.run(t, "status", "--format", "json")), &status); err != nil {
		t.Fatal(err)
	}
	journal := status.Managers[0]
	startup, media := journal.Startup.Receiver, journal.Media.Receiver
	if media <= "AMQA000001" || startup <= media || journal.Attached <= startup {
		t.Fatalf("want receivers before, between and after the recovery points: %+v", journal)
	}

	var damage [][]string
	for _, row := range strings.Split(strings.TrimSpace(messages), "\n")[1:] {
		damage = append(damage, []string{"fault", "ORDERS", "damage", strings.Fields(row)[0]})
	}
	for _, recovery := range []struct {
		name, from, command string
		faults              [][]string
	}{
		{"restart", startup, "STRMQM MQMNAME(ORDERS)", [][]string{{"fault", "ORDERS", "crash"}}},
		{"media", media, "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*Q) MQMNAME(ORDERS)", damage},
	} {
		failed := original.clone(t)
		for _, fault := range recovery.faults {
			failed.run(t, fault...)
		}
		for n := range journal.Receivers - 1 { // the attached receiver cannot be deleted
			receiver := fmt.Sprintf("AMQA%06d", n)
			t.Run(recovery.name+"/"+receiver, func(t *testing.T) {
				estate := failed.clone(t)
				estate.run(t, "fault", "ORDERS", "lose-receiver", receiver)
				out, ok := estate.try("cl", "ORDERS", recovery.command)
				switch {
				case ok != (receiver < recovery.from):
					t.Errorf("succeeded: %t, with the recovery point in %s: %s", ok, recovery.from, out)
				case !ok && !strings.Contains(out, "AMQ7432"):
					t.Errorf("failed without AMQ7432: %s", out)
				case ok:
					if got := estate.run(t, "messages", "ORDERS"); got != messages {
						t.Errorf("messages after the recovery:\n%swant:\n%s", got, messages)
					}
				}
			})
		}
	}
}

// clone returns a copy of the estate in a temporary directory.
func (d simDir) clone(t *testing.T) simDir {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "estate")
	if err := os.CopyFS(dir, os.DirFS(string(d))); err != nil {
		t.Fatal(err)
	}
	return simDir(dir)
}
