package service

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

// By default a directory store compresses its copies and a save file store does not.
func TestStoreCompressionDefaults(t *testing.T) {
	tests := []struct {
		settings   string
		compressed bool
	}{
		{`kind = "directory"`, true},
		{"kind = \"directory\"\n  compress = false", false},
		{"kind = \"savf\"\n  library = \"MQVAULT\"", false},
		{"kind = \"savf\"\n  library = \"MQVAULT\"\n  compress = true", true},
	}
	for _, test := range tests {
		dir := t.TempDir()
		source := "store \"vault\" {\n  path = \"vault\"\n  " + test.settings + "\n  same_filesystem = true\n}\n"
		file := filepath.Join(dir, "site.hcl")
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := policies.Load(policies.Checks{Stores: storeSchemas()}, file)
		if err != nil {
			t.Fatal(err)
		}
		stores, err := newStores(config, false /* noRateLimit */)
		if err != nil {
			t.Fatal(err)
		}
		segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: "S0000100.LOG"}, State: recovery.Online}
		if _, err := stores["vault"].Put(t.Context(), segment, store.Metadata{First: "100", Last: "100"}, strings.NewReader("log")); err != nil {
			t.Fatal(err)
		}
		files, err := filepath.Glob(filepath.Join(dir, "vault", "*.qm", "*.zst"))
		if err != nil || (len(files) == 1) != test.compressed {
			t.Errorf("%s: compressed files %v, error %v; want compression = %v", test.settings, files, err, test.compressed)
		}
	}
}
