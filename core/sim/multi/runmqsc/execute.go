package runmqsc

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// executor runs one command.
type executor struct {
	ctx          context.Context
	m            Manager
	level        mqversion.Level
	managerAttrs map[string]string // cache for [executor.managerAttributes]
}

func (p *executor) managerAttributes() map[string]string {
	if p.managerAttrs == nil {
		p.managerAttrs = p.m.Attributes()
	}
	return p.managerAttrs
}

// execute runs a command and returns its reply. The error is a *syntaxError, a
// *commandError or an error of the queue manager.
func (p *executor) execute(command mqsc.Command) (string, error) {
	if len(command.Params) == 0 {
		return "", &syntaxError{-1}
	}
	switch command.Verb {
	case "DISPLAY", "DIS":
		return p.display(command)
	case "DEFINE", "DEF":
		return p.define(command)
	case "ALTER", "ALT":
		return p.alter(command)
	case "DELETE", "DEL":
		return p.remove(command)
	case "CLEAR":
		return p.clearQueue(command)
	case "SET":
		return p.set(command)
	case "RESET":
		return p.reset(command)
	case "PING":
		return p.ping(command)
	case "REFRESH", "REF":
		return p.refresh(command)
	}
	return "", &syntaxError{-1}
}

// message returns a formatted message with a newline.
func (p *executor) message(id string, inserts amqerr.Inserts) string {
	return amqerr.Say(p.level, id, inserts) + "\n"
}

// classByKeyword returns the object class for an MQSC keyword. CLNTCONN and QMGR are
// excluded: a client-connection channel is a CHANNEL with CHLTYPE(CLNTCONN), and the
// queue manager takes no name.
func classByKeyword(word string) (*objects.Class, bool) {
	class, ok := objects.ByKeyword(word)
	if !ok || class.Kind == objects.ClientChannel || class.Kind == objects.QueueManager {
		return nil, false
	}
	return class, true
}

// checkKeywords returns a syntax error if a parameter after the first is not in known.
func checkKeywords(command mqsc.Command, known ...string) error {
	for i, param := range command.Params[1:] {
		if !slices.Contains(known, param.Keyword) {
			return &syntaxError{i + 1}
		}
	}
	return nil
}

// paramValue returns the single value of a parameter, its index, and whether it is
// present.
func paramValue(command mqsc.Command, keyword string) (value string, at int, given bool) {
	for i, param := range command.Params {
		if param.Keyword == keyword {
			if len(param.Values) == 1 {
				return param.Values[0], i, true
			}
			return "", i, true
		}
	}
	return "", -1, false
}
