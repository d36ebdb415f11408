package script

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// runPowerShell runs the script of a plan, with e.dir as drive E:. It checks whether the
// script succeeds, and which files it leaves in the log directory.
func (e shellEnv) runPowerShell(target record.Target, succeeds bool, remaining ...string) {
	e.t.Helper()
	testrun.NightlyOnly(e.t, "needs PowerShell")
	target.Name, target.Platform, target.Windows = "QM1", "multiplatforms", true
	script := Render(record.Record{DryRun: true, Targets: []record.Target{target}}, testBanner)
	if err := os.WriteFile(filepath.Join(e.dir, "script.ps1"), []byte(script), 0o600); err != nil {
		e.t.Fatal(err)
	}
	cmd := exec.CommandContext(e.t.Context(), program.Require(e.t, "pwsh"), "-NoProfile", "-Command", "New-PSDrive E FileSystem $PWD; ./script.ps1")
	cmd.Dir = e.dir
	cmd.Env = []string{"PATH=" + e.binDir + ":" + os.Getenv("PATH"), "HOME=" + e.dir, "POWERSHELL_TELEMETRY_OPTOUT=1"}
	output, err := cmd.CombinedOutput()
	if names := e.listDir(e.logDir); (err == nil) != succeeds || !slices.Equal(names, remaining) {
		e.t.Errorf("error %v, files %q; want success %t, files %q\n%s\n%s", err, names, succeeds, remaining, output, script)
	}
}

func TestPowerShellStopsAtTheFirstFailure(t *testing.T) {
	e := newShellEnv(t)
	plan := func(command string, extents ...int) (target record.Target) {
		e.addAction(&target, "command", "MQSC", 0, command)
		for _, number := range extents {
			path := fmt.Sprintf(`E:\log\active\S%07d.LOG`, number)
			e.addAction(&target, "delete", "CTL", number, "Remove-Item -LiteralPath '"+path+"'")
			target.Actions[len(target.Actions)-1].Object = path
		}
		return target
	}
	const accepted, rejected = "ALTER QMGR DESCR(x)", "ALTER QMGR DESCR('y')"
	remaining := []string{"S0000103.LOG", "S0000104.LOG"}
	e.runPowerShell(plan(accepted, 100, 101, 102), true, remaining...)
	e.runPowerShell(plan(rejected, 103), false, remaining...)
	e.runPowerShell(plan(accepted, 102, 103), false, remaining...)
	if err := errors.Join(os.Remove(e.path(103)), os.Symlink(e.path(104), e.path(103))); err != nil {
		t.Fatal(err)
	}
	e.runPowerShell(plan(accepted, 103), false, remaining...)
}

func TestPowerShellSkipsChangedFiles(t *testing.T) {
	e := newShellEnv(t)
	old := time.Now().AddDate(0, 0, -90)
	action := record.Action{ID: "files", Kind: sdk.KindDeleteFile, QueueManager: "QM1", Directory: `E:\log\active`}
	for i, name := range []string{"grown", "old", "it's [a] $old", "rewritten", "gone"} {
		path := filepath.Join(e.logDir, name)
		if err := errors.Join(os.Rename(e.path(100+i), path), os.Chtimes(path, old, old)); err != nil {
			t.Fatal(err)
		}
		action.Files = append(action.Files, record.File{Name: name, Bytes: int64(len("log 100")), Modified: old})
	}
	action.Files[0].Bytes--
	if err := errors.Join(os.Chtimes(filepath.Join(e.logDir, "rewritten"), old, time.Now()), os.Remove(filepath.Join(e.logDir, "gone"))); err != nil {
		t.Fatal(err)
	}
	e.runPowerShell(record.Target{Observed: time.Now().Format(time.RFC3339), Actions: []record.Action{action}}, true, "grown", "rewritten")
}
