package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// runSizeLog runs "mqhk size log", checks its exit status and returns its output.
func runSizeLog(t *testing.T, wantStatus int, args ...string) (out, stderr string) {
	t.Helper()
	var outBuf, errBuf bytes.Buffer
	if code := execute(append([]string{"size", "log"}, args...), &outBuf, &errBuf); code != wantStatus {
		t.Fatalf("mqhk size log %s: exit status %d, want %d: %s", strings.Join(args, " "), code, wantStatus, &errBuf)
	}
	return outBuf.String(), errBuf.String()
}

// "mqhk size log --format json" reports the recommended log settings and the calculation,
// for the current release and for an old one. The expected values come from the worked
// examples of package sizing.
func TestSizeLogJSON(t *testing.T) {
	out, _ := runSizeLog(t, 0, "--puts", "10", "--length", "2KiB", "--longest", "1m", "--format", "json")
	var r sizeResult
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	if r.Schema != "mqhk.size/v1" || r.LogType != "circular" || r.LogFilePages != 4096 || r.LogPrimaryFiles != 3 || r.LogSecondaryFiles != 2 ||
		r.PeakBytesPerSecond != 45_590 || r.RestartSpanBytes != 25_580_940 || r.CheckpointSeconds != 500 || r.Files != 5 || r.FileSystemBytes != 5*4098*4096 {
		t.Errorf("unexpected result: %+v", r)
	}
	if len(r.Steps) < 8 || r.Steps[0].Numbers != "750 + 2048" {
		t.Errorf("unexpected calculation steps: %+v", r.Steps)
	}
	out, _ = runSizeLog(t, 0, "--puts", "10", "--length", "2KiB", "--longest", "1m", "--release", "5.3", "--format", "json")
	if err := json.Unmarshal([]byte(out), &r); err != nil || r.LogFilePages != 1024 || r.LogPrimaryFiles != 8 || r.LogSecondaryFiles != 4 {
		t.Errorf("release 5.3: %v, result %+v", err, r)
	}
}

// Invalid or incomplete input is rejected. In particular, no size can be calculated
// without the longest unit of work or, for a linear log, the image interval.
func TestSizeLogRejectsInvalidInput(t *testing.T) {
	validArgsPlus := func(more ...string) []string { return append([]string{"--puts", "1", "--longest", "1m"}, more...) }
	for wantStatus, commands := range map[int][][]string{
		cliutil.ExitUsage: {
			// A required flag is missing or cannot be parsed.
			{}, {"--longest", "1m"}, {"--puts", "1"}, {"--puts", "1", "--longest", "soon"},
			// A value is invalid, or the flags do not fit the log type.
			validArgsPlus("--puts", "-1"), validArgsPlus("--length", "2"), validArgsPlus("--type", "replicated"), validArgsPlus("--type", "linear"),
			validArgsPlus("--type", "linear", "--depth", "5", "--keep", "1h"), validArgsPlus("--depth", "5"), validArgsPlus("--burst", "0.5"), validArgsPlus("--format", "script"),
		},
		// No log is large enough for this workload.
		cliutil.ExitFailed: {{"--puts", "1000", "--longest", "1000h"}},
	} {
		for _, args := range commands {
			if _, stderr := runSizeLog(t, wantStatus, args...); !strings.HasPrefix(stderr, "mqhk: ") {
				t.Errorf("args %v: stderr is %q, want an error message", args, stderr)
			}
		}
	}
}

// The text output has the qm.ini stanza, the crtmqm options, the disk space and the source
// of each formula.
func TestSizeLogText(t *testing.T) {
	out, _ := runSizeLog(t, 0, "--puts", "50", "--length", "2KiB", "--longest", "5m", "--burst", "3",
		"--type", "linear", "--depth", "10000", "--images", "1h", "--keep", "2h")
	for _, want := range []string{
		"Log:\n   LogPrimaryFiles=5\n   LogSecondaryFiles=3\n   LogFilePages=16384\n   LogType=LINEAR\n",
		"crtmqm options: -ll -lf 16384 -lp 5 -ls 3\n",
		"2.6 GiB for 43 files",
		"  a put: 2798 bytes\n      put + length\n    = 750 + 2048\n    source: IBM's table",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output does not contain %q:\n%s", want, out)
		}
	}
}
