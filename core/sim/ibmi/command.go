package ibmi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// This file parses and runs CL commands. A command runs in a job (an IBM i process) and
// reports its outcome by sending messages to that job. An "escape message" is the IBM i
// equivalent of an exception: it ends the command with an error. Message IDs such as
// CPF0006 are defined in package msgtable.

// command defines a command of CL, the control language of IBM i. The definitions are in
// commands_*.go.
type command struct {
	name string
	// maxPositional is the number of leading params that may be given without a keyword.
	// If it is 1, "STRMQM TEST" means "STRMQM MQMNAME(TEST)".
	maxPositional int
	params        []parameter
	run           func(ctx context.Context, c *call) error
}

// call is one invocation of a command.
type call struct {
	machine *Machine
	sys     *os400.System
	job     *os400.Job
	args    arguments
	result  *Result
}

// send sends a message from package msgtable to the job.
func (c *call) send(kind MessageKind, id string, args ...any) {
	template := msgtable.Lookup(id)
	c.result.Messages = append(c.result.Messages, JobMessage{ID: id, Text: template.Fill(args...), Kind: kind})
}

// complete sends a completion message.
func (c *call) complete(id string, args ...any) { c.send(Completion, id, args...) }

// forward copies m, a message from a message queue, to the job.
func (c *call) forward(kind MessageKind, m os400.Message) {
	c.result.Messages = append(c.result.Messages, JobMessage{ID: m.ID, Text: m.Text, Kind: kind})
}

// sendDiagnostic sends the escape message e to the job as a diagnostic message, so that
// it does not end the command.
func (c *call) sendDiagnostic(e *os400.Error) {
	c.result.Messages = append(c.result.Messages, JobMessage{ID: e.ID, Text: e.Text, Kind: Diagnostic})
}

// commandLibraries are the libraries that may precede a command name, as in QSYS/DSPLIB.
// *LIBL means the job's library list, which is also the default.
var commandLibraries = map[string]bool{"": true, "QSYS": true, "QMQM": true, "*LIBL": true}

// Run runs one CL command in job. The command CHGJOB modifies job.
//
// Run returns an *os400.Error if the command fails with an escape message, and an
// *os400.WaitError if the job waits for an operator's reply; in both cases the Result
// holds the messages and output so far. Any other error is a failure of the simulator.
//
// As on a real system, a failed command may have partial effects: a DLTJRNRCV for several
// receivers does not restore the receivers that it has already deleted.
func (m *Machine) Run(ctx context.Context, job *os400.Job, text string) (Result, error) {
	result, err := m.RunUnsynced(ctx, job, text)
	if syncErr := m.sys.Sync(); syncErr != nil && err == nil {
		err = syncErr
	}
	return result, err
}

// RunUnsynced is like Run, but does not sync the disk afterwards, which makes batches of
// commands faster. Deletions by DLTJRNRCV are durable, and their storage is freed, only
// after [os400.System.Sync] succeeds. Any other command is durable at once, and makes
// earlier deletions durable too.
func (m *Machine) RunUnsynced(ctx context.Context, job *os400.Job, text string) (Result, error) {
	var result Result
	c := &call{machine: m, sys: m.sys, job: job, result: &result}
	cmd, err := c.parse(text)
	if err != nil {
		return result, err
	}
	err = c.authorizeCommand(cmd)
	if err == nil {
		err = cmd.run(ctx, c)
	}
	if err != nil {
		var escaped *os400.Error
		var waiting *os400.WaitError
		switch {
		case errors.As(err, &waiting):
			return result, waiting
		case errors.As(err, &escaped):
			return result, escaped
		default:
			return result, fmt.Errorf("running %s: %w", cmd.name, err)
		}
	}
	return result, nil
}

// parse looks up the command and parses its parameters into c.args. Errors are sent as
// diagnostic messages, followed by escape message CPF0006. In IBM i messages, *N stands
// for a name that is not available.
func (c *call) parse(text string) (*command, error) {
	parsed, err := cl.Parse(text)
	if err != nil {
		c.send(Diagnostic, "CPD0020", err)
		return nil, os400.Escape("CPF0006", os400.ID{}, "*N")
	}
	cmd, known := findCommand(parsed.Name)
	if !known || !commandLibraries[parsed.Library] {
		library := parsed.Library
		if library == "" {
			library = "*LIBL"
		}
		c.send(Diagnostic, "CPD0030", parsed.Name, library)
		return nil, os400.Escape("CPF0006", os400.ID{}, parsed.Name)
	}
	args, errs := cmd.parseArgs(parsed)
	for _, paramErr := range errs {
		if !paramErr.silent {
			c.send(Diagnostic, paramErr.id, paramErr.args...)
		}
	}
	if len(errs) > 0 {
		return nil, os400.Escape("CPF0006", os400.ID{}, cmd.name)
	}
	c.args = args
	return cmd, nil
}

// commandTable caches the result of buildCommandTable.
var commandTable struct {
	once sync.Once
	all  []command
}

// commands returns all commands, sorted by name.
func commands() []command {
	commandTable.once.Do(func() { commandTable.all = buildCommandTable() })
	return commandTable.all
}

func buildCommandTable() []command {
	all := slices.Concat(managerCommands(), mediaCommands(), transactionCommands(), queueCommands(), remoteCommands(),
		journalCommands(), receiverCommands(), saveCommands(), messageCommands(), jobCommands(), systemCommands(),
		profileCommands(), authorityCommands())
	slices.SortFunc(all, func(a, b command) int { return strings.Compare(a.name, b.name) })
	return all
}

// Commands returns the names of the supported CL commands, sorted.
func Commands() []string {
	var names []string
	for _, c := range commands() {
		names = append(names, c.name)
	}
	return names
}

func findCommand(name string) (*command, bool) {
	all := commands()
	i, found := slices.BinarySearchFunc(all, name, func(c command, name string) int { return strings.Compare(c.name, name) })
	if !found {
		return nil, false
	}
	return &all[i], true
}

// maxMQNameLength is the length limit of the names of queue managers and MQ objects.
const maxMQNameLength = 48

// Parameters shared by many commands.
var (
	// MQMNAME is a queue manager name, or *DFT for the default queue manager.
	managerParam = parameter{keyword: "MQMNAME", kind: kindText, maxLength: maxMQNameLength, specials: []string{"*DFT"}, defaultValue: "*DFT"}
	// A batch job has no screen, so OUTPUT(*) prints too.
	outputParam = parameter{keyword: "OUTPUT", kind: kindSpecial, specials: []string{"*", "*PRINT"}, defaultValue: "*"}
	textParam   = parameter{keyword: "TEXT", kind: kindAny}
)

// required returns p as a required parameter.
func required(p parameter) parameter {
	p.required, p.defaultValue = true, ""
	return p
}

// choiceParam returns a parameter that takes one of values; the first is the default.
func choiceParam(keyword string, values ...string) parameter {
	return parameter{keyword: keyword, kind: kindSpecial, specials: values, defaultValue: values[0]}
}

// ignoredParams returns parameters that accept any value and have no effect.
func ignoredParams(keywords ...string) []parameter {
	var all []parameter
	for _, keyword := range keywords {
		all = append(all, parameter{keyword: keyword, kind: kindAny})
	}
	return all
}

// MessageKind is the type of a JobMessage.
type MessageKind string

// The kinds of message a command sends, other than escape messages.
const (
	Completion MessageKind = "completion" // the command succeeded
	Diagnostic MessageKind = "diagnostic" // explains a failure
	Info       MessageKind = "info"       // additional information
)

// JobMessage is a message that a command sent to its job.
type JobMessage struct {
	ID   string // such as CPC2191
	Text string
	Kind MessageKind
}

// String formats the message as "ID: text", like the utility "system" that runs CL
// commands from an IBM i Unix shell (PASE).
func (m JobMessage) String() string { return m.ID + ": " + m.Text }

// Result holds the messages, in order, and the printed output of a command, even if it
// failed.
type Result struct {
	Messages []JobMessage
	Output   string // newline-terminated lines from OUTPUT(*PRINT)
}

// String returns the messages followed by the output.
func (r Result) String() string {
	var b strings.Builder
	for _, msg := range r.Messages {
		b.WriteString(msg.String() + "\n")
	}
	b.WriteString(r.Output)
	return b.String()
}

// newCommandError returns the error with which a command fails: the escape message with
// the given ID. It is for errors of CL or MQ, and substitutes only args into the message
// text. Errors of the operating system use [os400.Escape] instead, which also substitutes
// the object's name and library.
func newCommandError(id string, object os400.ID, args ...any) *os400.Error {
	return &os400.Error{ID: id, Text: msgtable.Lookup(id).Fill(args...), Object: object}
}

// mqErrors maps queue manager errors to the IDs of escape messages. The message text
// contains the name of the queue manager if namesManager is set, and otherwise the name
// of the affected MQ object.
var mqErrors = []struct {
	err          error
	id           string
	namesManager bool
}{
	{err: qmgr.ErrNotRunning, id: "AMQ8146", namesManager: true},
	{err: qmgr.ErrRunning, id: "AMQ8010", namesManager: true},
	{err: qmgr.ErrExists, id: "AMQ8110", namesManager: true},
	{err: qmgr.ErrName, id: "AMQ7048", namesManager: true},
	{err: qmgr.ErrOpenUnits, id: "SIM0009", namesManager: true},
	{err: qmgr.ErrNotInDoubt, id: "SIM0010"},
	{err: engine.ErrStopped, id: "AMQ8146", namesManager: true},
	{err: engine.ErrNoObject, id: "AMQ8147"},
	{err: engine.ErrExists, id: "AMQ8150"},
	{err: engine.ErrInvalidName, id: "AMQ8147"},
	{err: engine.ErrDamaged, id: "AMQ8149"},
	{err: engine.ErrInUse, id: "AMQ8148"},
	{err: engine.ErrNotEmpty, id: "AMQ8143"},
	{err: engine.ErrNotQueue, id: "AMQ8147"},
}

// toCommandError converts a queue manager error to the escape message with which the
// command fails. Escape messages and unknown errors are returned unchanged.
func toCommandError(err error, manager, objectName string) error {
	if errors.As(err, new(*os400.Error)) {
		return err
	}
	for _, row := range mqErrors {
		if !errors.Is(err, row.err) {
			continue
		}
		name := objectName
		if row.namesManager {
			name = manager
		}
		return newCommandError(row.id, os400.ID{Name: name}, name)
	}
	return err
}
