package local

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/fsys"
)

// As in df, blocks reserved for root are neither used nor free. This file system is 52%
// full according to df, but 82% of its blocks are unavailable.
func TestSpaceExcludesReservedBlocks(t *testing.T) {
	const want = "size 97793294336\nfree 47235854336\n"
	if got := string(connect.FormatSpace(fsys.UsableSpace(4096, 66053021, 53709896, 11532191))); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	bin := t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "stat"), []byte("#!/bin/sh\ncase $3 in '%S %b %f %a') echo '4096 66053021 53709896 11532191';; *) exit 1; esac\n"), 0o700))
	s := newFixture(t, defaultManager(), "env", "PATH="+bin+":"+os.Getenv("PATH"))
	if got, err := s.files.Space(t.Context(), s.log); err != nil || string(got) != want {
		t.Errorf("in a container: %q, %v, want %q", got, err, want)
	}
}
