package sim

import (
	"context"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// CommandResult is the output and exit code of a control command.
type Ended /*rename:Ended:CommandResult*/ struct {
	Out /*rename:Out:Stdout*/, Err/*rename:Err:Stderr*/ []byte
	Code/*rename:Code:ExitCode*/ int
}

// commandRunner is implemented by platforms that have control commands.
type commandRunner interface {
	run(ctx context.Context, argv []string, stdin []byte) Ended
	// dataRoot returns the real path of the directory that holds mqs.ini.
	dataRoot() string
	// diskSpace returns the size and free bytes of the file system, if it is limited.
	diskSpace() (size, free int64, limited bool)
}

// Host is a system that has control commands. Its methods are not safe for concurrent use
// unless stated otherwise.
type Site /*rename:Site:Host*/ struct {
	estate *Estate
	system *system
	runner commandRunner
}

// HostOf returns the system of a queue manager. It succeeds even if the queue manager's
// files are unreadable; control commands then report the problem.
func (e *Estate) Site /*rename:Site:HostOf*/ (queueManager string) (Site, error) {
	s, _, err := e.find(queueManager)
	if unreadable, ok := e.findUnreadable(queueManager); ok {
		s, err = unreadable.system, nil
	}
	if err != nil {
		return Site{}, err
	}
	runner, ok := s.platform.(commandRunner)
	if !ok {
		return Site{}, fmt.Errorf("%w: %s runs on %s, which has no control commands", ErrUsage, queueManager, e.platformOf(s))
	}
	return Site{e, s, runner}, nil
}

// HostByName returns the named system, which must have control commands. If name is
// empty, the estate must have exactly one such system.
func (e *Estate) SiteNamed /*rename:SiteNamed:HostByName*/ (name string) (Site, error) {
	var found []Site
	var names []string
	for _, s := range e.systems {
		if runner, ok := s.platform.(commandRunner); ok && (name == "" || s.name == name) {
			found, names = append(found, Site{e, s, runner}), append(names, s.name)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Site{}, fmt.Errorf("%w: specify one of the systems %s", ErrUsage, strings.Join(names, ", "))
	case name != "":
		return Site{}, fmt.Errorf("%w: the estate has no system %q with control commands", ErrUsage, name)
	default:
		return Site{}, fmt.Errorf("%w: the estate has no system with control commands", ErrUsage)
	}
}

// HostForCommand returns the system of the queue manager that a control command names or,
// failing that, the only system with control commands.
func (e *Estate) SiteOf /*rename:SiteOf:HostForCommand*/ (argv []string) (Site, error) {
	name := queueManagerArg(argv)
	if host, err := e.Site(name); err == nil {
		return host, nil
	}
	host, err := e.SiteNamed("")
	if err != nil && name != "" {
		return Site{}, fmt.Errorf("no system has queue manager %s: %w", name, err)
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
	case "strmqm", "endmqm", "dltmqm", "dspmqinf", "runmqsc":
		if strings.HasPrefix(last, "-") {
			return ""
		}
		return last
	}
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
func (s Site) Control(ctx context.Context, argv []string, stdin []byte) (Ended, error) {
	result := s.runner.run(ctx, argv, stdin)
	return result, s.estate.finishCommand(ctx)
}

// Display runs a display command (see [IsDisplayCommand]) and returns [ErrUsage] for any
// other. It takes no simulated time and works on a read-only estate.
func (s Site) Display(ctx context.Context, argv []string, stdin []byte) (Ended, error) {
	if !Shows(argv, stdin) {
		return Ended{}, fmt.Errorf("%w: %s is not a display command", ErrUsage, strings.Join(argv, " "))
	}
	return s.runner.run(ctx, argv, stdin), nil
}

// Run calls [Host.Display] for a display command and [Host.Control] otherwise.
func (s Site) Run(ctx context.Context, argv []string, stdin []byte) (Ended, error) {
	if Shows(argv, stdin) {
		return s.Display(ctx, argv, stdin)
	}
	return s.Control(ctx, argv, stdin)
}

// ControlCommands returns the names of the simulated control commands.
func ControlCommands() []string {
	return []string{
		"crtmqm", "strmqm", "endmqm", "dltmqm", "dspmq", "dspmqinf", "dspmqver", "dspmqfls", "dspmqtrn", "rsvmqtrn",
		"rcdmqimg", "rcrmqobj", "migmqlog", "dmpmqlog", "dmpmqcfg", "runmqsc",
	}
}

// Name returns the name of the system.
func (s Site) Name() string { return s.system.name }

// DataRoot returns the real path of the directory that holds mqs.ini.
func (s Site) DataRoot() string { return s.runner.dataRoot() }

// Now returns the system's local time. It is safe for concurrent use.
func (s Site) Now() time.Time { return s.system.clock.Now() }

// DiskSpace returns the size and free bytes of the system's file system, if it is
// limited. It is safe for concurrent use.
func (s Site) Room /*rename:Room:DiskSpace*/ () (size, free int64, limited bool) {
	return s.runner.diskSpace()
}

// Control calls [Host.Control] on the system of a queue manager.
func (e *Estate) Control(ctx context.Context, queueManager string, argv []string, stdin []byte) (Ended, error) {
	host, err := e.Site(queueManager)
	if err != nil {
		return Ended{}, err
	}
	return host.Control(ctx, argv, stdin)
}

// IsDisplayCommand reports whether a control command is read-only, so that [Host.Display]
// accepts it: dspmq and similar commands, or runmqsc with only DISPLAY commands. It
// returns false for input that cannot be parsed.
func Shows /*rename:Shows:IsDisplayCommand*/ (argv []string, stdin []byte) bool {
	if len(argv) == 0 {
		return false
	}
	name := strings.ToLower(path.Base(argv[0]))
	if name != "runmqsc" {
		class, _, err := classify.Classify(mq.CTL, name)
		return err == nil && class == classify.Display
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
