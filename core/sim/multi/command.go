package multi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Result is the output and exit code of a control command.
type Result struct {
	Out, Err []byte // standard output and standard error
	Code     int
}

// Exit codes of the control commands. The codes of crtmqm, strmqm, endmqm and dltmqm have
// not been verified against a real IBM MQ installation.
const (
	exitOK                 = 0
	exitRunning            = 5
	exitExists             = 8
	exitNoManager          = 16
	exitLogNotAvailable    = 23
	exitNotRecoverable     = 28
	exitUnresolved         = 32 // transactions stay in doubt
	exitDirNotRemoved      = 33
	exitBadArguments       = 36
	exitBadParameter       = 39
	exitNotAvailable       = 40
	exitStopping           = 49
	exitNoMediaImage       = 66
	exitNoMediaRecovery    = 68
	exitNoStorage          = 69
	exitUnexpected         = 71
	exitNameError          = 72
	exitUnknownTransaction = 85
	exitBadLogLocation     = 100
	exitBadDefault         = 111
	exitBadLogSize         = 115
	exitNotAuthorized      = 119
	exitCommandNotFound    = 127 // as in a shell
	exitNothingProcessed   = 128
	exitResourceProblem    = 131
	exitObjectDamaged      = 132
	exitTemporaryObject    = 135
	exitObjectInUse        = 136
)

// invocation is one run of a control command.
type invocation struct {
	*Host
	command
	ctx                context.Context
	flags              flags
	operands           []string
	stdin              []byte
	stdout             bytes.Buffer
	stderr             bytes.Buffer
	unsuppressedStderr bytes.Buffer // more text for standard error, which the -z flag does not suppress
}

// command describes the syntax and implementation of a control command.
type command struct {
	usage string
	// supported lists the implemented flags, without the dash. A trailing = means that
	// the flag takes a value: "m=" stands for -m NAME.
	supported []string
	// usageCode is the exit code for invalid arguments.
	usageCode int
	run       func(*invocation) int
	// ignored lists flags that are accepted but have no effect, because clients,
	// authorities and services are not simulated.
	ignored []string
	// unsupported lists flags of the real command that are rejected as not simulated.
	unsupported []string
}

func (c *command) flagNames() []string { return slices.Concat(c.supported, c.ignored, c.unsupported) }

// firstUnsupported returns the first unsupported flag in parsed, or "".
func (c *command) firstUnsupported(parsed flags) string {
	for _, name := range c.unsupported {
		if name = strings.TrimSuffix(name, "="); parsed.has(name) {
			return name
		}
	}
	return ""
}

// commands returns all control commands by name.
func commands() map[string]command {
	all := map[string]command{}
	for _, group := range []map[string]command{lifecycleCommands, displayCommands, transactionCommands, mediaCommands, mqscCommands, dumpLogCommands, migrateCommands} {
		maps.Copy(all, group)
	}
	return all
}

// IgnoredFlags returns the flags that are accepted but have no effect, sorted, in the form
// "strmqm -ns".
func IgnoredFlags() []string {
	var all []string
	for name, c := range commands() {
		for _, flag := range c.ignored {
			all = append(all, name+" -"+strings.TrimSuffix(flag, "="))
		}
	}
	slices.Sort(all)
	return all
}

// Run runs a control command, which is one of IBM MQ's command-line programs, such as
// crtmqm or strmqm. argv holds the command name, optionally with a directory, and the
// arguments after shell expansion.
func (h *Host) Run(ctx context.Context, argv []string, stdin []byte) Result {
	if len(argv) == 0 {
		return Result{Err: []byte("no command\n"), Code: exitCommandNotFound}
	}
	name := path.Base(strings.ReplaceAll(argv[0], `\`, "/"))
	cmd, ok := commands()[name]
	if !ok {
		return Result{Err: fmt.Appendf(nil, "%s: command not found\n", name), Code: exitCommandNotFound}
	}
	inv := &invocation{Host: h, command: cmd, ctx: ctx, stdin: stdin}
	var code int
	parsed, operands, err := parseArguments(argv[1:], cmd.flagNames())
	inv.flags, inv.operands = parsed, operands
	switch unsupported := cmd.firstUnsupported(parsed); {
	case err != nil:
		code = inv.usageError("%v", err)
	case unsupported != "":
		code = inv.usageError("-%s is not simulated", unsupported)
	default:
		code = cmd.run(inv)
	}
	if inv.flags.has("z") { // -z suppresses error messages
		inv.stderr.Reset()
	}
	return Result{Out: inv.stdout.Bytes(), Err: append(inv.stderr.Bytes(), inv.unsuppressedStderr.Bytes()...), Code: code}
}

// usageError prints a message and the usage text, and returns the exit code.
func (inv *invocation) usageError(format string, args ...any) int {
	fmt.Fprintf(&inv.stderr, format+"\nUsage: %s\n", append(args, inv.usage)...)
	return inv.usageCode
}

// fail prints an AMQ message to standard error and returns code.
func (inv *invocation) fail(code int, id string, inserts amqerr.Inserts) int {
	fmt.Fprintln(&inv.stderr, amqerr.Format(inv.level, id, inserts))
	return code
}

// printMessage prints an AMQ message to standard output without its ID, as control
// commands do on success.
func (inv *invocation) printMessage(id string, inserts amqerr.Inserts) {
	fmt.Fprintln(&inv.stdout, amqerr.FormatWithoutID(inv.level, id, inserts))
}

func (inv *invocation) printLine(format string, args ...any) {
	fmt.Fprintf(&inv.stdout, format+"\n", args...)
}

func (inv *invocation) product() string { return inv.level.Product() }

// reportError prints an error that has no command-specific message and returns the exit
// code.
func (inv *invocation) reportError(err error) int {
	if code, known := inv.reportCommonError(err); known {
		return code
	}
	var mqErr *qmgr.Error
	if errors.As(err, &mqErr) && amqerr.Known(mqErr.ID) {
		fmt.Fprintln(&inv.stderr, amqerr.Format(inv.level, mqErr.ID, mqErr.Inserts))
		return exitUnexpected
	}
	fmt.Fprintln(&inv.stderr, amqerr.Format(inv.level, "AMQ6119", amqerr.Inserts{C1: err.Error()}))
	return exitUnexpected
}

// reportCommonError reports err if it is one of the errors that all commands report in
// the same way. For any other error it prints nothing and returns false.
func (inv *invocation) reportCommonError(err error) (code int, known bool) {
	switch {
	case errors.Is(err, qmgr.ErrNotRunning):
		return inv.fail(exitNotAvailable, "AMQ8146", amqerr.Inserts{}), true
	case errors.Is(err, qmgr.ErrRunning):
		return inv.fail(exitRunning, "AMQ7005", amqerr.Inserts{}), true
	case errors.Is(err, qmgr.ErrAccess):
		fmt.Fprintln(&inv.stderr, err) // names the file
		return inv.fail(exitNotAuthorized, "AMQ7077", amqerr.Inserts{}), true
	case errors.Is(err, fsys.ErrReadOnly):
		fmt.Fprintln(&inv.stderr, err)
		return inv.fail(exitNotAuthorized, "AMQ7077", amqerr.Inserts{}), true
	case isDiskOrLogFull(err):
		return inv.fail(exitNoStorage, "AMQ7083", amqerr.Inserts{}), true
	}
	return 0, false
}

// queueManager returns the named queue manager, or the default queue manager if name is
// empty. If the queue manager does not exist, it prints the message notFoundID and
// returns nil and notFoundCode.
func (inv *invocation) queueManager(name, notFoundID string, notFoundCode int) (*qmgr.Manager, int) {
	if name == "" {
		ini, err := inv.readIni()
		if err != nil {
			fmt.Fprintln(&inv.stderr, err)
			return nil, exitUnexpected
		}
		if name = ini.defaultManager(); name == "" {
			return nil, inv.fail(exitNameError, "AMQ7069", amqerr.Inserts{})
		}
	}
	if m := inv.Manager(name); m != nil {
		return m, exitOK
	}
	if unreadable := inv.findUnreadable(name); unreadable != nil {
		return nil, inv.reportUnreadable(unreadable)
	}
	return nil, inv.fail(notFoundCode, notFoundID, amqerr.Inserts{C1: name})
}

// optionalOperand returns the operand, if any. It returns false if there are several.
func (inv *invocation) optionalOperand() (string, bool) {
	switch len(inv.operands) {
	case 0:
		return "", true
	case 1:
		return inv.operands[0], true
	}
	return "", false
}

// runningManager returns the queue manager named by -m if it is running, or else nil and
// an exit code.
func (inv *invocation) runningManager() (*qmgr.Manager, int) {
	manager, code := inv.queueManager(inv.flags.value("m"), "AMQ7048", exitNameError)
	if manager == nil {
		return nil, code
	}
	if manager.State() != qmgr.Running {
		return nil, inv.fail(exitNotAvailable, "AMQ8146", amqerr.Inserts{C1: manager.Name()})
	}
	return manager, exitOK
}

// isDiskOrLogFull reports whether err means that the disk or the log is full.
func isDiskOrLogFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, extents.ErrFull)
}
