package safety

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These tests kill an apply ("mqhk run --apply") that deletes extents, the numbered log
// files of a Multiplatforms queue manager, or run two applies at once. In fakemq.Manager,
// Current is the extent being written; Restart and Media are the oldest extents that a
// restart and media recovery need. A trigger is a function that a test polls; a random
// delay after it first returns true, the test kills the apply.

// extentPolicies has one policy for each way to delete an extent: "deletes" makes no copy
// and deletes only extents that no recovery needs; "saves" makes a copy and also deletes
// extents that media recovery needs.
const extentPolicies = `store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}
policy "deletes" {
  recovery_window = "0s"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
  }
}
policy "saves" {
  recovery_window = "0s"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"
  }
}
`

// An apply on extents is killed at random points. An extent that recovery needs must
// never be deleted without a copy, and a partial copy must never count as a copy. The
// next run completes the work, does nothing twice, and leaves an outcome for every extent
// in the ledger.
func TestExtentApplyKilled(t *testing.T) {
	testrun.Integration(t)
	// The normal run has three kills per case, one for each of the first three triggers in
	// killApply. The nightly run has many more.
	kills := testrun.Pick(9, 500)
	// management is the queue manager's LogManagement setting. With "Manual", mqhk
	// deletes extents. With "Archive", mqhk reports them as archived and the queue
	// manager removes them.
	for i, test := range []struct{ policy, management string }{{"deletes", "Manual"}, {"saves", "Manual"}, {"saves", "Archive"}} {
		t.Run(test.policy+" with LogManagement "+test.management, func(t *testing.T) {
			t.Parallel()
			ect := newExtentCrashTest(t, test.policy, test.management)
			ect.rand = testrun.Rand(i)
			ect.calibrate()
			for n := range kills / 3 { // the three cases share the kills
				ect.killApply(n)
				if t.Failed() {
					t.Fatalf("failed at kill %d", n)
				}
				// Every eighth kill is followed by a complete apply.
				if n%8 == 7 {
					ect.applyAndCheck()
				}
			}
			ect.applyAndCheck()
			ect.checkHistory("done")
			t.Logf("kills by phase: %v; an apply takes %s", ect.killsByPhase, ect.applyDuration)
		})
	}
}

// extentCrashTest is a crashTest (see crash_helpers_linux_test.go) for a fake
// Multiplatforms queue manager; see package fakemq.
type extentCrashTest struct {
	*crashTest
	host    *fakemq.Host
	logDir  string            // directory of the extents
	digests map[string]string // digest of every complete extent that has existed, by name
}

func newExtentCrashTest(t *testing.T, policy, management string) *extentCrashTest {
	t.Helper()
	f := &harness.Site{T: t, Home: t.TempDir(), Policy: policy}
	ect := &extentCrashTest{crashTest: newCrashTest(f), digests: map[string]string{}}
	for _, dir := range []string{"mqhk.d", "tmp"} {
		f.Must(os.Mkdir(f.Path(dir), 0o700))
	}
	var err error
	ect.host, err = fakemq.New(f.Path("machine"))
	f.Must(err)
	// The log has the extents 100 to 112. A restart needs those from 110, and media
	// recovery those from 107.
	m, err := ect.host.Create(fakemq.Manager{Name: "QM1", Management: management, First: 100, Current: 112, Restart: 110, Media: 107, Bytes: 16384})
	f.Must(err)
	ect.logDir = m.ActiveDir()
	f.Must(os.WriteFile(f.Path("mqhk.d", "site.hcl"), []byte(harness.InModeApply(extentPolicies, policy)+harness.LocalConnectionHCL(ect.host, "QM1")), 0o600))
	f.Run("run", "--policy", policy)
	ect.recordDigests()
	return ect
}

// recordDigests adds the digests of all extents but the one being written to ect.digests,
// and checks that the extents seen earlier are unchanged.
func (ect *extentCrashTest) recordDigests() {
	ect.T.Helper()
	current := mq.ExtentName(ect.manager().Current)
	for name, digest := range ect.currentDigests() {
		if before, known := ect.digests[name]; known && before != digest {
			ect.T.Errorf("the content of %s changed", name)
		}
		if name != current {
			ect.digests[name] = digest
		}
	}
}

func (ect *extentCrashTest) manager() fakemq.Manager {
	ect.T.Helper()
	m, err := ect.host.Manager("QM1")
	ect.Must(err)
	return m
}

// currentDigests returns the digests of the extents on the system, and reports any other
// file in the log directory.
func (ect *extentCrashTest) currentDigests() map[string]string {
	ect.T.Helper()
	entries, err := os.ReadDir(ect.logDir)
	ect.Must(err)
	digests := map[string]string{}
	for _, e := range entries {
		kind, _, err := mq.ParseExtent(e.Name())
		if err != nil {
			ect.T.Errorf("unexpected file %s in the log directory", e.Name())
		}
		body, err := os.ReadFile(filepath.Join(ect.logDir, e.Name()))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		ect.Must(err)
		sum := sha256.Sum256(body)
		if kind == mq.LogExtent {
			digests[e.Name()] = hex.EncodeToString(sum[:])
		}
	}
	return digests
}

// runWorkload writes three more extents and advances the recovery points.
func (ect *extentCrashTest) runWorkload() {
	ect.T.Helper()
	ect.Must(ect.host.Advance("QM1", 3))
	ect.Must(ect.host.Change("QM1", func(m *fakemq.Manager) { m.Restart, m.Media = m.Current-2, m.Current-4 }))
	ect.recordDigests()
	ect.startSeq = lastAuditSeq(ect.Site)
	ect.CloseDatabase()
}

// calibrate measures how long one complete apply in a child process takes and how many
// rows it adds to the ledger. killApply chooses its random moments within these limits.
func (ect *extentCrashTest) calibrate() {
	ect.T.Helper()
	ect.applyAndCheck()
	ect.runWorkload()
	start := time.Now()
	p := ect.Start(ect.ApplyArgs()...)
	if status := p.Wait(); status != 0 {
		ect.T.Fatalf("exit %d: %s", status, &p.Out)
	}
	ect.applyDuration, ect.rowsPerApply = time.Since(start), max(lastAuditSeq(ect.Site)-ect.startSeq, 1)
	ect.CloseDatabase()
	ect.checkExtents()
}

// killApply kills one apply. n is the number of the kill; it selects, in rotation, the
// event that triggers the kill.
func (ect *extentCrashTest) killApply(n int) {
	ect.T.Helper()
	ect.runWorkload()
	triggers := []struct {
		fired    func() bool
		maxDelay time.Duration // upper limit of the random delay
	}{
		{ect.ledgerGrowthTrigger(1 + ect.rand.Int64N(ect.rowsPerApply)), 3 * time.Millisecond},
		{ect.extentDeletedTrigger(), 2 * time.Millisecond},
		{ect.copyStartedTrigger(), 20 * time.Millisecond},
		{ect.ledgerGrowthTrigger(2 + ect.rand.Int64N(ect.rowsPerApply)), time.Millisecond},
		{nil, ect.applyDuration}, // no trigger: kill at any time during the apply
	}
	trigger := triggers[n%len(triggers)]
	p := ect.Start(ect.ApplyArgs()...)
	ect.killAfter(p, trigger.fired, time.Duration(ect.rand.Int64N(int64(trigger.maxDelay))))
	ect.ExpireLeasesOf("QM1", ect.Policy+"/extents")
	ect.killsByPhase[ect.killPhase(p)]++
	ect.CheckNoOrphans()
	ect.checkExtents()
	if n < 3 { // the check reads every run
		ect.checkHistory("done", "unknown")
	}
}

// checkHistory checks that, for each extent that is gone, the history of some run has a
// delete with one of the outcomes.
func (ect *extentCrashTest) checkHistory(outcomes ...string) {
	ect.T.Helper()
	if ect.manager().Management == "Archive" {
		return // the queue manager removes the extents
	}
	var history struct{ Runs []history.Run }
	ect.Must(json.Unmarshal([]byte(ect.Run("history", "--limit", "0", "--format", "json")), &history))
	named := ect.currentDigests()
	for _, run := range history.Runs {
		var rec record.Record
		ect.Must(json.Unmarshal([]byte(ect.Run("history", run.ID, "--format", "json")), &rec))
		for _, t := range rec.Targets {
			for _, a := range t.Actions {
				if a.Kind == sdk.KindDelete && slices.Contains(outcomes, string(a.Outcome)) {
					named[filepath.Base(a.Object)] = run.ID
				}
			}
		}
	}
	for name := range ect.digests {
		if named[name] == "" {
			ect.T.Errorf("%s is gone, but no run has a delete of it with an outcome in %q", name, outcomes)
		}
	}
	ect.checkDeletions(outcomes)
}

// checkDeletions compares "mqhk history deletions" with the log directory.
func (ect *extentCrashTest) checkDeletions(outcomes []string) {
	ect.T.Helper()
	var list ledger.DeletionList
	ect.Must(json.Unmarshal([]byte(ect.Run("history", "deletions", "--format", "json")), &list))
	accounted := ect.currentDigests()
	for _, d := range list.Deletions {
		if d.Outcome == sdk.Done && accounted[d.Object] != "" {
			ect.T.Errorf("%s is listed as deleted, but exists or was listed before", d.Object)
		}
		if d.Bytes == nil || d.User == "" || (d.CopyStore == "vault") != (ect.Policy == "saves") {
			ect.T.Errorf("wrong size, user or copy: %+v", d)
		}
		if slices.Contains(outcomes, string(d.Outcome)) {
			accounted[d.Object] = d.Run
		}
	}
	for name := range ect.digests {
		if accounted[name] == "" {
			ect.T.Errorf("%s is gone, but is not among the deletions with an outcome in %q", name, outcomes)
		}
	}
}

// extentDeletedTrigger returns a trigger that fires when an extent has been deleted.
func (ect *extentCrashTest) extentDeletedTrigger() func() bool {
	before := ect.countFiles(ect.logDir, ".LOG")
	return func() bool { return ect.countFiles(ect.logDir, ".LOG") < before }
}

// copyStartedTrigger returns a trigger that fires when a new file appears in the store.
// Under the policy "deletes", which makes no copies, it fires at once.
func (ect *extentCrashTest) copyStartedTrigger() func() bool {
	dir := ect.Path("vault", "QM1.qm")
	before := ect.countFiles(dir, "")
	return func() bool { return ect.Policy == "deletes" || ect.countFiles(dir, "") > before }
}

// countFiles counts the extent files in dir (their names start with S) that have the
// suffix, or all files if suffix is empty. dir need not exist.
func (*extentCrashTest) countFiles(dir, suffix string) int {
	list, _ := os.ReadDir(dir)
	n := 0
	for _, e := range list {
		if strings.HasSuffix(e.Name(), suffix) && (suffix == "" || e.Name()[0] == 'S') {
			n++
		}
	}
	return n
}

// checkExtents checks that every extent needed for recovery is unchanged on the system
// or, if the policy allows that, has a copy in the store. It also checks that every
// verified copy is complete.
func (ect *extentCrashTest) checkExtents() {
	ect.T.Helper()
	m := ect.manager()
	existing, copies := ect.currentDigests(), ect.verifiedCopies()
	for name, digest := range copies {
		if ect.digests[name] != digest {
			ect.T.Errorf("the verified copy of %s differs from the extent", name)
		}
	}
	for number := m.Media; number <= m.Current; number++ {
		name := mq.ExtentName(number)
		digest, exists := existing[name]
		mustExist := ect.Policy == "deletes" || m.Management == "Archive" || number >= m.Restart
		switch {
		case exists && number < m.Current && digest != ect.digests[name]:
			ect.T.Errorf("the content of %s changed", name)
		case !exists && (mustExist || copies[name] == ""):
			ect.T.Errorf("%s is missing; a restart needs the extents from %d, media recovery from %d", name, m.Restart, m.Media)
		}
	}
	// Reported lists the extents that mqhk has reported as archived.
	for _, number := range m.Reported {
		if name := mq.ExtentName(number); copies[name] != ect.digests[name] {
			ect.T.Errorf("%s was reported to the queue manager as archived but has no matching copy", name)
		}
	}
}

// verifiedCopies runs mqhk archive verify and returns the digests of the copies.
func (ect *extentCrashTest) verifiedCopies() map[string]string {
	ect.T.Helper()
	var list struct{ Copies []storeadmin.Copy }
	status, out := ect.Try("archive", "verify", "--format", "json")
	if jsonStart := strings.Index(out, "{"); status != 0 || jsonStart < 0 || json.Unmarshal([]byte(out[jsonStart:]), &list) != nil {
		ect.T.Fatalf("archive verify: exit status %d: %s", status, out)
	}
	digests := map[string]string{}
	for _, c := range list.Copies {
		if c.Problem != "" {
			ect.T.Errorf("the copy of %s failed verification: %s", c.Segment, c.Problem)
		}
		digests[c.Segment] = c.SHA256
	}
	return digests
}

// applyAndCheck runs an apply to completion and checks the combined result of all applies
// so far.
func (ect *extentCrashTest) applyAndCheck() {
	ect.T.Helper()
	if status, out := ect.Try(ect.ApplyArgs()...); status != 0 {
		ect.T.Fatalf("exit %d: %s", status, out)
	}
	ect.Run("history", "verify")
	ect.checkExtents()
	deleteCounts := map[string]int{}
	for _, intent := range checkAuditLog(ect.T, auditLog(ect.Site)).intents {
		if !intent.isReconciled() {
			ect.T.Errorf("intent was never reconciled: %s", intent)
		}
		if intent.kind == sdk.KindDelete && intent.state() == sdk.Done {
			deleteCounts[intent.segmentName()]++
		}
	}
	m, existing := ect.manager(), ect.currentDigests()
	for name := range ect.digests {
		_, exists := existing[name]
		_, number, _ := mq.ParseExtent(name)
		switch deleted := deleteCounts[name]; {
		case m.Management == "Archive":
			if deleted > 0 || number < m.Media && exists {
				ect.T.Errorf("%s: deleted %d times by mqhk, exists: %t; only the queue manager should remove it, once it is unneeded", name, deleted, exists)
			}
		case exists && deleted > 0, !exists && deleted != 1:
			ect.T.Errorf("%s: deleted %d times, exists: %t; want one deletion if it is gone and none if it exists", name, deleted, exists)
		}
	}
	if left, _ := filepath.Glob(ect.Path("vault", "*", "*.part")); len(left) > 0 {
		ect.T.Errorf("partial copies left behind: %v", left)
	}
}

// Two applies start at the same time. One does the work. The other finds nothing to do,
// or is refused with a message that names the holder of the lease (the lock on the
// target).
func TestConcurrentExtentApplies(t *testing.T) {
	testrun.Integration(t)
	rounds := testrun.Pick(1, 20)
	t.Parallel()
	ect := newExtentCrashTest(t, "saves", "Manual")
	refused := 0
	for range rounds {
		ect.runWorkload()
		applies := []*harness.Process{ect.Start(ect.ApplyArgs("--format", "json")...), ect.Start(ect.ApplyArgs("--format", "json")...)}
		worked := 0
		for _, p := range applies {
			switch outcome, reason := ect.waitOutcome(p); outcome {
			case "worked":
				worked++
			case "refused":
				if refused++; !leaseHeldPattern.MatchString(reason) {
					t.Errorf("the refusal does not name the lease holder: %s", reason)
				}
			}
		}
		if worked == 0 {
			t.Errorf("neither apply did any work:\n%s\n%s", &applies[0].Out, &applies[1].Out)
		}
		ect.applyAndCheck()
	}
	if n := checkAuditLog(t, auditLog(ect.Site)).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	ect.CheckNoOrphans()
	t.Logf("%d of %d applies were refused", refused, 2*rounds)
}
