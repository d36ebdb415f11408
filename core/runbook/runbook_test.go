package runbook_test

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var update = flag.Bool("update", false, "update the golden files")

// The statements after the first two are those of Figure 1 in the IBM topic "Alternative
// site recovery".
func TestFigure1(t *testing.T) {
	const want = `NEWLOG DSNAME=MQM2.ARCLOG1.A0000008,COPY1VOL=ARC001,UNIT=3390,
  STARTRBA=056000,ENDRBA=062FFF,CATALOG=YES
NEWLOG DSNAME=MQM2.ARCLOG2.A0000008,COPY2VOL=ARC002,UNIT=3390,
  STARTRBA=056000,ENDRBA=062FFF,CATALOG=YES
DELETE DSNAME=MQM2.LOGCOPY1.DS01
DELETE DSNAME=MQM2.LOGCOPY1.DS02
DELETE DSNAME=MQM2.LOGCOPY1.DS03
DELETE DSNAME=MQM2.LOGCOPY1.DS04
DELETE DSNAME=MQM2.LOGCOPY2.DS01
DELETE DSNAME=MQM2.LOGCOPY2.DS02
DELETE DSNAME=MQM2.LOGCOPY2.DS03
DELETE DSNAME=MQM2.LOGCOPY2.DS04
NEWLOG DSNAME=MQM2.LOGCOPY1.DS01,COPY1
NEWLOG DSNAME=MQM2.LOGCOPY1.DS02,COPY1
NEWLOG DSNAME=MQM2.LOGCOPY1.DS03,COPY1
NEWLOG DSNAME=MQM2.LOGCOPY1.DS04,COPY1
NEWLOG DSNAME=MQM2.LOGCOPY2.DS01,COPY2
NEWLOG DSNAME=MQM2.LOGCOPY2.DS02,COPY2
NEWLOG DSNAME=MQM2.LOGCOPY2.DS03,COPY2
NEWLOG DSNAME=MQM2.LOGCOPY2.DS04,COPY2
CRESTART CREATE,ENDRBA=063000
`
	book := build(t, single())
	input := regexp.MustCompile(`(?s)PGM=CSQJU003.*?DD \*\n(.*?)/\*`).FindStringSubmatch(bsdsJob(book, "MQM2"))[1]
	if diff := cmp.Diff(want, regexp.MustCompile(`(?m)^\*.*\n`).ReplaceAllString(input, "")); diff != "" {
		t.Error(diff)
	}
	wantText(t, format(book), "DSN=MQM2.ARCLOG1.B0000008\n", "LINEAR RECORDS(1080)", "CSQJ245D +MQM2 RESTART CONTROL INDICATES TRUNCATION AT RBA 000000063000.")
}

func TestEndRBA(t *testing.T) {
	for end, want := range map[string]string{"00000006FFFF": "070000", "0000FFFFFFFF": "0100000000", "FFFFFFFFEFFF": "FFFFFFFFF000"} {
		wantText(t, bsdsJob(build(t, single("000000062FFF", end)), "MQM2"), "CRESTART CREATE,ENDRBA="+want+"\n")
	}
}

func TestRecoveryLRSN(t *testing.T) {
	for ends, want := range map[string]string{
		"B713 3C72 22C5,B713 3D45 2123":          "B7133C7222C4", // IBM's example
		"E1B40A000001,E1B40A000000,E1B40A771234": "E1B409FFFFFF",
		"DC4A10000001,DC4A10000000":              "DC4A0FFFFFFF",
		"DC4AFFFFFFFF,DC4B00000000":              "DC4AFFFFFFFE",
		"D00000000000,D00000000000":              "CFFFFFFFFFFF",
		"DE3F00A00000,DE3F00A0FFFF,DE3F00A00100": "DE3F009FFFFF",
		"00DE3F00A0000000,00DE3F00A0010000":      "00DE3F009FFFFFFF",
	} {
		in := runbook.Input{Group: "QSG1"}
		for i, text := range strings.Split(ends, ",") {
			m, end := member(fmt.Sprintf("QM0%d", i+1), 50), must(bsds.ParseLRSN(text))
			m.PageSets = nil
			dropArchives(&m, 0, 3)
			eachLog(&m, 0x40000, func(l *bsds.Log) { l.StartLRSN, l.EndLRSN = must(end.Sub(1<<32)), end })
			in.Members = append(in.Members, m)
		}
		book := build(t, in)
		for _, name := range book.Members {
			wantText(t, bsdsJob(book, name), "CRESTART CREATE,ENDLRSN="+want+"\n")
		}
		if want == "B7133C7222C4" {
			wantText(t, fmt.Sprintf("%s, %.2f", book.RecoveryPoint.At, book.DataLoss.DiscardedSeconds), "2002-01-22 12:39:01.9", ", 221.24")
		}
	}
}

func TestLiveAndArchivedPrintsAgree(t *testing.T) {
	in := group()
	for i := range in.Members {
		m := &in.Members[i]
		m.NewestArchive = []runbook.Archive{{DataSet: m.Print.Archive[0][3].DataSet}, {DataSet: m.Print.Archive[1][3].DataSet}}
		archived(m)
	}
	if diff := cmp.Diff(format(build(t, group())), format(build(t, in))); diff != "" {
		t.Error(diff)
	}
}

func TestNewestArchive(t *testing.T) {
	const copy1, copy2 = "QM01.ARC1.D26028.T0840000.", "QM01.ARC2.D26028.T0840000."
	for name, c := range map[string]struct {
		change func(m *runbook.Member)
		want   []string
		absent string
	}{
		"single logging": {func(m *runbook.Member) {
			m.Print.Active[1], m.Print.Archive[1], m.BSDS = nil, nil, m.BSDS[:1]
		}, []string{"DS02,COPY1\n"}, "COPY2|SYSUT2|BSDS02"},
		"name from the printed data set": {func(m *runbook.Member) {
			archived(m)
			m.Print.DataSet = copy1 + "B0000004"
		}, []string{"NEWLOG DSNAME=" + copy1 + "A0000004,"}, "COPY2VOL"},
		"offload in progress": {func(m *runbook.Member) {
			archived(m)
			m.Live, m.PageSets = true, nil
		}, []string{"B0000003\n", "ENDRBA=03FFFF"}, "A0000004"},
		"older archive log": {func(m *runbook.Member) {
			m.NewestArchive, m.PageSets = []runbook.Archive{{DataSet: "QM01.ARC2.D26028.T0830000.A0000003"}}, nil
		}, []string{"DSN=QM01.ARC2.D26028.T0830000.B0000003\n", "ENDRBA=03FFFF"}, "A0000004"},
		"copy 1 is missing": {func(m *runbook.Member) {
			m.Missing = []string{copy1 + "A0000004", copy1 + "B0000004"}
		}, []string{"DSN=" + copy2 + "B0000004\n"}, copy1 + "B"},
		"two uncataloged tapes": {func(m *runbook.Member) {
			first := &m.Print.Archive[0][3]
			first.Unit, first.Volume, first.Catalogued = "TAPE", "T00001", bsds.Unknown
			second := *first
			first.End, first.EndLRSN = rba(0x47FFF), lrsn(46)
			second.Start, second.StartLRSN, second.Volume = rba(0x48000), lrsn(46), "T00002"
			m.Print.Archive[0] = append(m.Print.Archive[0], second)
		}, []string{"B0000004,UNIT=TAPE,VOL=SER=T00001,LABEL=(1,SL)", "COPY1VOL=T00001,UNIT=TAPE,STARTRBA=040000,ENDRBA=047FFF,", "CATALOG=NO",
			"COPY1VOL=T00002,UNIT=TAPE,STARTRBA=048000,ENDRBA=04FFFF,", "CREATE,ENDLRSN=" + must(lrsn(50).Sub(1)).String()}, "VOL=SER=T00002"},
	} {
		t.Run(name, func(t *testing.T) {
			in := group()
			in.Structures = nil
			c.change(&in.Members[0])
			jcl := regexp.MustCompile(`,\n(//)? +`).ReplaceAllString(bsdsJob(build(t, in), "QM01"), ",")
			wantText(t, jcl, c.want...)
			if regexp.MustCompile(c.absent).MatchString(jcl) {
				t.Errorf("%s in\n%s", c.absent, jcl)
			}
		})
	}
}

// With the longest names, every line fits. No job deletes a data set, and a job changes
// one only after it has defined it.
func TestJobsAreValidAndSafe(t *testing.T) {
	const long = "A2345678.B2345678.C2345678.D2345678."
	in := group()
	in.Site = runbook.Site{Library: long[:35], DB2Library: long[:35], Volume: "VOL001",
		JobCard: "(D123,456),'RECOVERY, SITE B',CLASS=A,MSGCLASS=X,MSGLEVEL=(1,1),NOTIFY=&SYSUID,REGION=0M,USER=MQADM,TYPRUN=HOLD"}
	in.DB2Group, in.Structures[0].DSGroup, in.Structures[0].SMDSBytes = "DSG45678", long+"SMDS*", 1<<43
	m := &in.Members[0]
	m.BSDS, m.PageSets[0].DataSet, m.PageSets[0].Copy = []string{long + "BSDS0001", long + "BSDS0002"}, long+"PSID0000", long+"COPY0000"
	for log := range m.Print.Logs {
		log.DataSet, log.Catalogued, log.Unit = long+"A000000"+log.DataSet[len(log.DataSet)-1:], bsds.No, "VIRTTAPE"
	}
	jobs := 0
	for _, step := range build(t, in).Steps {
		if step.Job == nil {
			continue
		}
		jobs++
		jcl := step.Job.JCL
		for line := range strings.Lines(jcl) {
			if len(line) > len("\n")+71 {
				t.Errorf("%s: too long: %s", step.Job.Name, line)
			}
		}
		wantText(t, regexp.MustCompile(`,\n// {1,13}`).ReplaceAllString(jcl, ","), fmt.Sprintf("//%-8s JOB %s\n", step.Job.Name, in.Site.JobCard))
		for i, body := range strings.Split(jcl, " EXEC ")[1:] {
			first, _, _ := strings.Cut(body, "\n")
			switch {
			case strings.Contains(first, "IDCAMS") && regexp.MustCompile(`DELETE|REPLACE|REUSE|MAXCC`).MatchString(body),
				i == 0 && step.ID != "add-qmgr" && (!strings.Contains(body, "DEFINE CLUSTER") || strings.Contains(body, "  REPRO")),
				i > 0 && !strings.HasSuffix(first, "COND=(0,NE)"):
				t.Errorf("%s: unsafe step:\n%s", step.Job.Name, body)
			}
		}
		for _, written := range regexp.MustCompile(`(?:OUTDATASET\(|SYSUT. +DD DISP=SHR,(?:\n// +)?DSN=)([A-Z0-9.]+)`).FindAllStringSubmatch(jcl, -1) {
			wantText(t, jcl, "(NAME("+written[1]+")")
		}
	}
	if jobs != 9 {
		t.Errorf("%d jobs, want 9", jobs)
	}
}

func TestStepOrder(t *testing.T) {
	const end = " new-backup start-channels start-applications"
	for _, c := range []struct {
		in     runbook.Input
		method runbook.Method
		want   string
	}{
		{single(), runbook.Logs, "copy-page-sets* archive-logs* ship* prepare-site check-data-sets restore-page-sets define-active-logs restore-bsds check-bsds start"},
		{single(), runbook.FastCopy, "suspend-logging* copy-volumes* resume-logging* ship* prepare-site restore-copies start"},
		{runbook.Input{Members: []runbook.Member{{Name: "MQM2"}}}, runbook.Mirror, "mirror-volumes* prepare-site activate-mirror start"},
		{group(), runbook.FastCopy, "backup-structures* suspend-logging* copy-volumes* resume-logging* copy-strbackup* ship* prepare-site restore-copies " +
			"display-structures delete-structures restore-db2 restore-strbackup add-qmgr add-qmgr define-smds start start recover-structures check-structures"},
		{group(), runbook.Mirror, "backup-structures* mirror-volumes* prepare-site activate-mirror " +
			"display-structures delete-structures restore-db2 add-qmgr add-qmgr start start recover-structures check-structures"},
	} {
		c.in.Method = c.method
		book := build(t, c.in)
		var ids []string
		for _, step := range book.Steps {
			ids = append(ids, step.ID+map[bool]string{true: "*"}[step.Primary])
		}
		if got := strings.Join(ids, " "); got != c.want+end {
			t.Errorf("%s:\n got %s\nwant %s", c.method, got, c.want+end)
		}
		text := format(book)
		if strings.Contains(text, "CSQJ245D") != (c.method == runbook.Logs) || strings.Contains(text, "suspended at the same time") != (c.method == runbook.FastCopy && c.in.Group != "") {
			t.Errorf("%s: wrong prompt or warning:\n%s", c.method, text)
		}
	}
}

// Values that no print contains make a step manual and are listed as unchecked.
func TestPrintsAlone(t *testing.T) {
	in := runbook.Input{Group: "QS1"}
	for _, m := range group().Members {
		m.Print.Group, m.Print.Number = "QS1", 2*len(in.Members)+1
		in.Members = append(in.Members, runbook.Member{Print: m.Print})
	}
	wantText(t, format(build(t, in)), "STRNAME=QS1@CSQ_ADMIN", "PARM='ADD QMGR,QM01,QS1,dsg,ssid'", "one RECOVER CFSTRUCT command", "OUTDATASET(QM02.BSDS02)",
		"archive logs start at RBA 000000010000", "The structures are unknown", "no members other than QM01 and QM02", "QM02 is member number 3 in a set of 2")
}

func TestTruncatedPrints(t *testing.T) {
	live, first := group(), single()
	first.Members[0].Print.Archive = [bsds.Copies][]bsds.Log{} // the BSDS that was archived with the first archive log
	first.Members[0].NewestArchive = []runbook.Archive{{DataSet: "MQM2.A0000001", Volume: "ARC001", Unit: "3390"}}
	for text, in := range map[string]runbook.Input{
		string(must(os.ReadFile("testdata/mqm2.txt"))): single(), live.Members[0].Print.String(): live, first.Members[0].Print.String(): first,
	} {
		want := build(t, in)
		for n := 0; n < len(text); n += testrun.Pick(7, 1) {
			report, err := bsds.Parse([]byte(text[:n]))
			if err != nil {
				continue
			}
			in.Members[0].Print = report
			if got, err := runbook.Build(in); err == nil && !reflect.DeepEqual(got, want) {
				t.Fatalf("a print that ends with %q gives another runbook", text[max(n-60, 0):n])
			}
		}
	}
}

func TestGolden(t *testing.T) {
	got := format(build(t, group()))
	if *update {
		if err := os.WriteFile("testdata/group.golden", []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(string(must(os.ReadFile("testdata/group.golden"))), got); diff != "" {
		t.Error(diff)
	}
}

// format shows every field of a runbook.
func format(book runbook.Runbook) string {
	lines := []string{fmt.Sprint(book.Group, book.Members, book.Method), fmt.Sprintf("point %v", book.RecoveryPoint), fmt.Sprintf("window %v to %v", book.Window.From, book.Window.To)}
	list := func(label string, items []string) {
		for _, item := range items {
			lines = append(lines, label+": "+item)
		}
	}
	for _, timeline := range book.Window.Timelines {
		lines = append(lines, fmt.Sprint(timeline))
	}
	if book.DataLoss != nil && book.DataLoss.TotalSeconds != nil {
		lines = append(lines, fmt.Sprintf("loss %g s, in total %g s", book.DataLoss.DiscardedSeconds, *book.DataLoss.TotalSeconds))
	}
	list("match", book.MustMatch)
	list("warning", book.Warnings)
	list("unchecked", book.Unchecked)
	for _, s := range book.Steps {
		lines = append(lines, fmt.Sprintf("\n== %s [%s] primary=%t destructive=%t", s.ID, s.Member, s.Primary, s.Destructive), s.Title, s.Text)
		list("data set", s.DataSets)
		list("command", s.Commands)
		if s.Job != nil {
			lines = append(lines, fmt.Sprintf("%sjob %s, return code up to %d", s.Job.JCL, s.Job.Name, s.Job.MaxReturnCode))
		}
		list("expect", s.Expect)
		list("stop on", s.StopOn)
	}
	return strings.Join(slices.Concat(lines, []string{""}), "\n")
}

func TestLargePageSetNeedsDataClass(t *testing.T) {
	for _, test := range []struct {
		pages int64
		class string
		warns bool
	}{{1 << 19, "", false}, {1 << 21, "", true}, {1 << 21, "EXTADDR", false}} {
		in := group()
		in.Members[0].PageSets[0].Pages, in.Site.DataClass = test.pages, test.class
		if warnings := strings.Join(build(t, in).Warnings, "\n"); strings.Contains(warnings, "--data-class") != test.warns {
			t.Errorf("%+v: got the warnings\n%s", test, warnings)
		}
	}
}
