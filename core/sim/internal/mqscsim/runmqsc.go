package mqscsim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Exit codes of runmqsc.
const (
	ExitOK         = 0
	ExitSomeFailed = 10
	ExitNotRun     = 20
)

// ManagerChanged is the reply to ALTER QMGR.
const ManagerChanged = "AMQ8005I: IBM MQ queue manager changed."

// Manager is a queue manager on IBM i or Multiplatforms, as MQSC sees it.
type Manager struct {
	Name, QMID string
	IBMi       bool
	// CommandLevel is the release, such as 932 for 9.3.2. Zero means 940.
	CommandLevel int
	// Now is the current time. All times are shown in its zone.
	Now time.Time
	// Engine is nil if the queue manager is not running. DISPLAY only reads it.
	Engine *engine.Engine
	// SegmentName names an extent or journal receiver, or returns "" for a circular log.
	SegmentName func(number uint64) string
	// Status returns the attributes of DISPLAY QMSTATUS, starting with QMNAME. Those that
	// came after CommandLevel are not shown.
	Status func() Object
	// Commands are the platform's own commands.
	Commands Table[*Manager]

	Variants variant.Set
}

// commands are those that IBM i and Multiplatforms share.
var commands = Table[*Manager]{
	"DISPLAY QMSTATUS": {Run: (*Manager).displayStatus},
	"DISPLAY QSTATUS":  {Run: (*Manager).displayQueueStatus},
	"DISPLAY CONN":     {Run: (*Manager).displayConnections},
	"DISPLAY QMGR":     {Run: managerClass.display},
	"ALTER QMGR":       {Run: managerClass.alter, Keywords: managerClass.keywords("FORCE")},
	"DISPLAY QUEUE":    {Run: queueClass.display},
	"DISPLAY QLOCAL":   {Run: queueClass.display},
	"DEFINE QLOCAL":    {Run: queueClass.define, Keywords: queueClass.keywords("LIKE", "REPLACE")},
	"ALTER QLOCAL":     {Run: queueClass.alter, Keywords: queueClass.keywords("FORCE")},
	"DELETE QLOCAL":    {Run: queueClass.delete, Keywords: []string{"PURGE"}},
	"CLEAR QLOCAL":     {Run: (*Manager).clearQueue},
	"DISPLAY CHANNEL":  {Run: displayNothing},
	"DISPLAY CHSTATUS": {Run: displayNothing},
	"DISPLAY CLUSQMGR": {Run: displayNothing},
	"DISPLAY LISTENER": {Run: displayNothing},
	"DISPLAY LSSTATUS": {Run: displayNothing},
	"DISPLAY QALIAS":   {Run: displayNothing},
	"DISPLAY QCLUSTER": {Run: displayNothing},
	"DISPLAY QMODEL":   {Run: displayNothing},
	"DISPLAY QREMOTE":  {Run: displayNothing},
	"DISPLAY PROCESS":  {Run: processClass.display},
	"DEFINE PROCESS":   {Run: processClass.define, Keywords: processClass.keywords("LIKE", "REPLACE")},
	"ALTER PROCESS":    {Run: processClass.alter, Keywords: processClass.keywords()},
	"DELETE PROCESS":   {Run: processClass.delete},
	"DISPLAY AUTHINFO": {Run: authInfoClass.display},
	"DEFINE AUTHINFO":  {Run: authInfoClass.define, Keywords: authInfoClass.keywords("LIKE", "REPLACE")},
	"ALTER AUTHINFO":   {Run: authInfoClass.alter, Keywords: authInfoClass.keywords()},
	"DELETE AUTHINFO":  {Run: authInfoClass.delete},
	"SET AUTHREC":      {Run: (*Manager).setAuthority, Keywords: []string{"PROFILE", "OBJTYPE", "GROUP", "PRINCIPAL", "AUTHADD", "AUTHRMV"}},
}

func (m *Manager) level() int { return cmp.Or(m.CommandLevel, 940) }

// NoManager returns the output of runmqsc for a queue manager that does not exist. The
// exit code is [ExitNotRun].
func NoManager(name string) string {
	s := session{manager: &Manager{Name: name}}
	s.printBanner()
	s.print("AMQ8118E: IBM MQ queue manager does not exist.")
	return s.out.String()
}

// Run runs a script and returns the output and exit code of runmqsc. echo is false for
// runmqsc -e.
func (m *Manager) Run(script []byte, echo bool) (out string, code int) {
	s := session{manager: m, echo: echo, stopped: m.Engine == nil}
	s.printBanner()
	if s.stopped {
		s.print("AMQ8146E: IBM MQ queue manager not available.", "")
	} else {
		s.run(script)
	}
	s.printCount(s.read, "No MQSC commands read.", "One MQSC command read.", "%d MQSC commands read.")
	s.printCount(s.invalid, "No commands have a syntax error.", "One command has a syntax error.", "%d commands have a syntax error.")
	s.printCount(s.failed, "All valid MQSC commands were processed.",
		"One valid MQSC command could not be processed.", "%d valid MQSC commands could not be processed.")
	switch {
	case s.stopped:
		code = ExitNotRun
	case s.invalid+s.failed > 0:
		code = ExitSomeFailed
	}
	return s.out.String(), code
}

// Query returns the echo of a DISPLAY command and its reply, without banner and summary.
// Other commands are refused. The queue manager must be running.
func (m *Manager) Query(text string) string {
	s := session{manager: m, echo: true, displayOnly: true}
	s.run([]byte(text))
	return s.out.String()
}

// session is one run of runmqsc.
type session struct {
	manager           *Manager
	echo, displayOnly bool
	out               strings.Builder

	read, invalid, failed int  // numbers of commands
	stopped               bool // the queue manager is not running, or ended during the script
}

func (s *session) printBanner() {
	year := 2011
	for level, released := range map[int]int{800: 2014, 900: 2016, 910: 2018, 920: 2020, 930: 2022, 940: 2024} {
		if s.manager.level() >= level {
			year = max(year, released)
		}
	}
	fmt.Fprintf(&s.out, "5724-H72 (C) Copyright IBM Corp. 1994, %d.\nStarting MQSC for queue manager %s.\n\n\n", year, s.manager.Name)
}

var messageID = lazyregexp.New(`^(AMQ\d{4})[A-Z]:`)

// print prints lines. Messages have a severity since MQ 9.0.4, and name IBM MQ since 9.0.
func (s *session) print(lines ...string) {
	for _, line := range lines {
		if level := s.manager.level(); level < 904 && messageID.MatchString(line) {
			line = messageID.ReplaceAllString(line, "$1:")
			if level < 900 {
				line = strings.Replace(line, "IBM MQ", "WebSphere MQ", 1)
			}
		}
		if s.manager.IBMi {
			line = strings.TrimRight(line, " ")
		}
		s.out.WriteString(line + "\n")
	}
}

func (s *session) printCount(n int, none, one, many string) {
	s.print([]string{none, one, fmt.Sprintf(many, n)}[min(n, 2)])
}

// printEcho prints a line of the script, after the number of the command that starts in it.
func (s *session) printEcho(number any, line string) {
	if s.echo {
		s.print(strings.TrimRight(fmt.Sprintf("%6v : %s", number, line), " \r"))
	}
}

// run runs the commands up to END or the end of the script.
func (s *session) run(script []byte) {
	lines := strings.Split(strings.TrimSuffix(strings.ToValidUTF8(string(script), "?"), "\n"), "\n")
	next := 0 // index of the first line that has not been echoed
	for statement, err := range mqsc.Script(script) {
		var parseErr *mqsc.Error
		if errors.As(err, &parseErr) && parseErr.Text == mqsc.CommandAfterEnd {
			break
		}
		s.read++
		first, end := min(statement.Line, len(lines))-1, min(statement.Last, len(lines))
		for next = min(next, first); next < end; next++ { // a line can hold several commands
			if next == first {
				s.printEcho(s.read, lines[next])
			} else {
				s.printEcho("", lines[next])
			}
		}
		command := statement.Command
		if err == nil {
			command, err = classify.ParseMQSC(command.String()) // expands the synonyms
		}
		if err != nil {
			s.printSyntaxError(append(slices.Clone(lines[first:end]), "Error at "+err.Error()+".")...)
			continue
		}
		s.execute(&Call{Command: command})
		if s.stopped {
			return
		}
	}
	for _, line := range lines[next:] {
		if text := strings.TrimSpace(line); text != "" && text[0] != '*' { // END, which is not counted
			s.printEcho(s.read+1, text)
			return
		}
		s.printEcho("", line)
	}
}

func (s *session) printSyntaxError(lines ...string) {
	s.invalid++
	s.print("AMQ8405I: Syntax error detected at or near end of command segment below:-")
	s.print(append(lines, "")...)
}

// execute runs a command and prints the reply.
func (s *session) execute(c *Call) {
	m := s.manager
	table := maps.Clone(commands)
	maps.Copy(table, m.Commands)
	err := errors.New("a query must be a DISPLAY command")
	if c.IsDisplay() || !s.displayOnly {
		err = table.Run(m, c)
	}
	s.print(c.Lines...)
	if err == nil {
		return
	}
	var rejected *Error
	if !errors.As(err, &rejected) {
		s.stopped = errors.Is(err, engine.ErrStopped)
		rejected = message(c, err)
	}
	if rejected.IsSyntax() {
		s.printSyntaxError(explain(c.Command, rejected)...)
		return
	}
	s.failed++
	s.print(rejected.ID + ": " + rejected.Text)
}

// explain returns the command up to its syntax error, and what is wrong.
func explain(command mqsc.Command, err *Error) []string {
	if i := slices.IndexFunc(command.Params, func(p mqsc.Param) bool { return p.Keyword == err.Keyword }); i >= 0 {
		command.Params = command.Params[:i+1]
	}
	switch {
	case err.ID == "CSQ9001E" && since[err.Keyword] > 0 && command.Verb == "DISPLAY":
		return []string{command.String()} // mqhk probes for attributes of later releases, so reply as MQ does
	case len(err.Supported) > 0:
		return []string{command.String(), err.Text + ". Supported: " + strings.Join(err.Supported, ", ") + "."}
	}
	return []string{command.String(), err.Text + "."}
}

// message returns the MQ message for an error of the engine or platform.
func message(c *Call, err error) *Error {
	switch {
	case errors.Is(err, engine.ErrStopped):
		return Errorf("AMQ8145E", "IBM MQ connection broken.")
	case errors.Is(err, engine.ErrNoObject):
		return notFound(c.Name())
	case errors.Is(err, engine.ErrExists):
		return Errorf("AMQ8150E", "IBM MQ object already exists.")
	case errors.Is(err, engine.ErrInUse):
		return Errorf("AMQ8148E", "IBM MQ object in use.")
	case errors.Is(err, engine.ErrNotEmpty):
		return Errorf("AMQ8143E", "IBM MQ queue not empty.")
	}
	return Errorf("AMQ8404E", "Command failed.\n   %s", strings.ReplaceAll(err.Error(), "\n", " "))
}

func notFound(name string) *Error { return Errorf("AMQ8147E", "IBM MQ object %s not found.", name) }
