package service

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect/replay"
	"github.com/mqhk/mqhk/agent/run"
)

// An agent reads a transcript for each run. If the file has gone, the connection fails.
func TestTranscriptIsReopened(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("orders.mqt", ">>> CLOCK 2999-01-01T00:00:00Z\n>>> QMGR ORDERS ibmi\n")
	write("site.hcl", `queue_manager "ORDERS" {
  platform = "ibmi"
  connection "transcript" {
    path    = "orders.mqt"
    max_age = "1h"
  }
}`)
	s := &Service{ConfigPath: dir, Log: slog.New(slog.DiscardHandler)}
	config, err := s.LoadConfig()
	if err != nil {
		t.Fatal(err)
	}
	targets, err := s.resolveTargets(t.Context(), config, Source{reopenTranscripts: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	checkConnection := func(want error) {
		t.Helper()
		if _, err := targets.only(targets.list[0], run.AgentState{}).dialers()["ORDERS"].Reader(t.Context()); !errors.Is(err, want) {
			t.Errorf("error %v, want %v", err, want)
		}
	}
	checkConnection(nil)
	write("orders.mqt", ">>> QMGR ORDERS ibmi\n")
	checkConnection(replay.ErrStale)
	if err := os.Remove(filepath.Join(dir, "orders.mqt")); err != nil {
		t.Fatal(err)
	}
	checkConnection(fs.ErrNotExist)
}
