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

// Values of syntaxError.index, which says where in a command the error is. In
// "RESET QMGR TYPE(ARCHLOG)", RESET is the verb, QMGR is the object and has index 0 in
// Command.Params, and TYPE has index 1.
const (
	atVerb       = -1
	atObject     = 0
	atFirstParam = 1 // the first parameter after the object
)

// executor runs one MQSC command on a simulated queue manager. level is the simulated MQ
// release.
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
		return "", &syntaxError{atVerb}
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
	return "", &syntaxError{atVerb}
}

// formatMessage returns the IBM message with the given ID, followed by a newline. inserts
// are the values for the message's placeholders.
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

// checkKeywords returns a syntax error if the keyword of a parameter after the object is
// not in known.
func checkKeywords(command mqsc.Command, known ...string) error {
	for i, param := range command.Params[1:] {
		if !slices.Contains(known, param.Keyword) {
			return &syntaxError{i + 1}
		}
	}
	return nil
}

// isObjectWithoutName reports whether the command's object is keyword and has no name in
// parentheses, like QMGR in "PING QMGR".
func isObjectWithoutName(command mqsc.Command, keyword string) bool {
	return command.Object() == keyword && command.Params[0].Values == nil
}

// paramValue returns the value of the parameter with the given keyword, and its index in
// command.Params. The value is empty unless the parameter has exactly one. If the
// parameter is absent, the index is -1.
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

// set implements SET LOG ARCHIVED(name), which marks one extent as archived and exists
// from MQ 9.0.2. The message that a real queue manager prints on success is not known, so
// set prints that of ALTER QMGR (AMQ8005), as [executor.reset] does. SET AUTHREC and SET
// CHLAUTH are rejected.
func (e *executor) set(command mqsc.Command) (string, error) {
	if kind := command.Object(); kind == "AUTHREC" || kind == "CHLAUTH" {
		return "", e.unsupportedError("does not support authority records")
	}
	if !isObjectWithoutName(command, "LOG") || !e.level.AtLeast(9, 0, 2) {
		return "", &syntaxError{atObject}
	}
	if err := checkKeywords(command, "ARCHIVED"); err != nil {
		return "", err
	}
	name, index, present := paramValue(command, "ARCHIVED")
	if !present || name == "" {
		return "", &syntaxError{max(index, atObject)}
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
	if !isObjectWithoutName(command, "QMGR") {
		return "", &syntaxError{atObject}
	}
	resetType, index, present := paramValue(command, "TYPE")
	if !present {
		return "", &syntaxError{atObject}
	}
	var err error
	switch {
	case resetType == "ADVANCELOG":
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = e.manager.AdvanceLog(e.ctx)
		}
	case resetType == "STATISTICS":
		// A real queue manager ends the statistics interval and writes its messages.
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = e.unsupportedError("does not collect statistics")
		}
	case resetType == "PUBSUB":
		if err = checkKeywords(command, "TYPE", "CHILD", "PARENT"); err == nil {
			err = e.unsupportedError("does not support publish/subscribe hierarchies")
		}
	case resetType == "ARCHLOG" && e.level.AtLeast(9, 0, 2):
		err = e.markArchivedUpTo(command)
	case resetType == "REDUCELOG" && e.level.AtLeast(9, 0, 2):
		err = e.reduceLog(command)
	default:
		return "", &syntaxError{index}
	}
	if err != nil {
		return "", err
	}
	return e.formatMessage("AMQ8005", amqerr.Inserts{}), nil
}

// markArchivedUpTo implements RESET QMGR TYPE(ARCHLOG), which marks the extents up to the
// named one as archived.
func (e *executor) markArchivedUpTo(command mqsc.Command) error {
	if err := checkKeywords(command, "TYPE", "ARCHIVED"); err != nil {
		return err
	}
	name, index, present := paramValue(command, "ARCHIVED")
	if !present || name == "" {
		return &syntaxError{max(index, atFirstParam)}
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

// ping implements PING QMGR, which takes no parameters.
func (e *executor) ping(command mqsc.Command) (string, error) {
	if len(command.Params) > 1 {
		return "", &syntaxError{atFirstParam}
	}
	if !isObjectWithoutName(command, "QMGR") {
		return "", &syntaxError{atObject}
	}
	return e.formatMessage("AMQ8415", amqerr.Inserts{}), nil
}

// refresh implements REFRESH SECURITY. It checks the syntax and does nothing else.
func (e *executor) refresh(command mqsc.Command) (string, error) {
	if command.Object() != "SECURITY" {
		return "", &syntaxError{atObject}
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
