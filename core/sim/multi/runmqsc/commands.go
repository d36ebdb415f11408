package runmqsc

import (
	"slices"
	"strconv"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// set implements SET LOG ARCHIVED(name), available from 9.0.2. The real success message
// is unknown, so it uses that of ALTER QMGR, as reset does. SET AUTHREC and SET CHLAUTH
// are rejected.
func (p *executor) set(command mqsc.Command) (string, error) {
	if kind := command.Object(); kind == "AUTHREC" || kind == "CHLAUTH" {
		return "", p.unsupported("does not support authority records")
	}
	if command.Object() != "LOG" || command.Params[0].Values != nil || !p.level.AtLeast(9, 0, 2) {
		return "", &syntaxError{0}
	}
	if err := checkKeywords(command, "ARCHIVED"); err != nil {
		return "", err
	}
	name, at, given := paramValue(command, "ARCHIVED")
	if !given || name == "" {
		return "", &syntaxError{max(at, 0)}
	}
	if err := p.m.SetArchived(name); err != nil {
		return "", err
	}
	return p.message("AMQ8005", amqerr.Inserts{}), nil
}

// unsupported returns the error for a feature that is not simulated.
func (p *executor) unsupported(reason string) error {
	return &commandError{p.message("AMQ8404", amqerr.Inserts{}) + "   The simulated queue manager " + reason + ".\n"}
}

// reset implements RESET QMGR.
func (p *executor) reset(command mqsc.Command) (string, error) {
	if command.Object() != "QMGR" || command.Params[0].Values != nil {
		return "", &syntaxError{0}
	}
	kind, at, given := paramValue(command, "TYPE")
	if !given {
		return "", &syntaxError{0}
	}
	var err error
	switch {
	case kind == "ADVANCELOG":
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = p.m.AdvanceLog(p.ctx)
		}
	case kind == "STATISTICS":
		// A real queue manager ends the statistics interval and writes its messages.
		if err = checkKeywords(command, "TYPE"); err == nil {
			err = p.unsupported("does not collect statistics")
		}
	case kind == "PUBSUB":
		if err = checkKeywords(command, "TYPE", "CHILD", "PARENT"); err == nil {
			err = p.unsupported("does not support publish/subscribe hierarchies")
		}
	case kind == "ARCHLOG" && p.level.AtLeast(9, 0, 2):
		err = p.archiveLog(command)
	case kind == "REDUCELOG" && p.level.AtLeast(9, 0, 2):
		err = p.reduceLog(command)
	default:
		return "", &syntaxError{at}
	}
	if err != nil {
		return "", err
	}
	return p.message("AMQ8005", amqerr.Inserts{}), nil
}

func (p *executor) archiveLog(command mqsc.Command) error {
	if err := checkKeywords(command, "TYPE", "ARCHIVED"); err != nil {
		return err
	}
	name, at, given := paramValue(command, "ARCHIVED")
	if !given || name == "" {
		return &syntaxError{max(at, 1)}
	}
	return p.m.ArchiveUpTo(name)
}

func (p *executor) reduceLog(command mqsc.Command) error {
	if err := checkKeywords(command, "TYPE", "REDUCE"); err != nil {
		return err
	}
	word, at, given := paramValue(command, "REDUCE")
	amount := extents.ReduceAuto
	switch {
	case !given || word == "AUTO":
	case word == "ONE":
		amount = extents.ReduceOne
	case word == "MAX":
		amount = extents.ReduceMax
	default:
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 || n > 999999999 {
			return &syntaxError{at}
		}
		amount = extents.Reduction(n)
	}
	_, err := p.m.ReduceLog(p.ctx, amount)
	return err
}

func (p *executor) ping(command mqsc.Command) (string, error) {
	if command.Object() != "QMGR" || command.Params[0].Values != nil || len(command.Params) > 1 {
		return "", &syntaxError{min(1, len(command.Params)-1)}
	}
	return p.message("AMQ8415", amqerr.Inserts{}), nil
}

// refresh implements REFRESH SECURITY, which only checks its syntax.
func (p *executor) refresh(command mqsc.Command) (string, error) {
	if command.Object() != "SECURITY" {
		return "", &syntaxError{0}
	}
	if err := checkKeywords(command, "TYPE"); err != nil {
		return "", err
	}
	kinds := []string{"AUTHSERV", "SSL", "CONNAUTH", "CLASSES"}
	if kind, at, given := paramValue(command, "TYPE"); given && !slices.Contains(kinds, kind) {
		return "", &syntaxError{at}
	}
	return p.message("AMQ8560", amqerr.Inserts{}), nil
}
