package runmqsc

import (
	"strconv"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// queueStatusAttributes are the attributes that DISPLAY QSTATUS TYPE(QUEUE) prints, each
// with the function that computes its value. attrSince(9, 1, 5, ...) declares an
// attribute that exists from MQ 9.1.5 on, and constant one whose value is not simulated.
// See display.go.
var queueStatusAttributes = []attribute[qmgr.QueueStatus]{
	attr("QUEUE", func(s qmgr.QueueStatus) string { return s.Name }),
	attr("TYPE", constant[qmgr.QueueStatus]("QUEUE")),
	attr("CURDEPTH", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Current) }),
	attrSince(9, 1, 5, "CURFSIZE", formatNumber(func(s qmgr.QueueStatus) int64 { return max(1, megabytes(s.FileBytes)) })),
	attrSince(9, 1, 5, "CURMAXFS", formatNumber(func(s qmgr.QueueStatus) int64 { return s.MaxFile })),
	attr("IPPROCS", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Getting) }),
	attr("LGETDATE", constant[qmgr.QueueStatus]("")),
	attr("LGETTIME", constant[qmgr.QueueStatus]("")),
	attr("LPUTDATE", constant[qmgr.QueueStatus]("")),
	attr("LPUTTIME", constant[qmgr.QueueStatus]("")),
	attr("MEDIALOG", func(s qmgr.QueueStatus) string { return s.MediaLog }),
	attr("MONQ", constant[qmgr.QueueStatus]("OFF")),
	attr("MSGAGE", constant[qmgr.QueueStatus]("")),
	attr("OPPROCS", func(s qmgr.QueueStatus) string { return strconv.Itoa(s.Putting) }),
	attr("QTIME", constant[qmgr.QueueStatus](" , ")),
	attr("UNCOM", func(s qmgr.QueueStatus) string { return choose(s.Uncommitted > 0, "YES", "NO") }),
}

// displayQueueStatus implements DISPLAY QSTATUS(name). A generic name (one that ends in
// *) skips damaged queues. The exact name of a damaged queue causes AMQ8149 (object
// damaged).
func (e *executor) displayQueueStatus(command mqsc.Command) (string, error) {
	attributes := availableAt(e.level, queueStatusAttributes)
	q, err := displaySyntax{takesName: true, isAttribute: hasAttribute(attributes), options: []string{"TYPE"}}.parse(command)
	if err != nil {
		return "", err
	}
	if kind, index, present := paramValue(command, "TYPE"); present && kind != "QUEUE" {
		return "", &syntaxError{index}
	}
	for _, s := range e.manager.QueueStatus() {
		if s.Name == q.name && s.Damaged {
			return "", &commandError{e.formatMessage("AMQ8149", amqerr.Inserts{}) + damagedObjectLine("QUEUE", q.name)}
		}
	}
	matches := func(s qmgr.QueueStatus) bool { return !s.Damaged && objects.MatchName(q.name, s.Name) }
	// Each queue is printed under message AMQ8450. QUEUE, TYPE and CURDEPTH are shown
	// even if the command does not ask for them.
	shown := formatMatching(e, q, "AMQ8450", attributes, e.manager.QueueStatus(), matches, "QUEUE", "TYPE", "CURDEPTH")
	if shown == "" {
		return "", &commandError{e.formatMessage("AMQ8147", amqerr.Inserts{C1: q.name})} // object not found
	}
	return shown, nil
}
