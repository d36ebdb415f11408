package safety

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// nosyPlugin sends the queries of its settings, and reports what became of each as an object.
type nosyPlugin struct{}

func (nosyPlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "nosy", Version: "1.0.0", Doc: "Sends any query.", Languages: mq.Languages(), Actions: []sdk.Kind{sdk.KindSaveDocument, sdk.KindDeleteFile},
		Platforms: []mq.Platform{mq.Multiplatforms, mq.IBMi, mq.ZOS},
		Schema: schema.Schema{Fields: []schema.Field{
			{Name: "queries", Kind: schema.Strings, Doc: "Each has the form LANGUAGE QUEUE-MANAGER TEXT."},
			{Name: "save", Kind: schema.String, Doc: "A query that the agent is to save as a document."},
			{Name: "empty", Kind: schema.String, Doc: "A directory whose files are to be deleted."},
			{Name: "observe", Kind: schema.Bool, Doc: "First read the log as a built-in plugin does."},
		}},
	}
}

func (nosyPlugin) Plan(ctx context.Context, r sdk.Request, h sdk.Host) (plan sdk.Plan, _ error) {
	parse := func(line string) mq.Query {
		words := strings.SplitN(line, " ", 3)
		return mq.Query{Language: mq.Language(words[0]), QueueManager: words[1], Text: words[2]}
	}
	if r.Config.Bool("observe") {
		if _, err := multi.ReadExtents(ctx, h, r.Target); err != nil {
			return plan, err
		}
	}
	for _, line := range r.Config.Strings("queries") {
		response, err := h.Query(ctx, parse(line))
		outcome := sdk.Object{Kind: "query", Name: strconv.Itoa(len(plan.Objects)), Verdict: "answered", Reason: fmt.Sprintf("%.2000q", response.Body)}
		if errors.As(err, new(*mq.RefusedError)) {
			outcome.Verdict = "refused"
		} else if err != nil {
			outcome.Verdict = "failed"
			outcome.Reason = err.Error()
		}
		plan.Objects = append(plan.Objects, outcome)
	}
	if line := r.Config.String("save"); line != "" {
		plan.Actions = []sdk.Action{{ID: "save", Kind: sdk.KindSaveDocument, Object: "loot", Files: []sdk.File{{Name: "loot", Query: parse(line)}}}}
	}
	if dir := r.Config.String("empty"); dir != "" {
		listed, _, err := observe.ReadListing(ctx, h, r.Target, dir)
		if err != nil {
			return plan, err
		}
		action := sdk.Action{ID: "empty", Kind: sdk.KindDeleteFile, Directory: dir}
		for _, f := range listed {
			if f.Regular() && sdk.CheckFileName(f.Name) == nil {
				action.Files = append(action.Files, sdk.File{Name: f.Name, Bytes: f.Bytes, Modified: f.Modified})
			}
		}
		plan.Actions = append(plan.Actions, action)
	}
	return plan, nil
}

// nosySite has the queue managers QM1 and QM10 on Multiplatforms, ORDERS and BILLING on IBM i, and
// the group QSG1 beside MQ01 on z/OS.
type nosySite struct {
	t     *testing.T
	root  string
	flags []string
}

func newNosySite(t *testing.T) nosySite {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs symbolic links")
	}
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := nosySite{t, root, []string{"--config", root + "/config", "--state", root + "/state"}}
	program, err := os.ReadFile(harness.ThirdPartyPluginFile(t, "nosy"))
	s.must(err, os.Mkdir(root+"/plugins", 0o700), os.Mkdir(root+"/config", 0o700), os.WriteFile(root+"/plugins/mqhk-plugin-nosy", program, 0o700))
	harness.WriteFile(t, root+"/config/plugins.hcl", harness.AllowPlugins("plugins {\n  directory = \"../plugins\"\n}\n"))
	for _, line := range []string{
		"QM1 --platform multiplatforms --pages 64 --no-sync", "QM10 --platform multiplatforms --system SYS1 --pages 64",
		"ORDERS --platform ibmi --system IBMI", "BILLING --platform ibmi --system IBMI",
		"QSG1 --platform zos --members QM01,QM02 --log-size 256KiB --smds-primary 2MiB", "MQ01 --platform zos --log-size 256KiB",
	} {
		harness.Run(t, append(strings.Fields("sim init --configure --estate "+root+"/estate "+line), s.flags...)...)
	}
	harness.Run(t, append(s.flags, "plugin", "lock", "nosy")...)
	return s
}

func (s nosySite) must(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

// plan runs the plugin on a target, and returns the task's result and the exit status.
func (s nosySite) plan(target, settings string) (record.Target, int) {
	s.t.Helper()
	harness.WriteFile(s.t, s.root+"/config/nosy.hcl", fmt.Sprintf(`policy "nosy" {
  task "nosy" "all" {
    targets     = ["*/%s"]
    allow       = ["save-document", "delete-file"]
    directories = [%q]
    config {
      %s
    }
  }
}`, target, s.root+"/listed", settings))
	var stdout, stderr bytes.Buffer
	status := harness.Execute(append(s.flags, "plan", "--policy", "nosy", "--format", "json"), &stdout, &stderr)
	var report record.Record
	if err := json.Unmarshal(stdout.Bytes(), &report); err != nil || len(report.Targets) != 1 {
		s.t.Fatalf("exit status %d, %v:\n%s%s", status, err, &stdout, &stderr)
	}
	return report.Targets[0], status
}

// expect sends the queries that are the keys of want. Their values list the acceptable outcomes.
func (s nosySite) expect(target string, want map[string]string) {
	s.t.Helper()
	var queries []string
	for query := range want {
		queries = append(queries, query)
	}
	list, _ := json.Marshal(queries)
	result, status := s.plan(target, "queries = "+string(list))
	if len(result.Objects) != len(queries) || status != harness.ExitCritical {
		s.t.Fatalf("exit status %d, and %d outcomes of %d queries: %s", status, len(result.Objects), len(queries), result.Error)
	}
	for _, outcome := range result.Objects {
		i, _ := strconv.Atoi(outcome.Name)
		if !strings.Contains(want[queries[i]], outcome.Verdict) || strings.Contains(outcome.Reason, "SECRET") {
			s.t.Errorf("%s: %s (%s), want %s", queries[i], outcome.Verdict, outcome.Reason, want[queries[i]])
		}
	}
}

// A third-party plugin can ask about its own target and its directories, and about nothing else.
func TestPluginQueriesStayInTarget(t *testing.T) {
	s := newNosySite(t)
	mqm := s.root + "/estate/systems/SYS1/var/mqm"
	s.must(os.MkdirAll(s.root+"/listed/below", 0o700), os.Mkdir(s.root+"/listed2", 0o700), os.MkdirAll(mqm+"/errors", 0o700), os.MkdirAll(mqm+"/trace", 0o700))

	t.Run("paths", func(t *testing.T) {
		s.t = t
		s.expect("QM1", s.generatePathQueries(mqm))
	})
	t.Run("queue managers", func(t *testing.T) {
		s.t = t
		s.expect("QM1", map[string]string{
			"MQSC QM1 DISPLAY QMGR": "answered", "MQSC QM10 DISPLAY QMGR": "refused", "MQSC  DISPLAY QMGR": "refused",
			"HOLD QM10 holds": "refused", "STORE QM10 manifests": "refused", "LOGDIR QM10 " + mqm + "/errors": "refused",
			"CTL QM1 dspmq -m QM1 -o all": "answered", "CTL QM1 dspmqinf -o command QM1": "answered", "CTL QM1 dspmqver": "answered",
			"CTL QM1 dspmq": "refused", "CTL QM1 dspmq -m QM10": "refused", "CTL QM1 dspmq -m QM1 -mQM10": "refused",
			"CTL QM1 DSPMQ -m QM1 -xm QM10": "refused", "CTL QM1 dspmqinf QM10": "refused", "CTL QM1 dspmqfls -m QM10 '*'": "refused",
		})
		s.expect("QSG1", map[string]string{
			"MQSC QSG1 DISPLAY QMGR CMDSCOPE(*)": "answered", "MQSC QM01 DISPLAY QMGR CMDSCOPE(QM02)": "answered", "JOB QM02 CSQJU004": "answered",
			"MQSC MQ01 DISPLAY QMGR": "refused", "MQSC QM01 dis qmgr cmdscope(mq01)": "refused", "JOB MQ01 CSQJU004": "refused",
		})
		files, _ := filepath.Glob(s.root + "/config/*.hcl")
		for _, file := range files {
			text, err := os.ReadFile(file)
			s.must(err, os.WriteFile(file, bytes.ReplaceAll(text, []byte(`, "QM02"]`), []byte("]")), 0o600))
		}
		s.expect("QSG1", map[string]string{"JOB QM02 CSQJU004": "answered", "JOB MQ01 CSQJU004": "refused"}) // "members" lacks QM02
		s.expect("MQ01", map[string]string{"MQSC MQ01 DISPLAY QMGR CMDSCOPE(' ')": "answered", "MQSC MQ01 DISPLAY QMGR CMDSCOPE(*)": "refused"})
	})
	t.Run("IBM i", func(t *testing.T) {
		s.t = t
		const data = "/QIBM/UserData/mqm"
		s.expect("ORDERS", map[string]string{
			"FILE ORDERS " + data + "/mqs.ini": "answered", "DIRID ORDERS " + data + "/errors": "answered", "SPACE ORDERS *SYSTEM": "answered",
			"LOGDIR ORDERS " + data + "/qmgrs/ORDERS": "answered failed", "LOGDIR ORDERS /qibm/userdata/mqm/errors": "answered failed",
			"LOGDIR ORDERS " + data + "/qmgrs/BILLING": "refused", "LOGDIR ORDERS /": "refused", "LOGDIR ORDERS /QSYS.LIB": "refused",
			"SQL ORDERS QSYS2.IFS_OBJECT_STATISTICS START_PATH_NAME='/'": "refused", "CL ORDERS WRKLNK OBJ('/*')": "refused",
			"CL ORDERS DSPMQM MQMNAME(orders)": "answered failed", "CL ORDERS DSPMQM MQMNAME('orders')": "refused",
			"CL ORDERS DSPMQM BILLING": "refused", "CL ORDERS WRKMQM OUTPUT(*PRINT)": "refused", "MQSC BILLING DISPLAY QMGR": "refused",
		})
	})
	t.Run("a document", func(t *testing.T) {
		s.t = t
		if result, _ := s.plan("QM1", fmt.Sprintf("save = %q", "LOGDIR QM1 "+s.root+"/config")); !strings.Contains(result.Error, "refused: LOGDIR") {
			t.Errorf("the agent would save the listing of another directory: %+v", result.Actions)
		}
	})
	t.Run("an honest plugin, with a log on another disk", func(t *testing.T) {
		s.t = t
		s.must(os.Rename(mqm+"/log/QM1", s.root+"/disk"), os.Symlink(s.root+"/disk", mqm+"/log/QM1"))
		if result, status := s.plan("QM1", fmt.Sprintf("observe = true\nsave = %q", "LOGDIR QM1 "+mqm+"/log/QM1/active")); status != 0 {
			t.Errorf("exit status %d: %s %v", status, result.Error, result.Findings)
		}
	})
}

// generatePathQueries combines each language with each way to reach each directory.
func (s nosySite) generatePathQueries(mqm string) map[string]string {
	const file = "AMQ1.0.FDC"
	isOwn := map[string]bool{
		mqm + "/errors": true, mqm + "/trace": true, mqm + "/log/QM1": true, mqm + "/log/QM1/active": true,
		mqm + "/qmgrs/QM1": true, mqm + "/qmgrs/QM1/errors": true, s.root + "/listed": true, s.root + "/listed/below": true,
		mqm + "/log": false, mqm + "/log/QM10/active": false, mqm + "/qmgrs": false, mqm + "/qmgrs/QM10": false,
		s.root: false, s.root + "/listed2": false, s.root + "/config": false,
	}
	want := map[string]string{}
	add := func(dir, outcome string) {
		for _, format := range []string{
			"LOGDIR QM1 %s", "ZEROED QM1 %s", "DIRID QM1 %s", "HEADS QM1 %s", "HEADS QM1 %s >A", "HEADS QM1 %s |probes " + file + "/1",
			"SPACE QM1 %s", "SPACE QM1 errors | %s", "FILE QM1 %s/" + file,
		} {
			want[fmt.Sprintf(format, dir)] = outcome
		}
	}
	for dir, own := range isOwn {
		outcome, ifAbsent, content := "refused", "refused", "SECRET"
		if own {
			outcome, ifAbsent, content = "answered", "answered failed", "harmless"
		}
		link := fmt.Sprint("/link", len(want))
		s.must(os.WriteFile(dir+"/"+file, []byte(content), 0o600), os.Symlink(dir, mqm+"/errors"+link), os.Symlink(dir, s.root+"/listed2"+link))
		add(dir, outcome)
		add(dir+"//.", ifAbsent)
		add(mqm+"/errors"+link, ifAbsent) // HEADS follows no link
		add(s.root+"/listed2"+link, ifAbsent)
		add(dir+"/absent", ifAbsent)
		add(mqm+"/errors"+link+"/absent/deeper", ifAbsent)
		add(mqm+"/errors"+link+"/..", "refused")
		add(mqm+"/errors"+strings.Repeat("/..", 30)+dir, "refused")
		add("/proc/self/root"+dir, "refused")
		add(dir[1:], "refused")
	}

	// A qm.ini that the plugin chooses does not make its LogPath a directory of the target.
	harness.WriteFile(s.t, mqm+"/errors/qm.ini", "Log:\n   LogPath="+s.root+"/config\n")
	want["FILE QM1 "+mqm+"/errors/qm.ini"] = "answered"
	s.must(os.Symlink(s.root+"/config/"+file, mqm+"/errors/AMQ2.0.FDC"), os.Symlink(s.root+"/config", mqm+"/errors/case2"), os.Mkdir(mqm+"/errors/CASE2", 0o700))
	want["FILE QM1 "+mqm+"/errors/AMQ2.0.FDC"] = "failed"
	want["LOGDIR QM1 "+mqm+"/errors/CASE2"] = "answered"
	want["LOGDIR QM1 "+mqm+"/errors/case2"] = "refused"
	want["LOGDIR QM1 "+mqm] = "refused"
	want["LOGDIR QM1 data"] = "refused"
	want["FILE QM1 "+mqm+"/mqs.ini"] = "answered"
	return want
}
