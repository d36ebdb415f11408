// Package zostest provides simulated queue-sharing groups for tests.
//
// [Group] runs the simulator and reads its state with [zos.Read]. A test can edit the
// result into a state that the simulator cannot reach, and format it with [Transcript].
//
// [History] generates random histories of a group and checks recovery against a model.
// The model knows only the results of the applications' puts, gets and commits.
package zostest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Size holds the parameters of [Group]: how many members (queue managers) and structures
// (which hold the shared queues) the group has, and how much log and history it has
// accumulated. Zero values select the defaults.
type Size struct {
	Members    int   // number of members: QMA1, QMA2, ... and last the backup member QMBK; default 3, at least 2
	Structures int   // number of structures: APP1, APP2, ... and last CSQSYSAPPL; default 3, at least 2
	Archives   int   // archive logs per member and log copy; default 24, at most 1000
	LogSize    int64 // bytes in each of the four active logs; default 1 MiB
	Traffic    int   // bytes that each application member puts and gets per hour; default 100
	Days       int   // days of usage history for the shared message data sets; default none
}

// Now is the time at which every group is observed.
var Now = time.Date(2026, time.May, 28, 2, 0, 0, 0, time.FixedZone("", 2*60*60))

// maxSimulated limits the members and structures that are simulated. Larger groups
// are scaled up from the result, which keeps tests fast.
const maxSimulated = 3

var cache = struct {
	sync.Mutex
	groups map[Size]zos.Group
}{groups: map[Size]zos.Group{}}

// Group returns the observed state of the healthy group QSG1, which the caller may
// modify. Every member has archived one log per hour, and archive logs expire after 14
// days. Every structure stores large messages in shared message data sets (SMDS). The
// structures were backed up a few minutes ago, in name order, and the backups are in the
// current active log of QMBK.
//
// Each size is simulated once per process. Group panics if the simulator fails.
func Group(size Size) zos.Group {
	members := cmp.Or(size.Members, 3)
	structures := cmp.Or(size.Structures, 3)
	simulated := Size{
		Members: min(members, maxSimulated), Structures: min(structures, maxSimulated),
		Archives: cmp.Or(size.Archives, 24), LogSize: cmp.Or(size.LogSize, 1<<20), Traffic: cmp.Or(size.Traffic, 100),
	}
	cache.Lock()
	defer cache.Unlock()
	if _, ok := cache.groups[simulated]; !ok {
		g, err := simulate(simulated)
		if err != nil {
			panic(fmt.Sprintf("simulating a group of size %+v: %v", simulated, err))
		}
		cache.groups[simulated] = g
	}
	g := deepCopy(cache.groups[simulated])
	scaleUp(&g, members, structures)
	if size.Days > 0 {
		addUsageHistory(&g, size.Days)
	}
	return g
}

// backupMember is the member that takes the structure backups. It runs no applications.
const backupMember = "QMBK"

// memberName returns the name of the i-th member, counted from 0: QMA1 to QMA9, then
// QMB1, and so on.
func memberName(i int) string    { return fmt.Sprintf("QM%c%d", 'A'+i/9, i%9+1) }
func structureName(i int) string { return fmt.Sprintf("APP%d", i+1) }

// scenario runs the steps that build a simulated group. After the first error, its
// methods do nothing.
type scenario struct {
	group *zossim.Group
	now   time.Time
	err   error
}

// simulate builds a group in a temporary directory and returns its state at [Now].
func simulate(size Size) (zos.Group, error) {
	dir, err := os.MkdirTemp("", "zostest")
	if err != nil {
		return zos.Group{}, err
	}
	defer os.RemoveAll(dir)
	spec := zossim.Spec{Name: "QSG1", BackupMember: backupMember, LogSize: size.LogSize, ActiveLogs: 4, MaxArchives: 1000, Retention: 14}
	for i := range size.Members - 1 {
		spec.Members = append(spec.Members, memberName(i))
	}
	s := scenario{now: Now.Add(-time.Duration(size.Archives+1) * time.Hour)}
	s.group, err = zossim.Create(zossim.Options{Disk: fsys.NoSync(fsys.Dir(dir)), Now: func() time.Time { return s.now }}, spec)
	if err != nil {
		return zos.Group{}, err
	}
	defer s.group.Abandon()
	s.run(spec, size)
	const wanted = zos.Everything &^ (zos.Applications | zos.Allocations | zos.Notes | zos.Holds | zos.History)
	g, err := zos.Read(context.Background(), s.group, s.group.Target(), wanted)
	if len(g.Findings) > 0 {
		err = fmt.Errorf("unexpected findings: %v", g.Findings)
	}
	return g, errors.Join(s.err, err)
}

// run defines the structures and a queue, archives every member's log once an hour, and
// finally backs up the structures.
func (s *scenario) run(spec zossim.Spec, size Size) {
	structures := []string{zossim.DefaultStructure}
	for i := 1; i < size.Structures-1; i++ {
		structures = append(structures, structureName(i))
		s.runCommand(backupMember, "DEFINE CFSTRUCT(%s) CFLEVEL(5) RECOVER(YES) DSGROUP('MQ.*.%[1]s.SMDS')", structureName(i))
	}
	structures = append(structures, zos.SystemStructure)
	s.runCommand(backupMember, "ALTER CFSTRUCT(%s) CFLEVEL(5) OFFLOAD(SMDS) DSGROUP('MQ.*.SYSAPPL.SMDS')", zos.SystemStructure)
	s.runCommand(backupMember, "DEFINE QLOCAL(ORDERS) QSGDISP(SHARED) CFSTRUCT(%s)", zossim.DefaultStructure)
	for hours := size.Archives; hours > 0; hours-- {
		hourStart := Now.Add(-time.Duration(hours) * time.Hour)
		for i, member := range spec.QueueManagers() { // members archive 11 minutes apart, so that their logs overlap in time
			s.advanceTo(hourStart.Add(time.Duration(i) * 11 * time.Minute))
			if member != backupMember {
				s.putAndGet(member, size.Traffic)
			}
			s.runCommand(member, "ARCHIVE LOG")
		}
	}
	// The backups end one minute apart, the last of them two minutes before Now.
	for i, name := range structures {
		backupEnd := Now.Add(-time.Duration(1+len(structures)-i) * time.Minute)
		s.advanceTo(backupEnd.Add(-30 * time.Second))
		s.runCommand(backupMember, "BACKUP CFSTRUCT(%s)", name)
		s.advanceTo(backupEnd)
	}
	s.advanceTo(Now)
}

// advanceTo sets the simulated clock to t and runs the background work that is due.
func (s *scenario) advanceTo(t time.Time) {
	if s.err == nil {
		s.now = t
		s.err = s.group.Tick()
	}
}

func (s *scenario) putAndGet(member string, size int) {
	c := s.group.Connect(member)
	if s.err == nil {
		s.err = c.Put(context.Background(), "ORDERS", engine.Message{Persistent: true, Body: make([]byte, size)})
	}
	if s.err == nil {
		_, s.err = c.Get(context.Background(), "ORDERS")
	}
}

func (s *scenario) runCommand(member, format string, args ...any) {
	if s.err != nil {
		return
	}
	result, err := s.group.MQSC(member, fmt.Sprintf(format, args...))
	if err != nil {
		s.err = err
	} else if !result.OK {
		s.err = fmt.Errorf("command failed: %q", result.Lines)
	}
}
