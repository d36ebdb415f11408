package qmgr

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// otherUserFile makes a file appear to belong to another user.
type otherUserFile struct{ fs.FileInfo }

func (otherUserFile) Sys() any { return otherUserStat }

// A wrong mode or owner prevents a start, even as root, so a restore must preserve both.
func TestStartChecksPermissions(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.end()
	for _, name := range []string{
		s.dataPath("qm.ini"), s.dataPath("amqalchk.fil"), s.dataPath("queues/Q/q"), s.dataPath("queues/Q"), s.dataPath("ssl"), s.dataPath("."),
		s.extentPath("S0000000.LOG"), filepath.Join(s.root, s.m.LogDir(), extents.ControlName), filepath.Join(s.root, s.m.LogDir(), "active"),
	} {
		info, err := os.Stat(name)
		s.must(err)
		s.must(os.Chmod(name, 0o400))
		_, err = s.m.Start(s.ctx)
		s.must(os.Chmod(name, info.Mode().Perm()))
		if !errors.Is(err, ErrAccess) && !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s.start()
	s.wantQueue("Q", "kept")
	s.end()

	// A restore by root leaves files with another owner.
	stat := s.m.site.Stat
	s.m.site.Stat = func(name string) (fs.FileInfo, error) {
		info, err := stat(name)
		if err == nil && filepath.Base(name) == "S0000000.LOG" {
			return otherUserFile{info}, nil
		}
		return info, err
	}
	_, err := s.m.Start(s.ctx)
	if otherUserStat != nil {
		s.wantError(err, ErrAccess)
	}
	s.m.site.Stat = stat
	s.start()
	s.wantQueue("Q", "kept")
}

// A moved estate belongs to the user who moved it.
func TestMovedEstate(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.end()
	to := t.TempDir()
	copyTree(t, filepath.Join(s.root, "var"), filepath.Join(to, "var"))
	site := siteAt(to, s.clock, "")
	_, err := Open(site, "QM1", s.m.DataDir())
	if err == nil {
		t.Error("Open succeeded although qm.ini names the old location")
	}
	ini := filepath.Join(to, s.m.path(configFile))
	content, err := os.ReadFile(ini)
	s.must(err)
	s.must(os.WriteFile(ini, bytes.ReplaceAll(content, []byte(s.root), []byte(to)), 0o600))
	m, err := Open(site, "QM1", s.m.DataDir())
	s.must(err)
	s.must(os.Rename(s.root, s.root+".old"))
	defer func() { s.must(os.Rename(s.root+".old", s.root)) }()
	_, err = m.Start(s.ctx)
	s.must(err)
	if got, want := m.LogPath(), to+"/var/mqm/log/QM1/active/"; got != want {
		t.Error(got)
	}
	s.must(m.End(s.ctx, EndOptions{Immediate: true}))
}

// Without sim.json the queue manager starts as after a crash.
func TestStateFileLost(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.end()
	s.must(os.Remove(s.dataPath(stateFile)))
	s.reopen()
	if s.m.State() != EndedUnexpectedly {
		t.Error(s.m.State())
	}
	s.start()
	s.wantQueue("Q", "kept")
	if s.m.Status().Started.IsZero() || s.m.Status().Started.Before(s.clock.read().Add(-time.Minute)) {
		t.Error(s.m.Status().Started)
	}
}
