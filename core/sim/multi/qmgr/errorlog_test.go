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

// The recovery points that mqhk's parser finds in the error logs match QMSTATUS, for each
// release's layout and in both text and JSON. Right after a start, they must not appear
// to belong to the previous run.
func TestErrorLogMatchesStatus(t *testing.T) {
	for _, release := range []string{"7.5.0.0", "9.1.0.0", "9.4.0.0"} {
		for _, name := range []string{"Q", "PROD.PAYMENTS.QM01"} {
			for _, suffix := range []string{"LOG", "json"} {
				t.Run(release+name+suffix, func(t *testing.T) {
					s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
					s.site = siteAt(s.root, s.clock, release)
					s.create(Spec{Name: name, Log: smallLog(extents.Linear, extents.Manual), JSON: true})
					t.Cleanup(s.close)
					s.start()
					s.define("FILL", "Q")
					s.checkLoggedRecoveryPoints(t, suffix)
					s.fill(2)
					_, err := s.m.Image(s.ctx, Selection{"all", "*"})
					s.must(err)
					s.fill(1)
					s.must(s.m.Checkpoint(s.ctx))
					s.checkLoggedRecoveryPoints(t, suffix)
					if st := s.m.Status(); st.RecLog == "S0000000.LOG" || st.MediaLog == "S0000000.LOG" {
						t.Errorf("%s, %s", st.RecLog, st.MediaLog)
					}
					s.must(s.m.Crash())
					s.start()
					s.checkLoggedRecoveryPoints(t, suffix)
				})
			}
		}
	}
}

func (s *fixture) checkLoggedRecoveryPoints(t *testing.T, suffix string) {
	t.Helper()
	var files []errlog.File
	for n := 1; n <= 3; n++ {
		file := fmt.Sprintf("AMQERR%02d.%s", n, suffix)
		content, err := fsys.ReadAll(s.site.Disk, s.m.path("errors/"+file))
		s.must(err)
		files = append(files, errlog.File{Name: file, Log: bytes.NewReader(content)})
	}
	m, err := errlog.Watermarks(s.m.Name(), files...)
	s.must(err)
	status := s.m.Status()
	if m.Restart == nil || m.Media == nil || m.Damages+m.Rejects != 0 {
		t.Fatalf("%+v", m)
	}
	if m.Restart.Extent != status.RecLog || m.Media.Extent != status.MediaLog {
		t.Errorf("error log has %s and %s, want RECLOG(%s) MEDIALOG(%s)", m.Restart.Extent, m.Media.Extent, status.RecLog, status.MediaLog)
	}
	if m.Restart.LaterLifecycleEvent != nil || m.Media.LaterLifecycleEvent != nil || len(m.Restart.Alternatives) != 0 {
		t.Errorf("recovery points are ambiguous: %+v", m.Restart)
	}
	if m.Started == nil {
		t.Error("AMQ8003 is missing")
	}
}

// DiagnosticMessages stanzas add filtered logs, and QMErrorLog cannot hide recovery
// messages.
func TestMessageServices(t *testing.T) {
	s := newMemoryFixture(t, Spec{JSON: true, Log: smallLog(extents.Linear, extents.Manual)})
	s.editINI(func(content string) string {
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
	s.start()
	s.define("Q")
	s.must(s.m.Checkpoint(s.ctx))
	s.must(s.m.Damage(s.ctx, queueRef("Q")))
	s.clock.advance(time.Hour)
	s.must(s.m.Checkpoint(s.ctx))
	count := func(file, id string) int {
		t.Helper()
		content, err := fsys.ReadAll(s.site.Disk, file)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		return strings.Count(string(content), id)
	}
	errorsDir := s.m.path("errors") + "/"
	for _, test := range []struct {
		file, id string
		want     int
	}{
		{errorsDir + "AMQERR01.LOG", "AMQ7467I: ", 3}, {errorsDir + "AMQERR01.LOG", "AMQ7472E: ", 1},
		{errorsDir + "AMQERR01.json", `"AMQ7467I"`, 3}, {errorsDir + "AMQERR01.json", `"AMQ7472E"`, 1},
		{s.m.path("severe/BAD01.LOG"), "AMQ7467I: ", 0}, {s.m.path("severe/BAD01.LOG"), "AMQ7472E: ", 1},
		{"var/mqm/few/AMQERR01.json", `"AMQ7467I"`, 2}, {"var/mqm/few/AMQERR01.json", `"AMQ7468I"`, 0}, {"var/mqm/few/AMQERR01.json", `"AMQ7472E"`, 1},
	} {
		if got := count(test.file, test.id); got != test.want {
			t.Errorf("%s has %d of %s, want %d", test.file, got, test.id, test.want)
		}
	}
	content, err := fsys.ReadAll(s.site.Disk, errorsDir+"AMQERR01.json")
	s.must(err)
	for line := range strings.Lines(string(content)) {
		var record map[string]any
		s.must(json.Unmarshal([]byte(line), &record))
		if record["ibm_qmgrId"] != s.m.Attributes()["QMID"] || record["ibm_qmgrId"] == "" {
			t.Errorf("%v", record)
		}
	}
}
