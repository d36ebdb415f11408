package multisim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Result is the output and exit code of a control command.
type Result struct {
	Stdout, Stderr []byte
	ExitCode       int
	// TemporaryQueue names the queue that amqsget has created. The caller deletes it when the
	// program has finished waiting.
	TemporaryQueue string
}

// Exit codes of the control commands. Most are unconfirmed.
const (
	exitRunning            = 5
	exitExists             = 8
	exitNoManager          = 16
	exitLogNotAvailable    = 23
	exitNotRecoverable     = 28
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
	exitSampleUsage        = 99
	exitBadLogLocation     = 100
	exitBadLogSize         = 115
	exitNotAuthorized      = 119
	exitCommandNotFound    = 127 // as in a shell
	exitNothingProcessed   = 128
	exitResourceProblem    = 131
	exitObjectDamaged      = 132
	exitTemporaryObject    = 135
)

// command describes a control command.
type command struct {
	// usage is the syntax, from which the flags are parsed too. A flag that is followed by
	// a word other than a flag takes a value.
	usage     string
	operands  [2]int // least and most
	usageCode int
	run       func(*call) error
}

func commands() map[string]command {
	none, optional, one, two := [2]int{0, 0}, [2]int{0, 1}, [2]int{1, 1}, [2]int{2, 2}
	return map[string]command{
		"crtmqm":   {"[-z] [-q] [-c Text] [-u DeadQ] [-lc | -ll | -lla | -lln] [-lf Pages] [-lp Files] [-ls Files] [-ld LogPath] [-md DataPath] QMgrName", one, exitBadParameter, crtmqm},
		"strmqm":   {"[-z] [-ns] [QMgrName]", optional, exitBadParameter, strmqm},
		"endmqm":   {"[-z] [-c | -w | -i | -p] QMgrName", one, exitBadParameter, endmqm},
		"dltmqm":   {"[-z] QMgrName", one, exitBadParameter, dltmqm},
		"dspmq":    {"[-m QMgrName] [-o all|default|installation|standby|status] [-s] [-x] [-a] [-n]", none, exitBadArguments, dspmq},
		"dspmqinf": {"[-o stanza|command] [-s QueueManager] QMgrName", one, exitBadParameter, dspmqinf},
		"dspmqver": {"[-b] [-f Fields]", none, exitBadArguments, dspmqver},
		"dspmqfls": {"[-m QMgrName] [-t ObjType] GenericObjName", one, exitBadArguments, dspmqfls},
		"dspmqtrn": {"[-a] [-e] [-i] [-m QMgrName]", none, exitBadArguments, dspmqtrn},
		"rsvmqtrn": {"-m QMgrName [-a | -b Transaction | -c Transaction]", none, exitBadArguments, rsvmqtrn},
		"rcdmqimg": {"[-m QMgrName] [-z] [-l] -t ObjectType [GenericObjName]", optional, exitBadArguments, rcdmqimg},
		"rcrmqobj": {"[-m QMgrName] [-z] -t ObjectType [GenericObjName]", optional, exitBadArguments, rcrmqobj},
		"dmpmqlog": {"[-b | -s StartLSN | -n ExtentNumber] [-e EndLSN] [-f LogFilePath] [-m QMgrName]", none, exitBadArguments, dmpmqlog},
		"dmpmqcfg": {"[-m QMgrName] [-n Name] [-t Type] [-x all|object|authrec] [-o mqsc|1line|setmqaut] [-a] [-z] [-u UserID]", none, exitBadArguments, dmpmqcfg},
		"runmqsc":  {"[-e] [-u UserID] [QMgrName]", optional, mqscsim.ExitNotRun, runmqsc},
		"amqsput":  {"QName QMgrName", two, exitSampleUsage, amqsput},
		"amqsget":  {"QName QMgrName", two, exitSampleUsage, amqsget},
		"amqsbcg":  {"QName QMgrName", two, exitSampleUsage, amqsbcg},
	}
}

// Commands returns the names of the simulated control commands.
func Commands() []string { return slices.Sorted(maps.Keys(commands())) }

// call is one run of a control command.
type call struct {
	*Host
	argv           []string
	flags          map[string]string // the value is empty if the flag takes none
	operand        string
	stdin          []byte
	stdout, stderr bytes.Buffer
	temporaryQueue string // see [Result]
}

// failure ends a control command with an exit code and a text for standard error. A command
// that has printed its own results returns just the code, which may be 0.
type failure struct {
	code int
	text string
}

func (f *failure) Error() string { return f.text }

// usageError is printed with the syntax of the command.
type usageError string

func (e usageError) Error() string { return string(e) }

func usagef(format string, args ...any) error { return usageError(fmt.Sprintf(format, args...)) }

func (h *Host) fail(code int, m message) error { return &failure{code, h.format(m)} }

// failBecause is like fail, with the cause on a second line.
func (h *Host) failBecause(code int, m message, cause error) error {
	return &failure{code, fmt.Sprintf("%s\n   %v", h.format(m), cause)}
}

// Run runs a control command. argv holds its name, optionally with a directory, and its
// arguments.
func (h *Host) Run(argv []string, stdin []byte) Result {
	if len(argv) == 0 {
		return Result{Stderr: []byte("no command\n"), ExitCode: exitCommandNotFound}
	}
	name := path.Base(strings.ReplaceAll(argv[0], `\`, "/"))
	cmd, ok := commands()[name]
	if !ok {
		text := fmt.Sprintf("%s: command not found; the simulator has %s\n", name, strings.Join(Commands(), ", "))
		return Result{Stderr: []byte(text), ExitCode: exitCommandNotFound}
	}
	h.quota.Recount()
	c := &call{Host: h, argv: argv, stdin: stdin, flags: map[string]string{}}
	err := c.parse(cmd, argv[1:])
	if err == nil {
		err = cmd.run(c)
	}
	f := &failure{}
	switch {
	case err == nil, errors.As(err, &f):
	case errors.As(err, new(usageError)):
		f = &failure{cmd.usageCode, fmt.Sprintf("%v\nUsage: %s %s", err, name, cmd.usage)}
	case errors.Is(err, fsys.ErrReadOnly), errors.Is(err, errAccess):
		f = &failure{exitNotAuthorized, err.Error() + "\n" + h.format(msg("AMQ7077"))}
	case isFull(err):
		f = &failure{exitNoStorage, h.format(msg("AMQ7083"))}
	default:
		f = &failure{exitUnexpected, h.format(msg("AMQ6119", err.Error()))}
	}
	c.printError(f.text)
	reply := variant.Reply{
		Language: mq.CTL,
		Request:  name + " " + strings.Join(argv[1:], " "),
		Body:     c.stdout.String(),
		Stderr:   c.stderr.String(),
		ExitCode: f.code,
	}
	if name == "runmqsc" {
		reply.Language = mq.MQSC
		reply.Request = string(c.stdin)
	}
	reply = h.variants.Rewrite(reply)
	return Result{[]byte(reply.Body), []byte(reply.Stderr), reply.ExitCode, c.temporaryQueue}
}

// parse splits the arguments into flags and operands. A value is the next argument or, for
// a flag of one letter, may be attached: -mQM1.
func (c *call) parse(cmd command, args []string) error {
	var operands []string
	for i := 0; i < len(args); i++ {
		flag, isFlag := strings.CutPrefix(args[i], "-")
		if !isFlag || flag == "" {
			operands = append(operands, args[i])
			continue
		}
		known, takesValue := cmd.flag(flag)
		_, attached := cmd.flag(flag[:1])
		switch {
		case known && !takesValue:
			c.flags[flag] = ""
		case known && i+1 == len(args):
			return usagef("-%s requires a value", flag)
		case known:
			i++
			c.flags[flag] = args[i]
		case attached:
			c.flags[flag[:1]] = flag[1:]
		default:
			return usagef("flag -%s is unknown or is not simulated", flag)
		}
	}
	if len(operands) < cmd.operands[0] {
		return usagef("a name is missing")
	}
	if len(operands) > cmd.operands[1] {
		return usagef("unexpected argument %s; put a name with * in quotes", operands[cmd.operands[1]])
	}
	c.operand = strings.Join(operands, "")
	return nil
}

// flag looks up a flag in the syntax of a command.
func (cmd command) flag(name string) (known, takesValue bool) {
	if strings.Contains(cmd.usage, "-"+name+"]") || strings.Contains(cmd.usage, "-"+name+" |") {
		return true, false
	}
	known = strings.Contains(cmd.usage, "-"+name+" ")
	return known, known
}

func (c *call) has(flag string) bool {
	_, ok := c.flags[flag]
	return ok
}

// oneOf returns the flag that was given of several that exclude each other, or "".
func (c *call) oneOf(flags ...string) (string, error) {
	given := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return !c.has(flag) })
	if len(given) > 1 {
		return "", usagef("specify only one of -%s", strings.Join(flags, ", -"))
	}
	return strings.Join(given, ""), nil
}

// choice returns the value of a flag, which must be one of the given values. The first is
// the default.
func (c *call) choice(flag string, values ...string) (string, error) {
	if !c.has(flag) {
		return values[0], nil
	}
	if value := strings.ToLower(c.flags[flag]); slices.Contains(values, value) {
		return value, nil
	}
	return "", usagef("-%s %s is invalid or is not simulated; use %s", flag, c.flags[flag], strings.Join(values, ", "))
}

func (c *call) printf(format string, args ...any) { fmt.Fprintf(&c.stdout, format+"\n", args...) }

// print prints messages without their IDs, as control commands do on success.
func (c *call) print(messages ...message) {
	for _, m := range messages {
		c.printf("%s", c.text(m))
	}
}

// printError writes a line to standard error, unless -z suppresses it.
func (c *call) printError(text string) {
	if text != "" && !c.has("z") {
		fmt.Fprintln(&c.stderr, text)
	}
}

// find returns the named queue manager, or the default one if name is empty. It returns
// notFound if there is no such queue manager.
func (c *call) find(name string, notFound error) (*Manager, error) {
	if name == "" {
		name = c.defaultManager()
	}
	if name == "" {
		return nil, c.fail(exitNameError, msg("AMQ7069"))
	}
	m := c.lookup(name)
	switch {
	case m == nil:
		return nil, notFound
	case m.unreadable != nil:
		return nil, c.failBecause(exitUnexpected, msg("AMQ7018", c.abs(m.dataDir)), m.unreadable)
	}
	return m, nil
}

// named returns the queue manager that the operand names.
func (c *call) named() (*Manager, error) {
	return c.find(c.operand, c.fail(exitNoManager, msg("AMQ8118")))
}

// flagged returns the queue manager that -m names.
func (c *call) flagged() (*Manager, error) {
	return c.find(c.flags["m"], c.fail(exitNameError, msg("AMQ7048")))
}

// running is like flagged, for a queue manager that must be running.
func (c *call) running() (*Manager, error) {
	m, err := c.flagged()
	if err == nil && !m.Running() {
		return nil, c.fail(exitNotAvailable, msg("AMQ8146"))
	}
	return m, err
}
