package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// scriptedPrefix returns a shell whose prefix is a script.
func scriptedPrefix(script string, startDelay time.Duration) prefixShell {
	return prefixShell{Transport: New(Settings{Prefix: []string{"sh", "-c", script, "sh"}}), startDelay: startDelay}
}

// change runs a command that leaves a file, copies its input, prints a message and exits with 10.
func change(ctx context.Context, t *testing.T, shell prefixShell) (result connect.ExecResult, hasRun bool, err error) {
	file := filepath.Join(t.TempDir(), "ran")
	result, err = shell.Run(ctx, []string{"sh", "-c", `: >"$0"; cat; printf message >&2; exit 10`, file}, strings.NewReader("in\x00put"))
	_, statErr := os.Stat(file)
	return result, statErr == nil, err
}

// Only the marks count, and neither the exit code of the prefix nor what it prints.
func TestPrefixThatWorks(t *testing.T) {
	testrun.Unix(t)
	for script, want := range map[string]string{
		`exec "$@"`: "in\x00put|message",
		`printf hello; printf hello >&2; "$@"; echo bye; echo bye >&2; exit 125`: "in\x00put|message",
		`set -x; "$@"; exit 0`:            "in\x00put|message",
		`"$@" | dd bs=1 2>/dev/null`:      "in\x00put|message",
		`"$@" | dd obs=64000 2>/dev/null`: "in\x00put|message", // it holds back the start mark
		`"$@" 2>&1`:                       "in\x00putmessage|",
		`"$@" 2>/dev/null`:                "in\x00put|",
	} {
		result, _, err := change(t.Context(), t, scriptedPrefix(script, 10*time.Millisecond))
		if got := fmt.Sprintf("%s|%s", result.Stdout, result.Stderr); got != want || result.ExitCode != 10 || err != nil {
			t.Errorf("%s: output %q, exit code %d, error %v", script, got, result.ExitCode, err)
		}
	}
}

// A change that is reported as not sent has not run, even if the prefix has lost the start mark.
func TestPrefixThatDoesNotStartTheCommand(t *testing.T) {
	testrun.Unix(t)
	for script, want := range map[string]string{
		`echo 'error: Unauthorized' >&2; exit 1`:        `the prefix cannot run commands (exit status 1): "error: Unauthorized"`,
		`echo 'OCI runtime exec failed'; exit 127`:      "OCI runtime exec failed",
		`echo "not allowed to execute '$*' as mqm" >&2`: "as mqm",
		`exit 137`:        "exit status 137",
		`"$@" </dev/null`: "add -i",
		`exec 3<&0; "$@" <&3 >/dev/null 2>&1 & sleep 0.1`: "exit status 0",
	} {
		_, hasRun, err := change(t.Context(), t, scriptedPrefix(script, time.Hour))
		if hasRun || !errors.Is(err, connect.ErrNotSent) || !errors.Is(err, connect.ErrUnreachable) || !errorContains(err, want) {
			t.Errorf("%s: has run: %t, error %v", script, hasRun, err)
		}
	}
}

func TestPrefixThatBreaksDuringTheCommand(t *testing.T) {
	testrun.Linux(t)
	const firstLine = `"$@" | { read -r line; echo "$line"; cat >/dev/null; }; echo closed >&2; `
	for _, script := range []string{
		firstLine + "exit 0", firstLine + "exit 1", firstLine + "exit 125", firstLine + "exit 137", firstLine + "exit 255", firstLine + "kill -9 $$",
		`"$@" >/dev/null; echo closed >&2`,
		`"$@" | head -c -2; echo closed >&2`,                         // in the exit code
		`{ "$@" 2>&1 >&3 | head -c -20 >&2; } 3>&1; echo closed >&2`, // only messages are lost
	} {
		_, hasRun, err := change(t.Context(), t, scriptedPrefix(script, 10*time.Millisecond))
		if !hasRun || connect.Outcome(err) != sdk.Unknown || !errors.Is(err, connect.ErrUnreachable) ||
			!errors.Is(err, connect.ErrStillRunning) || !errorContains(err, "closed") {
			t.Errorf("%s: has run: %t, error %v", script, hasRun, err)
		}
	}
}

func TestStreamThatIsCutHasNoEnd(t *testing.T) {
	testrun.Linux(t)
	stream, err := scriptedPrefix(`"$@" | head -c 100000`, 0).Start(t.Context(), []string{"head", "-c", "200000", "/dev/zero"})
	must(t, err)
	defer stream.Close()
	if _, err := io.Copy(io.Discard, stream); !errors.Is(err, connect.ErrUnreachable) {
		t.Errorf("got %v", err)
	}
}

// The prefix exits while the end of its output still waits for a slow store.
func TestStreamWaitsForItsReader(t *testing.T) {
	testrun.Unix(t)
	testrun.Integration(t)
	stream, err := scriptedPrefix(`exec "$@"`, 0).Start(t.Context(), []string{"head", "-c", "50000", "/dev/zero"})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	time.Sleep(killDelay + killDelay/4)
	if content, err := io.ReadAll(stream); len(content) != 50000 || err != nil {
		t.Errorf("%d bytes, error %v", len(content), err)
	}
}

func TestPrefixThatHangs(t *testing.T) {
	testrun.Unix(t)
	shell := scriptedPrefix(`exec sleep 60`, time.Hour)
	shell.settings.Timeout = 100 * time.Millisecond
	_, _, err := change(t.Context(), t, shell)
	if !errors.Is(err, connect.ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) || !errorContains(err, "did not respond") {
		t.Errorf("with the whole timeout: %v", err)
	}

	// A queue manager that hangs can use up the time of a watch.
	shell.settings.Timeout = time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, _, err := change(ctx, t, shell); errors.Is(err, connect.ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with little time: %v", err)
	}
}

// A missing mqhk.json means that there are no holds.
func TestMissingPrefixIsNoMissingFile(t *testing.T) {
	_, err := filesThrough(t, []string{filepath.Join(t.TempDir(), "kubectl")}).ReadFile(t.Context(), "/mqhk.json")
	if errors.Is(err, fs.ErrNotExist) || !errors.Is(err, connect.ErrUnreachable) || !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("got %v", err)
	}
}

func TestPrefixErrorHasNoPassword(t *testing.T) {
	testrun.Unix(t)
	shell := scriptedPrefix(`cat >&2`, 0)
	shell.settings.Login.Password = "s3cret"
	_, err := shell.Run(t.Context(), []string{"runmqsc"}, connect.SecretInput{Reader: strings.NewReader("s3cret\nend\n")})
	if !errorContains(err, "*** end") {
		t.Errorf("got %v", err)
	}
}

func TestPrefixWithTerminal(t *testing.T) {
	testrun.Integration(t)
	testrun.Linux(t)
	program.Require(t, "script")
	const script = `for word do i=$((i+1)); export "W$i=$word"; line="$line \"\$W$i\""; done; exec script -qc "$line" /dev/null`
	_, hasRun, err := change(t.Context(), t, scriptedPrefix(script, time.Hour))
	if hasRun || !errors.Is(err, connect.ErrNotSent) || !errorContains(err, "remove -t") {
		t.Errorf("has run: %t, error %v", hasRun, err)
	}
}

// What was read ahead is used once. A call that has failed is made again, for its own error.
func TestReadAhead(t *testing.T) {
	testrun.Unix(t)
	dir := t.TempDir()
	a, b, c := filepath.Join(dir, "a"), filepath.Join(dir, "b"), filepath.Join(dir, "c")
	must(t, os.WriteFile(a, []byte("old a"), 0o600))
	must(t, os.WriteFile(c, []byte("old c\n"), 0o600))
	host, err := New(Settings{Prefix: []string{"env"}}).OpenHost(t.Context(), connect.Plan)
	must(t, err)
	host.ReadAhead(t.Context(), func(files connect.FileSystem, _ connect.Executor) {
		for _, path := range []string{a, b, c} {
			_, _ = files.ReadFile(t.Context(), path)
		}
	})
	for _, path := range []string{a, b, c} {
		must(t, os.WriteFile(path, []byte("new"), 0o600))
	}
	var got []string
	for _, path := range []string{a, c, b, a} {
		content, err := host.Files.ReadFile(t.Context(), path)
		must(t, err)
		got = append(got, string(content))
	}
	if strings.Join(got, "|") != "old a|old c\n|new|new" {
		t.Errorf("got %q", got)
	}
}
