package multi

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var recoveryMessageKinds = map[errlog.Meaning]observe.RecoveryMessageKind{
	errlog.ObjectDamaged:   observe.ObjectDamaged,
	errlog.ObjectRecreated: observe.ObjectRecreated,
	errlog.Started:         observe.ManagerStarted,
	errlog.ExtentMissing:   observe.SegmentNotRead,
	errlog.LogUnavailable:  observe.SegmentNotRead,
	errlog.ExtentCorrupt:   observe.SegmentCorrupt,
}

// checkFailedRecoveries remembers the extents that MQ could not read. Only the error log shows them,
// because the operator may have deleted the damaged queue since.
func (r *logReader) checkFailedRecoveries() {
	if len(r.Inventory.Segments) == 0 {
		return
	}
	var messages []observe.RecoveryMessage
	// In a transcript, the error log could be a thousand times as large as all the rest.
	isLeftOut := r.Target.IsTranscript && r.errorLog == nil && !finding.Has(r.Inventory.Findings, finding.ObjectDamaged)
	if !observe.Omitted(r.Context).Damage && r.settings.dataDir != "" && !isLeftOut {
		messages = r.readRecoveryMessages()
	}
	r.RememberFailedRecoveries(messages, r.isReplaced)
	for i, k := range r.Inventory.Known {
		if k.HasReadFailure() && (r.facts.Reverted || r.predatesLog(k.At)) {
			r.Inventory.Known[i].IsOver = true // another extent has the name now
		}
	}
}

// readRecoveryMessages returns messages with times in UTC. The files are large, so it reads an older
// one only if that may have messages from after the last run, or the damage that led to a new failure.
func (r *logReader) readRecoveryMessages() []observe.RecoveryMessage {
	lastRun, _, hasRun := r.lastSeen(recovery.Restart)
	var messages []observe.RecoveryMessage
	for _, name := range textErrorLogs {
		q := mq.Query{Language: mq.File, QueueManager: r.Target.Name, Text: mq.JoinPath(mq.JoinPath(r.settings.dataDir, "errors"), name)}
		response, err := r.Querier.Query(r.Context, q)
		if err != nil {
			if !errors.As(err, new(*mq.NoResponseError)) && r.errorLog == nil { // otherwise it has been reported
				r.reportErrorLogNotRead(name, err)
			}
			break
		}
		content, isPartial := completeRecords(response.Body)
		older, begin := r.parseRecoveryMessages(content)
		messages = append(older, messages...)
		if isPartial {
			if hasRun && begin.After(lastRun.At) {
				r.reportErrorLogSkipped(name, begin)
			}
			break
		}
		hasRotated := hasRun && (begin.IsZero() || begin.After(lastRun.At))
		if !hasRotated && !r.HasNewFailure(messages) {
			break
		}
	}
	return messages
}

// reportErrorLogNotRead raises no alarm, because a healthy site may keep mqhk from reading the file.
func (r *logReader) reportErrorLogNotRead(name string, err error) {
	f := finding.New(finding.CheckSkipped, "mqhk cannot see whether a recovery has failed (%v)", err).About(finding.Recovery)
	r.Report(f.WithRemedy("Let mqhk read %s.", name))
}

// reportErrorLogSkipped says that more was written since the last run than mqhk reads of a large file.
func (r *logReader) reportErrorLogSkipped(name string, begin time.Time) {
	f := finding.New(finding.CheckSkipped, "mqhk reads only the end of %s, and cannot see whether a recovery has failed between the last run and %s",
		name, begin.Format(time.RFC3339))
	r.Report(f.About(finding.Recovery).WithRemedy("Find out what fills the error log, or run mqhk more often."))
}

// parseRecoveryMessages also returns the time of the file's first record, or zero if it has none.
func (r *logReader) parseRecoveryMessages(log []byte) (messages []observe.RecoveryMessage, begin time.Time) {
	for record, err := range errlog.Scan(bytes.NewReader(log)) {
		if err != nil { // a damaged part, such as a record that is being written
			continue
		}
		if begin.IsZero() {
			begin = r.timeOf(record)
		}
		kind, ok := recoveryMessageKinds[record.Meaning()]
		if !ok {
			continue
		}
		m := observe.RecoveryMessage{Kind: kind, At: mq.Timestamp{Time: r.timeOf(record)}, Text: record.Text}
		if kind == observe.SegmentNotRead || kind == observe.SegmentCorrupt {
			m.Segment, m.IsUnnamed = r.failedExtent(m)
			m.MayBeOfStart = record.Meaning() == errlog.LogUnavailable
		}
		messages = append(messages, m)
	}
	return messages, begin
}

// timeOf returns the time of a record in UTC and in milliseconds. Before MQ 9.0, a date can be
// ambiguous. All such records get one time, so that only their order counts.
func (r *logReader) timeOf(record errlog.Record) time.Time {
	at := record.Time
	if at.IsZero() {
		return time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
	}
	if record.Clock == errlog.Local {
		at = time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), at.Second(), 0, r.Observed.Location())
	}
	return at.UTC().Truncate(time.Millisecond)
}

var extentName = lazyregexp.New(`S\d{7}\.LOG`)

// failedExtent returns the extent that a failure is about. It is zero if the message names none, and
// the media recovery point may have moved since.
func (r *logReader) failedExtent(m observe.RecoveryMessage) (id recovery.SegmentID, isUnnamed bool) {
	if name := extentName.FindString(m.Text); name != "" {
		return recovery.SegmentID{QueueManager: r.Target.Name, Name: name}, false
	}
	media := r.offsetOf(r.media.number)
	if !r.media.known || r.modifiedAt(media).After(m.At.Time) {
		return recovery.SegmentID{}, false
	}
	return r.segmentID(media), true
}

// isReplaced reports whether the file of an extent was put there after MQ had failed to read it. A
// restore that keeps the file's time cannot be seen.
func (r *logReader) isReplaced(s recovery.Segment, k recovery.KnownSegment) bool {
	extent, _ := r.facts.Extent(s.ID.Name)
	if s.Fingerprint == k.Position && !extent.Modified.After(mq.TimestampOrZero(k.FailedAt).Time) {
		return false
	}

	// It has changed, but MQ itself changes an extent until it has completed it.
	offset := r.offsetOf(extent.Number)
	isNewerThanSuccessor := slices.ContainsFunc(r.listed, func(later Extent) bool {
		laterOffset := r.offsetOf(later.Number)
		return laterOffset > offset && laterOffset <= 0 && later.Modified.Before(extent.Modified)
	})
	return isNewerThanSuccessor || r.facts.SeemsRestored(s.ID.Name) || r.hasCopy(offset)
}
