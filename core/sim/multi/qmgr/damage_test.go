package qmgr

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// These tests cover IBM's damage and recovery scenarios by corrupting or deleting real
// files. See fixture_test.go for the helpers; startWithMessage puts the message "kept" on
// queue Q. The tests expect these MQ messages:
//
//   - AMQ6767: an extent that media recovery needs is missing.
//   - AMQ7017: the log is not available, so the queue manager cannot start.
//   - AMQ7044: media recovery is not possible with a circular log.
//   - AMQ7472: an object is damaged.

// Damage to the queue manager object causes a pre-emptive end. With a linear log the next
// start recreates the object, whether or not its file was deleted. With a circular log
// the start fails.
func TestManagerObjectDamagedRunning(t *testing.T) {
	for _, kind := range logKinds {
		for _, deleted := range []bool{false, true} {
			fx := startWithMessage(t, kind)
			if err := os.WriteFile(fx.dataPath("qmanager/QMANAGER"), []byte("rubbish"), 0o600); err != nil {
				t.Fatal(err)
			}
			fx.wantError(fx.manager.Verify(fx.ctx, fx.manager.managerRef()), engine.ErrDamaged)
			if fx.manager.State() != EndedPreemptively || fx.manager.Engine() != nil {
				t.Fatalf("%s: state = %v, want a pre-emptive end", kind, fx.manager.State())
			}
			if !slices.Contains(fx.loggedIDs(0), "AMQ7472") {
				t.Errorf("logged %v, want AMQ7472", fx.loggedIDs(0))
			}
			if deleted {
				fx.must(os.Remove(fx.dataPath("qmanager/QMANAGER")))
			}
			fx.reopen()
			restarted, err := fx.manager.Start(fx.ctx)
			if kind == extents.Circular {
				fx.wantError(err, engine.ErrNotRecoverable)
				fx.wantMessageID(err, "AMQ7472")
				continue
			}
			fx.must(err)
			if !slices.Contains(restarted.Recovered, fx.manager.managerRef()) {
				t.Errorf("recreated objects = %+v, want the queue manager object", restarted.Recovered)
			}
			fx.wantQueue("Q", "kept")
			fx.end()
		}
	}
}

// A checkpoint that finds the file of the queue manager object missing ends the queue
// manager. The next start recreates the object with its latest attributes.
func TestManagerObjectDamagedAtCheckpoint(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.must(fx.manager.AlterManager(fx.ctx, map[string]string{"DESCR": "changed"}))
	fx.must(os.Remove(fx.dataPath("qmanager/QMANAGER")))
	_ = fx.manager.Checkpoint(fx.ctx) // only the resulting state matters
	if fx.manager.State() != EndedPreemptively {
		t.Fatalf("state = %v, want a pre-emptive end", fx.manager.State())
	}
	fx.start()
	if got := fx.manager.Attributes()["DESCR"]; got != "changed" {
		t.Errorf("DESCR = %q, want \"changed\"", got)
	}
}

// If the file of the queue manager object is missing at a start, the start succeeds only
// with a linear log.
func TestManagerObjectDamagedAtStart(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		fx.end()
		fx.must(os.Remove(fx.dataPath("qmanager/QMANAGER")))
		_, err := fx.manager.Start(fx.ctx)
		if kind == extents.Circular {
			if err == nil {
				t.Error("Start succeeded without the queue manager object")
			}
			continue
		}
		fx.must(err)
		fx.wantQueue("Q", "kept")
	}
}

// A start finds a damaged local queue with uncommitted work and writes AMQ7472. With a
// linear log it recreates the queue. With a circular log the queue stays damaged and the
// work is ignored.
func TestQueueWithWorkDamagedAtStart(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		u, err := fx.manager.Begin("APP")
		fx.must(err)
		_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
		fx.must(err)
		fx.must(fx.manager.Force(fx.ctx))
		fx.must(fx.manager.Checkpoint(fx.ctx))
		fx.must(fx.manager.Crash())
		fx.must(os.WriteFile(fx.dataPath("queues/Q/q"), []byte("rubbish"), 0o600))
		loggedBefore := len(fx.loggedIDs(0))
		restarted := fx.start()
		if !slices.Contains(fx.loggedIDs(loggedBefore), "AMQ7472") {
			t.Errorf("%s: logged %v, want AMQ7472", kind, fx.loggedIDs(loggedBefore))
		}
		if kind == extents.Linear {
			if !slices.Equal(restarted.Recovered, []engine.Ref{queueRef("Q")}) {
				t.Errorf("restart report = %+v, want Q recreated", restarted)
			}
			fx.wantQueue("Q", "kept")
			continue
		}
		if !slices.Equal(restarted.Damaged, []engine.Ref{queueRef("Q")}) {
			t.Errorf("restart report = %+v, want Q damaged", restarted)
		}
		_, err = fx.manager.Get(fx.ctx, "Q")
		fx.wantReason(err, ObjectDamaged)
		fx.must(fx.manager.DeleteObject(fx.ctx, queueRef("Q"), withPurge))
		fx.define("Q")
		fx.put("Q", "new")
		fx.end()
	}
}

// The queue manager keeps running when the file of one object is damaged or deleted. The
// remedy is rcrmqobj for a linear log, and DELETE and DEFINE for a circular log.
func TestSingleObjectDamagedRunning(t *testing.T) {
	damages := map[string]func(*fixture){
		"file overwritten": func(fx *fixture) { fx.must(os.WriteFile(fx.dataPath("queues/Q/q"), []byte("rubbish"), 0o600)) },
		"file deleted":     func(fx *fixture) { fx.must(os.Remove(fx.dataPath("queues/Q/q"))) },
		"file replaced by a directory": func(fx *fixture) {
			fx.must(os.Remove(fx.dataPath("queues/Q/q")))
			fx.must(os.Mkdir(fx.dataPath("queues/Q/q"), 0o700))
		},
	}
	for name, damage := range damages {
		for _, kind := range logKinds {
			t.Run(name+", "+string(kind), func(t *testing.T) {
				fx := startWithMessage(t, kind)
				fx.must(fx.manager.Checkpoint(fx.ctx))
				damage(fx)
				fx.put("Q", "later") // the damage is not detected yet
				err := fx.manager.Verify(fx.ctx, queueRef("Q"))
				fx.wantError(err, engine.ErrDamaged)
				_, err = fx.manager.Put(fx.ctx, "Q", persistent("x"))
				fx.wantReason(err, ObjectDamaged)
				if fx.manager.State() != Running || !slices.Contains(fx.loggedIDs(0), "AMQ7472") {
					t.Errorf("state %v, logged %v; want a running queue manager and AMQ7472", fx.manager.State(), fx.loggedIDs(0))
				}
				if name == "file replaced by a directory" {
					fx.must(os.Remove(fx.dataPath("queues/Q/q"))) // the administrator must remove the directory
				}
				got, err := fx.manager.Recreate(fx.ctx, Selection{"queue", "Q"})
				if kind == extents.Circular {
					fx.wantMessageID(err, "AMQ7044")
					fx.must(fx.manager.DeleteObject(fx.ctx, queueRef("Q"), withPurge))
					fx.define("Q")
					return
				}
				fx.must(err)
				if len(got) != 1 || got[0].Outcome != Recreated || got[0].Err != nil {
					t.Errorf("Recreate returned %+v, want Q recreated", got)
				}
				fx.wantQueue("Q", "kept", "later")
				fx.end()
				fx.start()
				fx.wantQueue("Q", "kept", "later")
			})
		}
	}
}

// Media recovery fails with AMQ6767 if an extent is missing, and succeeds once it is
// restored.
func TestExtentMissingForMediaRecovery(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	for range 100 {
		fx.put("Q", payload(10_000))
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	restart, media := fx.loggedRecoveryPoints()
	if restart == media {
		t.Fatalf("restart needs %v and media recovery needs %v, want different extents", restart, media)
	}
	content, err := os.ReadFile(fx.extentPath(media))
	fx.must(err)
	fx.must(os.Remove(fx.extentPath(media)))
	fx.must(fx.manager.Damage(fx.ctx, queueRef("Q")))
	got, err := fx.manager.Recreate(fx.ctx, Selection{"all", "*"})
	fx.wantMessageID(err, "AMQ6767")
	fx.wantError(err, ErrNoImage)
	if len(got) != 1 || got[0].Outcome != NoImage {
		t.Errorf("Recreate returned %+v", got)
	}
	if last := fx.errorLog(); !strings.Contains(last[len(last)-1], media) {
		t.Errorf("last message = %q, want the name of the missing extent in it", last[len(last)-1])
	}
	fx.must(os.WriteFile(fx.extentPath(media), content, 0o600))
	if _, err = fx.manager.Recreate(fx.ctx, Selection{"all", "*"}); err != nil {
		t.Fatal(err)
	}
	if depth, err := fx.manager.Depth("Q"); err != nil || depth != 101 {
		t.Errorf("depth = %d (error %v), want 101", depth, err)
	}
}

// If a needed extent is deleted, the queue manager keeps running and ends cleanly, but
// does not start again. Once the extent is restored, it starts with all messages.
func TestRequiredExtentDeletedRunning(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			fx := startWithMessage(t, kind)
			u, err := fx.manager.Begin("APP")
			fx.must(err)
			_, err = u.Put(fx.ctx, "Q", persistent("in doubt"))
			fx.must(err)
			fx.must(u.Prepare(fx.ctx, []byte("x")))
			for range 40 {
				fx.put("Q", payload(10_000))
			}
			fx.must(fx.manager.Checkpoint(fx.ctx))
			// The first extent is needed for the prepared unit of work.
			first := "S0000000.LOG"
			content, err := os.ReadFile(fx.extentPath(first))
			fx.must(err)
			fx.must(os.Remove(fx.extentPath(first)))
			fx.put("Q", "after the deletion")
			fx.end()
			if fx.manager.State() != EndedImmediately {
				t.Errorf("state = %v, want an immediate end", fx.manager.State())
			}
			fx.reopen()
			_, err = fx.manager.Start(fx.ctx)
			fx.wantMessageID(err, "AMQ7017")
			// The failed start must not create a replacement extent (see IBM's defect
			// report APAR IT24871).
			if _, err := os.Stat(fx.extentPath(first)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("got error %v, want fs.ErrNotExist", err)
			}
			_, err = fx.manager.Start(fx.ctx)
			fx.wantMessageID(err, "AMQ7017")
			if !slices.Contains(fx.loggedIDs(0), "AMQ7017") {
				t.Errorf("logged %v, want AMQ7017", fx.loggedIDs(0))
			}
			fx.must(os.WriteFile(fx.extentPath(first), content, 0o600))
			restarted := fx.start()
			if len(restarted.InDoubt) != 1 {
				t.Errorf("restart report = %+v, want one in-doubt unit of work", restarted)
			}
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 42 {
				t.Errorf("depth = %d (error %v), want 42", depth, err)
			}
		})
	}
}

// Corruption in an extent needed for restart prevents the start.
func TestRestartExtentDamaged(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		for range 10 {
			fx.put("Q", payload(10_000))
		}
		fx.must(fx.manager.Crash())
		name := fx.extentPath("S0000000.LOG")
		content, err := os.ReadFile(name)
		fx.must(err)
		broken := slices.Clone(content)
		broken[bytes.Index(broken, []byte(payload(100)))+5000] ^= 0x40 // flip a bit in the first large message
		fx.must(os.WriteFile(name, broken, 0o600))
		_, err = fx.manager.Start(fx.ctx)
		fx.wantMessageID(err, "AMQ7017")
		fx.must(os.WriteFile(name, content, 0o600))
		fx.start()
		if depth, err := fx.manager.Depth("Q"); err != nil || depth != 11 {
			t.Errorf("depth = %d (error %v), want 11", depth, err)
		}
	}
}

// A start recreates a damaged queue that has uncommitted work. If an extent needed for
// that media recovery is missing, the start fails. Restoring a backup of data and log
// together fixes it.
func TestAutomaticMediaRecoveryFails(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.end()
	backup := t.TempDir()
	copyTree(t, filepath.Join(fx.root, "var"), filepath.Join(backup, "var"))
	fx.start()
	for range 100 {
		fx.put("Q", payload(10_000))
	}
	u, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
	fx.must(err)
	fx.must(fx.manager.Checkpoint(fx.ctx))
	fx.must(fx.manager.Crash())
	_, media := fx.loggedRecoveryPoints()
	fx.must(os.Remove(fx.extentPath(media)))
	fx.must(os.Remove(fx.dataPath("queues/Q/q")))
	_, err = fx.manager.Start(fx.ctx)
	fx.wantMessageID(err, "AMQ6767")
	restoreTree(t, filepath.Join(backup, "var"), filepath.Join(fx.root, "var"))
	fx.reopen()
	fx.start()
	fx.wantQueue("Q", "kept")
}

// A missing directory prevents the start and is named in the error. Restoring a full
// backup fixes it.
func TestDirectoryStructureBroken(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		fx.end()
		backup := t.TempDir()
		copyTree(t, filepath.Join(fx.root, "var"), filepath.Join(backup, "var"))
		// Even an empty directory is required.
		fx.must(os.RemoveAll(fx.dataPath("startprm")))
		_, err := fx.manager.Start(fx.ctx)
		var missing *engine.FileError
		if !errors.As(err, &missing) || !strings.Contains(missing.Name, "startprm") || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Start returned %v, want a FileError for the missing directory startprm", err)
		}
		fx.must(os.RemoveAll(filepath.Join(fx.root, fx.manager.LogDir())))
		fx.must(os.Mkdir(fx.dataPath("startprm"), 0o700))
		_, err = fx.manager.Start(fx.ctx)
		fx.wantMessageID(err, "AMQ7017")
		restoreTree(t, filepath.Join(backup, "var"), filepath.Join(fx.root, "var"))
		fx.reopen()
		fx.start()
		fx.wantQueue("Q", "kept")
	}
}

// The data is lost and the empty directories are recreated, but the log is intact. With a
// linear log the queue manager starts, and rcrmqobj recreates everything except channels.
func TestDataLost(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Channel, Name: "TO.B"}, map[string]string{"CHLTYPE": "SDR"}))
		fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Process, Name: "P"}, nil))
		fx.must(fx.manager.Checkpoint(fx.ctx))
		fx.must(fx.manager.Crash())
		for _, dir := range []string{"queues", "procdef", "channel", "namelist", "qmanager", "topic"} {
			fx.must(os.RemoveAll(fx.dataPath(dir)))
			fx.must(os.Mkdir(fx.dataPath(dir), 0o700))
		}
		_, err := fx.manager.Start(fx.ctx)
		if kind == extents.Circular {
			if err == nil {
				t.Error("Start succeeded without the queue manager object")
			}
			continue
		}
		fx.must(err)
		got, err := fx.manager.Recreate(fx.ctx, Selection{"all", "*"})
		fx.must(err)
		if len(got) < 60 {
			t.Errorf("Recreate returned %d results, want at least 60, including the SYSTEM objects", len(got))
		}
		fx.wantQueue("Q", "kept")
		channel, err := fx.manager.Object(engine.Ref{Kind: objects.Channel, Name: "TO.B"})
		if err != nil || !channel.Damaged {
			t.Errorf("channel = %v (error %v), want it still damaged", channel, err)
		}
		if results, err := fx.manager.Recreate(fx.ctx, Selection{"channel", "TO.B"}); err != nil || results[0].Outcome != NotRecoverable {
			t.Errorf("Recreate returned %v, error %v", results, err)
		}
		fx.end()
	}
}

// If the data is restored from a backup and the current linear log is kept, the start
// rolls forward to the latest state.
func TestDataRestoredLogsKept(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.define("GONE")
	fx.end()
	backupRestart, _ := fx.loggedRecoveryPoints() // the oldest extent that the backup needs
	backup := t.TempDir()
	copyTree(t, filepath.Join(fx.root, fx.manager.DataDir()), filepath.Join(backup, "data"))
	for round := range 3 {
		fx.start()
		for range 30 {
			fx.put("Q", payload(10_000))
		}
		fx.define("NEW" + string(rune('A'+round)))
		fx.put("NEW"+string(rune('A'+round)), "new")
		if round == 1 {
			fx.must(fx.manager.DeleteObject(fx.ctx, queueRef("GONE"), withPurge))
		}
		fx.must(fx.manager.Checkpoint(fx.ctx))
		fx.end()
	}
	restoreTree(t, filepath.Join(backup, "data"), filepath.Join(fx.root, fx.manager.DataDir()))
	fx.reopen()
	restarted := fx.start()
	if extent, _ := fx.manager.logOwner.log.Extent(restarted.From.LSN); extent != backupRestart {
		t.Errorf("replay began in %s, want %s", extent, backupRestart)
	}
	if depth, err := fx.manager.Depth("Q"); err != nil || depth != 91 {
		t.Errorf("depth = %d (error %v), want 91", depth, err)
	}
	for _, name := range []string{"NEWA", "NEWB", "NEWC"} {
		fx.wantQueue(name, "new")
	}
	if _, err := fx.manager.Object(queueRef("GONE")); !errors.Is(err, engine.ErrNoObject) {
		t.Errorf("got error %v, want engine.ErrNoObject", err)
	}
	fx.end()

	// The start fails without the oldest extent that the backup needs.
	restoreTree(t, filepath.Join(backup, "data"), filepath.Join(fx.root, fx.manager.DataDir()))
	fx.must(os.Remove(fx.extentPath(backupRestart)))
	fx.reopen()
	_, err := fx.manager.Start(fx.ctx)
	fx.wantMessageID(err, "AMQ7017")
}

// The start fails if the data is newer than the log, or if it is older and a circular log
// has overwritten the records it needs.
func TestDataAndLogAgeMismatch(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		fx.end()
		backup := t.TempDir()
		copyTree(t, filepath.Join(fx.root, fx.manager.DataDir()), filepath.Join(backup, "data"))
		copyTree(t, filepath.Join(fx.root, fx.manager.LogDir()), filepath.Join(backup, "log"))
		fx.start()
		for range 300 {
			fx.put("Q", payload(10_000))
		}
		fx.end()
		newer := t.TempDir()
		copyTree(t, filepath.Join(fx.root, fx.manager.LogDir()), filepath.Join(newer, "log"))
		restoreTree(t, filepath.Join(backup, "log"), filepath.Join(fx.root, fx.manager.LogDir()))
		fx.reopen()
		_, err := fx.manager.Start(fx.ctx)
		fx.wantMessageID(err, "AMQ7017")
		if kind == extents.Circular {
			restoreTree(t, filepath.Join(newer, "log"), filepath.Join(fx.root, fx.manager.LogDir()))
			restoreTree(t, filepath.Join(backup, "data"), filepath.Join(fx.root, fx.manager.DataDir()))
			fx.reopen()
			_, err = fx.manager.Start(fx.ctx)
			fx.wantMessageID(err, "AMQ7017")
		}
		// The start succeeds if data and log come from the same backup.
		restoreTree(t, filepath.Join(backup, "log"), filepath.Join(fx.root, fx.manager.LogDir()))
		restoreTree(t, filepath.Join(backup, "data"), filepath.Join(fx.root, fx.manager.DataDir()))
		fx.reopen()
		fx.start()
		fx.wantQueue("Q", "kept")
	}
}
