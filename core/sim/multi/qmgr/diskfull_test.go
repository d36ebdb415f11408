package qmgr

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/internal/fsys"
)

// When the file system of a linear log is full, puts fail with AMQ6708 but commits and a
// clean end succeed. Work resumes when space is added.
func TestLogFileSystemFull(t *testing.T) {
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	s.site = siteAt(s.root, s.clock, "")
	disk := quota.New(fsys.NoSync(fsys.At(s.root)), "var/mqm/log", 0)
	s.site.Disk = disk
	s.create(Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 10, Secondary: 10, FilePages: 64}})
	t.Cleanup(s.close)
	s.start()
	s.define("Q", "FILL")
	s.fill(11) // the primary extents are used up
	disk.Resize(disk.Used() + 600_000)
	u, err := s.m.Begin("APP")
	s.must(err)
	_, err = u.Put(s.ctx, "Q", persistent("of a unit of work"))
	s.must(err)
	put := 0
	for ; put < 1000; put++ {
		if _, err = s.m.Put(s.ctx, "Q", persistent(payload(9_000))); err != nil {
			break
		}
	}
	s.wantReason(err, ResourceProblem)
	s.wantMessageID(err, "AMQ6708")
	s.wantError(err, syscall.ENOSPC)
	if put < 20 || put > 110 {
		t.Errorf("%d messages fit", put)
	}
	logged := s.loggedIDs(0)
	if !slices.Contains(logged, "AMQ6708") || slices.Contains(logged, "AMQ7469") {
		t.Error(logged)
	}
	s.must(u.Commit(s.ctx))
	if s := s.m.Status(); s.Log.SystemSize == 0 || s.Log.SystemUsed == 0 {
		t.Errorf("%+v", s.Log)
	}
	// The queue manager ends and starts on the full file system.
	s.end()
	s.start()
	if depth, err := s.m.Depth("Q"); err != nil || depth != put+1 {
		t.Error(depth, err)
	}
	if _, err = s.m.Put(s.ctx, "Q", persistent(payload(200_000))); err == nil {
		_, err = s.m.Put(s.ctx, "Q", persistent(payload(200_000)))
	}
	s.wantError(err, syscall.ENOSPC)
	disk.Resize(disk.Used() + 50<<20)
	for range 60 {
		s.put("Q", payload(9_000))
	}
	s.end()
}

// AMQ5782 reports file system usage at startup and when it changes.
func TestFileSystemUsageMessages(t *testing.T) {
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	s.site = siteAt(s.root, s.clock, "")
	disk := quota.New(fsys.NoSync(fsys.At(s.root)), "var/mqm", 100<<20)
	s.site.Disk = disk
	s.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(s.close)
	s.start()
	count := func() int {
		n := 0
		for _, id := range s.loggedIDs(0) {
			if id == "AMQ5782" {
				n++
			}
		}
		return n
	}
	if got := count(); got != 2 { // data and log
		t.Errorf("AMQ5782 logged %d times, want 2", got)
	}
	s.must(s.m.Tick(s.ctx))
	if got := count(); got != 2 {
		t.Errorf("AMQ5782 logged %d times with unchanged usage, want 2", got)
	}
	disk.Resize(5 << 20)
	s.must(s.m.Tick(s.ctx))
	if got := count(); got != 4 {
		t.Errorf("AMQ5782 logged %d times, want 4", got)
	}
	if s := s.m.Status(); s.DataSize != 5<<20 || s.DataUsed == 0 {
		t.Errorf("%d of %d", s.DataUsed, s.DataSize)
	}
}

func TestCreateOnFullFileSystem(t *testing.T) {
	root, c := t.TempDir(), newClock()
	site := siteAt(root, c, "")
	site.Disk = quota.New(site.Disk, "var/mqm", 500_000)
	_, err := Create(t.Context(), site, Spec{Name: "QM1", Log: smallLog(extents.Linear, extents.Manual)})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	if _, err := Open(site, "QM1", "var/mqm/qmgrs/QM1"); err == nil {
		t.Error("Open succeeded after a failed Create")
	}
}

// If the file system has enough space, a full log rolls back the oldest unit of work.
// Space wasted at the ends of extents must not be mistaken for a full file system.
func TestLogFullWithFreeDiskSpace(t *testing.T) {
	for _, kind := range logKinds {
		s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
		s.site = siteAt(s.root, s.clock, "")
		s.site.Disk = quota.New(s.site.Disk, "var/mqm", 1<<30)
		s.create(Spec{Log: extents.Settings{Kind: kind, Primary: 3, Secondary: 3, FilePages: 64}})
		t.Cleanup(s.close)
		s.start()
		s.define("Q", "OLD", "FILL")
		s.fill(1)
		s.must(s.m.Checkpoint(s.ctx))
		u, err := s.m.Begin("APP")
		s.must(err)
		_, err = u.Put(s.ctx, "OLD", persistent("old"))
		s.must(err)
		for range 200 { // five fit in an extent
			s.put("Q", payload(50_000))
		}
		_, err = u.Put(s.ctx, "OLD", persistent("more"))
		s.wantReason(err, BackedOut)
		logged := s.loggedIDs(0)
		if slices.Contains(logged, "AMQ6708") || !slices.Contains(logged, "AMQ7469") {
			t.Error(kind, logged)
		}
	}
}

// A tick does not fail when the error log cannot be written, and work resumes when space
// is added.
func TestNoSpaceForErrorLog(t *testing.T) {
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	s.site = siteAt(s.root, s.clock, "")
	disk := quota.New(fsys.NoSync(fsys.At(s.root)), "var/mqm", 0)
	s.site.Disk = disk
	s.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(s.close)
	s.start()
	s.define("Q")
	for range 6 {
		s.put("Q", payload(60_000))
	}
	disk.Resize(disk.Used())
	for range 3 {
		s.clock.advance(time.Hour)
		s.must(s.m.Tick(s.ctx))
	}
	var err error
	for range 40 {
		if _, err = s.m.Put(s.ctx, "Q", persistent(payload(60_000))); err != nil {
			break
		}
	}
	s.wantReason(err, ResourceProblem)
	s.wantError(err, syscall.ENOSPC)
	disk.Resize(disk.Used() + 50<<20)
	s.put("Q", "there is room")
	s.end()
}

// On a full file system the queue manager still ends and saves its state. Once space is
// added, it starts with all messages.
func TestEndOnFullFileSystem(t *testing.T) {
	s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	s.site = siteAt(s.root, s.clock, "")
	disk := quota.New(fsys.NoSync(fsys.At(s.root)), "var/mqm", 0)
	s.site.Disk = disk
	s.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(s.close)
	s.start()
	s.define("Q")
	s.put("Q", payload(60_000))
	disk.Resize(disk.Used())
	s.clock.advance(time.Hour)
	s.must(s.m.Tick(s.ctx))
	s.end()
	s.reopen()
	if state := s.m.State(); state != EndedImmediately {
		t.Error(state)
	}
	_, err := s.m.Start(s.ctx)
	s.wantMessageID(err, "AMQ6708")
	disk.Resize(disk.Used() + 50<<20)
	s.start()
	s.wantQueue("Q", payload(60_000))
}
