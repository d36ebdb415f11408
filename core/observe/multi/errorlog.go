package multi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
)

// maxLoggedPointAge limits the age of a recovery point taken from the error log. An
// active queue manager logs its recovery points far more often.
const maxLoggedPointAge = 24 * time.Hour

// readLoggedPoints reads the recovery points from the error log. A point is used only if
// it is certainly the newest and was logged after the last start.
func (r *logReader) readLoggedPoints() {
	marks, reason := r.readValidLoggedPoints()
	r.loggedMarks = marks
	if reason != "" {
		f := finding.New(finding.RecoveryPointMissing, "DISPLAY QMSTATUS does not report the recovery points (%s), and the error log cannot be used: %s",
			r.noPointsReason(), reason)
		r.Report(r.withLoginRemedy(f))
		return
	}
	r.restart = loggedPoint(r.loggedMarks.Restart)
	r.media = loggedPoint(r.loggedMarks.Media)
	f := finding.New(finding.RecoveryPointUncertain, "DISPLAY QMSTATUS does not report the recovery points (%s); using %s and %s",
		r.noPointsReason(), r.restart.source, r.media.source).
		WithSeverity(finding.Warning).WithRemedy("Allow DISPLAY QMSTATUS, which reports the current recovery points.")
	r.Report(r.withLoginRemedy(f))
}

// withLoginRemedy names the cause of missing recovery points, if the queue manager refused the query.
func (r *logReader) withLoginRemedy(f finding.Finding) finding.Finding {
	if !r.status.isRefused {
		return f
	}
	return f.About(finding.Authority).WithRemedy(`If CHCKLOCL is REQUIRED or REQDADM, set or correct "mq_user" and "mq_password" in the connection. ` +
		"Then run `mqhk target check {target}`, which shows any missing authority.")
}

// readValidLoggedPoints reads and validates the recovery point messages (AMQ7467,
// AMQ7468) in the error logs. If they cannot be used, it returns the reason.
//
// The reason follows the words "the error log cannot be used:", so "it" in the reason is
// the error log.
func (r *logReader) readValidLoggedPoints() (errlog.Marks, string) {
	marks, reason := r.readErrorLogs()
	if reason == "" {
		reason = r.whyPointsUnusable(marks)
	}
	return marks, reason
}

// noPointsReason explains why DISPLAY QMSTATUS reported no recovery points.
func (r *logReader) noPointsReason() string {
	switch r.status.kind {
	case statusUnsupported:
		return "the queue manager does not support the command: " + r.status.message
	case statusInvalid:
		return "the response is invalid"
	case statusOK:
		return "it shows neither RECLOG nor MEDIALOG"
	default:
		return r.FailureReasons(statusQuery, logStatusQuery)
	}
}

// loggedPoint converts a recovery point from the error log to an extentPoint.
func loggedPoint(m *errlog.Mark) extentPoint {
	_, number, err := mq.ParseExtent(m.Extent)
	return extentPoint{known: err == nil, number: number, origin: m.Source.ID, source: m.Source.ID + " " + m.Source.Time.Format(time.RFC3339), fromErrorLog: true}
}

// readErrorLogs reads the text error logs, which cannot be disabled, and the optional
// JSON logs. If they cannot be used, it returns the reason: a file is unreadable and may
// hold the newest recovery point, qm.ini suppresses messages that are needed, or the two
// formats disagree.
func (r *logReader) readErrorLogs() (errlog.Marks, string) {
	if r.settings.dataDir == "" {
		return errlog.Marks{}, "its location is unknown"
	}
	files, paths, reason := r.readErrorLogFiles(mq.JoinPath(r.settings.dataDir, "errors"))
	marks, err := errlog.Watermarks(r.Target.Name, files...)
	r.errorLog = &marks
	switch {
	case reason != "":
		return errlog.Marks{}, reason
	case len(files) == 0:
		return errlog.Marks{}, r.FailureReasons(paths...)
	}
	hasText := slices.ContainsFunc(files, func(f errlog.File) bool { return strings.HasSuffix(f.Name, textSuffix) })
	suppressed := r.settings.suppressed
	if !hasText {
		suppressed = append(slices.Clone(suppressed), r.settings.suppressedJSON...)
	}
	if len(suppressed) > 0 {
		return errlog.Marks{}, "qm.ini suppresses messages that are needed to detect a restart: " + strings.Join(slices.Compact(suppressed), ", ")
	}
	switch {
	case err != nil:
		return marks, err.Error()
	case hasText:
		return marks, whyLogsDisagree(marks)
	}
	return marks, ""
}

// readErrorLogFiles reads the error logs in dir. It also returns all paths it tried, and the
// reason if an existing file could not be read.
func (r *logReader) readErrorLogFiles(dir string) (files []errlog.File, paths []string, reason string) {
	for _, suffix := range []string{textSuffix, jsonSuffix} {
		// MQ rotates through three files; 01 is the newest.
		isEnough := false
		for n := 1; n <= 3 && !isEnough; n++ {
			path := mq.JoinPath(dir, fmt.Sprintf("AMQERR%02d%s", n, suffix))
			q := mq.Query{Language: mq.File, QueueManager: r.Target.Name, Text: path}
			paths = append(paths, path)
			response, err := r.Querier.Query(r.Context, q)
			switch {
			case errors.As(err, new(*mq.NoResponseError)): // the file may simply not exist
				r.RecordFailure(q, err)
			case err != nil:
				r.RecordFailure(q, err)
				if reason == "" {
					reason = r.FailureReasons(path)
				}
			default:
				r.SetObserved(response) // the age of messages is measured from this time
				content, isPartial := completeRecords(response.Body)
				files = append(files, errlog.File{Name: path, Log: bytes.NewReader(content)})
				isEnough = isPartial || len(content) > largeErrorLog && r.hasBothPoints(path, content)
			}
		}
	}
	return files, paths, reason
}

// completeRecords returns the content of an error log. If the response has only the end of the file, it
// leaves out the record that was cut. The older files are then of no use, because they end before a gap.
func completeRecords(response []byte) (content []byte, isPartial bool) {
	omitted, content := mq.CutOmitted(response)
	if omitted == 0 {
		return content, false
	}
	_, content, _ = bytes.Cut(content, []byte("\n"))
	if bytes.HasPrefix(content, []byte("{")) { // in JSON, each line is a record
		return content, true
	}
	if separator := bytes.Index(content, []byte("\n-----")); separator >= 0 {
		_, content, _ = bytes.Cut(content[separator+1:], []byte("\n"))
	}
	return content, true
}

// largeErrorLog is the size above which an error log with both recovery points makes the older
// ones unnecessary. Six full files are more than the agent accepts from one target.
const largeErrorLog = 4 << 20

func (r *logReader) hasBothPoints(path string, content []byte) bool {
	marks, err := errlog.Watermarks(r.Target.Name, errlog.File{Name: path, Log: bytes.NewReader(content)})
	return err == nil && len(marks.Missing()) == 0
}

// File name suffixes of the two error log formats.
const (
	textSuffix = ".LOG"
	jsonSuffix = ".json"
)

// whyLogsDisagree returns a reason if a recovery point is in the JSON log but not in the
// text log. The text log has every message, so one of the two must be stale or belong to
// another queue manager.
func whyLogsDisagree(m errlog.Marks) string {
	for _, mark := range []*errlog.Mark{m.Restart, m.Media} {
		if mark != nil && strings.HasSuffix(mark.Source.File, jsonSuffix) {
			return fmt.Sprintf("%s is missing from the text error log", mark.Source)
		}
	}
	return ""
}

// whyPointsUnusable returns the reason why the recovery points in an error log cannot be
// used, or "" if they can.
func (r *logReader) whyPointsUnusable(marks errlog.Marks) string {
	switch {
	case len(marks.Missing()) > 0:
		return "it has no " + strings.Join(marks.Missing(), " and ") + " message for " + r.Target.Name
	case len(marks.MissingFiles) > 0:
		return strings.Join(marks.MissingFiles, ", ") + " is missing from the sequence of error logs"
	case marks.Unfinished:
		return "its newest record is incomplete"
	}
	for _, mark := range []*errlog.Mark{marks.Restart, marks.Media} {
		if reason := r.whyRecordUnreliable(marks, mark); reason != "" {
			return reason
		}
	}
	return ""
}

// whyRecordUnreliable returns the reason why the message that reports one recovery point
// may be out of date, or "" if it is current.
func (r *logReader) whyRecordUnreliable(marks errlog.Marks, mark *errlog.Mark) string {
	record := mark.Source
	switch {
	case len(mark.Alternatives) > 0: // other messages, with other extents, could be the newest
		return fmt.Sprintf("cannot determine whether %s or %s is newer", record, mark.Alternatives[0].Source)
	case mark.Damaged:
		return fmt.Sprintf("it is damaged after %s", record)
	case mark.NewerRejected:
		return fmt.Sprintf("an unreadable message may be newer than %s", record)
	case record.Clock != errlog.UTC && record.Clock != errlog.Local:
		return fmt.Sprintf("%s has no readable timestamp", record)
	}
	// The queue manager may have been created, started or ended since.
	if mark.LaterLifecycleEvent != nil {
		return fmt.Sprintf("%s may not be newer than %s", record, *mark.LaterLifecycleEvent)
	}
	if marks.Newest != nil && marks.Newest.Clock == record.Clock && marks.Newest.Time.Sub(record.Time) > maxLoggedPointAge {
		return fmt.Sprintf("%s is older than %s by more than %s", record, *marks.Newest, maxLoggedPointAge)
	}
	return r.whyRecordTimeInvalid(record)
}

// whyRecordTimeInvalid returns the reason why a message is too old, is in the future, or
// may predate the start of the queue manager. It returns "" if the message's time is
// acceptable.
func (r *logReader) whyRecordTimeInvalid(record errlog.FileRecord) string {
	earliest, latest := record.Time, record.Time
	if record.Clock == errlog.Local {
		earliest, latest = r.Bounds(mq.Timestamp{Time: record.Time})
	}
	startDate, _ := r.status.attribute("STARTDA")
	startTime, _ := r.status.attribute("STARTTI")
	start, err := mq.ParseTimestamp(startDate + " " + startTime)
	earliestStart, _ := r.Bounds(start)
	// The start is in local time. A UTC time can be converted to that only if the time of
	// the observation is known.
	hasLocalTime := record.Clock == errlog.Local || !r.Observed.IsZero()
	switch {
	case startDate != "" && (err != nil || !hasLocalTime || latest.Before(earliestStart)):
		return fmt.Sprintf("%s may predate the start of the queue manager at %s %s", record, startDate, startTime)
	case r.Observed.IsZero():
		return ""
	case r.Observed.Sub(latest) > maxLoggedPointAge:
		return fmt.Sprintf("%s is older than %s (current time %s)", record, maxLoggedPointAge, r.Now)
	case earliest.Sub(r.Observed) > time.Hour: // up to an hour is accepted, as the clock may have gone back
		return fmt.Sprintf("%s is in the future (current time %s)", record, r.Now)
	}
	return ""
}

// recheckErrorLog detects changes that happened while the extents were being listed. It
// repeats the two sources that were used instead of DISPLAY QMSTATUS: dspmq, for the
// state of the queue manager, and the error log. It also checks whether DISPLAY QMSTATUS
// responds now. A recovery point that moved forward does not block deletion, because the
// first, older reading is the one used.
func (r *logReader) recheckErrorLog() {
	if state, _, reason := r.readDspmq(); reason != "" || state != r.dspmqState {
		r.AddFinding(finding.QueueManagerNotRunning, "dspmq reported STATUS(%s) after the directory listing but STATUS(%s) before it%s",
			state, r.dspmqState, colonSuffix(reason))
	}
	if r.status.kind != statusOK {
		second := r.readStatus(statusQuery, logStatusQuery)
		if second.kind != r.status.kind && second.kind != statusInvalid && second.kind != statusFailed {
			r.AddFinding(finding.ResponseInvalid, "DISPLAY QMSTATUS reported no recovery points before the "+
				"directory listing (%s) but responded differently after it", r.noPointsReason())
		}
	}
	marks, reason := r.readValidLoggedPoints()
	if reason != "" {
		r.AddFinding(finding.RecoveryPointMissing, "cannot read the recovery points from the error log after the directory listing: %s", reason)
		return
	}
	// Each pair holds one event as found in the first and in the second reading.
	for _, events := range [][2]*errlog.FileRecord{{r.loggedMarks.Created, marks.Created}, {r.loggedMarks.Started, marks.Started}, {r.loggedMarks.Ended, marks.Ended}} {
		before, after := events[0], events[1]
		if after != nil && (before == nil || !after.Time.Equal(before.Time) || after.Date != before.Date) {
			r.AddFinding(finding.RecoveryPointWentBack, "%s was logged while the extents were being listed: the queue manager was stopped or restarted", after)
		}
	}
	r.compareLoggedPoint("restart", r.loggedMarks.Restart, marks.Restart)
	r.compareLoggedPoint("media", r.loggedMarks.Media, marks.Media)
}

// compareLoggedPoint compares the two readings of one recovery point.
func (r *logReader) compareLoggedPoint(kind string, before, after *errlog.Mark) {
	_, from, errFrom := mq.ParseExtent(before.Extent)
	_, to, errTo := mq.ParseExtent(after.Extent)
	switch {
	case errFrom != nil || errTo != nil: // errlog has validated the names
	case mq.ExtentDistance(from, to) < 0:
		r.AddFinding(finding.RecoveryPointWentBack, "the %s recovery point in the error log went from %s (%s) back to %s (%s) while the extents were being listed", kind, before.Extent, before.Source, after.Extent, after.Source)
	case from != to:
		r.AddFinding(finding.RecoveryPointUncertain, "the %s recovery point in the error log moved from %s to %s while the extents were being listed",
			kind, before.Extent, after.Extent)
	}
}

// logFailureCodes maps error log messages about failed logging to findings.
var logFailureCodes = map[errlog.Meaning]finding.Code{
	errlog.LogFull:         finding.LogFull,
	errlog.LongTransaction: finding.LogFull,
	errlog.LogTooSmall:     finding.LogFull,
	errlog.RolledBack:      finding.LogFull,
	errlog.DiskFull:        finding.LogFull,
	errlog.ExtentMissing:   finding.LogError,
	errlog.ExtentCorrupt:   finding.LogError,
	errlog.LogUnavailable:  finding.LogError,
}

// logFailureWindow is how long after it occurred a failure is still reported, even if the
// queue manager works again. It is long enough for a daily run to see the failure even if
// the run is late.
const logFailureWindow = 48 * time.Hour

// reportLogFailures reports the logging failures in the error log. The files are large,
// so it reads them only if DISPLAY QMSTATUS names no recovery points, for example because
// the queue manager has ended or has a circular log.
func (r *logReader) reportLogFailures() {
	if r.errorLog == nil && r.settings.dataDir != "" && !r.status.hasAny("RECLOG", "MEDIALOG") {
		r.readTextErrorLog()
	}
	if r.errorLog == nil {
		return
	}
	for _, notice := range r.errorLog.Notices {
		code, isFailure := logFailureCodes[notice.Meaning]
		record := notice.Newest
		if !isFailure || r.failureExpired(record) {
			continue
		}
		when := record.Date
		if record.Clock == errlog.UTC {
			when = record.Time.Format(time.RFC3339)
		}
		severity := finding.Critical
		if r.hasRunSince(record) {
			severity = finding.Warning
		}
		object := cmp.Or(observe.DamagedObject(record.Text), record.ID)
		f := finding.New(code, "%s (%s; latest %s in %s, line %d)", record.Text, humanize.Count(notice.Count, "occurrence"), when, record.File, record.Line)
		if code == finding.LogError && r.facts.Log.Type == Circular { // it has neither copies nor media images
			f = f.WithRemedy("If the queue manager is running, do not stop it. " + circularLossRemedy)
		}
		r.Report(f.About(object).WithMeasurement(float64(notice.Count), finding.Count).WithSeverity(severity))
	}
}

// textErrorLogs are the files of the text error log, newest first.
var textErrorLogs = []string{newestErrorLog, previousErrorLog, "AMQERR03.LOG"}

// readTextErrorLog reads the text files only. The JSON files are optional, and
// a query for one that does not exist would be listed as missing data.
func (r *logReader) readTextErrorLog() {
	var files []errlog.File
	for _, name := range textErrorLogs {
		path := mq.JoinPath(mq.JoinPath(r.settings.dataDir, "errors"), name)
		body, ok := r.Try(mq.File, path)
		if !ok {
			break
		}
		content, isPartial := completeRecords(body)
		files = append(files, errlog.File{Name: path, Log: bytes.NewReader(content)})
		if isPartial {
			break
		}
	}
	marks, _ := errlog.Watermarks(r.Target.Name, files...) // failures read before an error still count
	r.errorLog = &marks
}

// failureExpired reports whether a failure no longer needs to be reported: it is known to
// be older than logFailureWindow, and the queue manager is running or was started after
// it.
func (r *logReader) failureExpired(record errlog.FileRecord) bool {
	now := r.Now.Time
	if record.Clock == errlog.UTC {
		now = r.Observed
	}
	if record.Time.IsZero() || now.Sub(record.Time) <= logFailureWindow {
		return false
	}
	return r.hasRunSince(record)
}

// hasRunSince reports whether the queue manager is running or was started after record.
func (r *logReader) hasRunSince(record errlog.FileRecord) bool {
	started := r.errorLog.Started
	return r.isRunning || r.status.kind == statusOK || started != nil && started.Clock == record.Clock && started.Time.After(record.Time)
}
