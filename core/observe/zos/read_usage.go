package zos

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
)

// readUsage reads DISPLAY USAGE TYPE(DATASET) of every member. What failed, broke
// off or contradicts itself counts as not told: a row that is not there would
// say that nothing is needed.
func (r *reader) readUsage() {
	const question = "DISPLAY USAGE TYPE(DATASET)"
	for name, reply := range r.each("from where on logs are needed", question) {
		usage, err := usageOf(reply)
		if err != nil {
			r.open(finding.FactsUnreadable, "MQSC %s: %s: %v", name, question, err)
			continue
		}
		r.members[name].Usage = usage
	}
}

// usageOf reads CSQI070I, CSQI024I and CSQI025I. Shown again they must be alike:
// of two places nobody can say which one holds.
func usageOf(reply mqsc.Reply) (LogUsage, error) {
	if reply.Failed {
		return LogUsage{}, errors.New("the command failed")
	}
	var all LogUsage
	seen := map[string]LogUsage{}
	for _, message := range reply.Messages {
		part, id, err := usagePart(message)
		if err != nil {
			return LogUsage{}, err
		}
		if before, again := seen[id]; again && before != part {
			return LogUsage{}, fmt.Errorf("%s is shown twice, and not alike", message.ID)
		}
		seen[id] = part
		switch id {
		case restartMessage:
			all.Restart = part.Restart
		case offlineMessage:
			all.RestartOffline, all.HasOffline = part.RestartOffline, true
		case usageMessage:
			all.Known, all.Unit, all.PageSets, all.Structures = true, part.Unit, part.PageSets, part.Structures
		}
	}
	return all, nil
}

// The messages of which the report consists, without their severity letter.
const (
	restartMessage = "CSQI024"
	offlineMessage = "CSQI025"
	usageMessage   = "CSQI070"
)

// usagePart reads one message; its id is empty when it is none of the report.
func usagePart(message mqsc.Message) (part LogUsage, id string, err error) {
	switch {
	case message.Is(restartMessage):
		return LogUsage{Restart: positionOf(message.RestartRBA())}, restartMessage, nil
	case message.Is(offlineMessage):
		return LogUsage{RestartOffline: positionOf(message.RestartRBA()), HasOffline: true}, offlineMessage, nil
	case message.Is(usageMessage):
		part, err = usageRows(message)
		return part, usageMessage, err
	}
	return LogUsage{}, "", nil
}

// usageRows reads the rows of CSQI070I. That one is not there says that nothing
// needs a log only when the report goes on to its end.
func usageRows(report mqsc.Message) (LogUsage, error) {
	if !report.Ended() {
		return LogUsage{}, fmt.Errorf("the report %s breaks off: its end line is not there", report.ID)
	}
	rows, err := report.DataSetRows()
	if err != nil {
		return LogUsage{}, err
	}
	u := LogUsage{Known: true}
	seen := map[string]mqsc.DataSetUse{}
	for _, row := range rows {
		use := row.Use
		if before, again := seen[row.Kind]; again && before != use {
			return LogUsage{}, fmt.Errorf("the oldest log for a %s is shown twice, and not alike", row.Kind)
		}
		seen[row.Kind] = use
		switch row.Kind {
		case mqsc.OldestUnit:
			u.Unit = LogNeed{positionOf(use.From), use.DataSet, true}
		case mqsc.OldestPageSet:
			u.PageSets = LogNeed{positionOf(use.From), use.DataSet, true}
		case mqsc.OldestStructure:
			u.Structures = LRSNNeed{lrsnOf(use.From), use.DataSet, true}
		}
	}
	return u, nil
}
