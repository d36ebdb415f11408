package ibmi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// ReadCondition reads whether a queue manager is running, whether its journal waits for a reply,
// and how full its disks are; see [ReadDisks]. The error means that it is unknown whether
// the queue manager is running.
func ReadCondition(ctx context.Context, querier mq.Querier, target mq.Target, journal observe.JournalLocation) (observe.Condition, error) {
	jr := &journalReader{Observer: observe.NewObserver(ctx, querier, target)}
	jr.Inventory = &jr.state.Inventory
	c := observe.Condition{Checked: []finding.Subject{{Code: finding.QueueManagerNotRunning}}}

	q, body, err := jr.queryStatus()
	c.Observed = jr.statusAt
	if mq.UnavailablePattern.Match(body) && !jr.isStandby(body) {
		jr.findJournal()
	}
	switch {
	case jr.isStandby(body):
		c.Standby = true
		c.HasEnded = func(finding.Subject) bool { return true } // the active instance has the journal
		return c, nil
	case mq.UnavailablePattern.Match(body):
		c.Deleted = mq.UnknownManagerPattern.Match(body)
		jr.AddFinding(finding.QueueManagerNotRunning, "DISPLAY QMSTATUS: %s", mq.UnavailableMessage(body))
	case err != nil:
		return c, err
	default:
		if err := jr.checkRunning(body); err != nil {
			return c, fmt.Errorf("%s: %w", q, err)
		}
	}
	c.Findings = finding.Select(jr.Inventory.Findings, c.Checked)

	isRunning := len(c.Findings) == 0
	c.Start = observe.ParseStartID(body, target.ManagerName())
	c.Disks, c.JournalLocation = ReadDisks(ctx, querier, target, journal)

	if c.Journal == "" {
		return c, nil
	}
	table, ok := jr.queryTable("QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS' MESSAGE_QUEUE_NAME='QSYSOPR'", optionalQuery)
	if !ok { // each run reports that
		return c, nil
	}
	c.DamagedAt = newestFailure(table, c.Library)
	wasRead := jr.checkWaitingJournal(table, c.JournalLocation)
	waiting := finding.Select(jr.Inventory.Findings, []finding.Subject{{Code: finding.LogFull, Object: c.Journal}})
	c.Findings = append(c.Findings, waiting...)
	// A stop cancels the inquiry, and repairs nothing. Nor does it help to remove the inquiry, but by then
	// DamagedAt has caused a run, whose finding stays.
	c.HasEnded = func(s finding.Subject) bool {
		return s.Code == finding.LogFull && wasRead && isRunning && len(waiting) == 0
	}
	return c, nil
}

// checkWaitingJournal adds a finding if QSYSOPR has an unanswered CPA7090 for the journal. It returns
// false if it cannot tell.
func (jr *journalReader) checkWaitingJournal(table *mq.Table, location observe.JournalLocation) bool {
	queue := recovery.SegmentID{Library: "QSYS", Name: "QSYSOPR"}
	messages, err := filterMessages(table, queue.Library, queue.Name, writeFailedInquiry)
	waiting := slices.DeleteFunc(openInquiries(table, messages, queue), func(i inquiry) bool {
		return i.reply != "" || !i.mentions(location.Library, location.Journal)
	})
	if len(waiting) == 0 {
		return err == nil
	}
	if !waiting[0].repliesVisible {
		return false
	}

	// An inquiry can outlast the job that sent it. A newer recovery point shows that the journal works.
	jr.state.Library = location.Library
	jr.state.Journal = Journal{Library: location.Library, Name: location.Journal}
	jr.SetZone()
	jr.clock = wallClock{jr.Zone}
	jr.readPoints()
	jr.reportJournalingStopped(waiting)
	return err == nil
}

// checkRunning adds a finding if a response to DISPLAY QMSTATUS shows another state than
// RUNNING. Only a running queue manager can reject the command as unknown.
func (jr *journalReader) checkRunning(body []byte) error {
	output, err := mqsc.ParseResponse(body)
	if err != nil || output.SyntaxError() {
		return err
	}
	if len(output.Objects) == 0 {
		return errors.New("the response has no status: " + mq.FirstMessage(body))
	}
	if status, ok := output.Objects[0].Get("STATUS"); ok && !strings.EqualFold(status, "RUNNING") {
		jr.AddFinding(finding.QueueManagerNotRunning, "DISPLAY QMSTATUS reports STATUS(%s)", status)
	}
	return nil
}
