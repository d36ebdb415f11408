// Package queries lists the MQSC commands with which mqhk observes a target. There is one
// table for Multiplatforms and IBM i, which share runmqsc, and one for z/OS. The observers,
// the collectors and the self-test take their commands from these tables.
//
// A row permits nothing. core/classify accepts any DISPLAY command as a query, and no other.
package queries

import (
	"slices"

	"github.com/mqhk/mqhk/core/mq"
)

// The queries for Multiplatforms and IBM i, in the order of the IBM i collector. Status comes first.
var (
	Status          = add(row{text: "DISPLAY QMSTATUS ALL", isCollected: true})
	LogStatus       = add(row{text: "DISPLAY QMSTATUS LOG"}) // if Status gets no response
	QMID            = add(row{text: "DISPLAY QMGR QMID", batch: beforeListing})
	Images          = add(row{text: "DISPLAY QMGR IMGSCHED IMGINTVL IMGLOGLN", isOptional: true})
	Connections     = add(row{text: "DISPLAY CONN(*) ALL", isCollected: true, isOccasional: true, isOptional: true})
	MediaLogs       = add(row{text: "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH", isCollected: true, isOccasional: true})
	QueueStatus     = add(row{text: "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", isCollected: true, isOccasional: true, batch: afterListingInPlan}) // omits damaged queues
	QueueNames      = add(row{text: "DISPLAY QLOCAL(*)"})                                                                                    // includes them
	QueueImages     = add(row{text: "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", isOptional: true, batch: afterListing})                      // from IBM MQ 9.0.2
	ImageDefault    = add(row{text: "DISPLAY QMGR IMGRCOVQ", isOptional: true, batch: afterListingInPlan})                                   // for a queue with IMGRCOVQ(QMGR)
	TemporaryQueues = add(row{text: "DISPLAY QLOCAL(*) WHERE(DEFTYPE EQ TEMPDYN)", isOptional: true})
	QueueLimits     = add(row{text: "DISPLAY QLOCAL(*) MAXMSGL", isCollected: true, isOptional: true})
	DeadLetters     = add(row{text: "DISPLAY QMGR DEADQ"})
)

// Batches lists the queries that follow [Status] when the log of a Multiplatforms queue manager
// is observed. The status is read before and after the log directory is listed. Each runmqsc
// process is a connection to the queue manager, so these queries share the one of the status.
type Batches struct{ BeforeListing, AfterListing []string }

type batch int

const (
	beforeListing batch = iota + 1
	afterListing
	afterListingInPlan
)

// SnapshotBatches returns the batches of the agent's own observation.
func SnapshotBatches() Batches {
	return Batches{BeforeListing: textsOf(beforeListing), AfterListing: textsOf(afterListing)}
}

// PlanBatches returns the batches of a plan, which also estimates media images.
func PlanBatches() Batches {
	batches := SnapshotBatches()
	batches.AfterListing = append(batches.AfterListing, textsOf(afterListingInPlan)...)
	return batches
}

func textsOf(b batch) []string {
	var texts []string
	for _, r := range rows {
		if r.batch == b {
			texts = append(texts, r.text)
		}
	}
	return texts
}

type row struct {
	text         string
	isCollected  bool  // the collector for IBM i records it
	isOccasional bool  // only some plans send it, so the self-test sends it itself
	isOptional   bool  // a transcript is complete without it, as one of an earlier version must be
	batch        batch // see [Batches]
}

var rows []row

func add(r row) string {
	rows = append(rows, r)
	return r.text
}

// CollectedOnIBMi returns the commands that the collector for IBM i records.
func CollectedOnIBMi() []string {
	var commands []string
	for _, r := range rows {
		if r.isCollected {
			commands = append(commands, r.text)
		}
	}
	return commands
}

// Occasional returns the queries that the self-test sends in addition to those of the plans.
func Occasional(target mq.Target) []mq.Query {
	var list []mq.Query
	for _, r := range rows {
		if r.isOccasional && target.Platform != mq.ZOS {
			list = append(list, mq.Query{Language: mq.MQSC, QueueManager: target.ManagerName(), Text: r.text})
		}
	}
	return list
}

// IsOptional reports whether the table lets a transcript lack the response to q.
func IsOptional(q mq.Query) bool {
	return q.Language == mq.MQSC && slices.ContainsFunc(rows, func(r row) bool { return r.isOptional && r.text == q.Text })
}

// DescribesQueues reports whether q is one of the queries about all queues. Several parts of a plan
// need them, and none compares two readings.
func DescribesQueues(q mq.Query) bool {
	texts := []string{MediaLogs, QueueStatus, QueueNames, QueueImages, ImageDefault, TemporaryQueues, QueueLimits}
	return q.Language == mq.MQSC && slices.Contains(texts, q.Text)
}
