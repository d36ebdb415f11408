package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
)

// extentPolicies has one policy for each way to delete an extent: without a copy, and
// with a copy although media recovery needs the extent.
const extentPolicies = `store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}
policy "deletes" {
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
  }
}
policy "saves" {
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
	kills := testrun.Pick(9, 500) // 9: the first three triggers of killApply, for each policy
	if testing.Short() {
		kills = 6
	}
	for i, test := range []struct{ policy, management string }{{"deletes", "Manual"}, {"saves", "Manual"}, {"saves", "Archive"}} {
		t.Run(test.policy+" under "+test.management, func(t *testing.T) {
			t.Parallel()
			fixture := newExtentCrashTest(t, test.policy, test.management)
			fixture.rand = testrun.Rand(i)
			fixture.calibrate()
			for n := range kills / 3 {
				fixture.killApply(n)
				if t.Failed() {
					t.Fatalf("failed at kill %d", n)
				}
				// Every eighth kill is followed by a complete apply.
				if n%8 == 7 {
					fixture.applyAndCheck()
				}
			}
			fixture.applyAndCheck()
			t.Logf("kills by phase: %v; an apply takes %s", fixture.killsByPhase, fixture.applyDuration)
		})
	}
}

// extentCrashTest is a crashTest for a fake Multiplatforms queue manager.
type extentCrashTest struct {
	*crashTest
	host    *fakemq.Host
	logDir  string            // directory of the extents
	digests map[string]string // digest of every complete extent that has existed, by name
}

func newExtentCrashTest(t *testing.T, policy, management string) *extentCrashTest {
	t.Helper()
	s := &site{t: t, home: t.TempDir(), policy: policy}
	fixture := &extentCrashTest{crashTest: &crashTest{site: s, killsByPhase: map[string]int{}}, digests: map[string]string{}}
	for _, dir := range []string{"mqhk.d", "tmp"} {
		s.must(os.Mkdir(s.path(dir), 0o700))
	}
	var err error
	fixture.host, err = fakemq.New(s.path("machine"))
	s.must(err)
	m, err := fixture.host.Create(fakemq.Manager{Name: "QM1", Management: management, First: 100, Current: 112, Restart: 110, Media: 107, Bytes: 16384})
	s.must(err)
	fixture.logDir = m.ActiveDir()
	s.must(os.WriteFile(s.path("mqhk.d", "site.hcl"), []byte(extentPolicies+localConnectionHCL(fixture.host, "QM1")), 0o600))
	s.mqhk("run", "--policy", policy)
	fixture.recordDigests()
	return fixture
}

// recordDigests adds the complete extents to k.digests and checks that known ones are
// unchanged.
func (k *extentCrashTest) recordDigests() {
	k.t.Helper()
	current := mq.ExtentName(k.manager().Current)
	for name, digest := range k.currentDigests() {
		if before, known := k.digests[name]; known && before != digest {
			k.t.Errorf("the content of %s changed", name)
		}
		if name != current {
			k.digests[name] = digest
		}
	}
}

func (k *extentCrashTest) manager() fakemq.Manager {
	k.t.Helper()
	m, err := k.host.Manager("QM1")
	k.must(err)
	return m
}

// currentDigests returns the digests of the extents on the system, and reports any other
// file in the log directory.
func (k *extentCrashTest) currentDigests() map[string]string {
	k.t.Helper()
	entries, err := os.ReadDir(k.logDir)
	k.must(err)
	digests := map[string]string{}
	for _, e := range entries {
		kind, _, err := mq.ParseExtent(e.Name())
		if err != nil {
			k.t.Errorf("unexpected file %s in the log directory", e.Name())
		}
		body, err := os.ReadFile(filepath.Join(k.logDir, e.Name()))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		k.must(err)
		sum := sha256.Sum256(body)
		if kind == mq.LogExtent {
			digests[e.Name()] = hex.EncodeToString(sum[:])
		}
	}
	return digests
}

// runWorkload writes three more extents and advances the recovery points.
func (k *extentCrashTest) runWorkload() {
	k.t.Helper()
	k.must(k.host.Advance("QM1", 3))
	k.must(k.host.Change("QM1", func(m *fakemq.Manager) { m.Restart, m.Media = m.Current-2, m.Current-4 }))
	k.recordDigests()
	k.startSeq = k.lastAuditSeq()
	k.closeDatabase()
}

// calibrate measures the duration and the ledger writes of one complete apply in a child
// process.
func (k *extentCrashTest) calibrate() {
	k.t.Helper()
	k.applyAndCheck()
	k.runWorkload()
	start := time.Now()
	p := k.start(k.applyArgs()...)
	if status := p.wait(); status != 0 {
		k.t.Fatalf("exit %d: %s", status, &p.out)
	}
	k.applyDuration, k.rowsPerApply = time.Since(start), max(k.lastAuditSeq()-k.startSeq, 1)
	k.closeDatabase()
	k.checkExtents()
}

// killApply kills one apply. n selects the trigger.
func (k *extentCrashTest) killApply(n int) {
	k.t.Helper()
	k.runWorkload()
	triggers := []struct {
		fired    func() bool
		maxDelay time.Duration // upper limit of the random delay
	}{
		{k.ledgerGrewBy(1 + k.rand.Int64N(k.rowsPerApply)), 3 * time.Millisecond},
		{k.extentDeleted(), 2 * time.Millisecond},
		{k.copyStarted(), 20 * time.Millisecond},
		{k.ledgerGrewBy(2 + k.rand.Int64N(k.rowsPerApply)), time.Millisecond},
		{nil, k.applyDuration},
	}
	trigger := triggers[n%len(triggers)]
	p := k.start(k.applyArgs()...)
	k.killAfter(p, trigger.fired, time.Duration(k.rand.Int64N(int64(trigger.maxDelay))))
	k.expireLeasesOf("QM1", k.policy+"/extents")
	k.killsByPhase[k.killPhase(p)]++
	k.checkNoOrphans()
	k.checkExtents()
}

// extentDeleted returns a trigger that fires when an extent has been deleted.
func (k *extentCrashTest) extentDeleted() func() bool {
	before := k.countFiles(k.logDir, ".LOG")
	return func() bool { return k.countFiles(k.logDir, ".LOG") < before }
}

// copyStarted returns a trigger that fires when a new file appears in the store.
func (k *extentCrashTest) copyStarted() func() bool {
	dir := k.path("vault", "QM1.qm")
	before := k.countFiles(dir, "")
	return func() bool { return k.policy == "deletes" || k.countFiles(dir, "") > before }
}

// countFiles counts the extent files in dir that have the suffix, or all files if suffix
// is empty. dir need not exist.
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

// checkExtents checks that every extent needed for recovery is unchanged and is where the
// policy guarantees it, and that every verified copy is complete.
func (k *extentCrashTest) checkExtents() {
	k.t.Helper()
	m := k.manager()
	existing, copies := k.currentDigests(), k.verifiedCopies()
	for name, digest := range copies {
		if k.digests[name] != digest {
			k.t.Errorf("the verified copy of %s differs from the extent", name)
		}
	}
	for number := m.Media; number <= m.Current; number++ {
		name := mq.ExtentName(number)
		digest, exists := existing[name]
		mustExist := k.policy == "deletes" || m.Management == "Archive" || number >= m.Restart
		switch {
		case exists && number < m.Current && digest != k.digests[name]:
			k.t.Errorf("the content of %s changed", name)
		case !exists && (mustExist || copies[name] == ""):
			k.t.Errorf("%s is missing; RECLOG is %d, MEDIALOG is %d", name, m.Restart, m.Media)
		}
	}
	for _, number := range m.Reported {
		if name := mq.ExtentName(number); copies[name] != k.digests[name] {
			k.t.Errorf("%s was reported to the queue manager as archived but has no matching copy", name)
		}
	}
}

// verifiedCopies runs mqhk archive verify and returns the digests of the copies.
func (k *extentCrashTest) verifiedCopies() map[string]string {
	k.t.Helper()
	var list struct{ Copies []service.Copy }
	status, out := k.try("archive", "verify", "--format", "json")
	if from := strings.Index(out, "{"); status != 0 || from < 0 || json.Unmarshal([]byte(out[from:]), &list) != nil {
		k.t.Fatalf("exit %d: %s", status, out)
	}
	digests := map[string]string{}
	for _, c := range list.Copies {
		if !c.Verified {
			k.t.Errorf("the copy of %s failed verification: %s", c.Segment, c.Problem)
		}
		digests[c.Segment] = c.SHA256
	}
	return digests
}

// applyAndCheck runs an apply to completion and checks the combined result of all applies
// so far.
func (k *extentCrashTest) applyAndCheck() {
	k.t.Helper()
	if status, out := k.try(k.applyArgs()...); status != 0 {
		k.t.Fatalf("exit %d: %s", status, out)
	}
	k.mqhk("history", "verify")
	k.checkExtents()
	deleteCounts := map[string]int{}
	for _, in := range checkAuditLog(k.t, k.auditLog()).intents {
		if !in.isReconciled() {
			k.t.Errorf("intent was never reconciled: %s", in)
		}
		if in.kind == plugins.KindDelete && in.state() == plugins.Done {
			deleteCounts[in.segmentName()]++
		}
	}
	m, existing := k.manager(), k.currentDigests()
	for name := range k.digests {
		_, exists := existing[name]
		_, number, _ := mq.ParseExtent(name)
		switch deleted := deleteCounts[name]; {
		case m.Management == "Archive":
			if deleted > 0 || number < m.Media && exists {
				k.t.Errorf("%s: deleted %d times, exists: %t", name, deleted, exists)
			}
		case exists && deleted > 0, !exists && deleted != 1:
			k.t.Errorf("%s: deleted %d times, exists: %t", name, deleted, exists)
		}
	}
	if left, _ := filepath.Glob(k.path("vault", "*", "*.part")); len(left) > 0 {
		k.t.Errorf("partial copies left behind: %v", left)
	}
}

// Two applies start at the same time. One does the work; the other names the lease holder
// or finds nothing to do.
func TestConcurrentExtentApplies(t *testing.T) {
	rounds := testrun.Pick(1, 20)
	t.Parallel()
	fixture := newExtentCrashTest(t, "saves", "Manual")
	refused := 0
	for range rounds {
		fixture.runWorkload()
		applies := []*process{fixture.start(fixture.applyArgs("--format", "json")...), fixture.start(fixture.applyArgs("--format", "json")...)}
		worked := 0
		for _, p := range applies {
			switch outcome, reason := fixture.waitOutcome(p); outcome {
			case "worked":
				worked++
			case "refused":
				if refused++; !leaseHeldPattern.MatchString(reason) {
					t.Errorf("the refusal does not name the lease holder: %s", reason)
				}
			}
		}
		if worked == 0 {
			t.Errorf("neither apply did any work:\n%s\n%s", &applies[0].out, &applies[1].out)
		}
		fixture.applyAndCheck()
	}
	if n := checkAuditLog(t, fixture.auditLog()).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	fixture.checkNoOrphans()
	t.Logf("%d of %d applies were refused", refused, 2*rounds)
}
