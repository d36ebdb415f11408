package local

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The direct and the shell implementation agree, also where the shell begins a new batch.
func TestZeroed(t *testing.T) {
	dir, zeros := t.TempDir(), strings.Repeat("\x00", mq.ZeroedBytes)
	files := map[string]string{"R0000001.LOG": zeros, "other": zeros}
	for i := range 503 {
		files[mq.ExtentName(i)] = "header" + zeros
	}
	for i, content := range map[int]string{0: zeros + "data", 1: "", 2: zeros[1:] + "\n", 500: zeros, 501: zeros, 502: "\x00"} {
		files[mq.ExtentName(i)] = content
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	prefixes := [][]string{nil, {"env"}}
	for _, kind := range testrun.Pick(nil, []string{hosttools.AIX, hosttools.BusyBox, hosttools.POSIX}) {
		prefixes = append(prefixes, []string{"env", "PATH=" + hosttools.Dir(t, kind)})
	}
	for _, prefix := range prefixes {
		got, err := filesThrough(t, prefix).Zeroed(t.Context(), dir, nil)
		if want := "S0000000.LOG\nS0000500.LOG\nS0000501.LOG\nS0000502.LOG\n"; string(got) != want || err != nil {
			t.Errorf("prefix %q: got %q, %v; want %q", prefix, got, err, want)
		}
	}
}
