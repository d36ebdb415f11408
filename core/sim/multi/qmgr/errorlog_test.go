package qmgr

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// The recovery points are the oldest extents that restart and media recovery need. The
// test checks that mqhk's parser finds the same points in the error logs as DISPLAY
// QMSTATUS reports in RECLOG and MEDIALOG, for each release's layout and in both text and
// JSON. It also checks right after each start, when the parser must not mistake the new
// points for outdated ones from before that start.
func TestErrorLogMatchesStatus(t *testing.T) {
	for _, release := range []string{"7.5.0.0", "9.1.0.0", "9.4.0.0"} {
		for _, name := range []string{"Q", "PROD.PAYMENTS.QM01"} {
			for _, suffix := range []string{"LOG", "json"} {
				t.Run(release+name+suffix, func(t *testing.T) {
					fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
					fx.site = siteAt(fx.root, fx.clock, release)
					fx.create(Spec{Name: name, Log: smallLog(extents.Linear, extents.Manual), JSON: true})
					t.Cleanup(fx.close)
					fx.start()
					fx.define("FILL", "Q")
					fx.checkLoggedRecoveryPoints(t, suffix)
					fx.advanceLog(2)
					_, err := fx.manager.Image(fx.ctx, Selection{"all", "*"})
					fx.must(err)
					fx.advanceLog(1)
					fx.must(fx.manager.Checkpoint(fx.ctx))
					fx.checkLoggedRecoveryPoints(t, suffix)
					if st := fx.manager.Status(); st.RecLog == "S0000000.LOG" || st.MediaLog == "S0000000.LOG" {
						t.Errorf("got RECLOG %s, MEDIALOG %s; want both after the first extent", st.RecLog, st.MediaLog)
					}
					fx.must(fx.manager.Crash())
					fx.start()
					fx.checkLoggedRecoveryPoints(t, suffix)
				})
			}
		}
	}
}

// checkLoggedRecoveryPoints parses the error log files with this suffix and compares the
// recovery points in them with the status.
func (fx *fixture) checkLoggedRecoveryPoints(t *testing.T, suffix string) {
	t.Helper()
	var files []errlog.File
	for n := 1; n <= 3; n++ {
		file := fmt.Sprintf("AMQERR%02d.%s", n, suffix)
		content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("errors/"+file))
		fx.must(err)
		files = append(files, errlog.File{Name: file, Log: bytes.NewReader(content)})
	}
	parsed, err := errlog.Watermarks(fx.manager.Name(), files...)
	fx.must(err)
	status := fx.manager.Status()
	if parsed.Restart == nil || parsed.Media == nil || parsed.DamageCount+parsed.RejectedCount != 0 {
		t.Fatalf("parsed %+v, want both recovery points and no unreadable entries", parsed)
	}
	if parsed.Restart.Extent != status.RecLog || parsed.Media.Extent != status.MediaLog {
		t.Errorf("error log has %s and %s, want RECLOG(%s) MEDIALOG(%s)", parsed.Restart.Extent, parsed.Media.Extent, status.RecLog, status.MediaLog)
	}
	if parsed.Restart.LaterLifecycleEvent != nil || parsed.Media.LaterLifecycleEvent != nil || len(parsed.Restart.Alternatives) != 0 {
		t.Errorf("recovery points are ambiguous: %+v", parsed.Restart)
	}
	if parsed.Started == nil {
		t.Error("the start message AMQ8003 is missing")
	}
}

// A DiagnosticMessages stanza in qm.ini adds an error log with its own filter. The
// QMErrorLog stanza cannot suppress the messages that name the extents required for
// recovery.
func TestMessageServices(t *testing.T) {
	fx := newMemoryFixture(t, Spec{JSON: true, Log: smallLog(extents.Linear, extents.Manual)})
	fx.editINI(func(content string) string {
		return content + `QMErrorLog:
   ExcludeMessage=7467,7234
DiagnosticMessages:
   Name=Severe
   Service=File
   Format=text
   FilePath=+MQ_Q_MGR_DATA_PATH+/severe
   FilePrefix=BAD
   Severities=E+
DiagnosticMessages:
   Name=Few
   Service=File
   Format=json
   FilePath=+MQ_DATA_PATH+/few
   ExcludeMessage=7468
   SuppressMessage=7467
   SuppressInterval=60
`
	})
	// The start and each checkpoint write AMQ7467 and AMQ7468 (the required extents). The
	// damage writes AMQ7472, which has severity E.
	fx.start()
	fx.define("Q")
	fx.must(fx.manager.Checkpoint(fx.ctx))
	fx.must(fx.manager.Damage(fx.ctx, queueRef("Q")))
	fx.clock.advance(time.Hour)
	fx.must(fx.manager.Checkpoint(fx.ctx))
	count := func(file, id string) int {
		t.Helper()
		content, err := fsys.ReadAll(fx.site.Disk, file)
		if err != nil {
			t.Fatalf("%s: unexpected error: %v", file, err)
		}
		return strings.Count(string(content), id)
	}
	errorsDir := fx.manager.path("errors") + "/"
	for _, test := range []struct {
		file, id string
		want     int
	}{
		// AMQ7467 is written three times. The service Few omits the second one, which
		// follows the first within SuppressInterval.
		{errorsDir + "AMQERR01.LOG", "AMQ7467I: ", 3}, {errorsDir + "AMQERR01.LOG", "AMQ7472E: ", 1},
		{errorsDir + "AMQERR01.json", `"AMQ7467I"`, 3}, {errorsDir + "AMQERR01.json", `"AMQ7472E"`, 1},
		{fx.manager.path("severe/BAD01.LOG"), "AMQ7467I: ", 0}, {fx.manager.path("severe/BAD01.LOG"), "AMQ7472E: ", 1},
		{"var/mqm/few/AMQERR01.json", `"AMQ7467I"`, 2}, {"var/mqm/few/AMQERR01.json", `"AMQ7468I"`, 0}, {"var/mqm/few/AMQERR01.json", `"AMQ7472E"`, 1},
	} {
		if got := count(test.file, test.id); got != test.want {
			t.Errorf("%s has %d of %s, want %d", test.file, got, test.id, test.want)
		}
	}
	content, err := fsys.ReadAll(fx.site.Disk, errorsDir+"AMQERR01.json")
	fx.must(err)
	for line := range strings.Lines(string(content)) {
		var record map[string]any
		fx.must(json.Unmarshal([]byte(line), &record))
		if record["ibm_qmgrId"] != fx.manager.Attributes()["QMID"] || record["ibm_qmgrId"] == "" {
			t.Errorf("JSON record %v does not have the queue manager's QMID", record)
		}
	}
}
