package multi

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// mediaCommands are the commands that record media images (copies of objects in the log)
// and recover objects from them. In the lists of supported flags, "=" marks a flag that
// takes a value.
var mediaCommands = map[string]command{
	"rcdmqimg": {usage: "rcdmqimg [-m QMgrName] [-z] [-l] -t ObjectType [GenericObjName]", supported: []string{"m=", "z", "l", "t="}, usageCode: exitBadArguments, run: rcdmqimg},
	"rcrmqobj": {usage: "rcrmqobj [-m QMgrName] [-z] -t ObjectType [GenericObjName]", supported: []string{"m=", "z", "t="}, usageCode: exitBadArguments, run: rcrmqobj},
}

// parseSelection parses the object type (-t) and the object name. The name may be
// generic: a trailing * matches any suffix.
func (inv *invocation) parseSelection() (qmgr.Selection, error) {
	selection := qmgr.Selection{Type: strings.ToLower(inv.flags.value("t"))}
	var ok bool
	if selection.Name, ok = inv.optionalOperand(); !ok {
		// The shell expands an unquoted * to a list of files.
		return selection, fmt.Errorf("expected one object name, got %d: put '*' in quotes", len(inv.operands))
	}
	kinds, known := objects.ByTypeName(selection.Type)
	switch {
	case !known:
		return selection, fmt.Errorf("invalid -t %s: unknown object type", inv.flags.value("t"))
	// The name may be omitted only for a type with a single object, such as qmgr.
	case selection.Name == "" && (len(kinds) > 1 || !objects.IsSingleton(kinds[0])):
		return selection, errors.New("missing object name")
	}
	return selection, nil
}

// parseMediaArgs returns the running queue manager and the selected objects for rcdmqimg
// and rcrmqobj. On failure it prints the error and returns a nil queue manager and the
// exit code.
func (inv *invocation) parseMediaArgs() (m *qmgr.Manager, selection qmgr.Selection, code int) {
	selection, err := inv.parseSelection()
	if err != nil {
		return nil, selection, inv.usageError("%v", err)
	}
	m, code = inv.runningManager()
	return m, selection, code
}

// rcdmqimg records media images of the selected objects. If several objects fail,
// combineExitCodes chooses the exit code.
func rcdmqimg(inv *invocation) int {
	m, selection, code := inv.parseMediaArgs()
	if m == nil {
		return code
	}
	results, err := m.Image(inv.ctx, selection)
	for _, image := range results {
		hasNoImage := image.Outcome == qmgr.NotRecoverable || image.Outcome == qmgr.Temporary
		if hasNoImage && strings.HasSuffix(selection.Name, "*") {
			continue // a generic name skips objects that cannot have an image
		}
		code = combineExitCodes(code, inv.reportOutcome(image.Ref, image.Outcome))
	}
	switch {
	case err != nil:
		return inv.reportMediaError(selection, err)
	// AMQ7080 says that no objects were processed.
	case code == exitOK && !slices.ContainsFunc(results, func(image qmgr.ImageResult) bool { return image.Outcome == qmgr.Recorded }):
		return inv.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	case inv.flags.has("l"):
		inv.printOldestExtents(m)
	}
	return code
}

// printOldestExtents implements rcdmqimg -l: it prints the oldest extents required for
// restart (AMQ7467) and for media recovery (AMQ7468). The queue manager also writes these
// messages to its error log at a checkpoint. C1 and C2 fill the placeholders of a
// message.
func (inv *invocation) printOldestExtents(m *qmgr.Manager) {
	status := m.Status()
	fmt.Fprintln(&inv.unsuppressedStderr, amqerr.Format(inv.level, "AMQ7467", amqerr.Inserts{C1: m.Name(), C2: status.RecLog}))
	fmt.Fprintln(&inv.unsuppressedStderr, amqerr.Format(inv.level, "AMQ7468", amqerr.Inserts{C1: m.Name(), C2: status.MediaLog}))
}

// rcrmqobj re-creates damaged objects from their media images.
func rcrmqobj(inv *invocation) int {
	m, selection, code := inv.parseMediaArgs()
	if m == nil {
		return code
	}
	results, err := m.Recreate(inv.ctx, selection)
	for _, result := range results {
		code = combineExitCodes(code, inv.reportOutcome(result.Ref, result.Outcome))
	}
	var logErr *engine.LogError
	switch {
	// The log could not be read. Print the cause, if it has a message, and then the object
	// that could not be re-created.
	case errors.As(err, &logErr):
		var mqErr *qmgr.Error
		if errors.As(err, &mqErr) {
			inv.fail(exitNoMediaImage, mqErr.ID, mqErr.Inserts)
		}
		return inv.fail(exitNoMediaImage, "AMQ7042", amqerr.Inserts{C1: logErr.Object.Name, C2: objects.TypeName(logErr.Object.Kind)})
	case err != nil:
		return inv.reportMediaError(selection, err)
	case len(results) == 0:
		return inv.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	}
	return code
}

// outcomeReports maps the result for an object to its message ID and exit code. Most of
// these exit codes have not been verified against a real IBM MQ installation.
var outcomeReports = map[qmgr.Outcome]struct {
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
func (inv *invocation) reportOutcome(ref engine.Ref, outcome qmgr.Outcome) int {
	report, known := outcomeReports[outcome]
	if !known {
		return inv.reportError(fmt.Errorf("%s: %s", ref, outcome))
	}
	inserts := amqerr.Inserts{C1: ref.Name, C2: objects.TypeName(ref.Kind)}
	switch {
	case report.code == exitOK:
		inv.printMessage(report.id, inserts)
		return exitOK
	case outcome == qmgr.NoImage: // rcrmqobj reports this itself, together with the log error
		return exitOK
	}
	return inv.fail(report.code, report.id, inserts)
}

// combineExitCodes combines the exit code so far with the exit code for the next object.
// Once an object is damaged, exitObjectDamaged is kept; otherwise the latest failure
// wins.
func combineExitCodes(soFar, next int) int {
	if soFar == exitObjectDamaged || next == exitOK {
		return soFar
	}
	return next
}

// reportMediaError reports an error that stopped rcdmqimg or rcrmqobj and returns the
// exit code.
func (inv *invocation) reportMediaError(selection qmgr.Selection, err error) int {
	var mqErr *qmgr.Error
	switch {
	case errors.Is(err, qmgr.ErrLogType):
		return inv.fail(exitNoMediaRecovery, "AMQ7044", amqerr.Inserts{})
	case errors.Is(err, engine.ErrNoObject) && strings.HasSuffix(selection.Name, "*"):
		return inv.fail(exitNothingProcessed, "AMQ7080", amqerr.Inserts{})
	case errors.Is(err, engine.ErrNoObject):
		return inv.fail(exitNothingProcessed, "AMQ7085", amqerr.Inserts{C1: selection.Name, C2: selection.Type})
	case errors.Is(err, syscall.ENOSPC):
		return inv.fail(exitNoStorage, "AMQ7083", amqerr.Inserts{})
	case isDiskOrLogFull(err), errors.As(err, &mqErr) && mqErr.Reason == qmgr.ResourceProblem:
		return inv.fail(exitResourceProblem, "AMQ7083", amqerr.Inserts{})
	}
	return inv.reportError(err)
}
