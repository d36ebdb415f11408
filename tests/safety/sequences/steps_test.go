package sequences

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

type step struct {
	weight   int
	run      func(s *site, variant string)
	variants []string
}

var disasters = []string{"running", "crashed", "stopped"}

var steps = map[string]step{
	"work":         {5, (*site).work, nil},
	"images":       {3, (*site).recordImages, nil},
	"apply":        {7, (*site).apply, []string{"conservative", "no-store", "fast-startup", "with-images", "aggressive"}},
	"dry-run":      {1, (*site).dryRun, nil},
	"kill":         {2, (*site).killApply, []string{"3", "4", "5", "7"}},
	"prune":        {2, (*site).prune, nil},
	"wait":         {1, (*site).wait, nil},
	"hold":         {2, (*site).hold, []string{"all", "segment", "3d"}},
	"lift":         {1, (*site).lift, nil},
	"backup":       {2, (*site).backup, nil},
	"end-note":     {1, (*site).endNote, nil},
	"restore-data": {1, (*site).restoreData, nil},
	"revert":       {1, (*site).revert, nil},
	"restart":      {1, (*site).restart, []string{"stop", "crash"}},
	"failover":     {3, (*site).failover, []string{"stop", "crash"}},
	"disaster":     {1, (*site).disaster, disasters},
	"re-create":    {1, (*site).recreateManager, nil},
	"lose-ledger":  {2, (*site).loseLedger, nil},
	"lose-config":  {1, (*site).loseConfig, []string{"policy", "store"}},
	"damage-copy":  {1, (*site).damageCopy, []string{"overwrite", "remove"}},
	"fill-disk":    {1, (*site).fillDisk, []string{"0", "400", "1500"}},
	"free-disk":    {1, (*site).freeDisk, nil},
	"clone":        {1, (*site).clone, []string{"with-ledger", "without-ledger"}},
	"namesake":     {1, (*site).namesake, nil},
	"other-runs":   {1, (*site).otherRuns, nil},
	"other-prunes": {1, (*site).otherPrunes, nil},
	"replicate":    {1, (*site).replicate, nil},
	"use-replica":  {1, (*site).useReplica, []string{"plan", "apply"}},
}

// operate runs a command that must succeed. If the disk is full, it is enlarged first.
func (s *site) operate(command func(host, ...string) result, args ...string) result {
	r := command(s.active, args...)
	if !r.ok() && s.diskLimited {
		s.freeDisk("")
		s.startIfStopped()
		r = command(s.active, args...)
	}
	return s.must(r)
}

func (s *site) startIfStopped() {
	if !s.status(s.active).running() {
		s.start()
	}
}

func (s *site) work(string) {
	s.runWorkload(s.active)
	s.diskChanged = s.diskLimited
	s.startIfStopped()
}

func (s *site) recordImages(string) {
	s.operate(s.sim, s.images...)
	s.diskChanged = s.diskLimited
}

// runPolicy runs the policy on production and remembers the report.
func (s *site) runPolicy(args ...string) {
	r := s.mqhk(s.active, append([]string{"run", "--format", "json"}, args...)...)
	if report, ok := parseReport(r); ok {
		s.report, s.diskChanged = report, false
	}
	if s.step == 1 && !r.ok() { // a site that blocks deletion would pass every other check
		s.fail("a run on a new site is not ok:\n%s", r.stdout)
	}
	if r.status != 0 && r.status != 3 && !s.diskLimited && !s.copyDamaged {
		s.fail("a run failed on a healthy system:\n%s", r.stderr)
	}
}

func (s *site) dryRun(string) { s.runPolicy() }

// apply applies the named policy, or the current one.
func (s *site) apply(policy string) {
	if policy != "" {
		s.writePolicy(s.active, policy)
	}
	s.housekeep(func() {
		if s.runPolicy("--apply"); s.report.firstRun { // which is a dry run
			s.runPolicy("--apply")
		}
	})
	s.startIfStopped()
}

// killApply kills an apply when it has logged that many lines. If the simulator is in use
// at that moment, the queue manager crashes too.
func (s *site) killApply(lines string) {
	count, err := strconv.Atoi(lines)
	s.check(err)
	self, err := os.Executable()
	s.check(err)
	want := s.messages()
	s.writePolicy(s.active, "fast-startup")
	s.housekeep(func() {
		args := append(s.flags(s.active), "run", "--apply", "--log-level", "debug")
		s.trace = append(s.trace, fmt.Sprintf("%s  # kill -9 after line %d of the log, then wait for the lease to expire", commandLine(args), count))
		cmd := exec.CommandContext(context.Background(), self, args...)
		cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
		log, err := cmd.StderrPipe()
		s.check(err)
		s.check(cmd.Start()) // no deadline: the watchdog is one; s.t may be a rapid.T
		watchdog := time.AfterFunc(5*time.Minute, func() { _ = cmd.Process.Kill() })
		defer watchdog.Stop()
		for scanner := bufio.NewScanner(log); count > 0 && scanner.Scan(); {
			count--
		}
		_, _ = cmd.Process.Kill(), cmd.Wait() // it may have ended already
	})
	s.expireLeases()
	s.diskChanged = s.diskLimited
	s.startIfStopped()
	s.checkMessages(want)
}

// ExpireLeases stands for the minutes of real time for which a killed apply keeps its
// leases. No command does that.
func (s *site) expireLeases() {
	ctx, later := context.Background(), func() time.Time { return time.Now().Add(time.Hour) }
	l, err := ledger.Open(ctx, s.path(s.active.dir, s.active.state, service.LedgerDirName), ledger.Options{Clock: later})
	s.check(err)
	for _, task := range []string{"nightly/logs", operation.ApplyTask} {
		lease, err := l.Claim(ctx, ledger.ScheduledRun{Target: "QM1", Task: task, Run: "expiry", Holder: "a test", TTL: time.Second})
		s.check(err)
		s.check(lease.Release(ctx, "nothing done"))
	}
	s.check(l.Close())
}

func (s *site) prune(string) {
	s.housekeep(func() { s.mqhk(s.active, "archive", "prune", "QM1", "--apply") })
}

// wait lets the grace period of a prune pass. Production applies its policy in that time.
func (s *site) wait(string) {
	s.waitOneWeek()
	if s.other != (host{}) && s.report.critical && !s.report.recoverable {
		s.nameStoreAgain()
	}
	s.must(s.sim(s.active, "advance", "168h5m"))
}

// nameStoreAgain is the operator's response to an alarm about lost log. If neither the policy nor
// the ledger knows the store, an apply cannot save the copies there from the prune of a clone.
func (s *site) nameStoreAgain() {
	policy, err := os.ReadFile(s.path(s.active.dir, "mqhk.d/policy.hcl"))
	s.check(err)
	if !strings.Contains(string(policy), "vault") {
		s.apply("conservative")
	}
}

func (s *site) waitOneWeek() {
	s.holds = slices.DeleteFunc(s.holds, func(h hold) bool { return h.expires })
	s.must(s.sim(s.active, "advance", "168h5m"))
	s.apply("")
	s.unverified = false
	for i := range s.holds {
		s.holds[i].applied = true
	}
}

func label(step int) string { return "step-" + strconv.Itoa(step) }

func (s *site) hold(kind string) {
	h, args := hold{step: s.step}, []string{"hold", "QM1", "--reason", label(s.step)}
	switch kind {
	case "segment":
		present := s.segments()
		h.from = present[len(present)/3]
		args = append(args, "--segment", s.segmentName(h.from))
	case "3d":
		h.expires, args = true, append(args, "--until", kind)
	}
	h.copies = slices.DeleteFunc(s.existing(s.copied), func(file string) bool { return segmentNumbers(filepath.Base(file))[0] < h.from })
	s.holds = append(s.holds, h)
	s.enter(args...)
}

// enter adds a hold or a note. On a full disk, mqhk may warn that it cannot tell the other
// host. The operator then does what the warning says.
func (s *site) enter(args ...string) {
	var receipt struct{ Warnings []string }
	s.decode(s.operate(s.mqhk, append(args, "--format", "json")...), &receipt)
	if s.diskLimited && len(receipt.Warnings) > 0 {
		s.freeDisk("")
		s.apply("")
	}
}

func (s *site) lift(string) {
	if len(s.holds) > 0 {
		s.liftHold(label(s.holds[0].step))
		s.holds = s.holds[1:]
	}
}

func (s *site) liftHold(reason string) {
	for _, id := range s.findIDs("hold", reason) {
		s.operate(s.mqhk, "hold", "lift", id)
	}
}

// findIDs returns the IDs that the active host has for the holds or notes with this text.
func (s *site) findIDs(command, text string) (ids []string) {
	var entries []struct {
		ID           int
		Reason, Text string
	}
	s.decode(s.must(s.mqhk(s.active, command, "list", "QM1", "--format", "json")), &entries)
	for _, e := range entries {
		if e.Reason == text || e.Text == text {
			ids = append(ids, strconv.Itoa(e.ID))
		}
	}
	return ids
}

// backup notes and takes a backup, both of the data alone and of the whole system.
func (s *site) backup(string) {
	st := s.status(s.active)
	points := segmentNumbers(st.Log.Restart, st.Log.Media, st.Startup.Receiver, st.Media.Receiver, st.Attached)
	// After a restore, IBM i may not name the media recovery receiver until the next checkpoint.
	// mqhk then refuses the note (docs/will-not-start.md#ibm-i), and the backup job stops.
	if s.hasRestored && strings.HasPrefix(st.Media.Receiver, "*") {
		return
	}
	s.enter("note", "data-backup", "QM1", label(s.step))
	s.backups = append(s.backups, backup{s.step, points[0], s.messages()})
	s.operate(s.sim, s.stop...)
	s.must(s.sim(s.active, "fault", "QM1", "backup", s.path(label(s.step)+".data")))
	s.copyDir("prod/estate", label(s.step)+".system")
	s.diskChanged = s.diskLimited
	s.start()
}

func (s *site) endNote(string) {
	if len(s.backups) > 0 {
		for _, id := range s.findIDs("note", label(s.backups[0].step)) {
			s.operate(s.mqhk, "note", "end", "QM1", id)
		}
		s.backups = s.backups[1:]
	}
}

// restoreData restores the data of the oldest backup, and rolls it forward.
func (s *site) restoreData(string) {
	if len(s.backups) == 0 {
		return
	}
	b, want := s.backups[0], s.messages()
	s.freeDisk("")
	s.must(s.mqhk(s.active, "hold", "QM1", "--reason", "data restore"))
	defer s.liftHold("data restore")
	s.must(s.sim(s.active, s.stop...))
	s.must(s.sim(s.active, "fault", "QM1", "restore", s.path(label(b.step)+".data"), "data"))
	if s.restoreNotedLog(b); !s.lost {
		s.start()
	}
	if !s.lost && !s.sim(s.active, "messages", "QM1").ok() { // the log also records damage
		s.recover(true)
	}
	s.checkMessages(want)
}

// revert restores the whole system from the newest backup. The holds that were placed
// since then were meant for another log.
func (s *site) revert(string) {
	if len(s.backups) == 0 {
		return
	}
	b, now := s.backups[len(s.backups)-1], s.status(s.active).Clock
	s.copyDir(label(b.step)+".system", "prod/estate")
	s.holds = slices.DeleteFunc(s.holds, func(h hold) bool { return h.step > b.step })
	s.copied, s.unverified, s.diskLimited = nil, s.copyDamaged, true
	s.freeDisk("")
	s.catchUp(s.active, now)
	s.start()
	s.checkMessages(b.messages)
}

func (s *site) end(how string) {
	if s.diskChanged = s.diskLimited; how == "crash" {
		s.must(s.sim(s.active, "fault", "QM1", "crash"))
	} else {
		s.operate(s.sim, s.stop...)
	}
}

func (s *site) restart(how string) {
	want := s.messages()
	s.end(how)
	s.start()
	s.checkMessages(want)
}

func (s *site) failover(how string) {
	s.active, s.standby = s.standby, s.active
	s.restart(how)
}

// disaster damages a queue and recovers it. An operator who finds the queue manager
// stopped restores everything before starting it.
func (s *site) disaster(state string) {
	want := s.messages()
	// On a full disk, the simulator reports an error although it has damaged the queue.
	if r := s.sim(s.active, "fault", "QM1", "damage", damagedQueue); !s.diskLimited {
		s.must(r)
	} else if !r.ok() {
		s.freeDisk("")
		s.startIfStopped()
		if r = s.sim(s.active, "fault", "QM1", "damage", damagedQueue); !strings.Contains(r.stderr, "the object is damaged") {
			s.must(r)
		}
	}
	switch state {
	case "crashed":
		s.must(s.sim(s.active, "fault", "QM1", "crash"))
	case "stopped":
		s.end("stop")
		s.mqhk(s.active, "archive", "restore", "QM1", "--for", "media")
	}
	s.recover(true)
	s.diskChanged = s.diskLimited
	s.checkMessages(want)
}

func (s *site) recreateManager(string) {
	s.create(s.active, s.status(s.active).Clock.Add(time.Minute))
	s.model = model{}
}

func (s *site) loseLedger(string) { s.remove(s.active.dir + "/" + s.active.state) }

// loseConfig runs the nightly commands while a file of the configuration is missing.
// Without its policy, an apply cannot know what the operator wants to keep.
func (s *site) loseConfig(file string) {
	name := "prod/mqhk.d/" + file + ".hcl"
	s.rename(name, name+".bak")
	removed := s.housekeep(func() {
		s.mqhk(s.active, "run", "--apply")
		s.mqhk(s.active, "archive", "prune", "QM1", "--apply")
	})
	if file == "policy" && len(removed) > 0 {
		s.fail("an apply without a policy deleted the segments %v", removed)
	}
	s.rename(name+".bak", name)
}

func (s *site) damageCopy(how string) {
	files := s.existing(s.copied)
	if len(files) == 0 {
		return
	}
	file := files[s.step%len(files)]
	name, err := filepath.Rel(s.root, file)
	s.check(err)
	if s.remove(name); how == "overwrite" {
		s.write(name, "damaged")
	}
	for i, h := range s.holds {
		s.holds[i].copies = slices.DeleteFunc(h.copies, func(held string) bool { return held == file })
	}
	s.copyDamaged, s.unverified = true, true
}

func (s *site) fillDisk(freeKB string) {
	s.must(s.sim(s.active, "fault", "QM1", s.diskFault, freeKB))
	s.diskLimited, s.diskChanged = true, true
}

func (s *site) freeDisk(string) {
	if s.diskLimited {
		s.must(s.sim(s.active, "fault", "QM1", s.diskFault, "none"))
	}
	s.diskLimited, s.diskChanged = false, false
}

// clone copies the active host, as a disaster test does.
func (s *site) clone(variant string) {
	s.freeDisk("") // the simulator needs space to adjust its paths
	s.copyDir("prod", "other")
	s.other = host{"other", s.active.state}
	if variant == "without-ledger" {
		s.other.state = "new"
	}
	s.must(s.sim(s.other, s.stop...))
	s.must(s.sim(s.other, s.platform.start...))
}

// namesake creates another queue manager called QM1.
func (s *site) namesake(string) {
	s.remove("other")
	s.other = host{"other", "new"}
	s.create(s.other, s.status(s.active).Clock.Add(time.Minute))
}

// otherRuns lets the other host archive into the shared store, and prune what it no longer
// needs. It applies twice, because the first apply may be a dry run or stop.
func (s *site) otherRuns(string) {
	if s.other == (host{}) {
		s.clone("with-ledger")
	}
	s.catchUp(s.other, s.status(s.active).Clock)
	s.runWorkload(s.other)
	s.must(s.sim(s.other, s.images...))
	s.writePolicy(s.other, "fast-startup")
	s.mqhk(s.other, "run", "--apply")
	s.mqhk(s.other, "run", "--apply")
	s.otherPrunes("")
}

func (s *site) otherPrunes(string) {
	if s.other == (host{}) {
		return
	}
	s.catchUp(s.other, s.status(s.active).Clock)
	s.mqhk(s.other, "archive", "prune", "QM1", "--apply")
	for i, h := range s.holds {
		if !h.applied { // the other host cannot know of it yet
			s.holds[i].copies = s.existing(h.copies)
		}
	}
	s.checkHeldCopies()
}

func (s *site) replicate(string) { s.copyDir("prod/estate", "replica") }

// useReplica runs production's mqhk once on an older replica, by mistake.
func (s *site) useReplica(mode string) {
	if _, err := os.Stat(s.path("replica")); err != nil {
		return
	}
	s.rename("prod/estate", "production")
	s.rename("replica", "prod/estate")
	s.mqhk(s.active, "run", "--apply="+strconv.FormatBool(mode == "apply"))
	s.rename("prod/estate", "replica")
	s.rename("production", "prod/estate")
}
