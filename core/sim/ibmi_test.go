package sim_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
)

// The optional parameters of IBM i (CL) commands have their documented effect.
// ibmiFixture, prepareFault and the command constants are in ibmi_faults_test.go. Before
// each command, the queue APP.ORDERS has one message and the journal receiver AMQA000001
// is attached. The empty first argument of expectCL means that the command must succeed.
func TestCLParametersTakeEffect(t *testing.T) {
	// wantMediaPoint returns a check that restarts the queue manager and expects its
	// media recovery point in the given receiver.
	wantMediaPoint := func(want string) func(*ibmiFixture) {
		return func(f *ibmiFixture) {
			f.expectCL("", startManager)
			if got := f.estate.Status().QueueManagers[0].Media.Receiver; got != want {
				f.Errorf("the media point is in %s, want %s", got, want)
			}
		}
	}
	wantMessages := func(want int) func(*ibmiFixture) {
		return func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0].Work; got.Messages != want || got.UnitsOfWork != 0 {
				f.Errorf("work status %+v, want %d messages and no units of work", got, want)
			}
		}
	}
	// These are the names of two faults that the simulator can inject: a unit of work
	// that stays open, and an exit program that vetoes the deletion of receivers.
	const openUnit, exitVeto = "open-unit", "exit-veto"
	for name, c := range map[string]struct {
		// the name and arguments of a fault to inject before the command; may be nil
		fault   []string
		command string
		check   func(*ibmiFixture)
	}{
		"ENDMQM records images":               {nil, endManager + " ENDCCTJOB(*YES)", wantMediaPoint("AMQA000001")},
		"ENDMQM with RCDMQMIMG(*NO)":          {nil, endManager + " ENDCCTJOB(*YES) RCDMQMIMG(*NO)", wantMediaPoint("AMQA000000")},
		"ENDMQM without ENDCCTJOB":            {nil, endManager, wantMediaPoint("AMQA000000")},
		"RSVMQMTRN commits an in-doubt put":   {[]string{openUnit, "APP.ORDERS", "prepared"}, "RSVMQMTRN TRANNUM('0,1') MQMNAME(ORDERS) RESOLVE(*COMMIT)", wantMessages(2)},
		"RSVMQMTRN backs out an in-doubt put": {[]string{openUnit, "APP.ORDERS", "prepared"}, "RSVMQMTRN TRANNUM('0,1') MQMNAME(ORDERS) RESOLVE(*BACKOUT)", wantMessages(1)},
		"DLTJRNRCV ignores exit programs": {[]string{exitVeto, "on"}, "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000) DLTOPT(*IGNINQMSG *IGNEXITPGM)", func(f *ibmiFixture) {
			if got := f.estate.Status().QueueManagers[0].Receivers; got != 1 {
				f.Errorf("%d receivers remain, want 1", got)
			}
		}},
		"CHGJRN resets sequence numbers": {nil, changeReceiver + " SEQOPT(*RESET)", func(f *ibmiFixture) {
			if err := f.put(10); err != nil {
				f.Error(err)
			}
			// The new receiver's sequence numbers start again at 1.
			f.expectResponse(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_NAME='AMQA000002'", ",1,1,")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
			withEstate(t, dir, func(e *sim.Estate) {
				prepareFault(t, e, "")
				f := &ibmiFixture{t, e}
				if err := f.put(5); err != nil {
					t.Fatal(err)
				}
				if c.fault != nil {
					if _, err := e.InjectFault(t.Context(), "ORDERS", c.fault[0], c.fault[1:]...); err != nil {
						t.Fatal(err)
					}
				}
				f.expectCL("", c.command)
				c.check(f)
			})
		})
	}
}

// While journaling is stopped, the workload must not accumulate open units of work, and
// it must continue once journaling resumes.
func TestWorkloadWhileJournalingIsStopped(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 08:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		if err := e.SetWorkload("ORDERS", officeProfile(t), 4); err != nil {
			t.Fatal(err)
		}
		advance(t, e, time.Hour)
		// Raise the sequence number to the journal's maximum, which stops journaling.
		if _, err := e.InjectFault(t.Context(), "ORDERS", "sequence", "2147483136"); err != nil {
			t.Fatal(err)
		}
		advance(t, e, 12*time.Hour)
		if open := len(ibmiManager(e, "ORDERS").Engine().Units()); open > 10 {
			t.Errorf("%d units of work are open while journaling has stopped", open)
		}
		f := &ibmiFixture{t, e}
		f.expectCL("", changeReceiver+" SEQOPT(*RESET)")
		results := advance(t, e, 2*time.Hour)
		if results[0].Report.Puts == 0 {
			t.Errorf("no puts after journaling resumed: %+v", results[0].Report)
		}
		if err := f.estate.StopWorkload("ORDERS"); err != nil {
			t.Error(err)
		}
		if _, err := e.Engine("ORDERS").Browse("APP.ORDERS"); err == nil {
			t.Error("browsing an undefined queue succeeded")
		}
	})
}

// A user profile's authority applies to commands and queries and survives reopening the
// estate. The default user is QMQM.
func TestUserAuthority(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	list := mq.Query{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.JOURNAL_RECEIVER_INFO"}
	countVisible := func(e *sim.Estate, user string) int {
		t.Helper()
		resp, err := e.QueryAs(t.Context(), user, list)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(resp.Body), "AMQA00")
	}
	runAs := func(e *sim.Estate, user, text string) error {
		_, err := e.CL(t.Context(), "ORDERS", e.NewJobAs(user), text)
		return err
	}
	withEstate(t, dir, func(e *sim.Estate) {
		var escape *ibmisim.Error
		if err := runAs(e, "MQHK", "CHKOBJ OBJ(QGPL) OBJTYPE(*LIB)"); !errors.As(err, &escape) || escape.ID != "CPF2204" {
			t.Errorf("unknown user: %v, want CPF2204", err)
		}
		for _, text := range []string{
			"CRTUSRPRF USRPRF(MQHK)", "GRTOBJAUT OBJ(QMORDERS) OBJTYPE(*LIB) USER(MQHK) AUT(*EXECUTE)",
			"GRTOBJAUT OBJ(QMORDERS/AMQAJRN) OBJTYPE(*JRN) USER(MQHK) AUT(*OBJOPR)",
		} {
			if err := runAs(e, "", text); err != nil {
				t.Fatal(err)
			}
		}
		if got := countVisible(e, "MQHK"); got != 0 {
			t.Errorf("MQHK sees %d receiver names, want 0", got)
		}
		if err := runAs(e, "", "GRTOBJAUT OBJ(QMORDERS/AMQA*) OBJTYPE(*JRNRCV) USER(MQHK) AUT(*OBJOPR *READ)"); err != nil {
			t.Fatal(err)
		}
	})
	withEstate(t, dir, func(e *sim.Estate) {
		if got, want := countVisible(e, "MQHK"), countVisible(e, ""); got != want || got == 0 {
			t.Errorf("MQHK sees %d receiver names, want %d", got, want)
		}
		if err := runAs(e, "MQHK", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)"); err == nil || !strings.Contains(err.Error(), "CPF2189") {
			t.Errorf("DLTJRNRCV without authority: %v, want CPF2189", err)
		}
	})
}
