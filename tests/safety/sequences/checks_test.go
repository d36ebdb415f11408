package sequences

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// model is what the test knows about production without asking mqhk, and the last report.
type model struct {
	holds   []hold
	backups []backup // those with an active note, oldest first
	copied  []string // the store's files that production has written for its current log

	report report

	diskLimited bool
	diskChanged bool // the disk was limited, or filled further, after the last report
	hasRestored bool
	copyDamaged bool
	unverified  bool // a copy was damaged, and the seven days to find it have not passed
	lost        bool // a recovery has failed because of the injected damage
}

type hold struct {
	step    int
	from    int      // the oldest segment that it covers
	copies  []string // the store's files that it covers
	expires bool
	applied bool // an apply has had the chance to remove the marks of another host's prune
}

type backup struct {
	step     int
	from     int // the oldest segment that its note covers
	messages string
}

// report is what the operator learns from a run.
type report struct{ firstRun, recoverable, critical bool }

// parseReport reads the JSON report of a run, if the run got far enough to print one.
func parseReport(r result) (report, bool) {
	type recoverability map[string]struct{ State string }
	var record struct {
		Targets []struct {
			Error    string
			Recovery struct{ Readiness recoverability }
			ReadBack *struct{ Readiness recoverability } `json:"read_back"`
			Findings []struct{ Code, Severity string }
		}
	}
	if json.Unmarshal([]byte(r.stdout), &record) != nil || len(record.Targets) == 0 {
		return report{}, false
	}
	target := record.Targets[0]
	parsed := report{recoverable: target.Error == ""}
	if target.ReadBack != nil {
		parsed.recoverable, target.Recovery.Readiness = true, target.ReadBack.Readiness
	}
	for _, kind := range []string{"restart", "media_recovery", "startup_damage"} {
		ready := target.Recovery.Readiness[kind].State
		parsed.recoverable = parsed.recoverable && (ready == "immediate" || ready == "restore-first")
	}
	for _, f := range target.Findings {
		parsed.critical = parsed.critical || f.Severity == "critical"
		parsed.firstRun = parsed.firstRun || f.Code == "first-run"
	}
	return parsed, true
}

// housekeep runs an action that may delete on production, and checks that it respects
// the holds. It returns the segments that the action removed from the system.
func (s *site) housekeep(action func()) []int {
	before, oldCopies := s.segments(), s.copies()
	action()
	after := s.segments()
	removed := slices.DeleteFunc(before, func(n int) bool { return slices.Contains(after, n) })
	s.trace = append(s.trace, fmt.Sprintf("# removed %v; on the system %v; %d copies", removed, after, len(s.copies())))
	for _, h := range s.holds {
		if len(removed) > 0 && slices.Max(removed) >= h.from {
			s.fail("check 2: the hold of step %d covers segment %d and later ones, but %v are gone", h.step, h.from, removed)
		}
	}
	for _, file := range s.copies() {
		if !slices.Contains(oldCopies, file) {
			s.copied = append(s.copied, file)
		}
	}
	s.checkHeldCopies()
	return removed
}

func (s *site) checkHeldCopies() {
	present := s.copies()
	for _, h := range s.holds {
		for _, file := range h.copies {
			if !slices.Contains(present, file) {
				s.fail("check 2: the hold of step %d covers %s, which is gone", h.step, file)
			}
		}
	}
}

// existing returns those of the store's files that still exist.
func (s *site) existing(files []string) []string {
	return slices.DeleteFunc(s.copies(), func(file string) bool { return !slices.Contains(files, file) })
}

// finalChecks lets mqhk report on any injected damage. It then recovers from a disaster,
// and rolls the oldest backup forward, which reads all the log that the notes cover.
func (s *site) finalChecks() {
	if s.unverified {
		s.waitOneWeek()
	} else if s.diskChanged {
		s.dryRun("")
	}
	s.disaster(disasters[len(s.sequence)%len(disasters)])
	if !s.lost {
		s.restoreData("")
	}
}

func (s *site) messages() string { return s.must(s.sim(s.active, "messages", "QM1")).stdout }

func (s *site) checkMessages(want string) {
	if s.lost {
		return
	}
	if got := s.messages(); got != want {
		s.fail("check 1: the recovery returned\n%sbut these messages were committed:\n%s", got, want)
	}
}

// start starts production's queue manager, with the help of the manual if necessary.
func (s *site) start() {
	if !s.sim(s.active, s.platform.start...).ok() {
		s.recover(false)
	}
}

// recover follows docs/will-not-start.md, and judges a failure. It omits the plan, which
// changes nothing.
func (s *site) recover(queueDamaged bool) {
	s.mqhk(s.active, "hold", "QM1", "--reason", "recovery")
	defer s.liftHold("recovery")
	s.hasRestored = true
	refused := false
	restore := func(recovery string) {
		r := s.restore("--for", recovery)
		refused = refused || !r.ok()
	}
	attempt := func() bool {
		if !s.status(s.active).running() {
			if restore("restart"); !s.sim(s.active, s.platform.start...).ok() {
				if restore("media"); !s.sim(s.active, s.platform.start...).ok() {
					return false
				}
			}
		}
		if !queueDamaged {
			return true
		}
		restore("media")
		r := s.sim(s.active, s.recreate...)
		return r.ok() || strings.Contains(r.stderr, "AMQ7082") // the start has already recovered the queue
	}
	if attempt() {
		return
	}
	if s.diskLimited {
		if refused && !s.diskChanged && !s.copyDamaged {
			s.checkAnnounced(s.report.recoverable)
		}
		if s.freeDisk(""); attempt() {
			return
		}
	}
	s.judgeLoss("the recovery failed", s.report.recoverable)
}

// restore runs "mqhk archive restore" on production.
func (s *site) restore(args ...string) result {
	args = append([]string{"archive", "restore", "QM1"}, args...)
	r := s.mqhk(s.active, args...)
	// After a revert, the other host may have saved a receiver again, and this host's ledger
	// cannot tell that from a forgery. See docs/guides/stores.md#if-a-copy-was-altered.
	maybeSavedAgain := s.platform.name == "ibmi" && slices.Contains(s.sequence, "revert")
	if !r.ok() && maybeSavedAgain && strings.Contains(r.stderr, "the ledger has another checksum") {
		return s.mqhk(s.standby, args...)
	}
	return r
}

// judgeLoss fails the test unless injected damage explains a failed recovery, and mqhk
// has either announced it or had no time to find it.
func (s *site) judgeLoss(what string, promised bool) {
	if !s.copyDamaged {
		s.fail("%s, although no copy was damaged; the last report was %+v", what, s.report)
	}
	if !s.unverified {
		s.checkAnnounced(promised)
	}
	s.lost = true
}

func (s *site) checkAnnounced(promised bool) {
	if promised {
		s.fail("check 1: the recovery failed, but the last report said recoverable")
	}
	if !s.report.critical {
		s.fail("check 3: the recovery failed, but the last report had no critical finding")
	}
}

// restoreNotedLog puts the log that the note of b covers back on the system.
func (s *site) restoreNotedLog(b backup) {
	missing := func() (names []string) {
		present := s.segments()
		for n := b.from; n < slices.Max(present); n++ {
			if !slices.Contains(present, n) {
				names = append(names, s.segmentName(n))
			}
		}
		return names
	}
	if names := missing(); names != nil {
		s.restore(names...)
	}
	if names := missing(); names != nil {
		s.judgeLoss("check 2: the note of step "+strconv.Itoa(b.step)+" covers "+names[0]+", which cannot be restored", false)
	}
}
