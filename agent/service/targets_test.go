package service

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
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
	sess, err := s.NewAgentSession(t.Context(), Selection{})
	if err != nil {
		t.Fatal(err)
	}
	checkConnection := func(want error) {
		t.Helper()
		if _, err := sess.gate(connect.Plan, sess.state).Reader(t.Context(), sess.Targets()[0]); !errors.Is(err, want) {
			t.Errorf("error %v, want %v", err, want)
		}
	}
	checkConnection(nil)
	write("orders.mqt", ">>> QMGR ORDERS ibmi\n")
	checkConnection(connect.ErrStaleTranscript)
	if err := os.Remove(filepath.Join(dir, "orders.mqt")); err != nil {
		t.Fatal(err)
	}
	checkConnection(fs.ErrNotExist)
}
