package runmqsc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// Exit codes of runmqsc.
const (
	ExitOK         = 0
	ExitSomeFailed = 10
	ExitNotRun     = 20
)

// defaultLevel is the release assumed when there is no queue manager.
var defaultLevel = mqversion.Level{Version: 9, Release: 4}

// Options are the flags of runmqsc.
type Options struct {
	// NoEcho is -e: do not echo the script.
	NoEcho bool
	// Verify is -v: check the commands without running them.
	Verify bool
}

// Run runs a script on the named queue manager and returns the output and exit code of
// runmqsc. If there is no such queue manager, m must be nil itself, not a nil pointer
// stored in the interface.
func (o Options) Run(ctx context.Context, m Manager, name string, script []byte) (out []byte, code int) {
	s := &session{Options: o, manager: m, level: defaultLevel}
	if m == nil {
		s.printBanner(name)
		s.printMessage("AMQ8118", amqerr.Inserts{}) // the queue manager does not exist
		return []byte(s.out.String()), ExitNotRun
	}
	status := m.Status()
	if l, err := mqversion.Parse(status.Release); err == nil {
		s.level = l
	}
	s.printBanner(name)
	if status.State != qmgr.Running {
		s.printMessage("AMQ8146", amqerr.Inserts{}) // the queue manager is not available
		s.out.WriteString("\n")
		s.printSummary()
		return []byte(s.out.String()), ExitNotRun
	}
	if o.Verify {
		s.manager = verifyOnly{m}
	}
	s.run(ctx, script)
	s.printSummary()
	return []byte(s.out.String()), s.exitCode()
}

// session is one run of runmqsc.
type session struct {
	Options

	manager  Manager
	level    mqversion.Level
	out      strings.Builder
	lines    []string // the lines of the script
	nextLine int      // index of the first line not yet echoed

	commandsRead, syntaxErrors, failed int // command counts for the summary
	// the queue manager stopped during the script
	disconnected bool
}

// copyrights lists the last copyright year that the banner shows, by release.
var copyrights = []struct {
	since mqversion.Level
	year  int
}{
	{mqversion.Level{Version: 9, Release: 4}, 2024}, {mqversion.Level{Version: 9, Release: 3}, 2022}, {mqversion.Level{Version: 9, Release: 2}, 2020},
	{mqversion.Level{Version: 9, Release: 1}, 2018}, {mqversion.Level{Version: 9}, 2016}, {mqversion.Level{Version: 8}, 2014},
}

func (s *session) printBanner(name string) {
	year, rights := 2011, "  ALL RIGHTS RESERVED."
	for _, c := range copyrights {
		if s.level.AtLeast(c.since.Version, c.since.Release, 0) {
			year, rights = c.year, ""
			break
		}
	}
	fmt.Fprintf(&s.out, "5724-H72 (C) Copyright IBM Corp. 1994, %d.%s\nStarting MQSC for queue manager %s.\n\n\n", year, rights, name)
}

func (s *session) printMessage(id string, inserts amqerr.Inserts) {
	s.out.WriteString(amqerr.Format(s.level, id, inserts) + "\n")
}

// run runs the commands up to the end of the script or an END command.
func (s *session) run(ctx context.Context, script []byte) {
	s.lines = strings.Split(strings.ToValidUTF8(string(script), "?"), "\n")
	for statement, err := range mqsc.Script(script) {
		var parseErr *mqsc.Error
		if errors.As(err, &parseErr) && parseErr.Text == mqsc.CommandAfterEnd {
			break
		}
		s.commandsRead++
		s.echo(statement)
		if err != nil {
			s.reportSyntaxError(s.textUpToError(statement, parseErr))
			continue
		}
		if s.execute(ctx, statement.Command); s.disconnected {
			return
		}
	}
	s.echoRest()
}

// echo prints the script up to the end of a command. The command's first line is prefixed
// with its number; all other lines are prefixed with only a colon.
func (s *session) echo(stmt mqsc.Statement) {
	for ; s.nextLine < stmt.Line-1 && s.nextLine < len(s.lines); s.nextLine++ {
		s.printLine("       : ", s.lines[s.nextLine])
	}
	for i := max(stmt.Line-1, 0); i < stmt.Last && i < len(s.lines); i++ {
		prefix, text := "       : ", s.lines[i]
		if i == stmt.Line-1 {
			prefix = fmt.Sprintf("%6d : ", s.commandsRead)
			if i < s.nextLine { // an earlier command started on this line
				text = fromColumn(text, stmt.Column)
			}
		}
		s.printLine(prefix, text)
	}
	s.nextLine = max(s.nextLine, stmt.Last)
}

// echoRest prints the lines after the last command: comments and END. END is printed with
// a number, but is not counted in the summary.
func (s *session) echoRest() {
	for ; s.nextLine < len(s.lines); s.nextLine++ {
		text := strings.TrimSpace(s.lines[s.nextLine])
		keyword := strings.TrimRight(strings.ToUpper(text), "; ")
		switch {
		case slices.Contains([]string{"END", "EXIT", "QUIT"}, keyword):
			s.printLine(fmt.Sprintf("%6d : ", s.commandsRead+1), text)
			return
		case text != "" || s.nextLine < len(s.lines)-1:
			s.printLine("       : ", s.lines[s.nextLine])
		}
	}
}

// printLine prints a script line without byte order marks and control characters. A line
// with a prefix is part of the echo, which NoEcho suppresses.
func (s *session) printLine(prefix, text string) {
	if s.NoEcho && prefix != "" {
		return
	}
	text = strings.Map(func(c rune) rune {
		if unicode.IsControl(c) && c != '\t' || c == '\ufeff' {
			return -1
		}
		return c
	}, text)
	s.out.WriteString(strings.TrimRight(prefix+text, " ") + "\n")
}

// fromColumn returns text from a 1-based column on.
func fromColumn(text string, column int) string {
	characters := []rune(text)
	return string(characters[min(max(column-1, 0), len(characters)):])
}

// textUpToError returns a command up to its syntax error. If the error applies to the
// whole command, such as a duplicate keyword, it returns all of it.
func (s *session) textUpToError(stmt mqsc.Statement, parseErr *mqsc.Error) string {
	if parseErr == nil {
		return ""
	}
	isWholeCommand := parseErr.Line == stmt.Line && parseErr.Column == stmt.Column
	last := parseErr.Line
	if isWholeCommand {
		last = stmt.Last
	}
	var lines []string
	for i := max(stmt.Line, 1); i <= last && i <= len(s.lines); i++ {
		text := s.lines[i-1]
		if i == last && !isWholeCommand {
			characters := []rune(text)
			text = string(characters[:min(max(parseErr.Column, 0), len(characters))])
		}
		if i == stmt.Line {
			text = fromColumn(text, stmt.Column)
		}
		lines = append(lines, strings.TrimRight(text, "\r"))
	}
	return strings.Join(lines, "\n")
}

// reportSyntaxError prints the syntax error message AMQ8405, followed by the command up
// to the error.
func (s *session) reportSyntaxError(commandText string) {
	s.syntaxErrors++
	s.printMessage("AMQ8405", amqerr.Inserts{})
	for text := range strings.SplitSeq(commandText, "\n") {
		s.printLine("", text)
	}
	s.out.WriteString("\n")
}

// execute runs a command and prints the reply.
func (s *session) execute(ctx context.Context, command mqsc.Command) {
	reply, err := (&executor{ctx: ctx, manager: s.manager, level: s.level}).execute(command)
	var syntaxErr *syntaxError
	var cmdErr *commandError
	if errors.As(err, &syntaxErr) {
		s.reportSyntaxError(syntaxErr.textUpToError(command))
		return
	}
	if s.Verify {
		return
	}
	s.out.WriteString(reply)
	switch {
	case err == nil:
	case errors.As(err, &cmdErr):
		s.failed++
		s.out.WriteString(cmdErr.text)
	default:
		s.failed++
		s.disconnected = errors.Is(err, engine.ErrStopped)
		s.out.WriteString(s.formatError(command, err))
	}
}

func (s *session) exitCode() int {
	switch {
	case s.disconnected:
		return ExitNotRun
	case s.syntaxErrors > 0 || s.failed > 0:
		return ExitSomeFailed
	}
	return ExitOK
}

func (s *session) printSummary() {
	s.out.WriteString(countLine(s.commandsRead, "No MQSC commands read.", "One MQSC command read.", "%d MQSC commands read."))
	s.out.WriteString(countLine(s.syntaxErrors, "No commands have a syntax error.", "One command has a syntax error.", "%d commands have a syntax error."))
	s.out.WriteString(countLine(s.failed, "All valid MQSC commands were processed.",
		"One valid MQSC command could not be processed.", "%d valid MQSC commands could not be processed."))
}

func countLine(n int, none, one, many string) string {
	switch n {
	case 0:
		return none + "\n"
	case 1:
		return one + "\n"
	}
	return fmt.Sprintf(many+"\n", n)
}
