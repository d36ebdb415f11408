package ibmidriver

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A CL (IBM i control language) command is in the scope of queue manager ORDERS only if
// it provably acts on that queue manager, on objects in its library QMORDERS, or on a
// save file that is outside the system and MQ libraries and does not have a name reserved
// for mqhk. QMPAY is the library of another queue manager.
func TestCheckScope(t *testing.T) {
	orders := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	tests := []struct {
		text string
		want string // part of the error; empty if the command is in scope
	}{
		{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", ""},
		{"qsys/chgjrn jrn(qmorders/amqajrn) jrnrcv(*gen)", ""},
		{`CHGJRN JRN("QMORDERS"/AMQAJRN) JRNRCV(*GEN)`, ""},
		{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(QMORDERS/AMQA000009)", ""},
		{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*SAME) TEXT('QMPAY/AMQAJRN')", ""},
		{"CHGJRN JRN(QMPAY/AMQAJRN) JRNRCV(*GEN)", "CHGJRN JRN(QMPAY/AMQAJRN) is not a journal in library QMORDERS of queue manager ORDERS"},
		{"CHGJRN JRN(QMORDERS/AMQAJRN QMPAY/AMQAJRN) JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN(AMQAJRN) JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN(*LIBL/AMQAJRN) JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN(*CURLIB/AMQAJRN) JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN('QMORDERS/AMQAJRN') JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN(QMORDERS/*ALL) JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRN() JRNRCV(*GEN)", "is not a journal"},
		{"CHGJRN JRNRCV(*GEN)", "CHGJRN without JRN is not a journal"},
		{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(QMPAY/AMQA000009)", "JRNRCV(QMPAY/AMQA000009) is not a receiver"},
		{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN QMPAY/AMQA000009)", "is not a receiver"},

		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)", ""},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME('ORDERS')", ""},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(PAYROLL)", "RCDMQMIMG MQMNAME(PAYROLL) does not name queue manager ORDERS"},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME('orders')", "does not name"},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS PAY)", "does not name"},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(*DFT)", "does not name"},
		{"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL)", "RCDMQMIMG without MQMNAME does not name"},

		{"SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/NIGHT)", ""},
		{"SAVOBJ OBJ(AMQA*) LIB(QMORDERS) DEV(TAP01) OBJTYPE(*JRNRCV)", ""},
		{"SAVOBJ OBJ(*ALL) LIB(PAYROLL) DEV(*SAVF) SAVF(QGPL/NIGHT)", "SAVOBJ LIB(PAYROLL) is not the library QMORDERS"},
		{"SAVOBJ OBJ(*ALL) LIB(QMORDERS PAYROLL) DEV(*SAVF) SAVF(QGPL/NIGHT)", "is not the library"},
		{"SAVOBJ OBJ(*ALL) LIB(*ALL) DEV(TAP01)", "is not the library"},
		{"SAVOBJ OBJ(*ALL) DEV(TAP01)", "SAVOBJ without LIB is not"},
		{"SAVOBJ OBJ(*ALL) LIB(QMORDERS) DEV(*SAVF) SAVF(QSYS/NIGHT)", "in a system or MQ library"},
		{"SAVOBJ OBJ(*ALL) LIB(QMORDERS) DEV(*SAVF) SAVF(NIGHT)", "with its library"},

		{"CRTSAVF FILE(QGPL/NIGHT) TEXT('x')", ""},
		{"CRTSAVF FILE(QSYS/NIGHT)", "in a system or MQ library"},
		{"CRTSAVF FILE(QSYS2/NIGHT)", "in a system or MQ library"},
		{"CRTSAVF FILE(QMQM/NIGHT)", "in a system or MQ library"},
		{"CRTSAVF FILE(QMQM1/NIGHT)", "in a system or MQ library"},
		{"CRTSAVF FILE(*CURLIB/NIGHT)", "with its library"},
		{"CRTSAVF FILE(NIGHT)", "with its library"},
		{"CRTSAVF FILE(QGPL/A QGPL/B)", "does not name a save file"},
		{"CRTSAVF FILE(QGPL/MQHKNK6WOS)", "reserved for mqhk's save files"},
		{"CRTSAVF FILE(QGPL/MQHKNK6WO1)", ""},
		{"CRTSAVF", "CRTSAVF without FILE does not name a save file"},

		{"DLTLIB LIB(QMORDERS)", "cannot determine which objects DLTLIB acts on"},
		{"CHGJRN JRN(QMORDERS", "missing closing parenthesis"},
	}
	for _, test := range tests {
		err := Driver{}.CheckScope(orders, "QMORDERS", clCommand("ORDERS", test.text))
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", test.text, err, test.want)
		}
	}
}

// CheckScope rejects a command for another queue manager or in another language, and one
// that needs the queue manager library if that is unknown. want is part of the error, or
// empty if the command is in scope.
func TestCheckScopeTargetAndLibrary(t *testing.T) {
	orders := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	changeJournal, recordImages := "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)"
	for _, test := range []struct {
		name    string
		target  mq.Target
		library string
		command sdk.Command
		want    string
	}{
		{"other queue manager", orders, "QMORDERS", clCommand("PAY", changeJournal), `queue manager "PAY"`},
		{"MQSC", orders, "QMORDERS", sdk.Command{Language: mq.MQSC, QueueManager: "ORDERS", Text: "CLEAR QLOCAL(A)"}, ""},
		{"another language", orders, "QMORDERS", sdk.Command{Language: mq.CTL, QueueManager: "ORDERS", Text: changeJournal}, "only CL and MQSC"},
		{"library not known", orders, "", clCommand("ORDERS", changeJournal), "library of queue manager ORDERS is not known"},
		{"library not known, save", orders, "", clCommand("ORDERS", "SAVOBJ OBJ(A) LIB(QMORDERS) DEV(*SAVF) SAVF(QGPL/A)"), "is not known"},
		{"library not needed", orders, "", clCommand("ORDERS", recordImages), ""},
	} {
		err := Driver{}.CheckScope(test.target, test.library, test.command)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", test.name, err, test.want)
		}
	}
}

// If the target's library is not configured, the writer queries it before checking the
// scope of a command. If that query fails, the command is not sent.
func TestLibraryLookup(t *testing.T) {
	fx := newFixture(t, "ORDERS", "PAY")
	target := mq.Target{Name: "ORDERS", Platform: mq.IBMi}
	w, err := fx.gate.Writer(t.Context(), target, Driver{})
	fx.must(err)
	if _, state, err := w.Do(t.Context(), clCommand("ORDERS", "CHGJRN JRN(QMPAY/AMQAJRN) JRNRCV(*GEN)")); state != sdk.Failed || !errors.As(err, new(*mq.RefusedError)) {
		t.Errorf("command on another queue manager's journal: state %s, error %v; want it refused", state, err)
	}
	if _, state, err := w.Do(t.Context(), clCommand("ORDERS", "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")); state != sdk.Done {
		t.Errorf("command on the target's journal: state %s, error %v; want done", state, err)
	}
	fx.must(w.Close())
	// receivers lists the number and state of each receiver. CHGJRN attaches a new one.
	if fx.receivers("PAY") != "0:online 1:online 2:online 3:attached" || fx.receivers("ORDERS") != "0:online 1:online 2:online 3:online 4:attached" {
		t.Errorf("receivers of PAY: %s; of ORDERS: %s; want a new receiver only in ORDERS", fx.receivers("PAY"), fx.receivers("ORDERS"))
	}

	// An empty transcript answers no query, so the library cannot be found.
	empty, err := transcript.Parse("t", strings.NewReader(">>> QMGR ORDERS ibmi\n"), nil)
	fx.must(err)
	sent := 0
	gate := connect.NewGate(connect.Apply, map[string]connect.Dialer{"ORDERS": countingDialer{connect.Replay(empty), &sent}})
	w, err = gate.Writer(t.Context(), target, Driver{})
	fx.must(err)
	_, state, err := w.Do(t.Context(), clCommand("ORDERS", "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"))
	if state != sdk.Failed || !errors.As(err, new(*mq.RefusedError)) || !strings.Contains(err.Error(), "library of queue manager ORDERS is not known") || sent != 0 {
		t.Errorf("unknown library: state %s, error %v, %d commands sent; want the command refused and not sent", state, err, sent)
	}
}

// countingDialer counts the commands sent through its writers.
type countingDialer struct {
	connect.Dialer
	sent *int
}

func (c countingDialer) Writer(context.Context) (connect.Writer, error) {
	return countingWriter{sent: c.sent}, nil
}

type countingWriter struct {
	connect.Writer
	sent *int
}

func (c countingWriter) Do(context.Context, sdk.Command) (mq.Response, sdk.State, error) {
	*c.sent++
	return mq.Response{}, sdk.Done, nil
}

// No command is in scope for two different queue managers, except CRTSAVF, which names no
// queue manager's objects.
func FuzzScope(f *testing.F) {
	for _, seed := range []string{
		"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", "CHGJRN JRN((QMORDERS/AMQAJRN)) JRNRCV(*GEN QMORDERS/X)",
		"RCDMQMIMG MQMNAME(ORDERS)", "RCDMQMIMG MQMNAME('PAY')", "SAVOBJ LIB(QMORDERS QMPAY) SAVF(\"a b\"/C)", "CRTSAVF FILE(A/B)",
		"X: QSYS/SAVOBJ LIB(QMPAY) +\n SAVF(A/B)", "",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		orders := Driver{}.CheckScope(mq.Target{Name: "ORDERS", Platform: mq.IBMi}, "QMORDERS", clCommand("ORDERS", text))
		pay := Driver{}.CheckScope(mq.Target{Name: "PAY", Platform: mq.IBMi}, "QMPAY", clCommand("PAY", text))
		if orders == nil && pay == nil && !strings.Contains(strings.ToUpper(text), "CRTSAVF") {
			t.Errorf("%q is in scope for both", text)
		}
	})
}
