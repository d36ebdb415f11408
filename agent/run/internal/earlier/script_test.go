package earlier

import (
	"encoding/json"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
)

const recordOfScript = `{
  "schema": "` + record.Schema + `",
  "run": {"id": "1", "mode": "plan", "started": "2026-01-05T06:00:00Z", "finished": "2026-01-05T06:00:01Z"},
  "targets": [{
    "name": "QM1", "policy": "own", "task": "clear", "plugin": "script", "observed": "2026-01-05T06:00:00Z",
    "script": "check", "script_sha256": "aaaa"
  }]
}`

func TestScriptIsKnownByItsHash(t *testing.T) {
	var old record.Record
	if err := json.Unmarshal([]byte(recordOfScript), &old); err != nil {
		t.Fatal(err)
	}
	l, err := ledger.Open(t.Context(), t.TempDir()+"/state", ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := l.BeginRun(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	if err := l.FinishRun(t.Context(), old); err != nil {
		t.Fatal(err)
	}

	runs := &Runs{Ledger: l}
	for hash, want := range map[string]bool{"aaaa": false, "bbbb": true} {
		task := record.Target{Name: "QM1", Policy: "own", Task: "clear", ScriptSHA256: hash}
		if isNew, err := runs.IsNewScript(t.Context(), task); err != nil || isNew != want {
			t.Errorf("hash %s: got %v and the error %v, want %v", hash, isNew, err, want)
		}
	}
}
