package run

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// With LogManagement=Manual, exactly the extents older than both recovery points are
// deleted, oldest first.
func TestDeleteExtents(t *testing.T) {
	tests := []struct {
		name    string
		manager fakemq.Manager
		from    int // the range to be deleted
		to      int
	}{
		{"restart older than media", managerWithOlderRestartPoint(), 100, 111},
		{"media older than restart", managerWithOlderMediaPoint(), 100, 107},
		{"extent numbers wrap around", fakemq.Manager{Name: "QM1", First: 9999995, Current: 10000003, Restart: 10000001, Media: 9999998}, 9999995, 9999997},
		{"MQ version without severity suffixes", fakemq.Manager{Name: "QM1", First: 1, Current: 9, Restart: 9, Media: 4, IsOldVersion: true}, 1, 3},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s := newExtentFixture(t, test.manager)
			retained := s.extentChecksums(test.to+1, test.manager.Current)
			var unlinked []string
			s.hook.after = func(op string, id recovery.SegmentID, done bool) {
				if op == opRemove && done {
					unlinked = append(unlinked, id.Name)
				}
			}
			target := s.apply("conservative")
			s.checkActions(target, forExtents(test.from, test.to, "delete N done"))
			var want []string
			for n := test.from; n <= test.to; n++ {
				want = append(want, mq.ExtentName(n))
			}
			if !slices.Equal(unlinked, want) {
				t.Errorf("unlinked %v, want %v", unlinked, want)
			}
			if remaining := s.extentChecksums(test.from, test.manager.Current); !maps.Equal(remaining, retained) {
				t.Errorf("%d extents are unchanged, want %d", len(remaining), len(retained))
			}
			readBack := target.ReadBack
			if readBack == nil || readBack.Deleted != len(want) || readBack.BytesFreed != int64(len(want))*8192 || readBack.Outlook.Restart.Ready != recovery.Immediate.String() || readBack.Outlook.MediaRecovery.Ready != recovery.Immediate.String() {
				t.Errorf("read back: %+v", readBack)
			}
			if open := s.countOpenIntents(); open != 0 {
				t.Errorf("%d open intents", open)
			}
			if _, err := s.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
			secondRun := s.apply("conservative")
			s.checkActions(secondRun, "")
		})
	}
}

func (s *extentFixture) ledgerHead() ledger.Head {
	s.t.Helper()
	head, err := s.ledger.Verify(s.t.Context())
	s.must(err)
	return head
}

// Control files, unrelated files and preformatted extents are never deleted.
func TestOtherFilesInLogDirectoryAreKept(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	others := map[string]string{
		"amqhlctl.lfh": "LFH", "nativeha.ini": "NativeHALocalInstance:", "S0000099.LOG.gz": "zip", "s0000098.log": "small", "S0000097.TXT": "text",
		"S00000096.LOG": "eight digits", "X0000101.LOG": "x", ".hidden": "h", "with blank.LOG": "b", "R0000101.LOG.bak": "r",
	}
	for name, body := range others {
		s.must(os.WriteFile(filepath.Join(s.logDir, name), []byte(body), 0o600))
	}
	s.must(os.Mkdir(filepath.Join(s.logDir, "S0000095.LOG"), 0o750))
	for _, number := range []int{131, 132} { // preformatted
		s.must(os.WriteFile(s.extentPath(number), make([]byte, 8192), 0o600))
	}
	before := s.fileNames()
	s.checkActions(s.apply("conservative"), forExtents(100, 111, "delete N done"))
	after := s.fileNames()
	for _, name := range before {
		_, number, err := mq.ParseExtent(name)
		wantDeleted := err == nil && name == mq.ExtentName(number) && number >= 100 && number < 112
		if slices.Contains(after, name) == wantDeleted {
			t.Errorf("%s: exists = %v", name, !wantDeleted)
		}
	}
	for name, body := range others {
		if got, err := os.ReadFile(filepath.Join(s.logDir, name)); err != nil || string(got) != body {
			t.Errorf("%s: got %q, error %v", name, got, err)
		}
	}
}

// An extent with a different owner is retained, and so are all newer ones.
func TestExtentWithOtherOwnerIsRetained(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.editResponse = func(q mq.Query, a mq.Response) mq.Response {
			if q.Language == mq.LogDir {
				a.Body = []byte(changeOwner(string(a.Body), mq.ExtentName(105), "intruder"))
			}
			return a
		}
		return w
	}
	target := s.apply("conservative")
	s.checkActions(target, forExtents(100, 104, "delete N done"))
	s.checkExtents(105, 130)
	if !hasFinding(target, finding.ForeignFiles) {
		t.Errorf("findings %v", target.Findings)
	}
}

// changeOwner changes the owner of one file in a directory listing.
func changeOwner(listing, name, owner string) string {
	var lines []string
	for line := range strings.Lines(listing) {
		if fields := strings.Fields(line); len(fields) == 5 && fields[0] == name {
			fields[3] = owner
			line = strings.Join(fields, " ") + "\n"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}

// Nothing is deleted if the queue manager manages its extents, the log is circular or the
// strategy is report-only. A finding gives the reason.
func TestExtentsNotDeletedInOtherLogModes(t *testing.T) {
	skipProcessesIfShort(t)
	managerWith := func(set func(*fakemq.Manager)) fakemq.Manager {
		m := managerWithOlderMediaPoint()
		set(&m)
		return m
	}
	tests := []struct {
		name     string
		manager  fakemq.Manager
		policies []string
		code     finding.Code
	}{
		{"automatic", managerWith(func(m *fakemq.Manager) { m.Management = "Automatic" }), []string{"conservative", "saved", "fast-startup", "aggressive"}, finding.QueueManagerRemoves},
		{"replicated", managerWith(func(m *fakemq.Manager) { m.LogType, m.Management = "REPLICATED", "Automatic" }), []string{"conservative", "fast-startup"}, finding.QueueManagerRemoves},
		{"replicated with manual management", managerWith(func(m *fakemq.Manager) { m.LogType = "REPLICATED" }), []string{"conservative"}, finding.QueueManagerRemoves},
		{"archive without a store", managerWith(func(m *fakemq.Manager) { m.Management = "Archive" }), []string{"conservative"}, finding.QueueManagerRemoves},
		{"circular", managerWith(func(m *fakemq.Manager) { m.LogType = "CIRCULAR" }), []string{"conservative", "fast-startup", "aggressive"}, finding.CircularLog},
		{"aggressive", managerWithOlderMediaPoint(), []string{"aggressive"}, finding.ReportOnly},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s := newExtentFixture(t, test.manager)
			before := hashTree(t, s.host.Root)
			s.hook.before = func(op string, id recovery.SegmentID) { t.Errorf("%s %s", op, id) }
			for _, policy := range test.policies {
				target := s.apply(policy)
				s.checkActions(target, "")
				if !hasFinding(target, test.code) || target.Totals.Delete != 0 {
					t.Errorf("%s: findings %v, totals %+v", policy, target.Findings, target.Totals)
				}
			}
			if hashTree(t, s.host.Root) != before {
				t.Error("the queue manager's files have changed")
			}
		})
	}
}

// A dry run has no writer and changes neither the extents nor the store. Plan does not
// change the ledger either.
func TestExtentsDryRun(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.run(connect.Plan, "conservative") // creates the ledger
	storeParent := filepath.Dir(s.storeDir)
	before, ledgerBefore := hashTree(t, s.host.Root), s.ledgerHead()
	s.hook.before = func(op string, id recovery.SegmentID) { t.Errorf("%s %s", op, id) }
	for _, policy := range []string{"conservative", "saved", "fast-startup", "aggressive"} {
		if _, err := Plan(t.Context(), s.options(connect.Plan, policy)); err != nil {
			t.Fatal(err)
		}
	}
	if head := s.ledgerHead(); head != ledgerBefore {
		t.Errorf("the ledger has changed: %v", head)
	}
	for _, policy := range []string{"conservative", "saved", "fast-startup", "aggressive"} {
		s.run(connect.Plan, policy)
	}
	if _, err := restore.Run(t.Context(), restore.Options{Env: s.options(connect.Plan, "saved").Env(), Target: s.target, Needed: true}); err != nil {
		t.Error(err)
	}
	if _, err := prune.Run(t.Context(), prune.Options{Env: s.options(connect.Plan, "saved").Env(), Target: s.target}); err != nil {
		t.Error(err)
	}
	if hashTree(t, s.host.Root) != before {
		t.Error("a dry run has changed the extents")
	}
	if entries, err := os.ReadDir(storeParent); err != nil || len(entries) != 0 {
		t.Errorf("a dry run has made %v, %v", entries, err)
	}
	if _, err := s.options(connect.Plan, "saved").Gate.Writer(t.Context(), s.target, drivers.For(s.target)); err == nil {
		t.Error("a dry run obtained a writer")
	}
}
