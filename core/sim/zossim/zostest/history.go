package zostest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var (
	// The members are the queue managers of the queue-sharing group. QM01 and QM02 run
	// applications, and QMBK is the member for backups.
	members = []string{"QM01", "QM02", "QMBK"}
	// A structure is an area of the coupling facility that holds shared queues.
	structures = []string{"APP1", "APP2"}
	// The shared queues A and B are in structure APP1, and C is in APP2.
	sharedQueues = []string{"A", "B", "C"}
)

// PageSetBackup is a copy of the page sets of all members. A page set holds a member's
// private queues.
type PageSetBackup struct {
	At         time.Time
	RestartRBA map[string]uint64 // by member: the log position from which a restart with this copy reads

	content map[string][]byte
}

// History runs a random sequence of operations and failures on a group with a simulated
// disk. It keeps a model of the messages that must survive, which [History.Verify]
// compares with the queues.
type History struct {
	Group *zossim.Group
	Disk  *crashtest.Disk
	Now   time.Time
	// PageSetBackups are sorted oldest first. Verify restores page sets from one of the
	// newest two.
	PageSetBackups []PageSetBackup

	t     testing.TB
	rand  *rand.Rand
	model model
	// diskWorks is false from an injected disk failure until the group is reopened.
	diskWorks bool
	// getPercent is the percentage of queue operations that are gets. Above 50, messages
	// are removed soon after their commit.
	getPercent int
	trace      []string // the steps so far, printed if the test fails
}

// New creates group QSG1. Its logs are small, so that a few steps fill several of them.
func New(tb testing.TB, r *rand.Rand) *History {
	tb.Helper()
	h := &History{Disk: crashtest.New(), Now: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC), t: tb, rand: r, model: newModel(), diskWorks: true}
	h.getPercent = 25 + r.IntN(40)
	var err error
	h.Group, err = zossim.Create(h.options(), zossim.Spec{
		Name: "QSG1", Members: members[:2], BackupMember: members[2], LogSize: 32 << 10, ActiveLogs: 3, MaxArchives: 1000,
		StructureSize: 256 << 10, SMDS: zossim.SMDSSpec{BlockSize: 16 << 10, Primary: 256 << 10, Secondary: 128 << 10},
	})
	h.failIfUnexpected(err)
	h.mustCommand("QM01", "DEFINE CFSTRUCT(APP2) CFLEVEL(4) RECOVER(YES)")
	h.mustCommand("QM01", "DEFINE QLOCAL(A) QSGDISP(SHARED) CFSTRUCT(APP1)")
	h.mustCommand("QM01", "DEFINE QLOCAL(B) QSGDISP(SHARED) CFSTRUCT(APP1)")
	h.mustCommand("QM01", "DEFINE QLOCAL(C) QSGDISP(SHARED) CFSTRUCT(APP2)")
	for _, m := range members {
		h.mustCommand(m, "DEFINE QLOCAL("+privateQueue(m)+")")
	}
	h.backUpPageSets()
	return h
}

func privateQueue(member string) string { return "PRIVATE." + member }
func pageSetFile(member string) string  { return "dasd/MQ." + member + ".PSID00" }

func (h *History) options() zossim.Options {
	return zossim.Options{Disk: h.Disk, Now: func() time.Time { return h.Now }}
}

func (h *History) logf(format string, args ...any) {
	h.trace = append(h.trace, h.Now.Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func (h *History) fatalf(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("%s\nhistory:\n%s", fmt.Sprintf(format, args...), strings.Join(h.trace, "\n"))
}

// failIfUnexpected fails the test if err is not nil, unless err is one of expected or an
// injected disk failure is in progress.
func (h *History) failIfUnexpected(err error, expected ...error) {
	h.t.Helper()
	if err != nil && h.diskWorks && !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		h.fatalf("unexpected error: %v", err)
	}
}

// tryCommand issues a command that may be rejected. name is a member or the group, QSG1.
func (h *History) tryCommand(name, command string) zossim.Result {
	h.t.Helper()
	result, err := h.Group.MQSC(name, command)
	h.logf("%s %s: %v", name, command, result.OK)
	h.failIfUnexpected(err, engine.ErrStopped)
	return result
}

// mustCommand is like tryCommand, but a rejection fails the test unless an injected disk
// failure is in progress.
func (h *History) mustCommand(name, command string) {
	h.t.Helper()
	if result := h.tryCommand(name, command); !result.OK && h.diskWorks {
		h.fatalf("%s %s failed:\n%s", name, command, strings.Join(result.Lines, "\n"))
	}
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// Run performs random steps: traffic, backups, log switches, crashes, restarts,
// structure failures with recovery, and power failures at any disk operation.
func (h *History) Run(steps int) {
	h.t.Helper()
	for range steps {
		if h.rand.IntN(100) == 0 {
			h.powerFailure()
		} else {
			h.step()
		}
	}
}

// step performs one random operation. The numbers in the switch are cumulative
// percentages: 60% application work, 15% waiting, and so on.
func (h *History) step() {
	h.t.Helper()
	member := pick(h.rand, members)
	switch n := h.rand.IntN(100); {
	case n < 60:
		h.runApplicationStep()
	case n < 75:
		// Wait for up to 2048 seconds; short waits are more likely.
		h.Advance(time.Duration(1+h.rand.IntN(1<<h.rand.IntN(12))) * time.Second)
	case n < 82:
		h.tryCommand("QSG1", fmt.Sprintf("BACKUP CFSTRUCT(%s) EXCLINT(%d) CMDSCOPE(%s)",
			pick(h.rand, []string{"APP1", "APP2", "*", "*"}), pick(h.rand, []int{30, 30, 600}), pick(h.rand, []string{member, "QMBK"})))
	case n < 86:
		h.tryCommand(member, "ARCHIVE LOG")
	case n < 88:
		for range 10 { // leaves some commits that are not yet on disk when the member crashes
			h.runApplicationStep()
		}
		h.logf("%s crashes", member)
		h.failIfUnexpected(h.Group.Crash(member))
	case n < 89:
		h.tryCommand(member, "STOP QMGR")
	case n < 94:
		h.startMembers()
		h.recoverStructures()
	case n < 95:
		structure := pick(h.rand, structures)
		h.logf("%s fails", structure)
		h.failIfUnexpected(h.Group.FailStructure(structure), zossim.ErrInvalid)
	case n < 97:
		h.backUpPageSets()
	default:
		// Suspend and reopen the group, as happens between two simulator commands.
		h.logf("next command")
		if err := h.Group.Suspend(); err != nil {
			h.failIfUnexpected(err)
			return
		}
		h.reopen()
	}
}

// Advance moves the clock forward and runs the background work that is due.
func (h *History) Advance(d time.Duration) {
	h.t.Helper()
	h.Now = h.Now.Add(d)
	h.failIfUnexpected(h.Group.Tick())
}

func (h *History) reopen() {
	h.t.Helper()
	g, err := zossim.Open(h.options())
	if err == nil {
		h.Group = g
		err = g.Resume()
	}
	h.failIfUnexpected(err)
}

// powerFailure runs steps until an injected disk error interrupts one. It then simulates
// either a killed process, which keeps unsynced data, or a power failure, which loses a
// random part of it. Finally it reopens the group.
func (h *History) powerFailure() {
	h.t.Helper()
	fail := crashtest.FailAfter(h.rand.IntN(60), crashtest.ErrPower)
	h.Disk.Fault(func(op crashtest.Op) error {
		err := fail(op)
		h.diskWorks = h.diskWorks && err == nil
		return err
	})
	for h.diskWorks {
		h.step()
	}
	h.Disk.Fault(nil)
	if h.rand.IntN(2) == 0 {
		h.logf("process killed")
		h.Disk.Kill()
	} else {
		h.logf("power failure")
		h.Disk.CrashScattered(h.rand)
	}
	h.diskWorks = true
	h.reopen()
}

func (h *History) backUpPageSets() {
	h.t.Helper()
	b := PageSetBackup{At: h.Now, RestartRBA: map[string]uint64{}, content: map[string][]byte{}}
	for _, m := range h.Group.Status().Members {
		content, err := fsys.ReadAll(h.Disk, pageSetFile(m.Name))
		h.failIfUnexpected(err)
		if err != nil || !h.Group.Active(m.Name) {
			return
		}
		b.RestartRBA[m.Name] = m.RestartRBA
		b.content[m.Name] = content
	}
	h.logf("page set backup")
	h.PageSetBackups = append(h.PageSetBackups, b)
}

func (h *History) startMembers() {
	h.t.Helper()
	for _, m := range members {
		if !h.Group.Active(m) {
			h.mustCommand(m, "START QMGR")
		}
	}
}

// recoverStructures recovers all failed structures, naming one to three in each command.
func (h *History) recoverStructures() {
	h.t.Helper()
	var failed []string
	for _, s := range h.Group.Status().Structures {
		if s.State == "FAILED" {
			failed = append(failed, s.Name)
		}
	}
	for names := range slices.Chunk(failed, 1+h.rand.IntN(3)) {
		h.mustCommand("QSG1", "RECOVER CFSTRUCT("+strings.Join(names, ",")+")")
	}
}

// Repair starts all members and recovers all failed structures.
func (h *History) Repair() {
	h.t.Helper()
	h.startMembers()
	h.recoverStructures()
}

// Verify fails the structures and recovers them while some members may be down. It then
// restarts every member, some from a page set backup, ends all units of work, and
// compares the queues with the model. It returns the number of messages on the queues.
func (h *History) Verify() int {
	h.t.Helper()
	h.logf("verify")
	if !h.Group.Active("QSG1") {
		h.mustCommand(pick(h.rand, members), "START QMGR")
	}
	h.failIfUnexpected(h.Group.FailStructure("CSQ_ADMIN"))
	for _, s := range structures {
		h.failIfUnexpected(h.Group.FailStructure(s), zossim.ErrInvalid)
	}
	h.recoverStructures()
	h.failIfUnexpected(h.Group.Crash("QSG1"))
	for _, m := range members {
		if h.rand.IntN(2) == 0 {
			b := pick(h.rand, h.PageSetBackups[max(0, len(h.PageSetBackups)-2):])
			h.logf("%s: page set of %s restored", m, b.At.Format(time.TimeOnly))
			h.Disk.Put(pageSetFile(m), b.content[m])
		}
	}
	h.startMembers()
	h.model.open = append(h.model.open, h.model.idle...)
	h.model.idle = nil
	for len(h.model.open) > 0 {
		h.endUnit(h.model.open[0])
	}
	h.failIfUnexpected(h.Group.Connect("QSG1").Force(h.t.Context()))
	return h.compareWithModel()
}
