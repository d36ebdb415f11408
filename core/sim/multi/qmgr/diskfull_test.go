package qmgr

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/quota"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// When the file system of a linear log is full, puts fail with AMQ6708 (disk full), and
// no unit of work is rolled back (AMQ7469). Commits and a clean end succeed. Work resumes
// when space is added.
func TestLogFileSystemFull(t *testing.T) {
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	fx.site = siteAt(fx.root, fx.clock, "")
	disk := quota.New(fsys.NoSync(fsys.Dir(fx.root)), "var/mqm/log", 0) // 0 means no size limit yet
	fx.site.Disk = disk
	fx.create(Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 10, Secondary: 10, FilePages: 64}})
	t.Cleanup(fx.close)
	fx.start()
	fx.define("Q", "FILL")
	fx.advanceLog(11)                  // the primary extents are used up
	disk.Resize(disk.Used() + 600_000) // space for two more extents
	u, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = u.Put(fx.ctx, "Q", persistent("of a unit of work"))
	fx.must(err)
	putCount := 0
	for ; putCount < 1000; putCount++ {
		if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(9_000))); err != nil {
			break
		}
	}
	fx.wantReason(err, ResourceProblem)
	fx.wantMessageID(err, "AMQ6708")
	fx.wantError(err, syscall.ENOSPC)
	if putCount < 20 || putCount > 110 {
		t.Errorf("%d messages fit, want 20 to 110", putCount)
	}
	logged := fx.loggedIDs(0)
	if !slices.Contains(logged, "AMQ6708") || slices.Contains(logged, "AMQ7469") {
		t.Errorf("logged %v, want AMQ6708 and no AMQ7469", logged)
	}
	_, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(9_000)))
	fx.wantMessageID(err, "AMQ6708")
	if again := fx.loggedIDs(0); !slices.Equal(again, logged) {
		t.Errorf("logged %v after a second rejected put, want no further message", again)
	}
	fx.must(u.Commit(fx.ctx))
	if status := fx.manager.Status(); status.Log.SystemSize == 0 || status.Log.SystemUsed == 0 {
		t.Errorf("log status = %+v, want the size and usage of the file system", status.Log)
	}
	// The queue manager ends and starts on the full file system.
	fx.end()
	fx.start()
	if depth, err := fx.manager.Depth("Q"); err != nil || depth != putCount+1 {
		t.Errorf("depth = %d (error %v), want every successful put", depth, err)
	}
	// A little space may be left, so one large put may succeed, but not two.
	if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(200_000))); err == nil {
		_, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(200_000)))
	}
	fx.wantError(err, syscall.ENOSPC)
	disk.Resize(disk.Used() + 50<<20)
	for range 60 {
		fx.put("Q", payload(9_000))
	}
	fx.end()
}

// AMQ5782 reports file system usage at startup and when it changes.
func TestFileSystemUsageMessages(t *testing.T) {
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	fx.site = siteAt(fx.root, fx.clock, "")
	disk := quota.New(fsys.NoSync(fsys.Dir(fx.root)), "var/mqm", 100<<20)
	fx.site.Disk = disk
	fx.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(fx.close)
	fx.start()
	countUsageMessages := func() int {
		n := 0
		for _, id := range fx.loggedIDs(0) {
			if id == "AMQ5782" {
				n++
			}
		}
		return n
	}
	if got := countUsageMessages(); got != 2 { // one message each for the data and log directories
		t.Errorf("AMQ5782 logged %d times, want 2", got)
	}
	fx.must(fx.manager.Tick(fx.ctx))
	if got := countUsageMessages(); got != 2 {
		t.Errorf("AMQ5782 logged %d times with unchanged usage, want 2", got)
	}
	disk.Resize(5 << 20)
	fx.must(fx.manager.Tick(fx.ctx))
	if got := countUsageMessages(); got != 4 {
		t.Errorf("AMQ5782 logged %d times, want 4", got)
	}
	if status := fx.manager.Status(); status.DataSize != 5<<20 || status.DataUsed == 0 {
		t.Errorf("status shows %d of %d bytes used, want some of 5 MiB", status.DataUsed, status.DataSize)
	}
}

func TestCreateOnFullFileSystem(t *testing.T) {
	root, c := t.TempDir(), newClock()
	site := siteAt(root, c, "")
	site.Disk = quota.New(site.Disk, "var/mqm", 500_000)
	_, err := Create(t.Context(), site, Spec{Name: "QM1", Log: smallLog(extents.Linear, extents.Manual)})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got error %v, want syscall.ENOSPC", err)
	}
	if _, err := Open(site, "QM1", "var/mqm/qmgrs/QM1"); err == nil {
		t.Error("Open succeeded after a failed Create")
	}
}

// If the file system has enough space, a full log rolls back the oldest unit of work
// (AMQ7469). Space wasted at the ends of extents must not be mistaken for a full file
// system (AMQ6708).
func TestLogFullWithFreeDiskSpace(t *testing.T) {
	for _, kind := range logKinds {
		fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
		fx.site = siteAt(fx.root, fx.clock, "")
		fx.site.Disk = quota.New(fx.site.Disk, "var/mqm", 1<<30)
		fx.create(Spec{Log: extents.Settings{Kind: kind, Primary: 3, Secondary: 3, FilePages: 64}})
		t.Cleanup(fx.close)
		fx.start()
		fx.define("Q", "OLD", "FILL")
		fx.advanceLog(1)
		fx.must(fx.manager.Checkpoint(fx.ctx))
		u, err := fx.manager.Begin("APP")
		fx.must(err)
		_, err = u.Put(fx.ctx, "OLD", persistent("old"))
		fx.must(err)
		for range 200 { // five messages fit in an extent, so these overflow the log's six extents
			fx.put("Q", payload(50_000))
		}
		_, err = u.Put(fx.ctx, "OLD", persistent("more"))
		fx.wantReason(err, BackedOut)
		logged := fx.loggedIDs(0)
		if slices.Contains(logged, "AMQ6708") || !slices.Contains(logged, "AMQ7469") {
			t.Errorf("%s: logged %v, want AMQ7469 and no AMQ6708", kind, logged)
		}
	}
}

// The queue manager's periodic work (Tick) does not fail when the error log cannot be
// written, and work resumes when space is added.
func TestNoSpaceForErrorLog(t *testing.T) {
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	fx.site = siteAt(fx.root, fx.clock, "")
	disk := quota.New(fsys.NoSync(fsys.Dir(fx.root)), "var/mqm", 0) // 0 means no size limit yet
	fx.site.Disk = disk
	fx.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(fx.close)
	fx.start()
	fx.define("Q")
	for range 6 {
		fx.put("Q", payload(60_000))
	}
	disk.Resize(disk.Used())
	for range 3 {
		fx.clock.advance(time.Hour)
		fx.must(fx.manager.Tick(fx.ctx))
	}
	var err error
	for range 40 {
		if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(60_000))); err != nil {
			break
		}
	}
	fx.wantReason(err, ResourceProblem)
	fx.wantError(err, syscall.ENOSPC)
	disk.Resize(disk.Used() + 50<<20)
	fx.put("Q", "there is room")
	fx.end()
}

// On a full file system the queue manager still ends and saves its state. Once space is
// added, it starts with all messages.
func TestEndOnFullFileSystem(t *testing.T) {
	fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
	fx.site = siteAt(fx.root, fx.clock, "")
	disk := quota.New(fsys.NoSync(fsys.Dir(fx.root)), "var/mqm", 0) // 0 means no size limit yet
	fx.site.Disk = disk
	fx.create(Spec{Log: smallLog(extents.Linear, extents.Manual)})
	t.Cleanup(fx.close)
	fx.start()
	fx.define("Q")
	fx.put("Q", payload(60_000))
	disk.Resize(disk.Used())
	fx.clock.advance(time.Hour)
	fx.must(fx.manager.Tick(fx.ctx))
	fx.end()
	fx.reopen()
	if state := fx.manager.State(); state != EndedImmediately {
		t.Errorf("state = %v, want an immediate end", state)
	}
	_, err := fx.manager.Start(fx.ctx)
	fx.wantMessageID(err, "AMQ6708")
	disk.Resize(disk.Used() + 50<<20)
	fx.start()
	fx.wantQueue("Q", payload(60_000))
}
