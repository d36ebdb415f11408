package server_test

import (
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newZowe returns a function that runs Zowe CLI against the server and returns its output.
func newZowe(t *testing.T, s *servetest.Server) func(args ...string) string {
	if runtime.GOOS == "windows" {
		t.Skip("npm uses another directory layout")
	}
	zowe, err := filepath.EvalSymlinks(program.Require(t, "zowe")) // @zowe/cli/lib/main.js
	if err != nil {
		t.Fatal(err)
	}
	// Register the plugin as "zowe plugins install" does, which would run npm.
	const name = "@zowe/mq-for-zowe-cli"
	plugin, home := filepath.Join(zowe, "../../../..", name), t.TempDir()
	if _, err := os.Stat(plugin); err != nil {
		t.Fatalf("install %s beside @zowe/cli: %v", name, err)
	}
	link := filepath.Join(home, "plugins/installed/lib/node_modules", name)
	registry, _ := json.Marshal(map[string]any{name: map[string]string{"package": plugin, "location": plugin, "version": "4"}})
	for _, err := range []error{
		os.MkdirAll(filepath.Dir(link), 0o700),
		os.Symlink(plugin, link),
		os.WriteFile(filepath.Join(home, "plugins/plugins.json"), registry, 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	address, _ := url.Parse(s.URL)
	return func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), zowe, append(args, "--host", address.Hostname(), "--port", address.Port(),
			"--user", s.User, "--password", s.Password, "--reject-unauthorized", "true")...)
		cmd.Dir = home
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "ZOWE_CLI_HOME=" + home, "NODE_EXTRA_CA_CERTS=" + s.CAFile}
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("zowe %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
		}
		return string(out)
	}
}

func TestZoweRunsMQSC(t *testing.T) {
	t.Parallel()
	zowe := newZowe(t, servetest.Start(t, allPlatforms(t)))
	for _, c := range []struct{ manager, command, want string }{
		{"QM01", "BACKUP CFSTRUCT(APP1)", "BACKUP task initiated for structure APP1"},
		{"QM1", "DISPLAY QMSTATUS", "STATUS(RUNNING)"},
	} {
		if out := zowe("mq", "run", "mqsc", c.manager, c.command); !strings.Contains(out, c.want) {
			t.Errorf("%s: output does not contain %q:\n%s", c.command, c.want, out)
		}
	}
}

func TestZoweSubmitsJob(t *testing.T) {
	testrun.NightlyOnly(t, "Zowe CLI is slow to start")
	t.Parallel()
	s := servetest.Start(t, servetest.NewEstate(t))
	zowe := newZowe(t, s)
	jcl := filepath.Join(t.TempDir(), "listcat.jcl")
	const text = "//LISTCAT  JOB (),'TEST',CLASS=A\n//RUN      EXEC PGM=IDCAMS\n//SYSPRINT DD SYSOUT=*\n//SYSIN    DD *\n  LISTCAT LEVEL(MQ.QM01)\n/*\n"
	if err := os.WriteFile(jcl, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	data := func(into any, args ...string) {
		t.Helper()
		out := zowe(append(args, "--response-format-json")...)
		if err := json.Unmarshal([]byte(out), &struct{ Data any }{into}); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	var job struct{ JobID, Status, RetCode string }
	data(&job, "jobs", "submit", "local-file", jcl, "--wait-for-output")
	if job.Status != "OUTPUT" || job.RetCode != "CC 0000" {
		t.Fatalf("job: %+v", job)
	}
	var files []struct {
		ID     int
		DDName string
	}
	data(&files, "jobs", "list", "spool-files-by-jobid", job.JobID)
	if len(files) == 0 || files[len(files)-1].DDName != "SYSPRINT" {
		t.Fatalf("spool files: %+v", files)
	}
	if out := zowe("jobs", "view", "spool-file-by-id", job.JobID, strconv.Itoa(files[len(files)-1].ID)); !strings.Contains(out, "MQ.QM01.APP1.SMDS") {
		t.Errorf("SYSPRINT does not list the data set:\n%s", out)
	}
	if r := s.Requests()[0]; r.Changes || !strings.Contains(r.Job, job.JobID) || !strings.Contains(r.Command, "LISTCAT LEVEL(MQ.QM01)") {
		t.Errorf("log of the submission: %+v", r)
	}
}
