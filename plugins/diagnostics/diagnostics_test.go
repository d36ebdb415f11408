package diagnostics_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/diagnostics"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const (
	day     = 24 * time.Hour
	listing = "LOGDIR /e"
	heads   = "HEADS /e"
	status  = "MQSC DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"
	deadQ   = "MQSC DISPLAY QMGR DEADQ"
	disk    = "MQSC DISPLAY QMSTATUS ALL"
)

var now = time.Date(2026, 6, 1, 2, 0, 0, 0, time.UTC)

type site struct {
	sdk.Request
	responses map[string]string // one that begins with "!" is a failure
	processes int
}

func (s *site) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	q.Text, _, _ = strings.Cut(q.Text, observe.HeadsProbes)
	body, fails := strings.CutPrefix(s.responses[string(q.Language)+" "+q.Text], "!")
	if fails {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(body)}
	}
	return mq.Response{Body: []byte(body), At: now}, nil
}

func (s *site) files(age time.Duration, bytes int, names string) {
	for name := range strings.FieldsSeq(names) {
		s.responses[listing] += fmt.Sprintln(name, bytes, now.Add(-age).Format(time.RFC3339))
	}
}

func records(id string, count int, first, last time.Duration) fdc.Probe {
	return fdc.Probe{Probe: id, Time: now.Add(-first), Last: now.Add(-last), Records: count}
}

func (s *site) fdc(probe string, created, changed time.Duration, bytes int) {
	s.fdcWith(changed, bytes, records(probe, 1, created, created))
}

func (s *site) fdcWith(changed time.Duration, bytes int, probes ...fdc.Probe) {
	s.processes++
	name := fmt.Sprintf("AMQ%d.0.FDC", s.processes)
	s.files(changed, bytes, name)
	s.responses[heads] += fmt.Sprintln(name, fdc.FormatProbes(probes))
}

func (s *site) fdcs(count int, age time.Duration) {
	for range count {
		s.fdc("AA000001", age, age, 100)
	}
}

func (s *site) trickle() {
	for i := range 40 {
		s.fdcs(30, time.Duration(i)*day+time.Hour)
	}
}

func (s *site) queue(name string, depth, megabytes int) {
	line := fmt.Sprintf("AMQ8450I: Display queue status details.\n QUEUE(%s) CURDEPTH(%d) CURFSIZE(%d)\n", name, depth, megabytes)
	s.responses[status] += strings.Replace(line, "CURFSIZE(0)", "", 1)
	s.responses["MQSC DISPLAY QLOCAL("+name+") MAXDEPTH"] = "AMQ8409I: Display Queue details.\n QUEUE(" + name + ") MAXDEPTH(3000)\n"
}

func (s *site) disk(attributes string) {
	s.responses[disk] = "AMQ8705I: Display Queue Manager Status Details.\n QMNAME(QM1) " + attributes + "\n"
}

func summarize(plan sdk.Plan) string {
	var lines []string
	for _, a := range plan.Actions {
		words := []string{a.ID}
		for _, f := range a.Files {
			words = append(words, f.Name)
		}
		if len(a.Files) > 9 {
			words = []string{a.ID, fmt.Sprint(len(a.Files))}
		}
		lines = append(lines, strings.Join(append(words, a.DependsOn...), " "))
	}
	for _, f := range plan.Findings {
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(f.Severity, f.Code, f.Object)))
	}
	return strings.Join(lines, "; ")
}

func TestPlan(t *testing.T) {
	plugin := plugintest.Start(t, diagnostics.Plugin{Version: "test"})
	config, err := schema.New(plugin.Describe().Schema, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, want string
		prepare    func(*site)
	}{
		{"healthy", "", func(s *site) { s.queue("DLQ", 0, 1); s.queue("SYSTEM.ADMIN.QMGR.EVENT", 2999, 3) }},
		{"first by header and by last change, age by last change", "delete-file-1 AMQ1.0.FDC AMQ1.0.JOB AMQ9.0.dmp; info not-checked /e", func(s *site) {
			s.fdc("AA000001", 90*day, 90*day, 1)
			s.fdc("AA000001", 99*day, 70*day, 1)
			s.fdc("AA000001", 95*day, 59*day, 1)
			s.fdc("BB000001", 80*day, 80*day, 1)
			s.fdc("AA000001", 91*day, 91*day, 1)
			s.files(90*day, 1, "AMQ1.0.JOB AMQ2.0.JOB AMQ3.0.dmp AMQ9.0.dmp")
		}},
		{"only MQ's names", "delete-file-1 AMQ.SSL.TRC.1 AMQ1.0.FMT AMQ1.0.TRC AMQ1.0.TRS; warning not-checked /e", func(s *site) {
			s.files(15*day, 1, "AMQ1.0.TRC AMQ1.0.TRS AMQ1.0.FMT AMQ.SSL.TRC.1")
			s.files(13*day, 1, "AMQ2.0.TRC")
			s.files(99*day, 0, `AMQERR01.LOG AMQ1.0.FDC.keep my.TRC "AMQ3.0.TRC\n"`)
			s.responses[listing] += "AMQ4.0.TRC 1 2020-01-01T00:00:00Z mqm lrwxrwxrwx\n"
		}},
		{"longer ages", "delete-file-1 AMQ3.0.FDC; delete-file-2 AMQ3.TRC", func(s *site) {
			s.Config, _ = schema.New(plugin.Describe().Schema, map[string]any{"fdc_age": 200 * day, "trace_age": 100 * day})
			s.files(99*day, 0, "AMQ1.TRC")
			s.files(199*day, 0, "AMQ2.0.FDC AMQ9.0.dmp AMQ3.TRC")
			s.files(201*day, 0, "AMQ3.0.FDC")
		}},
		{"first of its second probe", "", func(s *site) {
			s.fdcs(1, 99*day)
			s.fdcWith(98*day, 1, records("AA000001", 1, 98*day, 98*day), records("BB000001", 1, 98*day, 98*day))
		}},
		{"another directory fails", "warning not-checked /d; warning new-probe AA000001", func(s *site) {
			s.Directories = []sdk.Directory{{Path: "/d"}, {Path: "/e"}}
			s.responses["LOGDIR /d"] = "!denied"
			s.fdcs(1, 0)
		}},
		{"burst with dates in the future", "warning new-probe AA000001; warning fdc-burst /e", func(s *site) {
			s.fdcWith(0, 1, records("AA000001", 20, -9*day, -9*day))
		}},
		{"burst without headers", "warning fdc-burst /e", func(s *site) {
			for range 20 {
				s.fdcWith(0, 0)
			}
		}},
		{"a harmless reason comes last", "warning not-checked /e", func(s *site) {
			s.files(-999*day, 1, "AMQ1.TRC")
			s.files(-9*day, 1, "AMQ2.TRC")
		}},
		{"empty", "delete-file-1 AMQ1.0.FDC", func(s *site) { s.files(61*day, 0, "AMQ1.0.FDC"); s.files(0, 0, "AMQ2.0.FDC") }},
		{"old binary", "info not-checked /e", func(s *site) { s.fdc("\x00", 99*day, 99*day, 1); s.fdc("\x00", 98*day, 98*day, 1) }},
		{"new binary", "warning not-checked /e", func(s *site) { s.fdc("\x00", 0, 0, 1) }},
		{"no permission", "warning not-checked /e", func(s *site) { s.files(99*day, 1, "AMQ1.0.FDC") }},
		{"no time", "warning not-checked /e", func(s *site) { s.responses[listing] = "AMQ1.0.TRC 1\n" }},
		{"no listing", "warning not-checked /e; info queue-uses-disk DLQ", func(s *site) { s.responses[listing] = "!denied"; s.queue("DLQ", 1, 1) }},
		{"no heads", "delete-file-1 AMQ1.0.TRC; warning not-checked /e", func(s *site) {
			s.fdcs(2, 99*day)
			s.files(99*day, 1, "AMQ1.0.TRC AMQ2.0.dmp")
			s.responses[heads] = "!denied"
		}},
		{"new after a recent run", "warning new-probe AA000001", func(s *site) { s.fdcs(1, day/2); s.PreviousRun = now }},
		{"new in a weekly run", "warning new-probe AA000001", func(s *site) { s.fdcs(1, 5*day); s.PreviousRun = now.Add(-7 * day) }},
		{"known in the first run", "", func(s *site) { s.fdcs(50, 2*day) }},
		{"future", "info not-checked /e", func(s *site) { s.fdcs(50, -9*day); s.files(-9*day, 1, "AMQ1.0.TRC") }},
		{"trickle", "", (*site).trickle},
		{"trickle in a weekly run", "", func(s *site) { s.trickle(); s.PreviousRun = now.Add(-7 * day) }},
		{"trickle in one file", "", func(s *site) { s.fdc("AA000001", 200*day, 0, 1<<30) }},
		{"burst", "warning fdc-burst /e", func(s *site) { s.trickle(); s.fdcs(100, 0) }},
		{"burst in one file", "warning fdc-burst /e", func(s *site) { s.fdc("AA000001", 3*day, 0, 1<<30) }},
		{"ended burst in one file", "", func(s *site) { s.fdc("AA000001", 3*day, 2*day, 1<<30) }},
		{"new in a large old file", "warning new-probe BB000001", func(s *site) {
			s.fdcWith(0, 1<<30, records("AA000001", 9000, 200*day, 0), records("BB000001", 1, 0, 0))
		}},
		{"burst of records", "warning fdc-burst /e", func(s *site) { s.fdcs(1, 9*day); s.fdcWith(0, 1, records("AA000001", 20, day/2, 0)) }},
		{"too large to read", "warning not-checked /e", func(s *site) { s.fdcs(1, 99*day); s.fdc("AA000001", 90*day, 90*day, 9<<30) }},
		{"more probes than were counted", "warning not-checked /e", func(s *site) {
			var probes []fdc.Probe
			for i := range fdc.MaxProbes {
				probes = append(probes, records(fmt.Sprintf("AA%06d", i), 1, 99*day, 99*day))
			}
			s.fdcWith(99*day, 1, probes...)
			s.fdcWith(98*day, 1, probes...)
		}},
		{"running trace", "warning trace-running /e", func(s *site) { s.files(time.Minute, 1, "AMQ1.0.TRC") }},
		{"formatted trace", "", func(s *site) { s.files(time.Hour, 1, "AMQ1.0.TRC"); s.files(0, 1, "AMQ1.0.FMT") }},
		{"batches by count", "save-document-1 1000; delete-file-2 1000 save-document-1; save-document-3 10; delete-file-4 10 save-document-3",
			func(s *site) { s.Store = "vault"; s.fdcs(1011, 99*day) }},
		{"batches by size", "save-document-1 AMQ1.TRC; delete-file-2 AMQ1.TRC save-document-1; save-document-3 AMQ2.TRC; delete-file-4 AMQ2.TRC save-document-3",
			func(s *site) { s.Store = "vault"; s.files(99*day, 1<<29, "AMQ1.TRC AMQ2.TRC") }},
		{"large without a store", "delete-file-1 AMQ1.TRC AMQ2.TRC", func(s *site) { s.files(99*day, 1<<35, "AMQ1.TRC AMQ2.TRC") }},
		{"dump of a skipped file", "info not-checked /e", func(s *site) { s.fdcs(1, -9*day); s.files(99*day, 1, "AMQ1.0.dmp") }},
		{"five largest", "info queue-uses-disk Q8; info queue-uses-disk Q7; info queue-uses-disk Q6; info queue-uses-disk Q5; info queue-uses-disk Q4", func(s *site) {
			for i := range 9 {
				s.queue(fmt.Sprint("Q", i), i%2, 300+i)
			}
			s.disk("DATFSSZ(3000) DATFSUSE(79) QMFSSZ(100) QMFSUSE(99)")
		}},
		{"threat", "warning queue-uses-disk A; info queue-uses-disk B", func(s *site) {
			s.queue("A", 1, 5000)
			s.queue("B", 1, 300)
			s.disk("DATFSSZ(SHARED) DATFSUSE(SHARED) QMFSSZ(10000) QMFSUSE(85)")
		}},
		{"before 9.1.5", "info queue-uses-disk A", func(s *site) { s.queue("A", 60000, 0); s.queue("B", 4000, 0) }},
		{"full statistics queue", "info queue-uses-disk SYSTEM.ADMIN.STATISTICS.QUEUE", func(s *site) {
			s.queue("SYSTEM.ADMIN.STATISTICS.QUEUE", 3000, 9)
		}},
		{"standby", "", func(s *site) { s.responses[status] = "!AMQ8478E: Standby queue manager." }},
		{"disk unknown", "info queue-uses-disk A; warning not-checked", func(s *site) { s.queue("A", 1, 5000) }},
		{"depth unknown", "warning not-checked", func(s *site) { s.queue("A", -1, 1); s.queue("B", 1, 1) }},
		{"status cut off", "warning not-checked", func(s *site) { s.responses[status] += "AMQ8450I: x\n QUEUE(A" }},
		{"maximum depth unknown", "warning not-checked", func(s *site) {
			s.queue("SYSTEM.ADMIN.QMGR.EVENT", 1, 1)
			s.responses["MQSC DISPLAY QLOCAL(SYSTEM.ADMIN.QMGR.EVENT) MAXDEPTH"] = "!denied"
		}},
		{"not authorized", "warning not-checked", func(s *site) { s.responses[status] = "!AMQ8135E: Not authorized." }},
		{"no dead-letter attribute", "warning not-checked", func(s *site) { s.responses[deadQ] = "" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &site{responses: map[string]string{deadQ: "AMQ8408I: Display Queue Manager details.\n QMNAME(QM1) DEADQ(DLQ)\n"}}
			s.Request = sdk.Request{Target: mq.Target{Name: "QM1", Platform: mq.Multiplatforms}, Config: config, Directories: []sdk.Directory{{Path: "/e"}}}
			s.queue("SYSTEM.AUTH.DATA.QUEUE", 150, 1)
			c.prepare(s)
			outcome := plugin.Plan(t.Context(), s.Request, s)
			if got := summarize(outcome.Plan); outcome.Err != nil || got != c.want {
				t.Errorf("got  %s\nwant %s\n%v %v", got, c.want, outcome.Err, outcome.Plan.Findings)
			}
		})
	}
}
