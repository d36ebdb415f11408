package connections

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// jobSite is a group under a bundled policy, behind a proxy that counts and changes requests.
type jobSite struct {
	t          *testing.T
	dir        string
	jobs, mqsc atomic.Int64
	// onJob may change the JCL of a job, and onOutput the body of any response.
	onJob, onOutput atomic.Pointer[func(string) string]
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newJobSite returns a group in which QM01 and QM02 each have so many archive logs that no
// recovery needs, and whose structure backups are due. settings are for connection "zosmf".
func newJobSite(t *testing.T, policy string, members, unneeded int, settings string) *jobSite {
	return newJobSiteWithBSDS(t, policy, members, unneeded, settings, 1000)
}

func newJobSiteWithBSDS(t *testing.T, policy string, members, unneeded int, settings string, maxArchives int) *jobSite {
	testrun.Integration(t)
	s := &jobSite{t: t, dir: filepath.Join(t.TempDir(), "site")}
	spec := zossim.Spec{Name: "QSG1", BackupMember: "QMBK", LogSize: 256 << 10, MaxArchives: maxArchives}
	for i := 1; i < members; i++ {
		spec.Members = append(spec.Members, fmt.Sprintf("QM%02d", i))
	}
	estate := filepath.Join(s.dir, "estate")
	configure := func(connections string) {
		harness.WriteFile(t, filepath.Join(s.dir, "config", "site.hcl"), fmt.Sprintf(jobSiteConfig, strings.Join(spec.Members, `", "`), connections, policy))
	}
	testrun.Fixture(t, fmt.Sprint("jobs ", members, unneeded, maxArchives), s.dir, func() {
		configure(fmt.Sprintf("connection \"sim\" {\nestate = %q\n}", estate))
		must(t, os.Rename(servetest.NewEstate(t, sim.ZOS{Spec: spec}), estate))
		e, err := sim.Open(t.Context(), estate)
		must(t, err)
		for range unneeded + 3 { // a page set recovery may read the last three
			_, err = e.Console(t.Context(), "QSG1", []byte("ARCHIVE LOG CMDSCOPE(QM01)\nARCHIVE LOG CMDSCOPE(QM02)\n"))
			must(t, err)
			_, err = e.Advance(t.Context(), 2*time.Minute, nil)
			must(t, err)
		}
		must(t, e.Close(t.Context()))
		s.sim("mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
		s.sim("advance", "65m")
		harness.RunNote(t, s.args("note", "pageset-backup", "QSG1", "tape 1")...)
		s.run("run") // the first run is a dry run
	})
	login := s.startProxy(servetest.Start(t, estate, func(o *server.Options) { o.BackupDelay = time.Nanosecond }))
	configure(fmt.Sprintf("connection \"mqweb\" {\n%s}\nconnection \"zosmf\" {\n%[1]sbsds = [\"MQ.*.BSDS01\"]\n%s\n}", login, settings))
	return s
}

const jobSiteConfig = `
sharing_group "QSG1" {
  members              = ["%s", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  %s
}
policy "nightly" {
  extends = %q
  mode    = "apply"
  task "archive" "archives" {
    allow = ["delete-archive-logs", "delete-unlisted-archive-logs", "migrate-archive-logs"]
  }
}
`

// startProxy returns the settings of a connection to it.
func (s *jobSite) startProxy(to *servetest.Server) string {
	address, err := url.Parse(to.URL)
	must(s.t, err)
	edit := func(body io.ReadCloser, change *func(string) string) (io.ReadCloser, int64) {
		defer body.Close()
		data, _ := io.ReadAll(body)
		if change != nil {
			data = []byte((*change)(string(data)))
		}
		return io.NopCloser(bytes.NewReader(data)), int64(len(data))
	}
	proxy := httptest.NewTLSServer(&httputil.ReverseProxy{
		Transport: to.Client(s.t).Transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(address)
			switch {
			case strings.HasSuffix(r.In.URL.Path, "/mqsc"):
				s.mqsc.Add(1)
			case strings.HasSuffix(r.In.URL.Path, "/jobs") && r.In.Method == http.MethodPut:
				s.jobs.Add(1)
				r.Out.Body, r.Out.ContentLength = edit(r.In.Body, s.onJob.Load())
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Header.Del("Content-Length")
			r.Body, r.ContentLength = edit(r.Body, s.onOutput.Load())
			return nil
		},
	})
	s.t.Cleanup(proxy.Close)
	caFile := filepath.Join(s.dir, "ca.pem")
	harness.WriteFile(s.t, caFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})))
	return fmt.Sprintf("url = %q\nuser = %q\npassword = file(%q)\nca_file = %q\n", proxy.URL, to.User, to.PasswordFile, caFile)
}

func (s *jobSite) args(args ...string) []string {
	return append(args, "--config", filepath.Join(s.dir, "config"), "--state", filepath.Join(s.dir, "state"))
}

func (s *jobSite) sim(args ...string) {
	harness.Run(s.t, append([]string{"sim", "--estate", filepath.Join(s.dir, "estate")}, args...)...)
}

func (s *jobSite) run(args ...string) (rec record.Record) {
	var stdout, stderr bytes.Buffer
	harness.Execute(append(s.args(args...), "--format", "json"), &stdout, &stderr)
	if err := json.Unmarshal(stdout.Bytes(), &rec); err != nil {
		s.t.Errorf("%v: %v: %s", args, err, &stderr)
	}
	return rec
}

// expect runs mqhk, and compares the number of its actions by kind and outcome.
func (s *jobSite) expect(want string, args ...string) record.Record {
	s.t.Helper()
	rec := s.run(args...)
	counts := map[string]int{}
	var findings []finding.Finding
	for _, task := range rec.Targets {
		findings = append(findings, task.Findings...)
		for _, a := range task.Actions {
			counts[fmt.Sprint(a.Kind, " ", a.Outcome)]++
		}
	}
	if got := fmt.Sprint(counts); got != "map["+want+"]" {
		s.t.Errorf("%v: got %s, want %s; findings: %v", args, got, want, findings)
	}
	return rec
}

// expectRequests compares the requests since its last call with their limits.
func (s *jobSite) expectRequests(maxJobs, maxMQSC int64) {
	s.t.Helper()
	jobs := s.jobs.Swap(0)
	mqsc := s.mqsc.Swap(0)
	s.t.Logf("%d jobs and %d MQSC requests", jobs, mqsc)
	if jobs > maxJobs || mqsc > maxMQSC {
		s.t.Errorf("want at most %d and %d", maxJobs, maxMQSC)
	}
}

// once returns a hook that changes only the first text with the marker.
func once(marker string, change func(string) string) *func(string) string {
	var isDone atomic.Bool
	return new(func(text string) string {
		if strings.Contains(text, marker) && !isDone.Swap(true) {
			return change(text)
		}
		return text
	})
}

func replacing(old, replacement string) func(string) string {
	return strings.NewReplacer(old, replacement).Replace
}

func TestZOSRequestCounts(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		members             int
		settings            string
		planJobs, applyJobs int64
	}{
		"3 members":  {3, "", 2, 3},
		"32 members": {32, "", 3, 5},
		"2 systems":  {3, `member_systems = ["QM02=SYSA"]`, 3, 5},
	} {
		t.Run(name, func(t *testing.T) {
			if test.members > testrun.Pick(3, 32) {
				t.Skip("only in the nightly run")
			}
			s := newJobSite(t, "conservative", test.members, 0, test.settings)
			s.expect("command planned:2", "plan")
			s.expectRequests(test.planJobs, 13)
			s.expect("command done:2", "run", "--apply")
			s.expectRequests(test.applyJobs, 39)
		})
	}
}

// The agent takes the hourly backups in a run of their own.
func TestZOSBackupCounts(t *testing.T) {
	t.Parallel()
	s := newJobSite(t, "conservative", 3, 0, "")
	policy := filepath.Join(s.dir, "backup.hcl")
	harness.WriteFile(t, policy, "policy \"backup\" {\nmode = \"apply\"\ntask \"cfbackup\" \"structures\" {\ntargets = [\"zos/*\"]\n}\n}\n")
	s.expect("command done:2", "run", "--apply", "--policy", policy)
	s.expectRequests(1, 27) // one more than the agent, whose runs leave the data sets to its watch
}

// longLog is more than fits in one job.
const longLog = 52

// Each log goes with its BSDS copy.
func TestZOSCleanUpCounts(t *testing.T) {
	t.Parallel()
	each := testrun.Pick(longLog, 500)
	s := newJobSite(t, "conservative", 3, each, "")
	s.expect(fmt.Sprint("command done:2 delete done:", 4*each), "run", "--apply")
	s.expectRequests(testrun.Pick[int64](14, 60), testrun.Pick[int64](53, 200))

	s = newJobSite(t, "fast-startup", 3, each, "")
	s.expect(fmt.Sprintf("archive done:%d command done:2", 4*each), "run", "--apply")
	s.expectRequests(testrun.Pick[int64](23, 100), testrun.Pick[int64](54, 200))
}

// A stopped member shows no prefix, so its archive logs are looked up by name, in one more job.
func TestStoppedMemberCostsOneJob(t *testing.T) {
	t.Parallel()
	s := newJobSite(t, "conservative", 3, longLog, "")
	s.sim("mqsc", "QM02", "STOP QMGR")
	s.run("plan")
	s.expectRequests(3, 13)
}

func TestFailedStepSpoilsNoOtherMember(t *testing.T) {
	t.Parallel()
	s := newJobSite(t, "conservative", 3, 0, "")
	for _, name := range []string{"MQ.QM02.MISSING", "MQ.QM02.LOGCOPY1.DS01"} { // a JCL error, and condition code 8
		s.onJob.Store(new(replacing("MQ.QM02.BSDS01", name)))
		archives := s.run("plan").Targets[2]
		segments := fmt.Sprint(archives.Segments)
		if !strings.Contains(segments, "MQ.QM01.ARC1") || !strings.Contains(segments, "MQ.QMBK.LOG") || !strings.Contains(fmt.Sprint(archives.Findings), "QM02: CSQJU004") {
			t.Errorf("%s: got %s and %v", name, segments, archives.Findings)
		}
		s.expectRequests(4, 13)
	}
}

func TestCommonFaultEndsSharing(t *testing.T) {
	t.Parallel()
	s := newJobSite(t, "conservative", 6, 0, "")
	var steps atomic.Int64
	s.onJob.Store(new(func(jcl string) string {
		steps.Add(int64(strings.Count(jcl, "PGM=CSQJU004")))
		return strings.ReplaceAll(jcl, "BSDS01", "MISSING")
	}))
	s.run("plan")
	if got := steps.Load(); got != 6+5+6 {
		t.Errorf("got %d steps, want two shared jobs and one for each member", got)
	}
}

// In the first job that modifies, something goes wrong with the second of three archive logs.
func TestEachDataSetHasItsOutcome(t *testing.T) {
	t.Parallel()
	const deletes, migrates = "conservative", "fast-startup"
	missing := replacing("A0000002", "A0009999")
	abend := func(jcl string) string { return jcl[:strings.Index(jcl, " IF ")] + "//NEXT EXEC PGM=MISSING\n" }
	unchanged := func(text string) string { return text }
	cut := func(text string) string { return text[:len(text)/2] }
	for name, test := range map[string]struct {
		policy      string
		job, output func(string) string
		want        string // for logs 1 to 3 of QM01, and then of QM02
	}{
		"refused":           {deletes, missing, replacing("A0009999", "A0000002"), "done failed skipped skipped skipped skipped"},
		"refused, cut":      {deletes, missing, cut, "done failed failed skipped skipped skipped"},
		"IDCAMS continues":  {deletes, strings.NewReplacer("A0000002", "A0009999", "= 16", "= 8").Replace, replacing("A0009999", "A0000002"), "done failed done skipped skipped skipped"},
		"cut":               {deletes, unchanged, cut, "done done done done done done"},
		"abend":             {deletes, abend, unchanged, "done failed failed skipped skipped skipped"},
		"JCL error":         {deletes, replacing("EXEC", "EXEK"), unchanged, "failed failed failed skipped skipped skipped"},
		"migration refused": {migrates, missing, unchanged, "done failed done done done done"},
		"migration abends":  {migrates, replacing("RUN2     EXEC PGM=IKJEFT1A", "RUN2 EXEC PGM=MISSING"), unchanged, "done unknown unknown done done done"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newJobSite(t, test.policy, 3, 3, "")
			copies, err := filepath.Glob(filepath.Join(s.dir, "estate", "systems", "*", "dasd", "*.B0*"))
			must(t, err)
			for _, name := range copies { // so that each action is on a log
				must(t, os.Remove(name))
			}
			s.onJob.Store(once("A0000002' ", test.job))
			s.onOutput.Store(once("IDC0550I", test.output))
			actions := s.run("run", "--apply").Targets[2].Actions
			for i, want := range strings.Fields(test.want) {
				a := actions[i]
				isExpectedLog := strings.HasPrefix(a.Object, fmt.Sprint("MQ.QM0", 1+i/3)) && strings.HasSuffix(a.Object, fmt.Sprint("A000000", 1+i%3))
				if !isExpectedLog || fmt.Sprint(a.Outcome) != want {
					t.Errorf("action %d: %s is %s, want %s", i, a.Object, a.Outcome, want)
				}
			}
		})
	}
}

func TestHoldStopsCleanUpBetweenJobs(t *testing.T) {
	t.Parallel()
	for policy, want := range map[string]string{
		"conservative": "command done:2 delete done:3 delete skipped:9",
		"fast-startup": "archive done:3 archive skipped:9 command done:2",
	} {
		s := newJobSite(t, policy, 3, 3, "")
		s.onJob.Store(once("A0000002' ", func(jcl string) string {
			harness.Run(t, s.args("hold", "QSG1", "--reason", "audit")...)
			return jcl
		}))
		s.expect(want, "run", "--apply")
	}
}

// While the unlisted logs of QM01 are deleted, an offload makes the BSDS of each member drop an entry.
func TestOffloadDuringCleanUpOfUnlistedLogs(t *testing.T) {
	t.Parallel()
	s := newJobSiteWithBSDS(t, "conservative", 3, 12, "", 10)
	s.onJob.Store(once("A0000002' ", func(jcl string) string {
		s.sim("mqsc", "QM01", "ARCHIVE LOG")
		s.sim("mqsc", "QM02", "ARCHIVE LOG")
		s.onOutput.Store(once("IDC0550I", func(text string) string { return text[:len(text)/2] })) // so that the run observes again
		return jcl
	}))
	s.expect("command done:2 delete done:48", "run", "--apply")
}

// Cron starts the next apply while the first is still deleting.
func TestBackupDuringCleanUp(t *testing.T) {
	t.Parallel()
	s := newJobSite(t, "conservative", 3, 3, "")
	var second atomic.Value
	s.onJob.Store(once("DELETE", func(jcl string) string {
		s.sim("advance", "1h")
		second.Store(s.expect("command done:2", "run", "--apply").Run.ID)
		return jcl
	}))
	s.expect("command done:2 delete done:12", "run", "--apply")
	var status bytes.Buffer
	harness.Execute(s.args("status", "--format", "json"), &status, io.Discard)
	if !strings.Contains(status.String(), fmt.Sprint(second.Load())) {
		t.Errorf("the run that ends last hides the newer backups: %s", &status)
	}
}
