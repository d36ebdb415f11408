package runmqsc

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// syntaxError means that a command is invalid in the simulated MQ release. index is the
// position of the offending parameter in Command.Params, or -1 if the verb is wrong.
type syntaxError struct{ index int }

func (e *syntaxError) Error() string { return fmt.Sprintf("syntax error at parameter %d", e.index+1) }

// textUpToError returns the command up to and including the error.
func (e *syntaxError) textUpToError(command mqsc.Command) string {
	command.Params = command.Params[:min(e.index+1, len(command.Params))]
	return command.String()
}

// commandError holds the formatted messages of a command that failed, entirely or for
// some objects.
type commandError struct{ text string }

func (e *commandError) Error() string { return strings.TrimSpace(e.text) }

// errorMessages maps queue manager errors to message IDs. The IDs that a real queue
// manager uses for errors of SET LOG and RESET QMGR are unknown, so AMQ3175 to AMQ3381
// are substitutes; see the catalog in package amqerr.
var errorMessages = []struct {
	err error
	id  string
}{
	{engine.ErrStopped, "AMQ8145"},
	{engine.ErrNoObject, "AMQ8147"},
	{engine.ErrExists, "AMQ8150"},
	{engine.ErrInUse, "AMQ8148"},
	{engine.ErrNotEmpty, "AMQ8143"},
	{qmgr.ErrLogType, "AMQ3175"},
	{extents.ErrLogType, "AMQ3175"},
	{extents.ErrCurrent, "AMQ3378"},
	{extents.ErrNotFound, "AMQ3379"},
	{extents.ErrNotReduced, "AMQ3380"},
	{extents.ErrReuse, "AMQ3381"},
	{extents.ErrName, "AMQ3381"},
}

// formatError returns the MQ message that runmqsc prints when command fails with err.
func (s *session) formatError(command mqsc.Command, err error) string {
	name := command.Name()
	// In SET LOG ARCHIVED(extent), the message names the extent instead of an object.
	if archived, ok := command.Get("ARCHIVED"); ok && len(archived) == 1 {
		name = archived[0]
	}
	inserts := amqerr.Inserts{C1: name}
	if errors.Is(err, engine.ErrDamaged) {
		return amqerr.Format(s.level, "AMQ8149", inserts) + "\n" + damagedObjectLine(command.Object(), name)
	}
	for _, msg := range errorMessages {
		if errors.Is(err, msg.err) {
			return amqerr.Format(s.level, msg.id, inserts) + "\n"
		}
	}
	reason := qmgr.Reason(err)
	// If the error has no MQ reason code, its own text is printed below a general
	// message.
	if reason == 0 {
		return amqerr.Format(s.level, "AMQ8404", inserts) + "\n   " + strings.ReplaceAll(err.Error(), "\n", " ") + "\n"
	}
	inserts.C1 = fmt.Sprintf("%X", reason)
	return amqerr.Format(s.level, "AMQ8101", inserts) + "\n"
}

// nameAttributeCodes maps the attribute under which DISPLAY shows an object's name
// (objects.Class.Heading) to IBM's numeric code for that attribute, such as MQCA_Q_NAME
// for QUEUE.
var nameAttributeCodes = map[string]int{
	"QUEUE": 2016, "QMNAME": 2015, "PROCESS": 2012, "NAMELIST": 2010, "CHANNEL": 3501, "TOPIC": 2092, "AUTHINFO": 2045,
	"LISTENER": 3554, "SERVICE": 2077, "COMMINFO": 2111, "SUB": 3152,
}

// damagedObjectLine returns the line that follows the message AMQ8149 (object damaged). It
// shows the code from nameAttributeCodes and the object's name, as in [2016, QL.A].
func damagedObjectLine(object, name string) string {
	heading := object
	if c, ok := objects.ByKeyword(object); ok {
		heading = c.Heading
	}
	id, ok := nameAttributeCodes[heading]
	if !ok {
		id = nameAttributeCodes["QUEUE"]
	}
	return fmt.Sprintf("   [%d, %s]\n", id, name)
}
