package runmqsc

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// See helpers_test.go for newFakeManager and run. The texts of the message IDs are in the
// catalog of package amqerr.

// SET LOG and RESET QMGR call the right method and map its errors to messages.
func TestLogCommands(t *testing.T) {
	fake := newFakeManager("9.4")
	// The fake records each call as text. "reduce -1" and "reduce -2" stand for the
	// special amounts extents.ReduceAuto and extents.ReduceMax.
	for command, wantCall := range map[string]string{
		"SET LOG ARCHIVED(S0000100.LOG)":                  "archived S0000100.LOG",
		"RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000100.LOG)": "up to S0000100.LOG",
		"RESET QMGR TYPE(ADVANCELOG)":                     "advance",
		"RESET QMGR TYPE(REDUCELOG)":                      "reduce -1",
		"RESET QMGR TYPE(REDUCELOG) REDUCE(AUTO)":         "reduce -1",
		"RESET QMGR TYPE(REDUCELOG) REDUCE(ONE)":          "reduce 1",
		"RESET QMGR TYPE(REDUCELOG) REDUCE(MAX)":          "reduce -2",
		"RESET QMGR TYPE(REDUCELOG) REDUCE(7)":            "reduce 7",
	} {
		fake.calls = nil
		if got := run(t, fake, command); got.code != ExitOK || !slices.Equal(fake.calls, []string{wantCall}) || len(got.response.Messages) != 1 {
			t.Errorf("%s: got calls %q, want %q; output:\n%s", command, fake.calls, wantCall, got.text)
		}
	}
	// Each error of the queue manager is reported with its own message ID.
	for err, id := range map[error]string{
		qmgr.ErrLogType: "AMQ3175E", extents.ErrCurrent: "AMQ3378E", extents.ErrNotFound: "AMQ3379E", extents.ErrNotReduced: "AMQ3380E", extents.ErrReuse: "AMQ3381E",
		errors.New("no such thing"): "AMQ8404E", &qmgr.Error{Reason: qmgr.ResourceProblem, Err: extents.ErrFull}: "AMQ8101S",
	} {
		fake.err = err
		if got := run(t, fake, "SET LOG ARCHIVED(S0000100.LOG)"); got.messageIDs() != id || got.code != ExitSomeFailed {
			t.Errorf("error %q: want message %s, got:\n%s", err, id, got.text)
		}
	}
	fake.err = &qmgr.Error{Reason: qmgr.ResourceProblem, Err: extents.ErrFull}
	if got := run(t, fake, "RESET QMGR TYPE(ADVANCELOG)"); !strings.Contains(got.text, "IBM MQ error (836) has occurred.") { // reason code 2102 (resource problem) in hexadecimal
		t.Errorf("want the reason code, got:\n%s", got.text)
	}
	// Unsupported commands fail instead of pretending to succeed.
	fake.err = nil
	for _, command := range []string{
		"RESET QMGR TYPE(STATISTICS)", "RESET QMGR TYPE(PUBSUB) CHILD(QM2)", "RESET QMGR TYPE(PUBSUB) PARENT(QM2)", "SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE)",
	} {
		fake.calls = nil
		if got := run(t, fake, command); got.messageIDs() != "AMQ8404E" || got.code != ExitSomeFailed || !strings.Contains(got.text, "The simulated queue manager ") || len(fake.calls) > 0 {
			t.Errorf("%s: want it rejected as not simulated, got calls %q and:\n%s", command, fake.calls, got.text)
		}
	}
	// Invalid types and parameters that do not fit the type are syntax errors.
	for _, command := range []string{"RESET QMGR TYPE(STATISTICS) CHILD(A)", "RESET QMGR TYPE(PUBSUB) ARCHIVED(A)", "RESET QMGR TYPE(NONSENSE)"} {
		if got := run(t, fake, command); !got.response.SyntaxError() {
			t.Errorf("%s: want a syntax error, got:\n%s", command, got.text)
		}
	}
	// MQ 9.0.0 does not have these commands yet.
	old := newFakeManager("9.0.0")
	for _, command := range []string{"SET LOG ARCHIVED(S0000100.LOG)", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000100.LOG)", "RESET QMGR TYPE(REDUCELOG)"} {
		if got := run(t, old, command); !got.response.SyntaxError() || len(old.calls) > 0 {
			t.Errorf("9.0.0 accepted %s", command)
		}
	}
}
