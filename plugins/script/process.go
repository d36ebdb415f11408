package script

import (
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

	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/script/internal/shim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	maxStdout = 256 << 10
	maxStderr = 500

	// deadlineMargin leaves the time to return the results of other members before the host gives up.
	deadlineMargin = 2 * time.Second
)

// result is a run of the script that has ended with an exit code of Nagios.
type result struct {
	code   int
	stdout string
	isCut  bool   // stdout lacks the end of the output
	stderr string // an excerpt on one line, with any hint; "" only if the script has written nothing there
}

// diagnosis returns what to append to the message about a run that went wrong.
func (r result) diagnosis() string {
	if r.stderr == "" {
		return ""
	}
	return "; standard error: " + r.stderr
}

// runScript runs the script once, while s answers its queries. An error is a failed task.
func runScript(ctx context.Context, request sdk.Request, s *session) (result, error) {
	program := request.Program
	if err := checkUnchanged(program); err != nil {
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

	var stdout head
	var stderr excerpt
	args := request.Config.Strings(sdk.SettingCommand)[1:]
	cmd := exec.CommandContext(ctx, program.Path, args...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.Env = environment(box, s.manager)
	stop := s.serve(ctx, listener)
	err = box.Start(cmd)
	if err == nil {
		err = box.Wait()
	}
	stop()

	r := result{stdout: string(stdout.data), isCut: stdout.isCut, stderr: stderr.String()}
	if program.Sandbox != nil && sandbox.SuggestsDenial(r.stderr) {
		r.stderr += "; " + sandbox.Hint
	}
	exit, hasExited := errors.AsType[*sandbox.ExitError](err)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return result{}, fmt.Errorf("%w%s", context.Cause(ctx), r.diagnosis())
	case !hasExited:
		return result{}, explainStart(err)
	case exit.Code < exitOK || exit.Code > exitUnknown:
		return result{}, fmt.Errorf("%w, but a script must exit with 0 to 3%s", err, r.diagnosis())
	default:
		r.code = exit.Code
	}
	if err := checkUnchanged(program); err != nil {
		return result{}, err
	}
	return r, nil
}

// environment returns the variables of a script. It leaves out mqhk's locale: if that is not
// installed, as often after a login through SSH, Bash and Perl complain on standard error.
func environment(box *sandbox.Box, manager string) []string {
	env := slices.DeleteFunc(procgroup.Environ(nil), func(variable string) bool {
		return strings.HasPrefix(variable, "LANG=") || strings.HasPrefix(variable, "LC_")
	})
	path := box.BinDir() + string(os.PathListSeparator) + cmp.Or(os.Getenv("PATH"), "/usr/bin:/bin")
	return append(env, "PATH="+path, "MQHK_QUEUE_MANAGER="+manager, shim.EnvChannel+"="+box.Channel())
}

// explainStart adds the usual cause to the misleading errors of exec.
func explainStart(err error) error {
	text := err.Error() // from a sandbox, it is only text
	if strings.Contains(text, "no such file") || strings.Contains(text, "exec format error") {
		return fmt.Errorf("%w; its first line must name an installed interpreter, as in #!/bin/sh, and must not end with a carriage return", err)
	}
	return err
}

func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < timeout+deadlineMargin {
		margin := min(deadlineMargin, time.Until(deadline)/10)
		return context.WithDeadlineCause(ctx, deadline.Add(-margin), errors.New(`timed out; to give it longer, raise "timeout" in the plugins block`))
	}
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf(`timed out after %s, which is the "timeout" in the task's config`, timeout))
}

// checkUnchanged makes sure that the report has the hash of the file that runs. A shell reads its
// script as it goes, so this is also checked after the run.
func checkUnchanged(program sdk.Program) error {
	file, err := os.Open(program.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != program.SHA256 {
		return errors.New("the file has changed during this run; run the task again")
	}
	return nil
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

// excerpt keeps maxStderr bytes, half from the start and half from the end. The first complaint of
// a shell has the cause, but Python prints the cause last.
type excerpt struct {
	data  []byte
	isCut bool
}

func (e *excerpt) Write(p []byte) (int, error) {
	e.data = append(e.data, p...)
	if len(e.data) > maxStderr {
		e.data = slices.Delete(e.data, maxStderr/2, len(e.data)-maxStderr/2)
		e.isCut = true
	}
	return len(p), nil
}

// String returns the excerpt on one line. It is empty only if nothing was written.
func (e *excerpt) String() string {
	text := string(e.data)
	if text == "" {
		return ""
	}
	if e.isCut {
		text = text[:maxStderr/2] + " ... " + text[maxStderr/2:]
	}
	return cmp.Or(printable(text), "(only white space)")
}
