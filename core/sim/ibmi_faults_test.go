package sim_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
)

// These tests refer to the following IBM i messages: AMQ7432 (journal entry not found for
// recovery), AMQ7472 (object damaged), CPA705E (receiver not replicated), CPA7090 (entry
// not journaled), CPF7010 (object exists), CPF7021 (receiver is not the oldest), CPF7023
// (exit program veto), CPF9803 (receiver locked) and CPI70E3 (receiver change failed).

// ibmiFaultCase holds the arguments of a fault and a check of its effect.
type ibmiFaultCase struct {
	args  []string
	check func(*ibmiFixture)
}

// ibmiFixture wraps an estate with the queue manager ORDERS. After prepareFault, the
// journal receiver AMQA000000 is detached, AMQA000001 is attached (being written) and the
// queue APP.ORDERS exists.
type ibmiFixture struct {
	*testing.T
	estate *sim.Estate
}

// expectCL runs a CL command. If messageID is empty, the command must succeed. Otherwise
// it must fail with that message, or wait for a reply to that inquiry message.
func (f *ibmiFixture) expectCL(messageID, command string) {
	f.Helper()
	_, err := f.estate.CL(f.Context(), "ORDERS", f.estate.NewJob(), command)
	var escape *ibmisim.Error
	var inquiry *ibmisim.WaitError
	switch {
	case messageID == "" && err != nil:
		f.Errorf("%s: %v", command, err)
	case messageID != "" && errors.As(err, &inquiry) && inquiry.Message == messageID:
	case messageID != "" && (!errors.As(err, &escape) || escape.ID != messageID):
		f.Errorf("%s: %v, want %s", command, err, messageID)
	}
}

// expectResponse checks that the response to a query contains text.
func (f *ibmiFixture) expectResponse(language mq.Language, query, text string) {
	f.Helper()
	resp, err := f.estate.Query(f.Context(), mq.Query{Language: language, QueueManager: "ORDERS", Text: query})
	if err != nil || !strings.Contains(string(resp.Body), text) {
		f.Errorf("%s: %v: %q is not in %s", query, err, text, resp.Body)
	}
}

const (
	deleteFirstReceiver = "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000) DLTOPT(*IGNINQMSG)"
	changeReceiver      = "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"
	startManager        = "STRMQM MQMNAME(ORDERS)"
	endManager          = "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)"
)

// put puts a persistent message of the given size on APP.ORDERS.
func (f *ibmiFixture) put(size int) error {
	return ibmiManager(f.estate, "ORDERS").Engine().Put(nil, "APP.ORDERS", engine.Message{Persistent: true, Body: make([]byte, size)})
}

// Every IBM i fault has an externally visible effect. The cases are keyed by fault name.
// Each holds the fault's arguments and a check that runs after the fault was injected;
// prepareFault sets up the initial state.
func TestIBMiFaults(t *testing.T) {
	cases := map[string][]ibmiFaultCase{
		"crash": {{nil, func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0]; got.State != ibmisim.Crashed || got.Work != nil {
				f.Errorf("status after the crash: %+v", got)
			}
			f.expectCL("", startManager)
		}}},
		"fdc-burst":       {{[]string{"3"}, func(f *ibmiFixture) { wantFiles(f.T, f.estate, "errors", 3, 0) }}},
		"trace":           {{[]string{"on"}, func(f *ibmiFixture) { wantRunningTrace(f.T, f.estate) }}},
		"old-diagnostics": {{nil, func(f *ibmiFixture) { wantFiles(f.T, f.estate, "trace", 3, 30) }}},
		"ipl": {{nil, func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0]; got.State != ibmisim.Crashed || got.Attached != "AMQA000002" {
				f.Errorf("status after the IPL: %+v", got)
			}
			f.expectCL("", startManager)
			// The IPL attaches a new receiver, whose sequence numbers start again at 1.
			f.expectResponse(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_NAME='AMQA000002'", ",1,")
		}}},
		"damage": {{[]string{"APP.ORDERS"}, func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0].Work.Damaged; got != 1 {
				f.Errorf("%d damaged queues, want 1", got)
			}
			if err := f.put(1); !errors.Is(err, engine.ErrDamaged) {
				f.Errorf("put to the damaged queue: %v, want ErrDamaged", err)
			}
			f.expectResponse(mq.SQL, "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QMORDERS'", "AMQ7472")
		}}},
		"lose-receiver": {{[]string{"AMQA000000"}, func(f *ibmiFixture) {
			if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "damage", "APP.ORDERS"); err != nil {
				f.Error(err)
			}
			f.expectCL("AMQ7432", "RCRMQMOBJ OBJ(APP.ORDERS) OBJTYPE(*LCLQ) MQMNAME(ORDERS)")
			if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "crash"); err != nil {
				f.Error(err)
			}
			f.expectCL("AMQ7432", startManager)
		}}},
		"flip-byte": {{[]string{"AMQA000000", "8200"}, func(f *ibmiFixture) { // 8200 is an offset in the receiver
			for offset := 8300; offset < int(ibmiManager(f.estate, "ORDERS").Receivers[0].Size); offset += 100 { // restart reads at least one of these bytes
				if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "flip-byte", "AMQA000000", strconv.Itoa(offset)); err != nil {
					f.Error(err)
				}
			}
			if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "crash"); err != nil {
				f.Error(err)
			}
			f.expectCL("AMQ7432", startManager)
		}}},
		"damage-receiver": {{[]string{"amqa000000"}, func(f *ibmiFixture) {
			f.expectCL("", changeReceiver)
			f.expectCL("CPF7021", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000001) DLTOPT(*IGNINQMSG)") // not the oldest in the chain
			if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "damage-receiver", "AMQA000001"); err != nil {
				f.Error(err)
			}
			f.expectCL("", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000001) DLTOPT(*IGNINQMSG)") // allowed once it is damaged
		}}},
		"lock": {
			{[]string{"AMQA000000"}, func(f *ibmiFixture) { f.expectCL("CPF9803", deleteFirstReceiver) }},
			{[]string{"QMORDERS/AMQA000000", "000001/ME/SAVE"}, func(f *ibmiFixture) { f.expectCL("CPF9803", deleteFirstReceiver) }},
		},
		"unlock": {{[]string{"AMQA000000"}, func(f *ibmiFixture) { f.expectCL("", deleteFirstReceiver) }}},
		"remote": {
			{[]string{"active", "100"}, func(f *ibmiFixture) { f.expectCL("", deleteFirstReceiver) }}, // an active remote journal catches up at once
			{[]string{"inactive", "100"}, func(f *ibmiFixture) {
				f.expectResponse(mq.SQL, "QSYS2.REMOTE_JOURNAL_INFO", "INACTIVE")
				f.expectCL("CPA705E", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)")
			}},
		},
		"exit-veto": {
			{[]string{"on"}, func(f *ibmiFixture) { f.expectCL("CPF7023", deleteFirstReceiver) }},
		},
		// "duplicate-segment-name" takes the name of the next receiver, so the journal cannot switch
		// to it.
		"duplicate-segment-name": {{nil, func(f *ibmiFixture) {
			f.expectCL("CPF7010", changeReceiver)
			for range 3 {
				if err := f.put(300 << 10); err != nil {
					f.Error(err)
				}
			}
			if got := f.estate.Status().QueueManagers[0].Attached; got != "AMQA000001" {
				f.Errorf("attached receiver = %s, want it to stay AMQA000001", got)
			}
			f.expectResponse(mq.SQL, "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS'", "CPI70E3")
		}}},
		// 2147483136 is the journal's maximum sequence number.
		"sequence": {{[]string{"2147483136"}, func(f *ibmiFixture) {
			_ = f.put(1) // the first entry of the receiver takes no new number
			_ = f.put(1) // the last number may still be free
			var escape *ibmisim.Error
			if err := f.put(1); !errors.As(err, &escape) || escape.ID != "CPA7090" {
				f.Errorf("put after the last sequence number: %v, want CPA7090", err)
			}
		}}},
		// "asp" limits the size of the auxiliary storage pool, IBM i's disk space.
		"asp": {
			{[]string{"128"}, func(f *ibmiFixture) {
				var escape *ibmisim.Error
				if err := f.put(1 << 20); !errors.As(err, &escape) || escape.ID != "CPA7090" {
					f.Errorf("put to a full disk: %v, want CPA7090", err)
				}
				if _, err := f.estate.InjectFault(f.Context(), "ORDERS", "asp", "none"); err != nil {
					f.Error(err)
				}
				if err := f.put(1 << 20); err != nil {
					f.Error(err)
				}
			}},
		},
		"clock-back": {{[]string{"1h"}, func(f *ibmiFixture) {
			if st := f.estate.Status(); st.QueueManagers[0].Clock.Sub(st.Time) != -time.Hour {
				f.Errorf("system clock = %s, estate time = %s", st.QueueManagers[0].Clock, st.Time)
			}
		}}},
		"clock-forward": {{[]string{"90m"}, func(f *ibmiFixture) {
			if st := f.estate.Status(); st.QueueManagers[0].Clock.Sub(st.Time) != 90*time.Minute {
				f.Errorf("system clock = %s, estate time = %s", st.QueueManagers[0].Clock, st.Time)
			}
		}}},
		"open-unit": {
			{[]string{"APP.ORDERS"}, func(f *ibmiFixture) { f.expectResponse(mq.MQSC, "DISPLAY CONN(*) ALL", "AMQA000001") }},
			{[]string{"APP.ORDERS", "prepared"}, func(f *ibmiFixture) {
				f.expectCL("", endManager)
				f.expectCL("", startManager)
				if got := f.estate.Status().QueueManagers[0].Work.UnitsOfWork; got != 1 {
					f.Errorf("%d units of work in doubt, want 1", got)
				}
			}},
		},
		// "end-unit" ends unit of work 1, which prepareFault has opened with one put.
		"end-unit": {{[]string{"1", "commit"}, func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0].Work; got.UnitsOfWork != 0 || got.Messages != 1 {
				f.Errorf("work status after the commit: %+v", got)
			}
		}}},
	}
	for _, kind := range sim.Faults(mq.IBMi) {
		// tests/safety/sequences rolls backups forward.
		if len(cases[kind.Name]) == 0 && kind.Name != "backup" && kind.Name != "restore" {
			t.Errorf("fault %s has no test", kind.Name)
		}
		for _, c := range cases[kind.Name] {
			t.Run(kind.Name, func(t *testing.T) {
				dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
				withEstate(t, dir, func(e *sim.Estate) {
					prepareFault(t, e, kind.Name)
					result, err := e.InjectFault(t.Context(), "ORDERS", kind.Name, c.args...)
					if err != nil || result == "" {
						t.Errorf("fault with arguments %v: result %q, error %v; want a description and no error", c.args, result, err)
					}
					if _, err := e.InjectFault(t.Context(), "ORDERS", kind.Name, "a", "b", "c"); !errors.Is(err, sim.ErrUsage) {
						t.Errorf("three arguments: %v, want ErrUsage", err)
					}
				})
				withEstate(t, dir, func(e *sim.Estate) { c.check(&ibmiFixture{t, e}) }) // the effect survives reopening
			})
		}
	}
}

// InjectFault rejects an unknown fault and an unknown queue manager.
func TestUnknownFaultOrManager(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		if _, err := e.InjectFault(t.Context(), "ORDERS", "meteor"); !errors.Is(err, sim.ErrUsage) || !strings.Contains(err.Error(), "crash") {
			t.Errorf("unknown fault: %v, want ErrUsage and the list of faults", err)
		}
		if _, err := e.InjectFault(t.Context(), "PAYMENTS", "crash"); !errors.Is(err, sim.ErrNoManager) {
			t.Errorf("unknown queue manager: %v, want ErrNoManager", err)
		}
	})
}

// prepareFault creates the queue APP.ORDERS and attaches receiver AMQA000001. It then
// sets up any further state that the named fault needs; name may be empty.
func prepareFault(t *testing.T, e *sim.Estate, name string) {
	t.Helper()
	must(t, ibmiManager(e, "ORDERS").Engine().Define(engine.Ref{Kind: engine.Queue, Name: "APP.ORDERS"}, nil))
	must(t, ibmiManager(e, "ORDERS").Engine().Checkpoint())
	commands := []string{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"}
	switch name {
	case "remote":
		commands = append(commands, "ADDMQMJRN MQMNAME(ORDERS) JRN(*DFT) RMTJRNRDB(OTHER) RMTJRNSTS(*ACTIVE)")
	case "end-unit":
		defer func() { // runs after the commands below have created the queue
			if _, err := e.InjectFault(t.Context(), "ORDERS", "open-unit", "APP.ORDERS"); err != nil {
				t.Fatal(err)
			}
		}()
	case "unlock":
		if _, err := e.InjectFault(t.Context(), "ORDERS", "lock", "AMQA000000"); err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range commands {
		if _, err := e.CL(t.Context(), "ORDERS", e.NewJob(), text); err != nil {
			t.Fatal(text, err)
		}
	}
}
