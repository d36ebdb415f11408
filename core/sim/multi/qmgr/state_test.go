package qmgr

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// Any content of the state file, sim.json, that parseState accepts has the current format
// version, and is marked as suspended (see Manager.Suspend) only if its state is Running.
func FuzzState(f *testing.F) {
	f.Add([]byte(`{"Format":1,"State":"Running","Suspended":true,"Owner":{"User":1,"Known":true},"Applications":{"3":"APP"}}`))
	f.Add([]byte(`{"Format":1,"State":"Ended normally"}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		state, err := parseState(content)
		if err == nil && (state.Format != stateFormat || state.Suspended && state.State != Running) {
			t.Errorf("unexpected state: %+v", state)
		}
	})
}

func TestParseStateInvalid(t *testing.T) {
	for _, content := range []string{"", "{", `{"Format":2,"State":"Running"}`, `{"Format":1,"State":"Dancing"}`, `{"Format":1,"State":"Ended normally","Suspended":true}`} {
		if state, err := parseState([]byte(content)); err == nil {
			t.Errorf("parseState(%q) = %+v, want an error", content, state)
		}
	}
}

// A queue manager whose files were copied to another directory can be opened and started
// there, once the paths in its qm.ini have been corrected.
func TestMovedQueueManager(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.end()
	newRoot := t.TempDir()
	copyTree(t, filepath.Join(fx.root, "var"), filepath.Join(newRoot, "var"))
	site := siteAt(newRoot, fx.clock, "")
	_, err := Open(site, "QM1", fx.manager.DataDir())
	if err == nil {
		t.Error("Open succeeded although qm.ini names the old location")
	}
	ini := filepath.Join(newRoot, fx.manager.path(configFile))
	content, err := os.ReadFile(ini)
	fx.must(err)
	fx.must(os.WriteFile(ini, bytes.ReplaceAll(content, []byte(fx.root), []byte(newRoot)), 0o600))
	m, err := Open(site, "QM1", fx.manager.DataDir())
	fx.must(err)
	fx.must(os.Rename(fx.root, fx.root+".old"))
	defer func() { fx.must(os.Rename(fx.root+".old", fx.root)) }()
	_, err = m.Start(fx.ctx)
	fx.must(err)
	if got, want := m.LogPath(), newRoot+"/var/mqm/log/QM1/active/"; got != want {
		t.Errorf("LogPath = %s, want %s", got, want)
	}
	fx.must(m.End(fx.ctx, EndOptions{Immediate: true}))
}

// If the simulator's state file, sim.json, is missing, the queue manager starts as it does
// after a crash.
func TestStateFileLost(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.end()
	fx.must(os.Remove(fx.dataPath(stateFile)))
	fx.reopen()
	if fx.manager.State() != EndedUnexpectedly {
		t.Errorf("state = %v, want an unexpected end", fx.manager.State())
	}
	fx.start()
	fx.wantQueue("Q", "kept")
	if fx.manager.Status().Started.IsZero() || fx.manager.Status().Started.Before(fx.clock.read().Add(-time.Minute)) {
		t.Errorf("start time = %v, want the time of the last start", fx.manager.Status().Started)
	}
}
