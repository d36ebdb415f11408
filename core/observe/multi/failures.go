package multi

import (
	"bytes"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/mq"
)

// logFailureCodes maps error log messages about failed logging to findings.
var logFailureCodes = map[errlog.Meaning]finding.Code{
	errlog.LogFull:         finding.LogSpaceExhausted,
	errlog.LongTransaction: finding.LogSpaceExhausted,
	errlog.LogTooSmall:     finding.LogSpaceExhausted,
	errlog.RolledBack:      finding.LogSpaceExhausted,
	errlog.DiskFull:        finding.LogSpaceExhausted,
	errlog.ExtentMissing:   finding.LogDamageReported,
	errlog.ExtentCorrupt:   finding.LogDamageReported,
	errlog.LogUnavailable:  finding.LogDamageReported,
}

// logFailureWindow is how long a failure is reported once the queue manager
// works again. A daily run sees it even if the run is late.
const logFailureWindow = 48 * time.Hour

// reportLogFailures reports the logging failures in the error log. Like the
// collector, it reads these large files only if DISPLAY QMSTATUS names no
// recovery points, which includes ended queue managers and circular logs.
func (g *extentGatherer) reportLogFailures() {
	if g.errorLog == nil && g.settings.data != "" && !g.status.tellsAny("RECLOG", "MEDIALOG") {
		g.readTextErrorLog()
	}
	if g.errorLog == nil {
		return
	}
	for _, notice := range g.errorLog.Notices {
		code, failure := logFailureCodes[notice.Meaning]
		seen := notice.Newest
		if !failure || g.failureExpired(seen) {
			continue
		}
		when := seen.Date
		if seen.Clock == errlog.UTC {
			when = seen.Time.Format(rfc3339)
		}
		g.AddFinding(code, "%s (%s; latest %s in %s, line %d)", seen.Text, humanize.Count(notice.Count, "occurrence"), when, seen.File, seen.Line)
	}
}

// readTextErrorLog reads the text files only. The JSON files are optional, and
// a query for one that does not exist would be listed as missing data.
func (g *extentGatherer) readTextErrorLog() {
	var files []errlog.File
	for _, name := range []string{"AMQERR01.LOG", "AMQERR02.LOG", "AMQERR03.LOG"} {
		path := mq.JoinPath(mq.JoinPath(g.settings.data, "errors"), name)
		body, ok := g.Try(mq.File, path)
		if !ok {
			break
		}
		files = append(files, errlog.File{Name: path, Log: bytes.NewReader(body)})
	}
	marks, _ := errlog.Watermarks(g.Target.Name, files...) // failures read before an error still count
	g.errorLog = &marks
}

// failureExpired reports whether a failure is known to be old, and the queue
// manager is running or was started after it.
func (g *extentGatherer) failureExpired(seen errlog.Sighting) bool {
	now := g.Now.Time
	if seen.Clock == errlog.UTC {
		now = g.Observed
	}
	if seen.Time.IsZero() || now.Sub(seen.Time) <= logFailureWindow {
		return false
	}
	started := g.errorLog.Started
	return g.runs || g.status.kind == statusShown || started != nil && started.Clock == seen.Clock && started.Time.After(seen.Time)
}
