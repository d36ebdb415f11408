package zosmfsim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server/internal/requestlog"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The JSON documents are those of the "z/OSMF Programming Guide" and of the real responses
// in github.com/zowe/jobs. docs/development/evidence.md has the sources of the spool files.

type fixture struct {
	*Handler
	t        *testing.T
	archives []string // of QM02, which is in the second group
	writes   atomic.Int32
	onWrite  func()
	logged   requestlog.Entry // of the last request
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func newFixture(t *testing.T) *fixture {
	f, dir := &fixture{t: t, onWrite: func() {}}, filepath.Join(t.TempDir(), "estate")
	e, err := sim.Create(t.Context(), dir, sim.Settings{Zone: "Europe/Berlin", Start: time.Date(2026, 3, 2, 8, 0, 0, 0, time.UTC), NoSync: true})
	f.must(err)
	for _, name := range []string{"QM01", "QM02"} {
		f.must(e.Add(t.Context(), sim.ZOS{Name: name, LogSize: 256 << 10}))
	}
	_, err = e.Console(t.Context(), "QM02", []byte(strings.Repeat("ARCHIVE LOG\n", 3)))
	f.must(err)
	catalog, err := e.Group("QM02").Catalog()
	f.must(errors.Join(err, e.Close(t.Context())))
	for _, entry := range catalog.NonVSAM {
		f.archives = append(f.archives, entry.Name)
	}
	f.Handler = New(func(ctx context.Context, write bool, do func(*sim.Estate) error) error {
		open := sim.OpenReadOnly
		if write {
			open = sim.Open
			f.writes.Add(1)
			f.onWrite()
		}
		e, err := open(ctx, dir)
		if err != nil {
			return err
		}
		return errors.Join(do(e), e.Close(ctx))
	}, "oper")
	t.Cleanup(f.Close)
	return f
}

// send sends a request, whose context ends with the response. headers are names and values.
func (f *fixture) send(method, url, body string, headers ...string) *httptest.ResponseRecorder {
	f.logged = requestlog.Entry{}
	ctx, cancel := context.WithCancel(requestlog.NewContext(f.t.Context(), &f.logged))
	defer cancel()
	r, w := httptest.NewRequestWithContext(ctx, method, url, strings.NewReader(body)), httptest.NewRecorder()
	for pair := range slices.Chunk(append([]string{"X-CSRF-ZOSMF-HEADER", "", "Content-Type", "text/plain"}, headers...), 2) {
		r.Header.Set(pair[0], pair[1])
	}
	f.ServeHTTP(w, r)
	return w
}

func decode[T any](f *fixture, w *httptest.ResponseRecorder, status int) (v T) {
	f.t.Helper()
	if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || w.Code != status {
		f.t.Fatalf("status %d, want %d; %v: %s", w.Code, status, err, w.Body)
	}
	return v
}

func (f *fixture) get(url string) object {
	f.t.Helper()
	return decode[object](f, f.send("GET", url, ""), 200)
}

// submitJob returns the URL of a new job.
func (f *fixture) submitJob(jcl string) string {
	f.t.Helper()
	job := decode[object](f, f.send("PUT", jobsPath, jcl), 201)
	if job["status"] != "INPUT" || job["retcode"] != nil {
		f.t.Errorf("submit returned %v", job)
	}
	return fmt.Sprint(job["url"])
}

// output waits for all jobs, and returns a job's result and its files by DD name.
func (f *fixture) output(url string) (any, map[string]string) {
	f.t.Helper()
	testrun.Wait(f.t, &f.running)
	files := map[string]string{}
	for _, file := range decode[[]object](f, f.send("GET", url+"/files", ""), 200) {
		text := f.send("GET", fmt.Sprint(file["records-url"]), "").Body.String()
		if file["record-count"] != float64(strings.Count(text, "\n")) {
			f.t.Errorf("wrong record-count in %v", file)
		}
		files[fmt.Sprint(file["ddname"])] += text
	}
	return f.get(url)["retcode"], files
}

const (
	card       = "//TEST JOB (1),'T'\n"
	idcamsStep = "//S1 EXEC PGM=IDCAMS\n//SYSPRINT DD SYSOUT=*\n//SYSIN DD *\n"
	mapStep    = "//S1 EXEC PGM=CSQJU004\n//SYSPRINT DD SYSOUT=*\n//SYSUT1 DD DISP=SHR,DSN="
	tsoStep    = "//S1 EXEC PGM=IKJEFT01\n//SYSTSPRT DD SYSOUT=*\n//SYSTSIN DD *\n"
)

func TestResults(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ steps, result, dd, text string }{
		{"//S1 EXEC PGM=IEFBR14", "CC 0000", "JESMSGLG", "$HASP395 TEST     ENDED - RC=0000\n"},
		{"//S1 EXEC PGM=NOSUCH\n//S2 EXEC PGM=IEFBR14", "ABEND S806", "JESYSMSG", "IEF272I TEST S2 - STEP WAS NOT EXECUTED."},
		{"//S1 EXCE PGM=IEFBR14", "JCL ERROR", "JESMSGLG", "IEFC452I TEST - JOB NOT RUN - JCL ERROR"},
		{mapStep + "MQ.QM03.BSDS01", "JCL ERROR", "JESYSMSG", "IEFA107I TEST S1 SYSUT1 - DATA SET MQ.QM03.BSDS01 NOT FOUND"},
		{"//S1 EXEC PGM=IDCAMS", "CC 0016", "JESMSGLG", "IEC130I SYSIN    DD STATEMENT MISSING"},
		{idcamsStep + "LISTCAT", "CC 0012", "SYSPRINT", "VERB NAME 'ISTCAT' UNKNOWN"},
		{idcamsStep + " LISTCAT ENTRIES(A.B)", "CC 0004", "SYSPRINT", "\n0IDC3012I ENTRY A.B NOT FOUND\n IDC3009I"},
		{idcamsStep + " DELETE A.B\n//S2 EXEC PGM=NOSUCH,COND=(0,NE)", "CC 0008", "JESYSMSG", "IEF142I TEST S1 - STEP WAS EXECUTED - COND CODE 0008"},
		{idcamsStep + " DELETE " + f.archives[0] + " -", "CC 0012", "SYSPRINT", "IDC3202I"},
		{tsoStep + " HMIGRATE '" + f.archives[0] + "' -\n WAIT", "CC 0000", "SYSTSPRT", " MIGRATE PROCESSING ENDED\n READY\n END\n"},
		{idcamsStep + " DEFINE CLUSTER(NAME(A.B) LINEAR)", "CC 0012", "SYSPRINT", "IDC3202I"},
		{idcamsStep + " REPRO IDS(MQ.QM01.BSDS01) ODS(A.B)", "CC 0012", "SYSPRINT", "IDC3300I"},
		{idcamsStep + " DEFINE CLUSTER(NAME(A.B) CYL(1))", "CC 0000", "SYSPRINT", "IDC0508I"},
		{mapStep + "A.B", "CC 0008", "SYSPRINT", "CSQJ201I"},
		{idcamsStep + " REPRO IDS(MQ.QM01.BSDS01) ODS(A.B)\n" + mapStep + "A.B", "CC 0000", "SYSPRINT", "MQ.QM01.LOGCOPY1.DS01"},
		{idcamsStep + " REPRO IDS(A.B) ODS(MQ.QM01.BSDS01)", "CC 0012", "SYSPRINT", "in use"},
		{idcamsStep + " DELETE MQ.QM01.BSDS01 CLUSTER", "CC 0008", "SYSPRINT", "ALREADY IN USE"},
		{idcamsStep + " DELETE A.B CLUSTER", "CC 0000", "SYSPRINT", "IDC0550I ENTRY (C) A.B DELETED"},
		{tsoStep + " HMIGRATE 'A.B' WAIT", "CC 0012", "SYSTSPRT", "\n ARC1001I A.B MIGRATE FAILED"},
	} {
		if result, files := f.output(f.submitJob(card + c.steps)); result != c.result || !strings.Contains(files[c.dd], c.text) {
			t.Errorf("%s\ngot %v, want %s and %q in %s: %v", c.steps, result, c.result, c.text, c.dd, files)
		}
	}
}

func TestReadingJobsDoNotOpenEstateForWriting(t *testing.T) {
	f := newFixture(t)
	url := f.submitJob(card + idcamsStep + " LISTCAT LEVEL(MQ.QM02) -\n ALL\n IF MAXCC=4 THEN SET MAXCC=0")
	if diff := cmp.Diff(requestlog.Entry{Job: "TEST(JOB00001)", Commands: []string{"LISTCAT LEVEL(MQ.QM02) ALL"}}, f.logged); diff != "" {
		t.Error(diff)
	}
	_, files := f.output(url)
	listing, err := idcams.Parse([]byte(files["SYSPRINT"]))
	if err != nil || len(listing.NonVSAM) != len(f.archives) || !strings.Contains(files["SYSPRINT"], "PAGE      2\n") || !strings.Contains(files["SYSPRINT"], " TOTAL ----------------12\n") {
		t.Errorf("%v in\n%s", err, files["SYSPRINT"])
	}
	_, files = f.output(f.submitJob(card + mapStep + "MQ.QM02.BSDS02"))
	if report, err := bsds.Parse([]byte(files["SYSPRINT"])); err != nil || report.Member != "QM02" {
		t.Errorf("%v in\n%s", err, files["SYSPRINT"])
	}
	if f.writes.Load() != 0 {
		t.Error("the estate was opened for writing")
	}
}

func TestDeleteJobsRunInOrder(t *testing.T) {
	f := newFixture(t)
	jcl := card + idcamsStep + " DELETE " + f.archives[0] + " NONVSAM\n SET MAXCC=0\n"
	first, second := f.submitJob(jcl), f.submitJob(jcl)
	if !f.logged.Changes {
		t.Error("DELETE is logged as read-only")
	}
	_, files := f.output(first)
	want := `1IDCAMS  SYSTEM SERVICES                                           TIME: 09:00:10        03/02/26     PAGE      1
0
  DELETE NAME NONVSAM
0IDC0550I ENTRY (A) NAME DELETED
0IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0
0
  SET MAXCC=0
` + " \n0IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS 0\n"
	if diff := cmp.Diff(strings.ReplaceAll(want, "NAME", f.archives[0]), files["SYSPRINT"]); diff != "" {
		t.Error(diff)
	}
	if result, files := f.output(second); result != "CC 0000" || !strings.Contains(files["SYSPRINT"], "NOT DELETED") {
		t.Errorf("second job: %v\n%s", result, files["SYSPRINT"])
	}
}

func TestHoldCancelAndPurge(t *testing.T) {
	f := newFixture(t)
	steps := idcamsStep + " DELETE " + f.archives[0]
	held, waiting := f.submitJob("//HELD JOB TYPRUN=HOLD\n"+steps), f.submitJob("//WAITS JOB TYPRUN=HOLD\n"+steps)
	testrun.Wait(t, &f.running)
	want := object{
		"jobname": "HELD", "jobid": "JOB00001", "job-correlator": "J0000001N1......E0000000.......:", "owner": "OPER", "subsystem": "JES2", "type": "JOB",
		"class": "A", "status": "INPUT", "retcode": nil, "phase": 130.0, "phase-name": "Job is queued for execution", "url": held, "files-url": held + "/files",
	}
	if diff := cmp.Diff(want, f.get(jobsPath+"/HELD/JOB00001")); diff != "" {
		t.Error(diff)
	}
	for query, want := range map[string]int{"": 2, "owner=X": 0, "owner=op*&prefix=W*": 1, "jobid=JOB00002": 1, "max-jobs=1": 1, "status=active": 0} {
		if got := decode[[]object](f, f.send("GET", jobsPath+"?"+query, ""), 200); len(got) != want {
			t.Errorf("%s: %v", query, got)
		}
	}
	if feedback := decode[object](f, f.send("PUT", waiting, `{"request":"cancel","version":"2.0"}`), 200); feedback["status"] != 0.0 {
		t.Error(feedback)
	}
	if result, _ := f.output(waiting); result != "CANCELED" || f.writes.Load() != 0 {
		t.Errorf("canceled job: %v, %d writes", result, f.writes.Load())
	}
	if w := f.send("DELETE", held, ""); w.Code != 200 || f.send("GET", held, "").Code != 400 {
		t.Errorf("purge: status %d, or the job still exists", w.Code)
	}
}

func TestCancelActiveJob(t *testing.T) {
	f := newFixture(t)
	f.onWrite = func() { f.updateJob("TEST/JOB00001", "cancel") }
	result, files := f.output(f.submitJob(card + idcamsStep + " DELETE " + f.archives[0] + "\n DELETE " + f.archives[1]))
	if result != "ABEND S222" || f.writes.Load() != 1 || strings.Count(files["SYSPRINT"], "IDC0550I") != 1 || strings.Contains(files["SYSPRINT"], "IDC0002I") {
		t.Errorf("%v after %d writes:\n%s", result, f.writes.Load(), files["SYSPRINT"])
	}
}

func TestOldOutputIsPurged(t *testing.T) {
	h := &Handler{jobs: []*job{{status: "INPUT"}}}
	for i := range maxJobs + 5 {
		h.jobs = append(h.jobs, &job{status: "OUTPUT", result: i})
	}
	if h.purgeOldest(); len(h.jobs) != 1+maxJobs || h.jobs[0].status != "INPUT" || h.jobs[maxJobs].result != maxJobs+4 {
		t.Errorf("%d jobs remain, want the waiting job and the newest %d", len(h.jobs), maxJobs)
	}
}

func TestErrors(t *testing.T) {
	f := newFixture(t)
	url := f.submitJob(card + "//S1 EXEC PGM=IEFBR14")
	testrun.Wait(t, &f.running)
	for reason, w := range map[float64]*httptest.ResponseRecorder{
		1:  f.send("PUT", jobsPath, card, "X-IBM-Intrdr-Mode", "X"),
		3:  f.send("PUT", jobsPath, card, "Content-Type", "text/html"),
		6:  f.send("PUT", url, `{"request":"purge"}`),
		7:  f.send("DELETE", url+"/files", ""),
		9:  f.send("PUT", jobsPath, card+strings.Repeat("X", 81)),
		10: f.send("GET", jobsPath+"/OTHER/JOB00001", ""),
		12: f.send("GET", url+"/files/1/records", ""),
		13: f.send("PUT", jobsPath, "//S1 EXEC PGM=IEFBR14"),
		17: f.send("PUT", jobsPath, ""),
	} {
		if got := decode[object](f, w, 400); got["category"] != 6.0 || got["rc"] != 4.0 || got["reason"] != reason {
			t.Errorf("got %v, want reason %v", got, reason)
		}
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodDelete, url, http.NoBody))
	if got := decode[object](f, w, 403); got["errorID"] != "IZUG846W" || f.get(url)["status"] != "OUTPUT" {
		t.Errorf("without the CSRF header: %v", got)
	}
}

func TestLog(t *testing.T) {
	f := newFixture(t)
	const url = "/zosmf/restconsoles/v1/log?"
	all := f.get(url)
	if text := fmt.Sprint(all["items"]); !strings.Contains(text, "CSQJ003I +QM02") || !strings.Contains(text, "time:Mon Mar 02 08:00:04 GMT 2026") || all["timezone"] != 1.0 {
		t.Errorf("the last ten minutes: %v", all)
	}
	for query, start := range map[string]string{"direction=forward&timeRange=2s&": "time=2026-03-02T07:59:59.000Z", "timeRange=2s&": ""} {
		total := 0.0
		for range 6 {
			got := decode[struct{ NextTimestamp, TotalItems int64 }](f, f.send("GET", url+query+start, ""), 200)
			total, start = total+float64(got.TotalItems), fmt.Sprint("timestamp=", got.NextTimestamp)
		}
		if total != all["totalitems"] {
			t.Errorf("%s: the pages have %v messages, want %v", query, total, all["totalitems"])
		}
	}
	for _, query := range []string{"timeRange=1000m", "timeRange=1d", "direction=up", "timestamp=x", "time=2026-03-02T09:00:00Z"} {
		decode[object](f, f.send("GET", url+query, ""), 400)
	}
}

func TestFullPageEndsBetweenTimestamps(t *testing.T) {
	var all []message
	for i := range int64(maxLogItems + 10) {
		all = append(all, message{at: i / 3})
	}
	first, next := page(slices.Clone(all), 0, 1, 1e6)
	second, _ := page(slices.Clone(all), next, 1, 1e6)
	if len(first) != 9999 || len(second) != 11 {
		t.Errorf("pages of %d and %d messages, want 9999 and 11", len(first), len(second))
	}
}
