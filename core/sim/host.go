package sim

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/multisim"
)

// CommandResult is the output and exit code of a command.
type CommandResult = multisim.Result

// Host is a simulated system that can run control commands: a Multiplatforms system. Its
// methods are not safe for concurrent use unless stated otherwise.
type Host struct {
	estate *Estate
	system *system
	runner multiBackend
}

// HostOf returns the system of a queue manager. It succeeds even if the queue manager's
// files are unreadable; control commands then report the problem.
func (e *Estate) HostOf(queueManager string) (Host, error) {
	s, _, err := e.find(queueManager)
	if unreadable, ok := e.findUnreadable(queueManager); ok {
		s = unreadable.system
		err = nil
	}
	if err != nil {
		return Host{}, err
	}
	runner, ok := s.backend.(multiBackend)
	if !ok {
		return Host{}, fmt.Errorf("%w: %s runs on %s, which has no control commands", ErrUsage, queueManager, e.platformOf(s).DisplayName())
	}
	return Host{e, s, runner}, nil
}

// HostByName returns the named system, which must have control commands. If name is
// empty, the estate must have exactly one such system.
func (e *Estate) HostByName(name string) (Host, error) {
	var found []Host
	var names []string
	for _, s := range e.systems {
		if runner, ok := s.backend.(multiBackend); ok && (name == "" || s.name == name) {
			found = append(found, Host{e, s, runner})
			names = append(names, s.name)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Host{}, fmt.Errorf("%w: specify one of the systems %s", ErrUsage, strings.Join(names, ", "))
	case name != "":
		return Host{}, fmt.Errorf("%w: the estate has no system %q with control commands", ErrUsage, name)
	default:
		return Host{}, fmt.Errorf("%w: the estate has no system with control commands", ErrUsage)
	}
}

// HostForCommand returns the system of the queue manager that a control command names or,
// failing that, the only system with control commands.
func (e *Estate) HostForCommand(argv []string) (Host, error) {
	name := queueManagerArg(argv)
	if host, err := e.HostOf(name); err == nil {
		return host, nil
	}
	host, err := e.HostByName("")
	if err != nil && name != "" {
		return Host{}, fmt.Errorf("no system has queue manager %s: %w", name, err)
	}
	return host, err
}

// queueManagerArg returns the queue manager that a control command names with -m or as
// its last operand, or "".
func queueManagerArg(argv []string) string {
	if len(argv) < 2 {
		return ""
	}
	last := argv[len(argv)-1]
	switch path.Base(argv[0]) {
	case "strmqm", "endmqm", "dltmqm", "dspmqinf", "runmqsc", "amqsput", "amqsget", "amqsbcg":
		if strings.HasPrefix(last, "-") {
			return ""
		}
		return last
	}
	// Other commands name it as -mQM1 or -m QM1. Here arg is argv[i+1].
	for i, arg := range argv[1:] {
		if value, ok := strings.CutPrefix(arg, "-m"); ok && value != "" {
			return value
		} else if ok && i+2 < len(argv) {
			return argv[i+2]
		}
	}
	return ""
}

// Control runs a control command such as runmqsc or rcdmqimg. It takes two seconds of
// simulated time. A non-zero exit code is not an error. After an error, the outcome of
// the command is unknown.
func (h Host) Control(ctx context.Context, argv []string, stdin []byte) (CommandResult, error) {
	result := h.runner.Run(argv, stdin)
	return result, h.estate.finishCommand(ctx)
}

// Display runs a display command (see [IsDisplayCommand]) and returns [ErrUsage] for any
// other. It takes no simulated time and works on a read-only estate.
func (h Host) Display(_ context.Context, argv []string, stdin []byte) (CommandResult, error) {
	if !IsDisplayCommand(argv, stdin) {
		return CommandResult{}, fmt.Errorf("%w: %s is not a display command", ErrUsage, strings.Join(argv, " "))
	}
	return h.runner.Run(argv, stdin), nil
}

// Run calls [Host.Display] for a display command and [Host.Control] otherwise.
func (h Host) Run(ctx context.Context, argv []string, stdin []byte) (CommandResult, error) {
	if IsDisplayCommand(argv, stdin) {
		return h.Display(ctx, argv, stdin)
	}
	return h.Control(ctx, argv, stdin)
}

// Name returns the name of the system.
func (h Host) Name() string { return h.system.name }

// DataRoot returns the directory that holds mqs.ini, as a path on the real machine.
func (h Host) DataRoot() string { return h.runner.DataRoot() }

// Now returns the system's local time. It is safe for concurrent use.
func (h Host) Now() time.Time { return h.system.clock.Now() }

// DiskSpace returns the size and free bytes of the system's file system, if it is
// limited. It is safe for concurrent use.
func (h Host) DiskSpace() (size, free int64, limited bool) {
	return h.runner.DiskSpace()
}

// Control calls [Host.Control] on the system of a queue manager.
func (e *Estate) Control(ctx context.Context, queueManager string, argv []string, stdin []byte) (CommandResult, error) {
	host, err := e.HostOf(queueManager)
	if err != nil {
		return CommandResult{}, err
	}
	return host.Control(ctx, argv, stdin)
}

// IsDisplayCommand reports whether a control command is read-only, so that [Host.Display]
// accepts it: dspmq and similar commands, or runmqsc with only DISPLAY commands. It
// returns false for input that cannot be parsed.
func IsDisplayCommand(argv []string, stdin []byte) bool {
	if len(argv) == 0 {
		return false
	}
	name := strings.ToLower(path.Base(argv[0]))
	if name != "runmqsc" {
		class, _, err := classify.Classify(mq.CTL, name)
		return err == nil && class == classify.Display
	}
	if slices.Contains(argv, "-u") {
		_, stdin, _ = bytes.Cut(stdin, []byte("\n")) // the password
	}
	for statement, err := range mqsc.Script(stdin) {
		if err != nil {
			return false
		}
		class, _, err := classify.Classify(mq.MQSC, statement.String())
		if err != nil || class != classify.Display {
			return false
		}
	}
	return true
}
