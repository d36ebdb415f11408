package multi

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

var mediaCommands = map[string]command{
	"rcdmqimg": {usage: "rcdmqimg [-m QMgrName] [-z] [-l] -t ObjectType [GenericObjName]", supported: []string{"m=", "z", "l", "t="}, usageCode: exitBadArguments, run: rcdmqimg},
	"rcrmqobj": {usage: "rcrmqobj [-m QMgrName] [-z] -t ObjectType [GenericObjName]", supported: []string{"m=", "z", "t="}, usageCode: exitBadArguments, run: rcrmqobj},
}

// parseSelection parses -t and the object name.
func (i *invocation) parseSelection() (qmgr.Selection, error) {
	selection := qmgr.Selection{Type: strings.ToLower(i.flags.value("t"))}
	var ok bool
	if selection.Name, ok = i.optionalOperand(); !ok {
		// The shell expands an unquoted * to a list of files.
		return selection, fmt.Errorf("expected one object name, got %d: put '*' in quotes", len(i.operands))
	}
	kinds, known := objects.ByTypeName(selection.Type)
	switch {
	case !known:
		return selection, fmt.Errorf("invalid -t %s: unknown object type", i.flags.value("t"))
	case selection.Name == "" && (len(kinds) > 1 || !objects.IsSingleton(kinds[0])):
		return selection, errors.New("missing object name")
	}
	return selection, nil
}

// parseMediaArgs returns the running queue manager and the selected objects for rcdmqimg
// and rcrmqobj.
func (i *invocation) parseMediaArgs() (m *qmgr.Manager, selection qmgr.Selection, code int) {
	selection, err := i.parseSelection()
	if err != nil {
		return nil, selection, i.usageError("%v", err)
	}
	m, code = i.runningManager()
	return m, selection, code
}

// rcdmqimg records media images. It exits with the worst code of any object.
func rcdmqimg(c *invocation) int {
	m, selection, code := c.parseMediaArgs()
	if m == nil {
		return code
	}
	results, err := m.Image(c.ctx, selection)
	for _, image := range results {
		hasNoImage := image.Outcome == qmgr.NotRecoverable || image.Outcome == qmgr.Temporary
		if hasNoImage && strings.HasSuffix(selection.Name, "*") {
			continue // a generic name skips objects that cannot have an image
		}
		code = worseCode(code, c.reportOutcome(image.Ref, image.Outcome))
	}
	switch {
	case err != nil:
		return c.reportMediaError(selection, err)
	case code == exitOK && !slices.ContainsFunc(results, func(i qmgr.ImageResult) bool { return i.Outcome == qmgr.Recorded }):
		return c.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	case c.flags.has("l"):
		c.printOldestExtents(m)
	}
	return code
}

// printOldestExtents implements -l. The checkpoint has also written these messages to the
// error log.
func (i *invocation) printOldestExtents(m *qmgr.Manager) {
	status := m.Status()
	fmt.Fprintln(&i.info, amqerr.Format(i.level, "AMQ7467", amqerr.Inserts{C1: m.Name(), C2: status.RecLog}))
	fmt.Fprintln(&i.info, amqerr.Format(i.level, "AMQ7468", amqerr.Inserts{C1: m.Name(), C2: status.MediaLog}))
}

// rcrmqobj re-creates damaged objects from their media images.
func rcrmqobj(c *invocation) int {
	m, selection, code := c.parseMediaArgs()
	if m == nil {
		return code
	}
	results, err := m.Recreate(c.ctx, selection)
	for _, r := range results {
		code = worseCode(code, c.reportOutcome(r.Ref, r.Outcome))
	}
	var logErr *engine.LogError
	switch {
	case errors.As(err, &logErr):
		var mqErr *qmgr.Error
		if errors.As(err, &mqErr) {
			c.fail(exitNoMediaImage, mqErr.ID, mqErr.Inserts)
		}
		return c.fail(exitNoMediaImage, "AMQ7042", amqerr.Inserts{C1: logErr.Object.Name, C2: objects.TypeName(logErr.Object.Kind)})
	case err != nil:
		return c.reportMediaError(selection, err)
	case len(results) == 0:
		return c.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	}
	return code
}

// outcomes maps the result for an object to its message and exit code. Most of the codes
// are unverified.
var outcomes = map[qmgr.Outcome]struct {
	id   string
	code int
}{
	qmgr.Recorded:       {"AMQ7086", exitOK},
	qmgr.Recreated:      {"AMQ7081", exitOK},
	qmgr.NotDamaged:     {"AMQ7082", exitNothingProcessed},
	qmgr.NotRecoverable: {"AMQ7042", exitNotRecoverable},
	qmgr.Damaged:        {"AMQ7084", exitObjectDamaged},
	qmgr.NoImage:        {"AMQ7042", exitNoMediaImage},
	qmgr.Busy:           {"AMQ7088", exitObjectInUse},
	qmgr.Temporary:      {"AMQ7087", exitTemporaryObject},
}

// reportOutcome prints the result for an object and returns its exit code.
func (i *invocation) reportOutcome(ref engine.Ref, outcome qmgr.Outcome) int {
	report, known := outcomes[outcome]
	if !known {
		return i.reportError(fmt.Errorf("%s: %s", ref, outcome))
	}
	inserts := amqerr.Inserts{C1: ref.Name, C2: objects.TypeName(ref.Kind)}
	switch {
	case report.code == exitOK:
		i.printMessage(report.id, inserts)
		return exitOK
	case outcome == qmgr.NoImage: // reported by the caller, with the error
		return exitOK
	}
	return i.fail(report.code, report.id, inserts)
}

// worseCode returns the more severe exit code. Damage outranks other failures.
func worseCode(a, b int) int {
	if a == exitObjectDamaged || b == exitOK {
		return a
	}
	return b
}

// reportMediaError reports an error that stopped rcdmqimg or rcrmqobj and returns the
// exit code.
func (i *invocation) reportMediaError(selection qmgr.Selection, err error) int {
	var mqErr *qmgr.Error
	switch {
	case errors.Is(err, qmgr.ErrLogType):
		return i.fail(exitNoMediaRecovery, "AMQ7044", amqerr.Inserts{})
	case errors.Is(err, engine.ErrNoObject) && strings.HasSuffix(selection.Name, "*"):
		return i.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	case errors.Is(err, engine.ErrNoObject):
		return i.fail(exitNothingProcessed, "AMQ7085", amqerr.Inserts{C1: selection.Name, C2: selection.Type})
	case errors.Is(err, syscall.ENOSPC):
		return i.fail(exitNoStorage, "AMQ7083", amqerr.Inserts{})
	case isDiskOrLogFull(err), errors.As(err, &mqErr) && mqErr.Reason == qmgr.ResourceProblem:
		return i.fail(exitResourceProblem, "AMQ7083", amqerr.Inserts{})
	}
	return i.reportError(err)
}
