package drill

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// history runs random applications and failures at a primary site. Its model of the
// messages has only the results of the applications' calls, in the order of the calls. It
// finds the recovery point from the moments at which the members archived a log, and never
// reads a log, an RBA or an LRSN.
type history struct {
	t      *testing.T
	rand   *rand.Rand
	estate *sim.Estate
	group  *zossim.Group
	set    string

	members, busy []string // all members, and those that run applications
	shared        []string // queues
	bodies        map[string][]byte
	units, open   []*unit

	call     int            // number of the current call
	archives map[string]int // by member: how many archive logs it has
	archived map[string]int // by member: the call during which it archived the last one
	point    int            // the first call that a recovery does not preserve
}

// unit is a unit of work. Its events are numbers of calls, or 0.
type unit struct {
	handle                         workload.Unit
	member                         string
	puts, gets                     []string // persistent messages only
	prepared, committed, backedOut int
}

// newHistory creates a group or, without members, a single queue manager.
func newHistory(t *testing.T, r *rand.Rand, members int) *history {
	t.Helper()
	h := &history{t: t, rand: r, set: filepath.Join(t.TempDir(), "set"), bodies: map[string][]byte{}, archives: map[string]int{}, archived: map[string]int{}}
	spec := zossim.Spec{
		Name: "MQ1", LogSize: 64 << 10 << r.IntN(3), ActiveLogs: 2 + r.IntN(3), MaxArchives: 1000,
		SMDS: zossim.SMDSSpec{BlockSize: 16 << 10, Primary: 1 << 20},
	}
	for i := range members {
		spec.Members = append(spec.Members, fmt.Sprint("QM0", i+1))
	}
	var err error
	h.estate, err = sim.Create(t.Context(), t.TempDir(), sim.Settings{Zone: "Europe/Berlin", Start: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC), NoSync: true})
	h.check(err)
	t.Cleanup(h.estate.Abandon)
	h.check(h.estate.Add(t.Context(), sim.ZOS{Spec: spec}))
	h.group, h.members = h.estate.Group(spec.Name), spec.QueueManagers()
	h.busy = h.members[:max(1, len(h.members)-r.IntN(2))]
	for _, m := range h.members {
		h.command(m, "DEFINE QLOCAL(PRIVATE."+m+")")
	}
	if members > 0 {
		h.shared = []string{"IN.SMDS", "IN.DB2", "NOT.RECOVERABLE"}
		h.command("QM01", "DEFINE CFSTRUCT(APP2) CFLEVEL(4) RECOVER(YES)")
		h.command("QM01", "DEFINE CFSTRUCT(APP3) CFLEVEL(5) RECOVER(NO) OFFLOAD(SMDS) DSGROUP('MQ.*.APP3.SMDS') DSBLOCK(16K)")
		for i, q := range h.shared {
			h.command("QM01", fmt.Sprintf("DEFINE QLOCAL(%s) QSGDISP(SHARED) CFSTRUCT(APP%d)", q, i+1))
		}
	}
	return h
}

// check ends a call. It fails the test if err is not one of expected, and reports whether
// err is nil.
func (h *history) check(err error, expected ...error) bool {
	h.t.Helper()
	if err != nil && !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		h.t.Fatalf("call %d: %v", h.call, err)
	}
	if h.group != nil {
		for _, m := range h.group.Status().Members {
			if m.Archives > h.archives[m.Name] {
				h.archives[m.Name], h.archived[m.Name] = m.Archives, h.call
			}
		}
	}
	h.call++
	return err == nil
}

func (h *history) command(member, text string) {
	h.t.Helper()
	lines, err := h.group.Console("+" + member + " " + text)
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", text, err, strings.Join(lines, "\n"))
	}
	h.check(err)
}

func (h *history) advance(d time.Duration) {
	h.t.Helper()
	_, err := h.estate.Advance(h.t.Context(), d, nil)
	h.check(err)
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// run performs up to the given number of random steps.
func (h *history) run(steps int) {
	for range h.rand.IntN(steps + 1) {
		switch n := h.rand.IntN(100); {
		case n < 88:
			h.work()
		case n < 96:
			h.advance(time.Duration(1+h.rand.IntN(1<<h.rand.IntN(19))) * time.Millisecond)
		case n < 98:
			h.command(pick(h.rand, h.members), "ARCHIVE LOG")
		default:
			member := pick(h.rand, h.members)
			h.check(h.group.Crash(member))
			h.open = slices.DeleteFunc(h.open, func(u *unit) bool { return u.member == member && u.prepared == 0 })
			h.command(member, "START QMGR")
		}
	}
}

// work puts and gets messages in a new or open unit of work, and may prepare or end it.
func (h *history) work() {
	ctx := h.t.Context()
	if len(h.open) == 0 || len(h.open) < 5 && h.rand.IntN(3) == 0 {
		u := &unit{member: pick(h.rand, h.busy)}
		var err error
		u.handle, err = h.group.Connect(u.member).Begin("TEST")
		h.check(err)
		h.units, h.open = append(h.units, u), append(h.open, u)
	}
	// The newest units are preferred, so that some stay open for a long time.
	i := max(h.rand.IntN(len(h.open)), h.rand.IntN(len(h.open)))
	u := h.open[i]
	for n := h.rand.IntN(4); n > 0 && u.prepared == 0; n-- {
		h.putOrGet(u)
	}
	switch n := h.rand.IntN(10); {
	case n < 2 && u.prepared == 0 && len(u.puts)+len(u.gets) > 0:
		u.prepared = h.call
		h.check(u.handle.Prepare(ctx, nil))
	case n == 2:
		u.backedOut, h.open = h.call, slices.Delete(h.open, i, i+1)
		h.check(u.handle.Backout(ctx))
	case n > 4:
		u.committed, h.open = h.call, slices.Delete(h.open, i, i+1)
		h.check(u.handle.Commit(ctx))
	}
}

// messageName returns the first word of a body, which is "queue/number".
func messageName(body []byte) string {
	name, _, _ := bytes.Cut(body, []byte(" "))
	return string(name)
}

func (h *history) putOrGet(u *unit) {
	queue := pick(h.rand, append([]string{"PRIVATE." + u.member}, h.shared...))
	if h.rand.IntN(3) == 0 {
		if msg, err := u.handle.Get(h.t.Context(), queue); h.check(err, engine.ErrNoMessage) && msg.Persistent {
			u.gets = append(u.gets, messageName(msg.Body))
		}
		return
	}
	name, size := fmt.Sprintf("%s/%05d", queue, len(h.bodies)), h.rand.IntN(2000)
	if h.rand.IntN(15) == 0 {
		size += 64 << 10 // goes to an SMDS or to Db2
	}
	h.bodies[name] = bytes.Repeat([]byte(name+" "), 1+size/len(name))
	persistent := h.rand.IntN(5) > 0 && queue != "NOT.RECOVERABLE"
	if h.check(u.handle.Put(h.t.Context(), queue, engine.Message{Persistent: persistent, Body: h.bodies[name]}), zossim.ErrMediumFull) && persistent {
		u.puts = append(u.puts, name)
	}
}

// ship prepares a recovery set, with random work between the steps.
func (h *history) ship(method runbook.Method) {
	for _, m := range h.members {
		h.run(20)
		h.check(h.group.CopyPageSets(m))
	}
	if h.run(60); h.shared != nil {
		h.command(pick(h.rand, h.members), "BACKUP CFSTRUCT(*)")
		for h.group.BackupRunning() {
			h.work()
			h.advance(time.Minute)
		}
		h.check(h.group.CopyDB2())
	}
	h.run(30)
	onAll := func(text string) {
		for _, m := range h.members {
			h.command(m, text)
		}
	}
	switch h.point = h.call; method {
	case runbook.Logs:
		for _, i := range h.rand.Perm(len(h.members)) {
			h.command(h.members[i], "ARCHIVE LOG")
			h.run(12)
		}
		h.point = slices.Min(slices.Collect(maps.Values(h.archived)))
	case runbook.FastCopy:
		onAll("SUSPEND QMGR LOG")
		defer onAll("RESUME QMGR LOG")
	case runbook.Mirror:
	}
	h.check(h.group.Ship(fsys.Dir(h.set), zossim.Method(method)))
}

// recover runs a drill with the shipped set. edit may change the runbook.
func (h *history) recover(edit func(*runbook.Runbook)) (*drill, error) {
	h.t.Helper()
	d := &drill{Target: h.group.Spec.Name, Set: h.set, primary: h.estate}
	err := d.readSet()
	if err == nil {
		d.site, err = d.createSite(h.t.Context(), h.t.TempDir())
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(d.site.Abandon)
	book, err := d.buildRunbook(h.t.Context())
	if err != nil {
		return d, err
	}
	edit(&book)
	return d, d.runRecovery(h.t.Context(), book)
}

// survives reports whether an event of a unit of work precedes the recovery point.
func (h *history) survives(event int) bool { return event != 0 && event < h.point }

// verify resolves the units of work that must be in doubt at the recovered site, and then
// compares its queues and the report with the model.
func (h *history) verify(d *drill) {
	h.t.Helper()
	site := d.site.Group(d.Target)
	want, inDoubt := map[string]bool{}, map[string]bool{}
	var gone []string
	unitsInDoubt := 0
	for _, u := range h.units {
		commit := h.survives(u.committed)
		if h.survives(u.prepared) && !commit && !h.survives(u.backedOut) {
			unitsInDoubt++
			handle, err := site.Connect(u.member).Unit(u.handle.Number())
			h.check(err)
			if commit = h.rand.IntN(2) == 0; commit {
				h.check(handle.Commit(h.t.Context()))
			} else {
				h.check(handle.Backout(h.t.Context()))
			}
			for _, name := range slices.Concat(u.puts, u.gets) {
				inDoubt[name] = true
			}
		}
		if commit {
			for _, name := range u.puts {
				want[name] = true
			}
			gone = append(gone, u.gets...)
		}
	}
	var got []string
	for _, m := range h.members {
		for _, queue := range append([]string{"PRIVATE." + m}, h.shared...) {
			messages, err := site.Connect(m).Browse(queue)
			h.check(err)
			for _, msg := range messages {
				name := messageName(msg.Body)
				if got = append(got, name); !strings.HasPrefix(name, queue+"/") || !bytes.Equal(msg.Body, h.bodies[name]) {
					h.t.Errorf("%s on %s is misplaced or has another body", name, queue)
				}
			}
		}
	}
	for _, name := range gone {
		delete(want, name)
	}
	if got, want := slices.Compact(slices.Sorted(slices.Values(got))), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
		h.t.Errorf("recovered %v\nwant      %v", got, want)
	}
	if d.report.UnitsInDoubt != unitsInDoubt || d.report.NotCompared != "" {
		h.t.Errorf("got the report %+v, want %d units in doubt", d.report, unitsInDoubt)
	}
	h.verifyCounts(d.report.Queues, want, inDoubt)
}

func (h *history) verifyCounts(queues []Queue, recovered, inDoubt map[string]bool) {
	h.t.Helper()
	gotAtPrimary := map[string]bool{}
	for _, u := range h.units {
		for _, name := range u.gets {
			gotAtPrimary[name] = gotAtPrimary[name] || u.committed != 0
		}
	}
	var got, want Queue
	for _, u := range h.units {
		for _, name := range u.puts {
			switch {
			case inDoubt[name]:
				want.InDoubt++
			case recovered[name] && gotAtPrimary[name]:
				want.Redelivered++
			case recovered[name]:
				want.Recovered++
			case !gotAtPrimary[name] && (u.committed != 0 || u.prepared != 0 && u.backedOut == 0):
				want.LostAfterPoint++
			}
		}
	}
	for _, q := range queues {
		got.InDoubt, got.Redelivered = got.InDoubt+q.InDoubt, got.Redelivered+q.Redelivered
		got.Recovered, got.LostAfterPoint = got.Recovered+q.Recovered, got.LostAfterPoint+q.LostAfterPoint
	}
	if got != want {
		h.t.Errorf("the report counts %+v, want %+v", got, want)
	}
}
