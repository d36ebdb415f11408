package simulator

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Killing "sim advance" loses no message that was committed before. For z/OS, see
// TestKilledGroupLosesNoMessage.
func TestKilledAdvanceLosesNoMessage(t *testing.T) {
	testrun.Integration(t)
	for platform, c := range map[string]struct{ flags, restart []string }{
		"ibmi":           {[]string{"--threshold", "128KiB"}, []string{"cl", "QM1", "STRMQM MQMNAME(QM1)"}},
		"multiplatforms": {[]string{"--pages", "64"}, []string{"control", "--", "strmqm", "QM1"}},
	} {
		t.Run(platform, func(t *testing.T) {
			estate := simDir(filepath.Join(t.TempDir(), "estate"))
			estate.run(t, append([]string{"init", "QM1", "--platform", platform, "--no-sync"}, c.flags...)...)
			estate.run(t, "workload", "QM1", "office")
			kept := func() string { // the number of messages and their checksum
				return regexp.MustCompile(unusedQueue + ` .*`).FindString(estate.run(t, "messages", "QM1"))
			}
			for n := range testrun.Pick(2, 20) {
				estate.commitMessage(t, "QM1")
				want := kept()
				killAdvance(t, estate)
				estate.run(t, c.restart...) // fails if the queue manager is still running
				if got := kept(); want == "" || withoutPadding(got) != withoutPadding(want) {
					t.Fatalf("kill %d: got %q, want %q", n, got, want)
				}
			}
		})
	}
}

func withoutPadding(row string) string { return regexp.MustCompile(` +`).ReplaceAllString(row, " ") }

// killAdvance starts "sim advance" and kills it once it has written several segments.
func killAdvance(t *testing.T, estate simDir) {
	t.Helper()
	size := func() (total int64) {
		_ = filepath.WalkDir(string(estate), func(path string, _ fs.DirEntry, _ error) error {
			if info, err := os.Stat(path); err == nil { // files come and go
				total += info.Size()
			}
			return nil
		})
		return total
	}
	limit := size() + 1<<20
	cmd := exec.Command(os.Args[0], "sim", "--estate", string(estate), "advance", "2000h")
	cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
	testrun.Start(t, cmd)
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }() // Wait reports the kill
	testrun.Until(t, "the log has grown", func() bool { return size() >= limit })
}
