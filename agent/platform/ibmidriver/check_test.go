package ibmidriver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// userFixture is a fixture (see fixture_test.go) with an additional unprivileged user
// profile, MQHK. The tests grant and revoke its authorities, and compare the preflight
// checks with what MQHK can really do.
type userFixture struct {
	*fixture
	userGate connect.Gate // connects as MQHK
}

func newUserFixture(t *testing.T) *userFixture {
	t.Helper()
	f := &userFixture{fixture: newFixture(t, "ORDERS")}
	f.userGate = connect.NewGate(connect.Apply, map[string]connect.Dialer{"ORDERS": connect.WithUser(Dial(simconn.NewEstates().Transport(f.dir, "ORDERS")), "MQHK")})
	f.runAsAdmin("CRTUSRPRF USRPRF(MQHK)", "GRTOBJAUT OBJ(MQVAULT) OBJTYPE(*LIB) USER(*PUBLIC) AUT(*EXCLUDE)")
	return f
}

// runAsAdmin runs commands with all authorities.
func (f *userFixture) runAsAdmin(commands ...string) {
	f.t.Helper()
	f.withEstate(func(e *sim.Estate) {
		for _, text := range commands {
			f.runCL(e, "ORDERS", text)
		}
	})
}

// check runs the preflight checks as MQHK.
func (f *userFixture) check(needs platform.Needs) []platform.CheckResult {
	f.t.Helper()
	reader, err := f.userGate.Reader(f.t.Context(), f.target("ORDERS"))
	f.must(err)
	defer func() { f.must(reader.Close()) }()
	results, err := platform.Check(f.t.Context(), Driver{}, f.target("ORDERS"), reader, needs)
	f.must(err)
	return results
}

// grants returns the commands that the results suggest for granting missing authorities,
// sorted and without duplicates.
func grants(results []platform.CheckResult) []string {
	set := map[string]bool{}
	for _, result := range results {
		for _, text := range result.Grant {
			set[text] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func notPassed(results []platform.CheckResult) []platform.CheckResult {
	return slices.DeleteFunc(slices.Clone(results), func(result platform.CheckResult) bool { return result.Verdict == platform.Yes })
}

// grantAll runs the suggested grants until all checks pass. This takes several rounds,
// because objects cannot be checked until the user may use their library.
func (f *userFixture) grantAll(needs platform.Needs) {
	f.t.Helper()
	for range 4 {
		results := f.check(needs)
		commands := grants(results)
		if len(commands) == 0 {
			if failing := notPassed(results); len(failing) > 0 {
				f.t.Fatalf("checks fail but suggest no grant: %+v", failing)
			}
			return
		}
		f.runAsAdmin(commands...)
	}
	f.t.Fatal("checks still suggest grants after four rounds")
}

// revoke takes one authority on o away from MQHK. authorities lists all the authorities
// that MQHK had on o; it keeps the rest of them. MQ commands (library QMQM) are
// authorized through a group, so for these revoke removes MQHK from its group.
func (f *userFixture) revoke(o object, authorities []string, authority string) {
	f.t.Helper()
	if o.kind == "*CMD" && o.library == "QMQM" {
		f.runAsAdmin("CHGUSRPRF USRPRF(MQHK) GRPPRF(*NONE)")
		return
	}
	f.runAsAdmin(o.command("GRTOBJAUT", " USER(MQHK)", []string{"*EXCLUDE"}))
	if remaining := slices.DeleteFunc(expandStarUse(authorities), func(other string) bool { return other == authority }); len(remaining) > 0 {
		f.runAsAdmin(o.command("GRTOBJAUT", " USER(MQHK)", remaining))
	}
}

// expandStarUse replaces *USE with the individual authorities that it stands for.
func expandStarUse(authorities []string) []string {
	var expanded []string
	for _, authority := range authorities {
		if authority == "*USE" {
			expanded = append(expanded, starUseAuthorities...)
			continue
		}
		expanded = append(expanded, authority)
	}
	return expanded
}

// needsFor selects the preflight checks for a run that plans and then performs one
// operation, such as [platform.ForDelete]. The run's store is the test store vault.
func needsFor(operation platform.Use) platform.Needs {
	return platform.Needs{Uses: []platform.Use{platform.ForPlan, operation}, Stores: []connect.Store{vault}}
}

func (f *userFixture) journal() (state ibmi.JournalState) {
	f.withEstate(func(e *sim.Estate) {
		var err error
		state, err = ibmi.ReadJournal(f.t.Context(), e, f.target("ORDERS"))
		f.must(err)
	})
	return state
}

// Every authority that the preflight checks ask for is necessary: without it the
// operation fails, and the checks suggest exactly the grant that restores it. After that
// grant, the checks and the operation succeed.
func TestEachAuthorityIsNecessary(t *testing.T) {
	allOperations := platform.SegmentUses() // plan, delete, save, record images, restore
	for _, operation := range allOperations {
		t.Run(string(operation), func(t *testing.T) {
			t.Parallel()
			f := newUserFixture(t)
			needs := needsFor(operation)
			f.grantAll(needs)
			f.must(f.perform(operation))
			f.grantAll(needs) // a restored receiver has no private authorities
			c := checker{state: f.journal()}
			withPlan := c.requirements(f.target("ORDERS"), needs)
			for _, req := range c.requirements(f.target("ORDERS"), platform.Needs{Uses: []platform.Use{operation}, Stores: needs.Stores}) {
				authorities := withPlan[slices.IndexFunc(withPlan, func(r requirement) bool { return r.object == req.object })].authorities
				toRevoke := expandStarUse(req.authorities)
				toRevoke = testrun.Pick(toRevoke[len(toRevoke)-1:], toRevoke)
				for _, authority := range toRevoke {
					f.testWithout(operation, req, authorities, authority)
				}
			}
		})
	}
}

// testWithout revokes one authority on the object of req and verifies that the
// operation fails. It then runs the suggested grant and verifies that the operation
// succeeds. authorities lists all the authorities that the run needs on that object.
func (f *userFixture) testWithout(operation platform.Use, req requirement, authorities []string, authority string) {
	f.t.Helper()
	needs := needsFor(operation)
	name := fmt.Sprintf("%s: %s without %s", operation, req.object, authority)
	f.revoke(req.object, authorities, authority)
	// The suggested fix is a GRTOBJAUT command, unless the user has to join a group.
	want := req.object.command("GRTOBJAUT", " USER(MQHK)", authorities)
	if req.object == imageCommand {
		want = "CHGUSRPRF USRPRF(MQHK) GRPPRF(QMQMADM)"
	}
	before := f.check(needs)
	if got := grants(before); !slices.Equal(got, []string{want}) {
		f.t.Errorf("%s: grants %q, want %q\n%+v", name, got, want, notPassed(before))
	}
	if err := f.perform(operation); err == nil {
		f.t.Errorf("%s: the operation succeeded without the authority", name)
	}
	f.runAsAdmin(want)
	if failing := notPassed(f.check(needs)); len(failing) > 0 {
		f.t.Errorf("%s: checks fail after the grant: %+v", name, failing)
	}
	if err := f.perform(operation); err != nil {
		f.t.Errorf("%s: the operation fails after the grant: %v", name, err)
	}
	f.grantAll(needs)
}

// perform runs a typical operation of the given kind as MQHK, such as deleting or saving
// a receiver.
func (f *userFixture) perform(operation platform.Use) error {
	f.t.Helper()
	switch operation {
	case platform.ForPlan:
		return f.plan()
	case platform.ForDelete:
		f.runAsAdmin("CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
		oldest := f.journal().Receivers[0].ID
		return f.withWriter(func(ctx context.Context, w connect.Writer) error {
			_, _, err := w.Remove(ctx, connect.Removal{Segment: oldest, Unsaved: true})
			return err
		})
	case platform.ForImages:
		return f.withWriter(func(ctx context.Context, w connect.Writer) error {
			return errors.Join(f.sendCL(ctx, w, "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"),
				f.sendCL(ctx, w, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"))
		})
	case platform.ForSave:
		oldest := f.journal().Receivers[0].ID
		defer f.discard(oldest)
		return f.withWriter(func(ctx context.Context, w connect.Writer) error {
			content, err := w.Save(ctx, oldest, vault)
			if err != nil {
				return err
			}
			return content.Close()
		})
	default:
		return f.restore()
	}
}

// plan reads the journal as MQHK and as an administrator, and returns an error if they
// see different things. It also reads the message queues as MQHK: while they are empty,
// the comparison would not reveal a missing authority on them.
func (f *userFixture) plan() error {
	summarize := func(gate connect.Gate) string {
		reader, err := gate.Reader(f.t.Context(), f.target("ORDERS"))
		f.must(err)
		defer func() { f.must(reader.Close()) }()
		state, err := ibmi.ReadJournal(f.t.Context(), reader, f.target("ORDERS"))
		f.must(err)
		text := fmt.Sprint(len(state.Receivers), state.Journal.Name)
		for _, finding := range state.Inventory.Findings {
			text += " " + string(finding.Code)
		}
		return text
	}
	if got, want := summarize(f.userGate), summarize(f.gate); got != want {
		return fmt.Errorf("MQHK observes %s, want %s", got, want)
	}
	reader, err := f.userGate.Reader(f.t.Context(), f.target("ORDERS"))
	f.must(err)
	for _, q := range []string{"QMORDERS/QMQMMSG", "QSYS/QSYSOPR"} {
		_, queryErr := reader.Query(f.t.Context(), mq.Query{Language: mq.CL, QueueManager: "ORDERS", Text: "DSPMSG MSGQ(" + q + ") OUTPUT(*PRINT)"})
		err = errors.Join(err, queryErr)
	}
	return errors.Join(err, reader.Close())
}

// restore saves and deletes the oldest receiver as an administrator, then restores it as
// MQHK.
func (f *userFixture) restore() error {
	oldest := f.journal().Receivers[0].ID
	defer f.discard(oldest)
	var content []byte
	w, err := f.gate.Writer(f.t.Context(), f.target("ORDERS"), Driver{})
	f.must(err)
	saved, err := w.Save(f.t.Context(), oldest, vault)
	f.must(err)
	content, err = io.ReadAll(saved)
	f.must(errors.Join(err, saved.Close()))
	_, _, err = w.Remove(f.t.Context(), connect.Removal{Segment: oldest, Unsaved: true})
	f.must(errors.Join(err, w.Close()))
	restoreErr := f.withWriter(func(ctx context.Context, w connect.Writer) error {
		_, err := w.Restore(ctx, recovery.Copy{Segment: oldest}, vault, bytes.NewReader(content))
		return err
	})
	if restoreErr != nil { // restore it as an administrator, because the next call needs the receiver
		w, err := f.gate.Writer(f.t.Context(), f.target("ORDERS"), Driver{})
		f.must(err)
		f.must(w.Discard(f.t.Context(), oldest, vault))
		if _, err := w.Restore(f.t.Context(), recovery.Copy{Segment: oldest}, vault, bytes.NewReader(content)); !errors.Is(err, connect.ErrExists) {
			f.must(err)
		}
		f.must(w.Close())
	}
	f.runAsAdmin("GRTOBJAUT OBJ(QMORDERS/AMQA*) OBJTYPE(*JRNRCV) USER(MQHK) AUT(*OBJOPR *READ)")
	return restoreErr
}

// discard deletes a save file that MQHK was unable to delete.
func (f *userFixture) discard(id recovery.SegmentID) {
	w, err := f.gate.Writer(f.t.Context(), f.target("ORDERS"), Driver{})
	f.must(err)
	f.must(errors.Join(w.Discard(f.t.Context(), id, vault), w.Close()))
}

func (f *userFixture) withWriter(do func(context.Context, connect.Writer) error) error {
	f.t.Helper()
	w, err := f.userGate.Writer(f.t.Context(), f.target("ORDERS"), Driver{})
	f.must(err)
	return errors.Join(do(f.t.Context(), w), w.Close())
}

func (f *userFixture) sendCL(ctx context.Context, w connect.Writer, text string) error {
	_, _, err := w.Do(ctx, sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: text})
	return err
}

func TestParseProfile(t *testing.T) {
	for output, want := range map[string]profile{
		" Display User Profile\n User profile  . . . :   MQHK\n Group profile . . . :   *NONE\n": {name: "MQHK", hasNoGroup: true},
		" User profile . . :   MQHK\n Group profile . . :   OPS\n Group authority . :   *NONE\n": {name: "MQHK"},
		" Benutzerprofil . . :   MQHK\r\n Sonderberechtigung . . :   *SAVSYS\r\n   *JOBCTL\r\n":  {name: "MQHK", saveSystem: true},
		"User profile . . . :   X)SPCAUT(\x1b\n":                                                 {name: userPlaceholder},
	} {
		if got := parseProfile(output); got != want {
			t.Errorf("parseProfile(%q) = %+v, want %+v", output, got, want)
		}
	}
}

func TestAuthorityCommandsRejectInvalidNames(t *testing.T) {
	for _, o := range []object{{"QSYS", "X) DLTLIB(Y", "*LIB"}, {"A B", "X", "*JRN"}, {"", "X", "*JRN"}, {"X", "*", "*JRN"}} {
		if text := o.command("CHKOBJ", "", []string{"*USE"}); text != "" {
			t.Errorf("invalid object %v was accepted: %s", o, text)
		}
	}
}
