package runmqsc

import (
	"context"
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// executor runs one command.
type executor struct {
	ctx          context.Context
	manager      Manager
	level        mqversion.Level
	managerAttrs map[string]string // cache for [executor.managerAttributes]
}

func (e *executor) managerAttributes() map[string]string {
	if e.managerAttrs == nil {
		e.managerAttrs = e.manager.Attributes()
	}
	return e.managerAttrs
}

// execute runs a command and returns its reply. The error is a *syntaxError, a
// *commandError or an error of the queue manager.
func (e *executor) execute(command mqsc.Command) (string, error) {
	if len(command.Params) == 0 {
		return "", &syntaxError{-1}
	}
	switch command.Verb {
	case "DISPLAY", "DIS":
		return e.display(command)
	case "DEFINE", "DEF":
		return e.define(command)
	case "ALTER", "ALT":
		return e.alter(command)
	case "DELETE", "DEL":
		return e.deleteObject(command)
	case "CLEAR":
		return e.clearQueue(command)
	case "SET":
		return e.set(command)
	case "RESET":
		return e.reset(command)
	case "PING":
		return e.ping(command)
	case "REFRESH", "REF":
		return e.refresh(command)
	}
	return "", &syntaxError{-1}
}

// formatMessage returns a formatted message with a newline.
func (e *executor) formatMessage(id string, inserts amqerr.Inserts) string {
	return amqerr.Format(e.level, id, inserts) + "\n"
}

// classByKeyword returns the object class for an MQSC keyword. CLNTCONN and QMGR are
// excluded: a client-connection channel is a CHANNEL with CHLTYPE(CLNTCONN), and the
// queue manager takes no name.
func classByKeyword(keyword string) (*objects.Class, bool) {
	class, ok := objects.ByKeyword(keyword)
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
func paramValue(command mqsc.Command, keyword string) (value string, index int, present bool) {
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

// set implements SET LOG ARCHIVED(name), which exists from MQ 9.0.2. The real success
// message is unknown, so set prints the success message of ALTER QMGR, as
// [executor.reset] does. SET AUTHREC and SET CHLAUTH are rejected.
func (e *executor) set(command mqsc.Command) (string, error) {
	if kind := command.Object(); kind == "AUTHREC" || kind == "CHLAUTH" {
		return "", e.unsupportedError("does not support authority records")
	}
	if command.Object() != "LOG" || command.Params[0].Values != nil || !e.level.AtLeast(9, 0, 2) {
		return "", &syntaxError{0}
	}
	if err := checkKeywords(command, "ARCHIVED"); err != nil {
		return "", err
	}
	name, index, present := paramValue(command, "ARCHIVED")
	if !present || name == "" {
		return "", &syntaxError{max(index, 0)}
	}
	if err := e.manager.SetArchived(name); err != nil {
		return "", err
	}
	return e.formatMessage("AMQ8005", amqerr.Inserts{}), nil
}

// unsupportedError returns the error for a feature that is not simulated.
func (e *executor) unsupportedError(reason string) error {
	return &commandError{e.formatMessage("AMQ8404", amqerr.Inserts{}) + "   The simulated queue manager " + reason + ".\n"}
}

// reset implements RESET QMGR.
func (e *executor) reset(command mqsc.Command) (string, error) {
	if command.Object() != "QMGR" || command.Params[0].Values != nil {
		return "", &syntaxError{0}
	}
	kind, index, present := paramValue(command, "TYPE")
	if !present {
		return "", &syntaxError{0}
	}
	var err error
	switch {
	case kind == "ADVANCELOG":
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = e.manager.AdvanceLog(e.ctx)
		}
	case kind == "STATISTICS":
		// A real queue manager ends the statistics interval and writes its messages.
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = e.unsupportedError("does not collect statistics")
		}
	case kind == "PUBSUB":
		if err = checkKeywords(command, "TYPE", "CHILD", "PARENT"); err == nil {
			err = e.unsupportedError("does not support publish/subscribe hierarchies")
		}
	case kind == "ARCHLOG" && e.level.AtLeast(9, 0, 2):
		err = e.archiveLog(command)
	case kind == "REDUCELOG" && e.level.AtLeast(9, 0, 2):
		err = e.reduceLog(command)
	default:
		return "", &syntaxError{index}
	}
	if err != nil {
		return "", err
	}
	return e.formatMessage("AMQ8005", amqerr.Inserts{}), nil
}

// archiveLog implements RESET QMGR TYPE(ARCHLOG), which marks the extents up to the named
// one as archived.
func (e *executor) archiveLog(command mqsc.Command) error {
	if err := checkKeywords(command, "TYPE", "ARCHIVED"); err != nil {
		return err
	}
	name, index, present := paramValue(command, "ARCHIVED")
	if !present || name == "" {
		return &syntaxError{max(index, 1)}
	}
	return e.manager.ArchiveUpTo(name)
}

// reduceLog implements RESET QMGR TYPE(REDUCELOG), which deletes spare extents.
func (e *executor) reduceLog(command mqsc.Command) error {
	if err := checkKeywords(command, "TYPE", "REDUCE"); err != nil {
		return err
	}
	keyword, index, present := paramValue(command, "REDUCE")
	amount := extents.ReduceAuto
	switch {
	case !present || keyword == "AUTO":
	case keyword == "ONE":
		amount = extents.ReduceOne
	case keyword == "MAX":
		amount = extents.ReduceMax
	default:
		n, err := strconv.Atoi(keyword)
		if err != nil || n < 1 || n > 999999999 {
			return &syntaxError{index}
		}
		amount = extents.Reduction(n)
	}
	_, err := e.manager.ReduceLog(e.ctx, amount)
	return err
}

func (e *executor) ping(command mqsc.Command) (string, error) {
	if command.Object() != "QMGR" || command.Params[0].Values != nil || len(command.Params) > 1 {
		return "", &syntaxError{min(1, len(command.Params)-1)}
	}
	return e.formatMessage("AMQ8415", amqerr.Inserts{}), nil
}

// refresh implements REFRESH SECURITY. It checks the syntax and does nothing else.
func (e *executor) refresh(command mqsc.Command) (string, error) {
	if command.Object() != "SECURITY" {
		return "", &syntaxError{0}
	}
	if err := checkKeywords(command, "TYPE"); err != nil {
		return "", err
	}
	kinds := []string{"AUTHSERV", "SSL", "CONNAUTH", "CLASSES"}
	if kind, index, present := paramValue(command, "TYPE"); present && !slices.Contains(kinds, kind) {
		return "", &syntaxError{index}
	}
	return e.formatMessage("AMQ8560", amqerr.Inserts{}), nil
}
