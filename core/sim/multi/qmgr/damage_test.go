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

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// These tests cover IBM's damage and recovery scenarios by corrupting or deleting real
// files.

func queueRef(name string) engine.Ref { return engine.Ref{Kind: engine.Queue, Name: name} }

// Damage to the queue manager object causes a pre-emptive end. With a linear log the next
// start recreates the object, whether or not its file was deleted. With a circular log
// the start fails.
func TestManagerObjectDamagedRunning(t *testing.T) {
	for _, kind := range logKinds {
		for _, deleted := range []bool{false, true} {
			s := startWithMessage(t, kind)
			if err := os.WriteFile(s.dataPath("qmanager/QMANAGER"), []byte("rubbish"), 0o600); err != nil {
				t.Fatal(err)
			}
			s.wantError(s.m.Verify(s.ctx, s.m.managerRef()), engine.ErrDamaged)
			if s.m.State() != EndedPreemptively || s.m.Engine() != nil {
				t.Fatal(kind, s.m.State())
			}
			if !slices.Contains(s.loggedIDs(0), "AMQ7472") {
				t.Error(s.loggedIDs(0))
			}
			if deleted {
				s.must(os.Remove(s.dataPath("qmanager/QMANAGER")))
			}
			s.reopen()
			done, err := s.m.Start(s.ctx)
			if kind == extents.Circular {
				s.wantError(err, engine.ErrNotRecoverable)
				s.wantMessageID(err, "AMQ7472")
				continue
			}
			s.must(err)
			if !slices.Contains(done.Rebuilt, s.m.managerRef()) {
				t.Error(done.Rebuilt)
			}
			s.wantQueue("Q", "kept")
			s.end()
		}
	}
}

func TestManagerObjectDamagedAtCheckpoint(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.must(s.m.AlterManager(s.ctx, map[string]string{"DESCR": "changed"}))
	s.must(os.Remove(s.dataPath("qmanager/QMANAGER")))
	_ = s.m.Checkpoint(s.ctx) // only the resulting state matters
	if s.m.State() != EndedPreemptively {
		t.Fatal(s.m.State())
	}
	s.start()
	if got := s.m.Attributes()["DESCR"]; got != "changed" {
		t.Error(got)
	}
}

func TestManagerObjectDamagedAtStart(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		s.end()
		s.must(os.Remove(s.dataPath("qmanager/QMANAGER")))
		_, err := s.m.Start(s.ctx)
		if kind == extents.Circular {
			if err == nil {
				t.Error("Start succeeded")
			}
			continue
		}
		s.must(err)
		s.wantQueue("Q", "kept")
	}
}

// A start finds a damaged local queue with uncommitted work and writes AMQ7472. With a
// linear log it recreates the queue. With a circular log the queue stays damaged and the
// work is ignored.
func TestQueueWithWorkDamagedAtStart(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		u, err := s.m.Begin("APP")
		s.must(err)
		_, err = u.Put(s.ctx, "Q", persistent("uncommitted"))
		s.must(err)
		s.must(s.m.Force(s.ctx))
		s.must(s.m.Checkpoint(s.ctx))
		s.must(s.m.Crash())
		s.must(os.WriteFile(s.dataPath("queues/Q/q"), []byte("rubbish"), 0o600))
		n := len(s.loggedIDs(0))
		done := s.start()
		if !slices.Contains(s.loggedIDs(n), "AMQ7472") {
			t.Error(kind, s.loggedIDs(n))
		}
		if kind == extents.Linear {
			if !slices.Equal(done.Rebuilt, []engine.Ref{queueRef("Q")}) {
				t.Error(done)
			}
			s.wantQueue("Q", "kept")
			continue
		}
		if !slices.Equal(done.Damaged, []engine.Ref{queueRef("Q")}) {
			t.Error(done)
		}
		_, err = s.m.Get(s.ctx, "Q")
		s.wantReason(err, ObjectDamaged)
		s.must(s.m.DeleteObject(s.ctx, queueRef("Q"), true))
		s.define("Q")
		s.put("Q", "new")
		s.end()
	}
}

// The queue manager keeps running when the file of one object is damaged or deleted. The
// remedy is rcrmqobj for a linear log, and DELETE and DEFINE for a circular log.
func TestSingleObjectDamagedRunning(t *testing.T) {
	breaks := map[string]func(*fixture){
		"flipped bytes": func(s *fixture) { s.must(os.WriteFile(s.dataPath("queues/Q/q"), []byte("rubbish"), 0o600)) },
		"rm":            func(s *fixture) { s.must(os.Remove(s.dataPath("queues/Q/q"))) },
		"directory": func(s *fixture) {
			s.must(os.Remove(s.dataPath("queues/Q/q")))
			s.must(os.Mkdir(s.dataPath("queues/Q/q"), 0o700))
		},
	}
	for name, damage := range breaks {
		for _, kind := range logKinds {
			t.Run(name+string(kind), func(t *testing.T) {
				s := startWithMessage(t, kind)
				s.must(s.m.Checkpoint(s.ctx))
				damage(s)
				s.put("Q", "later") // the damage is not detected yet
				err := s.m.Verify(s.ctx, queueRef("Q"))
				s.wantError(err, engine.ErrDamaged)
				_, err = s.m.Put(s.ctx, "Q", persistent("x"))
				s.wantReason(err, ObjectDamaged)
				if s.m.State() != Running || !slices.Contains(s.loggedIDs(0), "AMQ7472") {
					t.Error(s.m.State(), s.loggedIDs(0))
				}
				if name == "directory" {
					s.must(os.Remove(s.dataPath("queues/Q/q"))) // the administrator must remove the directory
				}
				got, err := s.m.Recreate(s.ctx, Selection{"queue", "Q"})
				if kind == extents.Circular {
					s.wantMessageID(err, "AMQ7044")
					s.must(s.m.DeleteObject(s.ctx, queueRef("Q"), true))
					s.define("Q")
					return
				}
				s.must(err)
				if len(got) != 1 || got[0].Outcome != Recreated || got[0].Err != nil {
					t.Errorf("%+v", got)
				}
				s.wantQueue("Q", "kept", "later")
				s.end()
				s.start()
				s.wantQueue("Q", "kept", "later")
			})
		}
	}
}

// Media recovery fails with AMQ6767 if an extent is missing, and succeeds once it is
// restored.
func TestExtentMissingForMediaRecovery(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	for range 100 {
		s.put("Q", payload(10_000))
	}
	s.must(s.m.Checkpoint(s.ctx))
	restart, media := s.watermarks()
	if restart == media {
		t.Fatal(restart, media)
	}
	content, err := os.ReadFile(s.extentPath(media))
	s.must(err)
	s.must(os.Remove(s.extentPath(media)))
	s.must(s.m.Damage(s.ctx, queueRef("Q")))
	got, err := s.m.Recreate(s.ctx, Selection{"all", "*"})
	s.wantMessageID(err, "AMQ6767")
	s.wantError(err, ErrNoImage)
	if len(got) != 1 || got[0].Outcome != NoImage {
		t.Errorf("%+v", got)
	}
	if last := s.errorLog(); !strings.Contains(last[len(last)-1], media) {
		t.Error(last[len(last)-1])
	}
	s.must(os.WriteFile(s.extentPath(media), content, 0o600))
	if _, err = s.m.Recreate(s.ctx, Selection{"all", "*"}); err != nil {
		t.Fatal(err)
	}
	if depth, err := s.m.Depth("Q"); err != nil || depth != 101 {
		t.Error(depth, err)
	}
}

// If a needed extent is deleted, the queue manager keeps running and ends cleanly, but
// does not start again. Once the extent is restored, it starts with all messages.
func TestNeededExtentDeletedRunning(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			s := startWithMessage(t, kind)
			u, err := s.m.Begin("APP")
			s.must(err)
			_, err = u.Put(s.ctx, "Q", persistent("in doubt"))
			s.must(err)
			s.must(u.Prepare(s.ctx, []byte("x")))
			for range 40 {
				s.put("Q", payload(10_000))
			}
			s.must(s.m.Checkpoint(s.ctx))
			// The first extent is needed for the prepared unit of work.
			first := "S0000000.LOG"
			content, err := os.ReadFile(s.extentPath(first))
			s.must(err)
			s.must(os.Remove(s.extentPath(first)))
			s.put("Q", "after the deletion")
			s.end()
			if s.m.State() != EndedImmediately {
				t.Error(s.m.State())
			}
			s.reopen()
			_, err = s.m.Start(s.ctx)
			s.wantMessageID(err, "AMQ7017")
			// The failed start must not create a replacement extent (APAR IT24871).
			if _, err := os.Stat(s.extentPath(first)); !errors.Is(err, fs.ErrNotExist) {
				t.Error(err)
			}
			_, err = s.m.Start(s.ctx)
			s.wantMessageID(err, "AMQ7017")
			if !slices.Contains(s.loggedIDs(0), "AMQ7017") {
				t.Error(s.loggedIDs(0))
			}
			s.must(os.WriteFile(s.extentPath(first), content, 0o600))
			done := s.start()
			if len(done.InDoubt) != 1 {
				t.Error(done)
			}
			if depth, err := s.m.Depth("Q"); err != nil || depth != 42 {
				t.Error(depth, err)
			}
		})
	}
}

// Corruption in an extent needed for restart prevents the start.
func TestRestartExtentDamaged(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		for range 10 {
			s.put("Q", payload(10_000))
		}
		s.must(s.m.Crash())
		name := s.extentPath("S0000000.LOG")
		content, err := os.ReadFile(name)
		s.must(err)
		broken := slices.Clone(content)
		broken[bytes.Index(broken, []byte(payload(100)))+5000] ^= 0x40
		s.must(os.WriteFile(name, broken, 0o600))
		_, err = s.m.Start(s.ctx)
		s.wantMessageID(err, "AMQ7017")
		s.must(os.WriteFile(name, content, 0o600))
		s.start()
		if depth, err := s.m.Depth("Q"); err != nil || depth != 11 {
			t.Error(depth, err)
		}
	}
}

// The start fails if automatic media recovery does. Restoring a backup of data and log
// together fixes it.
func TestAutomaticMediaRecoveryFails(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.end()
	backup := t.TempDir()
	copyTree(t, filepath.Join(s.root, "var"), filepath.Join(backup, "var"))
	s.start()
	for range 100 {
		s.put("Q", payload(10_000))
	}
	u, err := s.m.Begin("APP")
	s.must(err)
	_, err = u.Put(s.ctx, "Q", persistent("uncommitted"))
	s.must(err)
	s.must(s.m.Checkpoint(s.ctx))
	s.must(s.m.Crash())
	_, media := s.watermarks()
	s.must(os.Remove(s.extentPath(media)))
	s.must(os.Remove(s.dataPath("queues/Q/q")))
	_, err = s.m.Start(s.ctx)
	s.wantMessageID(err, "AMQ6767")
	restoreTree(t, filepath.Join(backup, "var"), filepath.Join(s.root, "var"))
	s.reopen()
	s.start()
	s.wantQueue("Q", "kept")
}

// A missing directory prevents the start and is named in the error. Restoring a full
// backup fixes it.
func TestDirectoryStructureBroken(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		s.end()
		backup := t.TempDir()
		copyTree(t, filepath.Join(s.root, "var"), filepath.Join(backup, "var"))
		// Even an empty directory is required.
		s.must(os.RemoveAll(s.dataPath("startprm")))
		_, err := s.m.Start(s.ctx)
		var missing *engine.FileError
		if !errors.As(err, &missing) || !strings.Contains(missing.Name, "startprm") || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%v", err)
		}
		s.must(os.RemoveAll(filepath.Join(s.root, s.m.LogDir())))
		s.must(os.Mkdir(s.dataPath("startprm"), 0o700))
		_, err = s.m.Start(s.ctx)
		s.wantMessageID(err, "AMQ7017")
		restoreTree(t, filepath.Join(backup, "var"), filepath.Join(s.root, "var"))
		s.reopen()
		s.start()
		s.wantQueue("Q", "kept")
	}
}

// The data is lost and the empty directories are recreated, but the log is intact. With a
// linear log the queue manager starts, and rcrmqobj recreates everything except channels.
func TestDataLost(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		s.must(s.m.DefineObject(s.ctx, engine.Ref{Kind: objects.Channel, Name: "TO.B"}, map[string]string{"CHLTYPE": "SDR"}))
		s.must(s.m.DefineObject(s.ctx, engine.Ref{Kind: objects.Process, Name: "P"}, nil))
		s.must(s.m.Checkpoint(s.ctx))
		s.must(s.m.Crash())
		for _, dir := range []string{"queues", "procdef", "channel", "namelist", "qmanager", "topic"} {
			s.must(os.RemoveAll(s.dataPath(dir)))
			s.must(os.Mkdir(s.dataPath(dir), 0o700))
		}
		_, err := s.m.Start(s.ctx)
		if kind == extents.Circular {
			if err == nil {
				t.Error("Start succeeded without the queue manager object")
			}
			continue
		}
		s.must(err)
		got, err := s.m.Recreate(s.ctx, Selection{"all", "*"})
		s.must(err)
		if len(got) < 60 {
			t.Error(len(got))
		}
		s.wantQueue("Q", "kept")
		channel, err := s.m.Object(engine.Ref{Kind: objects.Channel, Name: "TO.B"})
		if err != nil || !channel.Damaged {
			t.Error(channel, err)
		}
		if one, err := s.m.Recreate(s.ctx, Selection{"channel", "TO.B"}); err != nil || one[0].Outcome != NotRecoverable {
			t.Error(one, err)
		}
		s.end()
	}
}

// If the data is restored from a backup and the current linear log is kept, the start
// rolls forward to the latest state.
func TestDataRestoredLogsKept(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.define("GONE")
	s.end()
	backupRestart, _ := s.watermarks() // the oldest extent that the backup needs
	backup := t.TempDir()
	copyTree(t, filepath.Join(s.root, s.m.DataDir()), filepath.Join(backup, "data"))
	for round := range 3 {
		s.start()
		for range 30 {
			s.put("Q", payload(10_000))
		}
		s.define("NEW" + string(rune('A'+round)))
		s.put("NEW"+string(rune('A'+round)), "new")
		if round == 1 {
			s.must(s.m.DeleteObject(s.ctx, queueRef("GONE"), true))
		}
		s.must(s.m.Checkpoint(s.ctx))
		s.end()
	}
	restoreTree(t, filepath.Join(backup, "data"), filepath.Join(s.root, s.m.DataDir()))
	s.reopen()
	done := s.start()
	if extent, _ := s.m.logOwner.log.Extent(done.From.LSN); extent != backupRestart {
		t.Errorf("replay began in %s, want %s", extent, backupRestart)
	}
	if depth, err := s.m.Depth("Q"); err != nil || depth != 91 {
		t.Error(depth, err)
	}
	for _, name := range []string{"NEWA", "NEWB", "NEWC"} {
		s.wantQueue(name, "new")
	}
	if _, err := s.m.Object(queueRef("GONE")); !errors.Is(err, engine.ErrNoObject) {
		t.Error(err)
	}
	s.end()

	// The start fails without the oldest extent that the backup needs.
	restoreTree(t, filepath.Join(backup, "data"), filepath.Join(s.root, s.m.DataDir()))
	s.must(os.Remove(s.extentPath(backupRestart)))
	s.reopen()
	_, err := s.m.Start(s.ctx)
	s.wantMessageID(err, "AMQ7017")
}

// The start fails if the data is newer than the log, or if it is older and a circular log
// has overwritten the records it needs.
func TestDataAndLogAgeMismatch(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		s.end()
		backup := t.TempDir()
		copyTree(t, filepath.Join(s.root, s.m.DataDir()), filepath.Join(backup, "data"))
		copyTree(t, filepath.Join(s.root, s.m.LogDir()), filepath.Join(backup, "log"))
		s.start()
		for range 300 {
			s.put("Q", payload(10_000))
		}
		s.end()
		newer := t.TempDir()
		copyTree(t, filepath.Join(s.root, s.m.LogDir()), filepath.Join(newer, "log"))
		restoreTree(t, filepath.Join(backup, "log"), filepath.Join(s.root, s.m.LogDir()))
		s.reopen()
		_, err := s.m.Start(s.ctx)
		s.wantMessageID(err, "AMQ7017")
		if kind == extents.Circular {
			restoreTree(t, filepath.Join(newer, "log"), filepath.Join(s.root, s.m.LogDir()))
			restoreTree(t, filepath.Join(backup, "data"), filepath.Join(s.root, s.m.DataDir()))
			s.reopen()
			_, err = s.m.Start(s.ctx)
			s.wantMessageID(err, "AMQ7017")
		}
		// Data and log from the same backup start.
		restoreTree(t, filepath.Join(backup, "log"), filepath.Join(s.root, s.m.LogDir()))
		restoreTree(t, filepath.Join(backup, "data"), filepath.Join(s.root, s.m.DataDir()))
		s.reopen()
		s.start()
		s.wantQueue("Q", "kept")
	}
}
