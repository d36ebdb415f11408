package script

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plugindir"
	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/script/internal/shim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	maxStdout = 256 << 10
	maxStderr = 500 // the last bytes

	// deadlineMargin leaves the time to return the results of other members before the host gives up.
	deadlineMargin = 2 * time.Second
)

// result is a run of the script that has ended with an exit code of Nagios.
type result struct {
	code   int
	stdout string
	isCut  bool   // stdout lacks the end of the output
	stderr string // its end, on one line
	hint   string // set if stderr suggests that the sandbox has denied something
	missed string // what it could not do, if its standard error shows that; see findMissed
}

var (
	// otherProgram matches the complaint of a shell that could not start MQ's own program.
	otherProgram = lazyregexp.New(`(?i)\b(runmqsc|dspmq)(\.exe)?'?: (permission denied|(command )?not found|no such file|cannot (execute|ask))|(?m:^(su|sudo): )`)
	// missingFile matches a complaint about a file that does not exist.
	missingFile = lazyregexp.New(`(?im)^.*(no such file|cannot open).*$`)
	// deniedLine matches a complaint about something that the sandbox denies.
	deniedLine = lazyregexp.New(`(?im)^.*(permission denied|operation not permitted).*$`)
	// crashLine matches what Python prints before it exits with 1, and a shell before it exits with 2.
	crashLine = lazyregexp.New(`(?m)^(Traceback \(most recent call last\)|SyntaxError: |IndentationError: |\S+: (line )?\d+: [Ss]yntax error)`)
)

// findMissed looks for the complaints after which a script usually goes on, and finds nothing wrong.
// For example, it cannot write the reply of runmqsc to /tmp/reply, and then finds no full queue there.
func findMissed(stderr []byte, isConfined bool) string {
	if otherProgram.Match(stderr) {
		return "it could not start runmqsc or dspmq; call them without su and without a directory, and keep PATH"
	}
	if crashLine.Match(stderr) {
		return "it has crashed"
	}
	if line := deniedLine.Find(stderr); line != nil && isConfined {
		return fmt.Sprintf("it has printed %q; %s", printable(string(line)), sandbox.Hint)
	}
	for _, line := range missingFile.FindAllString(string(stderr), -1) {
		if !strings.Contains(line, "dspmqver") && !strings.Contains(line, "setmqenv") { // a check works without them
			return fmt.Sprintf("it has printed %q; its working directory is an empty one, so name files by their full path", printable(line))
		}
	}
	return ""
}

// diagnosis returns what to append to the message about a run that went wrong.
func (r result) diagnosis() string {
	if r.stderr == "" {
		return ""
	}
	return "; standard error: " + r.stderr + r.hint
}

// doubt returns why the result cannot be relied on, or "".
func (r result) doubt() string {
	if r.isCut {
		return "its output was cut after " + humanize.Bytes(maxStdout)
	}
	return r.missed
}

// runScript runs the script once, while s answers its queries. An error is a failed task.
func runScript(ctx context.Context, request sdk.Request, s *session) (result, error) {
	program := request.Program
	source, err := readUnchanged(program)
	if err != nil {
		return result{}, err
	}
	box, err := sandbox.New((*sandbox.Policy)(program.Sandbox))
	if err != nil {
		return result{}, err
	}
	defer box.Close()
	if err := installShim(box.BinDir()); err != nil {
		return result{}, fmt.Errorf("preparing its runmqsc: %w", err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", box.Channel())
	if err != nil {
		return result{}, fmt.Errorf("preparing its runmqsc: %w", err)
	}
	ctx, cancel := withTimeout(ctx, request.Config.Duration("timeout"))
	defer cancel()

	var stdout, complaints head
	var stderr tail
	args := request.Config.Strings(sdk.SettingCommand)[1:]
	cmd := exec.CommandContext(ctx, program.Path, args...)
	cmd.Stdout = &stdout
	cmd.Stderr = io.MultiWriter(&stderr, &complaints)
	cmd.Env = append(procgroup.Environ(nil),
		"PATH="+box.BinDir()+string(os.PathListSeparator)+cmp.Or(os.Getenv("PATH"), "/usr/bin:/bin"), "MQHK_QUEUE_MANAGER="+s.manager, shim.EnvChannel+"="+box.Channel())
	stop := s.serve(ctx, listener)
	err = box.Start(cmd)
	if err == nil {
		err = box.Wait()
	}
	stop()

	r := result{stdout: string(stdout.data), isCut: stdout.isCut, stderr: printable(string(stderr))}
	r.missed = findMissed(complaints.data, program.Sandbox != nil)
	if program.Sandbox != nil && sandbox.SuggestsDenial(r.stderr) {
		r.hint = "; " + sandbox.Hint
	}
	exit, hasExited := errors.AsType[*sandbox.ExitError](err)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return result{}, fmt.Errorf("%w%s", context.Cause(ctx), r.diagnosis())
	case !hasExited:
		return result{}, explainStart(err, source)
	case exit.Code < exitOK || exit.Code > exitUnknown:
		return result{}, fmt.Errorf("%w, but a script must exit with 0 to 3%s", err, r.diagnosis())
	default:
		r.code = exit.Code
	}
	hasProposals := len(parseOutput(r.stdout).proposals) > 0
	isReliedOn := r.code == exitOK || hasProposals // any other result already calls a person
	if isReliedOn && r.missed == "" {
		r.missed = findUnreached(program.Path, source, args, r.stderr, s)
	}
	if _, err := readUnchanged(program); err != nil {
		return result{}, err
	}
	if hasProposals {
		return r, checkDirectory(program)
	}
	return r, nil
}

// checkDirectory makes sure that the proposals come from the files that the agent has hashed.
func checkDirectory(program sdk.Program) error {
	if program.DirectorySHA256 == "" {
		return nil
	}
	hash, _, err := plugindir.Hash(filepath.Dir(program.Path))
	if err == nil && hash != program.DirectorySHA256 {
		return errors.New("a file in the plugins directory has changed during this run; if a script writes there, let it use another directory")
	}
	return err
}

// explainStart adds the usual cause to the misleading errors of exec.
func explainStart(err error, source []byte) error {
	text := err.Error() // from a sandbox, it is only text
	if strings.Contains(text, "no such file") || strings.Contains(text, "exec format error") {
		first, _, _ := bytes.Cut(source, []byte("\n"))
		return fmt.Errorf("%w; its first line is %.80q, but must name an interpreter, as in #!/bin/sh, and must not end with a carriage return", err, first)
	}
	return err
}

func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < timeout+deadlineMargin {
		margin := min(deadlineMargin, time.Until(deadline)/10)
		return context.WithDeadlineCause(ctx, deadline.Add(-margin), errors.New(`timed out; to give it longer, raise "timeout" in the plugins block`))
	}
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf(`timed out after %s; to give it longer, set "timeout" in the task's config`, timeout))
}

// readUnchanged returns the start of the script. It makes sure that the report has the hash of the
// file that runs. A shell reads its script as it goes, so this is also checked after the run.
func readUnchanged(program sdk.Program) ([]byte, error) {
	file, err := os.Open(program.Path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hash := sha256.New()
	var start head
	if _, err := io.Copy(io.MultiWriter(hash, &start), file); err != nil {
		return nil, err
	}
	if hex.EncodeToString(hash.Sum(nil)) != program.SHA256 {
		return nil, errors.New("the file has changed during this run; run the task again")
	}
	return start.data, nil
}

func installShim(dir string) error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	for _, name := range shim.Programs {
		path := filepath.Join(dir, name)
		if runtime.GOOS == "windows" {
			err = copyFile(executable, path+".exe") // a symbolic link needs a privilege, and a hard link to a running program cannot be removed
		} else {
			err = os.Symlink(executable, path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	copied, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(copied, source)
	return errors.Join(err, copied.Close())
}

// head keeps the first maxStdout bytes.
type head struct {
	data  []byte
	isCut bool
}

func (h *head) Write(p []byte) (int, error) {
	room := maxStdout - len(h.data)
	h.isCut = h.isCut || len(p) > room
	h.data = append(h.data, p[:min(len(p), room)]...)
	return len(p), nil
}

// tail keeps the last maxStderr bytes.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = slices.Delete(*t, 0, max(0, len(*t)-maxStderr))
	return len(p), nil
}
