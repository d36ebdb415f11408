package zossim

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// ErrCommandFailed means that a console command was rejected or failed. The messages that
// are returned with it say why.
var ErrCommandFailed = errors.New("the command failed")

// systemCommands holds the z/OS commands by verb. A handler runs with the group locked,
// writes its messages with [Group.print] or [member.issue], and returns ErrCommandFailed
// if it rejects the command.
var systemCommands = map[string]func(g *Group, operands string) error{
	"D":       (*Group).displayXCF,
	"DISPLAY": (*Group).displayXCF,
	"R":       (*Group).reply,
	"REPLY":   (*Group).reply,
	"SETXCF":  (*Group).setXCF,
}

// Console runs a command as an operator types it, and returns the messages that it
// causes. A command that starts with a member's command prefix, such as "+QM01 START
// QMGR", is an MQSC command; any other is a z/OS command. If the command is rejected or
// fails, the error is [ErrCommandFailed] and the messages are returned too.
func (g *Group) Console(text string) ([]string, error) {
	verb, operands, _ := strings.Cut(strings.TrimSpace(text), " ")
	verb = strings.ToUpper(verb)
	if name, ok := strings.CutPrefix(verb, "+"); ok && g.member(name) != nil {
		result, err := g.MQSC(name, operands)
		switch {
		case errors.Is(err, engine.ErrStopped):
			return []string{"CSQY004I " + verb + " QUEUE MANAGER IS NOT ACTIVE"}, ErrCommandFailed
		case err == nil && !result.OK:
			err = ErrCommandFailed
		}
		return result.Lines, err
	}
	run := systemCommands[verb]
	if run == nil {
		return []string{fmt.Sprintf("IEE305I %-8s COMMAND INVALID", verb)}, ErrCommandFailed
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	readOnly := verb == "D" || verb == "DISPLAY"
	if !readOnly && !g.resumed {
		return nil, ErrSuspended
	}
	g.console = []string{}
	defer func() { g.console = nil }()
	err := run(g, strings.ToUpper(strings.TrimSpace(operands)))
	if !readOnly {
		if err := g.save(); err != nil {
			return g.console, err
		}
	}
	return g.console, err
}

// print writes a line to the console during a z/OS command.
func (g *Group) print(format string, args ...any) {
	g.console = append(g.console, fmt.Sprintf(format, args...))
}

// rejectCommand prints a line and returns ErrCommandFailed.
func (g *Group) rejectCommand(format string, args ...any) error {
	g.print(format, args...)
	return ErrCommandFailed
}
