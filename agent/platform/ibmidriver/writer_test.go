package ibmidriver

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// clCommand returns a CL command for the named queue manager.
func clCommand(name, text string) sdk.Command {
	return sdk.Command{Language: mq.CL, QueueManager: name, Text: text}
}

// Do refuses commands that delete or free a journal receiver, however they are spelled or
// wrapped in other commands. It also refuses commands reserved for operators, queries and
// unparsable text. No file of the simulated system changes.
func TestDoRefusesDisallowedCommands(t *testing.T) {
	fx := newFixture(t, "ORDERS", "PAY")
	w := fx.writer("ORDERS")
	texts := []string{
		"DLTJRNRCV JRNRCV(QMORDERS/AMQA000000) DLTOPT(*IGNINQMSG)",
		"dltjrnrcv jrnrcv(qmorders/amqa000000) dltopt(*igninqmsg)",
		"QSYS/DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)",
		"OTHERLIB/DLTJRNRCV QMORDERS/AMQA000000",
		"/* housekeeping */ DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)",
		"LABEL: DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)",
		"DLTJRN+\nRCV JRNRCV(QMORDERS/AMQA000000)",
		"DLTJRNRCV +\n JRNRCV(QMORDERS/AMQA000000)",
		"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)\nDLTJRNRCV JRNRCV(QMORDERS/AMQA000000)",
		"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN); DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)",
		"CALL PGM(QCMDEXC) PARM('DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)' 45)",
		"CALL QCMDEXC ('DLTJRNRCV QMORDERS/AMQA000000' 29)",
		"SBMJOB CMD(DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)) JOB(X)",
		"RUNSQL SQL('CALL QSYS2.QCMDEXC(''DLTJRNRCV QMORDERS/AMQA000000'')')",
		"QSH CMD('system \"DLTJRNRCV QMORDERS/AMQA000000\"')",
		"SAVOBJ OBJ(AMQA000000) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/X) STG(*FREE)",
		"savobj obj(amqa000000) lib(qmorders) dev(*savf) savf(mqvault/x) stg('*free')",
		"DLTOBJ OBJ(QMORDERS/AMQA000000) OBJTYPE(*JRNRCV)",
		"CHGJRN JRN(QMORDERS/AMQAJRN) DLTRCV(*YES)",
		"DLTF FILE(MQVAULT/AMQA000000)",
		"RSTOBJ OBJ(AMQA000000) SAVLIB(QMORDERS) DEV(*SAVF) SAVF(MQVAULT/X)",
		"RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)",
		"ENDMQM MQMNAME(ORDERS)",
		"DLTMQM MQMNAME(ORDERS)",
		"DSPJRNRCVA JRNRCV(QMORDERS/AMQA000000)",
		"CLRLIB LIB(QMORDERS)",
		"CHGJRN JRN(QMORDERS",
		"",
	}
	commands := []sdk.Command{
		clCommand("PAY", "CHGJRN JRN(QMPAY/AMQAJRN) JRNRCV(*GEN)"), // another target
		{Language: mq.MQSC, QueueManager: "PAY", Text: "CLEAR QLOCAL(A)"},
		{Language: mq.MQSC, QueueManager: "ORDERS", Text: "STOP QMGR"},
		{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.QCMDEXC COMMAND='DLTJRNRCV'"},
		{Language: "", QueueManager: "ORDERS", Text: "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)"},
	}
	for _, text := range texts {
		commands = append(commands, clCommand("ORDERS", text))
	}
	before := fx.digest()
	for _, c := range commands {
		response, state, err := w.Do(t.Context(), c)
		if !errors.As(err, new(*mq.RefusedError)) || state != sdk.Failed || len(response.Body) > 0 {
			t.Errorf("%s %q: state %s, error %v, response %q; want it refused", c.Language, c.Text, state, err, response.Body)
		}
	}
	if fx.digest() != before {
		t.Error("a refused command changed the simulated system")
	}
}

func TestSegmentsOfOtherTargetsAreRefused(t *testing.T) {
	fx := newFixture(t, "ORDERS", "PAY")
	w := fx.writer("ORDERS")
	before := fx.digest()
	_, state, removeErr := w.Remove(t.Context(), connect.Removal{Segment: receiverID("PAY", 0), Unsaved: true})
	_, saveErr := w.Save(t.Context(), receiverID("PAY", 0), vault)
	_, restoreErr := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("PAY", 0)}, vault, strings.NewReader(""))
	for operation, err := range map[string]error{
		"remove": removeErr, "save": saveErr, "restore": restoreErr, "discard": w.Discard(t.Context(), receiverID("PAY", 0), vault),
	} {
		if !errors.Is(err, connect.ErrOtherTarget) {
			t.Errorf("%s: got %v, want ErrOtherTarget", operation, err)
		}
	}
	if state != sdk.Failed || fx.digest() != before {
		t.Errorf("Remove returned state %s; want failed, and no change to the simulated system", state)
	}
}

// Do reports a command as done, or as failed if the system rejects it or it was not sent.
func TestDo(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	tests := []struct {
		name, text string
		ctx        context.Context
		want       sdk.State
		wantText   string // part of the response or of the error
	}{
		{"done", "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", t.Context(), sdk.Done, "CPC7013"},
		{"rejected by the system", "CHGJRN JRN(QMORDERS/NONE) JRNRCV(*GEN)", t.Context(), sdk.Failed, "CPF9801"},
		{"canceled", "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", canceled, sdk.Failed, "not sent"},
	}
	for _, test := range tests {
		response, state, err := w.Do(test.ctx, clCommand("ORDERS", test.text))
		text := string(response.Body)
		if err != nil {
			text += err.Error()
		}
		if state != test.want || (err == nil) != (state == sdk.Done) || !strings.Contains(text, test.wantText) {
			t.Errorf("%s: state %s, error %v, response %q; want %s and %q", test.name, state, err, response.Body, test.want, test.wantText)
		}
		var message *connect.MessageError
		if errors.As(err, &message) && (message.ID != "CPF9801" || !strings.Contains(string(response.Body), "CPF9801: ")) {
			t.Errorf("%s: message %+v, response %q; want CPF9801 in both", test.name, message, response.Body)
		}
	}
	if got := fx.receivers("ORDERS"); got != "0:online 1:online 2:online 3:online 4:attached" {
		t.Errorf("receivers: %s, want exactly one new receiver", got)
	}
}

// A full disk causes an error that is not an IBM i message, so the outcome of the command
// is unknown.
func TestDiskFull(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	fx.withEstate(func(estate *sim.Estate) {
		fx.runCL(estate, "ORDERS", "CRTSAVF FILE(MQVAULT/X)")
		// Limit the disk pool (ASP) so that it is full.
		if _, err := estate.InjectFault(t.Context(), "ORDERS", "asp", "1"); err != nil {
			t.Fatal(err)
		}
	})
	w := fx.writer("ORDERS")
	_, state, err := w.Do(t.Context(), clCommand("ORDERS", "SAVOBJ OBJ(AMQA000000) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/X)"))
	if state != sdk.Unknown || err == nil || errors.As(err, new(*connect.MessageError)) {
		t.Errorf("state %s, error %v; want state unknown and an error that is not an IBM i message", state, err)
	}
	if _, err := w.Save(t.Context(), receiverID("ORDERS", 0), vault); err == nil {
		t.Error("the save succeeded on a full disk")
	}
	if got := fx.saveFiles("MQVAULT"); got != "X.SAVF" {
		t.Errorf("save files: %s, want only the one that the test created", got)
	}
}

// A writer can be closed twice, and sends nothing after it is closed.
func TestClosedWriter(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w, err := fx.gate.Writer(t.Context(), fx.target("ORDERS"), anyScope{})
	fx.must(err)
	fx.must(w.Close())
	fx.must(w.Close())
	if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", 0), Unsaved: true}); state != sdk.Failed || !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("Remove after Close: state %s, error %v; want failed with ErrNotSent", state, err)
	}
	if _, err := w.Save(t.Context(), receiverID("ORDERS", 0), vault); !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("Save after Close: got %v, want ErrNotSent", err)
	}
	if got := fx.receivers("ORDERS"); got != "0:online 1:online 2:online 3:attached" {
		t.Errorf("receivers: %s, want no change", got)
	}
}

// Remove deletes only the oldest detached receiver; IBM i rejects any other deletion. The
// cases run in order.
func TestRemove(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	for _, test := range []struct {
		id   recovery.SegmentID
		want string // message ID; empty if the deletion succeeds
	}{
		{receiverID("ORDERS", 3), "CPF7022"}, // attached
		{receiverID("ORDERS", 1), "CPF7021"}, // not the oldest
		{receiverID("ORDERS", 0), ""},
		{receiverID("ORDERS", 0), "CPF2105"}, // already deleted
		{receiverID("ORDERS", 1), ""},
	} {
		_, state, err := w.Remove(t.Context(), connect.Removal{Segment: test.id, Unsaved: true})
		var message *connect.MessageError
		if test.want == "" && state == sdk.Done && err == nil {
			continue
		}
		want := sdk.Failed
		if test.want == "CPF7021" { // no source confirms its meaning
			want = sdk.Retry
		}
		if state != want || !errors.As(err, &message) || message.ID != test.want {
			t.Errorf("%s: state %s, error %v, want %s", test.id, state, err, test.want)
		}
	}
	if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA*"}, Unsaved: true}); state != sdk.Failed || err == nil {
		t.Errorf("name with a wildcard: state %s, error %v; want failed", state, err)
	}
	if got := fx.receivers("ORDERS"); got != "2:online 3:attached" {
		t.Errorf("receivers: %s, want receivers 0 and 1 deleted", got)
	}
}

// Deleting an unsaved receiver without Removal.Unsaved makes the job wait for a reply to
// inquiry message CPA7025. At the timeout the job is ended; the receiver still exists and
// is not locked.
func TestRemoveUnsavedTimesOut(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	short, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for _, ctx := range []context.Context{short, t.Context()} {
		_, state, err := w.Remove(ctx, connect.Removal{Segment: receiverID("ORDERS", 0)})
		var timeout *connect.TimeoutError
		var message *connect.MessageError
		if state != sdk.Unknown || !errors.As(err, &timeout) || !timeout.JobEnded || !errors.As(err, &message) || message.ID != "CPA7025" {
			t.Fatalf("state %s, error %v; want state unknown, a timeout on CPA7025 and the job ended", state, err)
		}
		if timeout.After < 4*time.Minute || timeout.After > simconn.MaxReplyWait || timeout.Command.Text != "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000) DLTOPT(*NONE)" {
			t.Errorf("timeout error: %+v", timeout)
		}
		if got := fx.receivers("ORDERS"); got != "0:online 1:online 2:online 3:attached" {
			t.Fatalf("receivers after the timeout: %s, want no change", got)
		}
	}
	if response, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", 0), Unsaved: true}); state != sdk.Done || !strings.Contains(string(response.Body), "CPC2191") {
		t.Errorf("Remove with Unsaved set: state %s, error %v, response %q; want done with CPC2191", state, err, response.Body)
	}
	_ = fx.save(w, receiverID("ORDERS", 1)) // mqhk's own copy does not mark the receiver as saved
	if got := fx.receivers("ORDERS"); got != "1:online 2:online 3:attached" {
		t.Errorf("receivers after mqhk's save: %s, want receiver 1 still unsaved", got)
	}
	for _, text := range []string{"CRTSAVF FILE(QGPL/NIGHT)", "SAVOBJ OBJ(AMQA000001) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/NIGHT)"} {
		_, _, err := w.Do(t.Context(), clCommand("ORDERS", text))
		fx.must(err)
	}
	if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", 1)}); state != sdk.Done { // saved, so no inquiry
		t.Errorf("deleting a saved receiver: state %s, error %v; want done", state, err)
	}
}
