package zos

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
)

// readUsage reads DISPLAY USAGE TYPE(DATASET) of every member. A failed, truncated or
// inconsistent report is rejected, because a missing row would mean that no log is
// needed.
func (r *reader) readUsage() {
	const query = "DISPLAY USAGE TYPE(DATASET)"
	for name, reply := range r.queryEach("oldest required log positions", query) {
		usage, err := parseUsage(reply)
		if err != nil {
			r.addFinding(finding.ResponseInvalid, "MQSC %s: %s: %v", name, query, err)
			continue
		}
		r.members[name].Usage = usage
	}
}

// parseUsage parses CSQI070I, CSQI024I and CSQI025I. A repeated message must have the
// same values.
func parseUsage(reply mqsc.Reply) (LogUsage, error) {
	if reply.Failed {
		return LogUsage{}, errors.New("the command failed")
	}
	var all LogUsage
	seen := map[string]LogUsage{}
	for _, message := range reply.Messages {
		part, id, err := parseUsageMessage(message)
		if err != nil {
			return LogUsage{}, err
		}
		if previous, duplicate := seen[id]; duplicate && previous != part {
			return LogUsage{}, fmt.Errorf("%s is reported twice with different values", message.ID)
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

// IDs of the report's messages, without the severity letter.
const (
	restartMessage = "CSQI024"
	offlineMessage = "CSQI025"
	usageMessage   = "CSQI070"
)

// parseUsageMessage parses one message. id is empty if the message is not part of the
// report.
func parseUsageMessage(message mqsc.Message) (part LogUsage, id string, err error) {
	switch {
	case message.Is(restartMessage):
		return LogUsage{Restart: parsePosition(message.RestartRBA())}, restartMessage, nil
	case message.Is(offlineMessage):
		return LogUsage{RestartOffline: parsePosition(message.RestartRBA()), HasOffline: true}, offlineMessage, nil
	case message.Is(usageMessage):
		part, err = parseUsageRows(message)
		return part, usageMessage, err
	}
	return LogUsage{}, "", nil
}

// parseUsageRows parses CSQI070I. The report must have its end line, because an absent
// row means that no log is needed.
func parseUsageRows(report mqsc.Message) (LogUsage, error) {
	if !report.Ended() {
		return LogUsage{}, fmt.Errorf("report %s is truncated: its end line is missing", report.ID)
	}
	rows, err := report.DataSetRows()
	if err != nil {
		return LogUsage{}, err
	}
	u := LogUsage{Known: true}
	seen := map[string]mqsc.DataSetUse{}
	for _, row := range rows {
		use := row.Use
		if previous, duplicate := seen[row.Kind]; duplicate && previous != use {
			return LogUsage{}, fmt.Errorf("the oldest log for a %s is reported twice with different values", row.Kind)
		}
		seen[row.Kind] = use
		switch row.Kind {
		case mqsc.OldestUnit:
			u.Unit = OldestRBA{parsePosition(use.From), use.DataSet, true}
		case mqsc.OldestPageSet:
			u.PageSets = OldestRBA{parsePosition(use.From), use.DataSet, true}
		case mqsc.OldestStructure:
			u.Structures = OldestLRSN{parseLRSN(use.From), use.DataSet, true}
		}
	}
	return u, nil
}
