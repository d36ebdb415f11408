package sequences

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var restoreSites = flag.Int("restore-sites", 0, "the `NUMBER` of sites that TestRestoreOfRandomSites plays")

// restoreCase describes a queue manager that loses its data, while its recovery window is in a
// store. The log and the queue files share a disk. Sizes are numbers of messages.
type restoreCase struct {
	platform   int // in platforms
	daily      int // put and got each day
	backlog    int // put after the last backup and before the last run, and never got
	lateLoad   int // put after the last run, and never got
	free       int // the free space at the restore
	backupDays int // the age of the backup that is restored

	isManaged bool // LogManagement=Archive
}

const (
	restoreDays        = 5
	restoreMessageSize = 16 << 10
	oneSegment         = 16 // messages
)

func drawRestoreCase(n int) restoreCase {
	random := testrun.Rand(n)
	pick := func(choices ...int) int { return choices[random.IntN(len(choices))] }
	c := restoreCase{
		platform:   n % len(platforms),
		daily:      pick(40, 80, 120),
		backlog:    pick(0, 20, 60, 100),
		lateLoad:   pick(0, 0, 30, 90),
		backupDays: pick(1, 1, 2, 3, restoreDays),
	}
	c.isManaged = c.platform == 0 && random.IntN(2) == 0
	// This is about what the backup needs, including the nightly images.
	needed := c.backupDays*(c.daily+2*oneSegment) + 2*c.backlog + c.lateLoad
	c.free = needed + random.IntN(3*c.daily+c.backlog+100)
	return c
}

// The outcomes of a restore.
const (
	restoredWhole = "the whole window"
	restoredPart  = "enough for the backup"
	restoredShort = "too little for the backup"
)

func TestRestoreOfKnownSites(t *testing.T) {
	testrun.Integration(t)
	for name, test := range map[string]struct {
		restoreCase
		want string
	}{
		"a backlog in the images":           {restoreCase{daily: 80, backlog: 60, free: 410, backupDays: 1}, restoredPart},
		"a backlog after the last run":      {restoreCase{platform: 1, daily: 80, lateLoad: 90, free: 330, backupDays: 1}, restoredPart},
		"the whole window would just fit":   {restoreCase{daily: 40, lateLoad: 90, free: 300, backupDays: 1}, restoredPart},
		"an older backup":                   {restoreCase{daily: 80, free: 350, backupDays: 2}, restoredPart},
		"the queue manager removes extents": {restoreCase{daily: 120, free: 500, backupDays: 2, isManaged: true}, restoredPart},
		"the whole window and the queues":   {restoreCase{platform: 1, daily: 40, backlog: 20, free: 500, backupDays: restoreDays}, restoredWhole},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := test.play(t); got != test.want {
				t.Errorf("the restore brought back %s, want %s", got, test.want)
			}
		})
	}
}

// Site number n depends only on n and the seed.
func TestRestoreOfRandomSites(t *testing.T) {
	testrun.Integration(t)
	sites := max(*restoreSites, testrun.Pick(0, 100))
	if sites == 0 {
		t.Skip("each site takes about two seconds; set MQHK_NIGHTLY=1 or -restore-sites")
	}
	var mu sync.Mutex
	outcomes := map[string]int{}
	t.Cleanup(func() { t.Log(outcomes) })
	for n := 1; n <= sites; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			outcome := drawRestoreCase(n).play(t)
			mu.Lock()
			defer mu.Unlock()
			outcomes[outcome]++
		})
	}
}

type restoreSite struct {
	terminal
	*platform
	t       *testing.T
	backups []time.Time // oldest first
}

// play follows docs/guides/backups.md, and returns the outcome of the restore.
func (c restoreCase) play(t *testing.T) string {
	s := &restoreSite{t: t, platform: platforms[c.platform]}
	s.terminal = terminal{t: t, root: t.TempDir(), replay: fmt.Sprintf("the site was %+v", c)}
	s.create(c.isManaged)
	for day := 1; day <= restoreDays; day++ {
		s.backUp()
		s.check(s.putAndGet(c.daily))
		if day == restoreDays {
			s.check(s.put("BACKLOG", c.backlog))
		}
		s.must(s.sim(local, "advance", "23h"))
		s.must(s.mqhk(local, "run", "--apply"))
	}
	s.check(s.put("BACKLOG", c.lateLoad))
	messages := s.must(s.sim(local, "messages", "QM1")).stdout

	backup := restoreDays - c.backupDays
	s.must(s.sim(local, s.stop...))
	s.must(s.sim(local, "fault", "QM1", "restore", s.path(fmt.Sprint("backup", backup)), "data"))
	s.must(s.sim(local, "fault", "QM1", s.diskFault, fmt.Sprint(c.free*restoreMessageSize>>10)))
	s.must(s.mqhk(local, "hold", "QM1", "--reason", "recovery"))
	restore := s.mqhk(local, "archive", "restore", "QM1", "--needed", "--format", "json")
	outcome := s.outcomeFor(s.backups[backup], restore)
	if outcome == restoredShort {
		return outcome
	}

	s.must(s.sim(local, s.start...))
	if got := s.must(s.sim(local, "messages", "QM1")).stdout; got != messages {
		s.fail("after the roll-forward, the messages are:\n%swant:\n%s", got, messages)
	}
	if err := s.put("WORK", oneSegment); err != nil {
		s.fail("after the roll-forward, an application cannot put: %v", err)
	}

	s.liftHolds()
	if strings.Contains(restore.stderr, "run --apply") {
		s.cleanUp()
	}
	// This is the room that the site would need if nothing had been restored.
	dayFits := c.free >= c.backlog+c.lateLoad+c.daily+4*oneSegment
	if err := s.putAndGet(c.daily); err != nil && dayFits {
		s.fail("the operator did what the restore said, but the disk did not last until the next run: %v", err)
	}
	return outcome
}

var manualDelete = regexp.MustCompile(`delete (S\d+\.LOG)(?: to (S\d+\.LOG))? from (.+) by hand`)

// cleanUp applies the policy, and deletes what the report tells the operator to delete. The oldest
// backup must then still be promised, and no extent may be missing.
func (s *restoreSite) cleanUp() {
	var applied record.Record
	s.decode(s.mqhk(local, "run", "--apply", "--format", "json"), &applied) // it may report the small disk
	for _, target := range applied.Targets {
		for _, f := range target.Findings {
			if m := manualDelete.FindStringSubmatch(f.Message); m != nil {
				s.deleteRange(m[3], m[1], cmp.Or(m[2], m[1]))
			}
		}
	}

	if report := s.must(s.mqhk(local, "run", "--format", "json")).stdout; manualDelete.MatchString(report) {
		s.fail("there is still more to delete:\n%s", report)
	}
	var status struct {
		Targets []struct {
			Window struct {
				UsableSince time.Time `json:"usable_since"`
			}
		}
	}
	s.decode(s.mqhk(local, "status", "--format", "json"), &status)
	if since := status.Targets[0].Window.UsableSince; since.IsZero() || since.After(s.backups[0]) {
		s.fail("after the recovery, backups are usable since %s, but the oldest is of %s", since, s.backups[0])
	}
}

func (s *restoreSite) deleteRange(dir, first, last string) {
	files, err := os.ReadDir(dir)
	s.check(err)
	for _, file := range files {
		if first <= file.Name() && file.Name() <= last {
			s.check(os.Remove(filepath.Join(dir, file.Name())))
		}
	}
}

func (s *restoreSite) liftHolds() {
	var holds []struct{ ID int }
	s.decode(s.must(s.mqhk(local, "hold", "list", "QM1", "--format", "json")), &holds)
	for _, hold := range holds {
		s.must(s.mqhk(local, "hold", "lift", fmt.Sprint(hold.ID)))
	}
}

func (s *restoreSite) create(isManaged bool) {
	args := append([]string{"init", "QM1", "--platform", s.name, "--no-sync", "--start", "2026-01-05T02:00:00"}, s.init...)
	if isManaged {
		args = append(args, "--management", "archive")
	}
	s.must(s.sim(local, args...))
	s.withEngine(func(e *engine.Engine) {
		s.check(e.Define(engine.Ref{Kind: engine.Queue, Name: "WORK"}, nil))
		s.check(e.Define(engine.Ref{Kind: engine.Queue, Name: "BACKLOG"}, nil))
	})
	s.mkdir("vault")
	s.write("mqhk.d/QM1.hcl", queueManagerBlock("QM1", s.name))
	s.write("mqhk.d/store.hcl", fmt.Sprintf("store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nsame_filesystem = true\n%s\n}", s.storeSetting))
	s.write("mqhk.d/policy.hcl", "policy \"site\" {\nextends = \"aggressive\"\nmode = \"apply\"\nrecovery_window = \"14d\"\n}")
	s.must(s.mqhk(local, "run"))
}

func (s *restoreSite) backUp() {
	s.must(s.sim(local, "advance", "1h"))
	s.must(s.sim(local, s.stop...))
	s.must(s.sim(local, "fault", "QM1", "backup", s.path(fmt.Sprint("backup", len(s.backups)))))
	s.must(s.sim(local, s.start...))
	var estate struct{ Time time.Time }
	s.decode(s.must(s.sim(local, "status", "--format", "json")), &estate)
	s.backups = append(s.backups, estate.Time)
}

// outcomeFor returns what a restore has said about a backup that was started at a time.
func (s *restoreSite) outcomeFor(backup time.Time, r result) string {
	if r.ok() {
		return restoredWhole
	}
	if strings.Contains(r.stderr, "too small") { // not even the log for a restart or a media recovery fits
		return restoredShort
	}
	if r.status != 3 {
		s.fail("the restore has failed:\n%s%s", r.stdout, r.stderr)
	}
	type row struct {
		UsableSince time.Time `json:"usable_since"`
	}
	var rows []row
	s.decode(r, &rows)
	i := slices.IndexFunc(rows, func(r row) bool { return !r.UsableSince.IsZero() })
	if i < 0 || backup.Before(rows[i].UsableSince) {
		return restoredShort
	}
	return restoredPart
}

func (s *restoreSite) withEngine(do func(*engine.Engine)) {
	estate, err := sim.Open(s.t.Context(), s.path("estate"))
	s.check(err)
	do(estate.Engine("QM1"))
	s.check(estate.Close(s.t.Context()))
}

func restoreMessage() engine.Message {
	return engine.Message{Persistent: true, Body: make([]byte, restoreMessageSize)}
}

func (s *restoreSite) put(queue string, count int) (err error) {
	s.withEngine(func(e *engine.Engine) {
		for i := 0; i < count && err == nil; i++ {
			err = e.Put(nil, queue, restoreMessage())
		}
	})
	return err
}

func (s *restoreSite) putAndGet(count int) (err error) {
	s.withEngine(func(e *engine.Engine) {
		for i := 0; i < count && err == nil; i++ {
			err = e.Put(nil, "WORK", restoreMessage())
			if err == nil {
				_, err = e.Get(nil, "WORK")
			}
		}
	})
	return err
}
