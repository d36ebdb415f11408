package selftest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// scenario is a series of checks on one new queue manager.
type scenario struct {
	name    string
	logFlag string // of crtmqm
	policy  string // in selftest.hcl
	steps   []step
}

// step is one check. It returns what it observed, or an error; see [skipf].
type step struct {
	name       string
	run        func(*test, context.Context) (string, error)
	isRequired bool // the later steps are skipped unless it passes
}

const required, optional = true, false

var scenarios = []scenario{
	{"conservative", "-ll", "keep-media", []step{
		{"create", (*test).setUp, required},
		{"access", (*test).checkAccess, optional},
		{"put", (*test).putMessages, optional},
		{"queue-size", (*test).checkQueueSize, optional},
		{"extent-files", (*test).checkExtentFiles, optional},
		{"checkpoint", (*test).checkCheckpoint, optional},
		{"images", (*test).recordImages, optional},
		{"recovery-points", (*test).separatePoints, optional},
		{"extents-unchanged", (*test).checkExtentsUnchanged, optional},
		{"dry-run", (*test).dryRun, optional},
		{"delete", (*test).deleteExtents, required},
		{"old-extents", (*test).readOldExtents, optional},
		{"damage", (*test).damage, required},
		{"stopped", (*test).checkStopped, optional},
		{"damage-reported", (*test).checkDamageReported, optional},
		{"recover", (*test).recoverQueue, required},
		{"restart", (*test).restartAndCompare, optional},
		{"images-unrecoverable", (*test).checkUnrecoverableQueue, optional},
		{"images-temporary", (*test).checkTemporaryQueue, optional},
		{"old-extents-unchanged", (*test).checkOldExtentsUnchanged, optional},
		{"images-by-policy", (*test).applyImages, optional},
	}},
	{"fast-startup", "-ll", "keep-restart", []step{
		{"create", (*test).setUp, required},
		{"put", (*test).putMessages, optional},
		{"recovery-points", (*test).separatePoints, optional},
		{"dry-run", (*test).dryRun, optional},
		{"delete", (*test).deleteExtents, required},
		{"verify", (*test).verifyCopies, optional},
		{"damage", (*test).damage, required},
		{"restore-needed", (*test).checkRestoreNeeded, required},
		{"missing-extent", (*test).checkMissingExtent, optional},
		{"restore", (*test).restore, required},
		{"recover", (*test).recoverQueue, required},
		{"restart", (*test).restartAndCompare, optional},
		{"large-image", (*test).checkLargeImage, optional},
	}},
	{"archive", "-lln", "keep-media", []step{
		{"create", (*test).setUp, required},
		{"put", (*test).putMessages, optional},
		{"images", (*test).recordImages, optional},
		{"dry-run", (*test).dryRun, optional},
		{"set-log", (*test).markArchived, required},
		{"archlog", (*test).checkArchLog, optional},
		{"verify", (*test).verifyCopies, optional},
		{"release", (*test).checkRelease, optional},
		{"damage", (*test).damage, required},
		{"recover", (*test).recoverQueue, optional},
	}},
	{"circular", "-lc", "with-images", []step{
		{"create", (*test).setUp, required},
		{"files", (*test).checkCircularFiles, optional},
		{"dry-run", (*test).dryRun, optional},
		{"diagnostics", (*test).planDiagnostics, optional},
		{"configbackup", (*test).backUpConfiguration, optional},
		{"password", (*test).checkPassword, optional},
	}},
	{"crash", "-ll", "keep-restart", []step{
		{"restart", (*test).checkRestartRule, optional},
	}},
}

// skipError says why a check could not be observed.
type skipError string

func (e skipError) Error() string { return string(e) }

func skipf(format string, args ...any) error { return skipError(fmt.Sprintf(format, args...)) }

// test is one run of a scenario.
type test struct {
	manager
	scenario scenario
	report   *reporter
	service  *service.Service

	dataDir   string
	completed map[string]string // the versions of the extents that checkExtentFiles saw
	old       map[string]string // the versions of those that readOldExtents saw before RECLOG
	oldest    string            // the oldest extent that deleteExtents left

	imagesRecorded time.Time // when the last media images were complete
}

//go:embed selftest.hcl
var policySource string

// configure gives the test a service that knows only its queue manager, and keeps the
// ledger and the store in dir.
func (t *test) configure(dir string) error {
	site := t.report.app.Service()
	t.service = &service.Service{
		ConfigPath: filepath.Join(dir, t.name+".hcl"), StateDir: filepath.Join(dir, "state"),
		Version: site.Version, Builtins: site.Builtins, Host: t.host, Log: slog.New(slog.DiscardHandler),
	}
	return t.writeConfig("")
}

// writeConfig writes the configuration with the named policy, if any, in mode apply. The
// others stay in mode plan, because they would keep what that one is to delete.
func (t *test) writeConfig(applied string) error {
	header := fmt.Sprintf("policy %q {", applied)
	source := strings.Replace(policySource, header, header+"\n  mode = \"apply\"", 1)
	target := fmt.Sprintf("queue_manager %q {\nplatform = \"multiplatforms\"\nconnection \"local\" {}\n}\n", t.name)
	return os.WriteFile(t.service.ConfigPath, []byte(source+target), 0o600)
}

// runSteps runs the scenario until ctx ends, and then deletes the queue manager.
func (t *test) runSteps(ctx context.Context) {
	defer t.cleanUp(context.WithoutCancel(ctx))
	var missing string
	for _, s := range t.scenario.steps {
		name := t.scenario.name + "/" + s.name
		if missing != "" {
			t.report.skip(name, "needs "+missing)
			continue
		}
		t.logf("=== %s\n", name)
		detail, err := s.run(t, ctx)
		switch {
		case ctx.Err() != nil:
			t.report.skip(name, "interrupted")
			return
		case err == nil:
			t.report.pass(name, detail)
		case errors.As(err, new(skipError)):
			t.report.skip(name, err.Error())
		default:
			t.report.check(name, err)
		}
		if err != nil && s.isRequired {
			missing = name
		}
	}
}

func (t *test) cleanUp(ctx context.Context) {
	if !t.isOwn && t.workspace == nil {
		return
	}
	name := t.scenario.name + "/remove"
	t.logf("=== %s\n", name)
	err := t.removeAll(ctx)
	if !t.report.check(name, err) { // standard output may be closed
		t.report.app.ReportError(fmt.Errorf("removing queue manager %s: %w", t.name, err))
	}
}

// removeAll removes the queue manager if it is the test's own, and then its directories.
func (t *test) removeAll(ctx context.Context) error {
	if !t.isOwn {
		return t.workspace.removeIfUnused(ctx)
	}
	t.addErrorLog(ctx, t.scenario.name)
	err := t.remove(ctx)
	switch {
	case err != nil && t.workspace != nil:
		return fmt.Errorf("%w; then remove the directory %s", err, t.workspace.dir)
	case err != nil:
		return err
	case t.workspace != nil:
		return t.workspace.remove(ctx)
	case t.logDir != "":
		return t.removeLogDir(ctx, mqini.LogDir(t.logDir))
	}
	return nil
}

// addErrorLog adds the queue manager's error log to the bundle, if it can be read.
func (t *test) addErrorLog(ctx context.Context, prefix string) {
	if log, err := t.errorLog(ctx); err == nil {
		t.report.addText(prefix+"-AMQERR01.LOG", string(log))
	}
}

// removeLogDir removes a directory that dltmqm has left, if it has nothing but mqhk's own file.
func (t *test) removeLogDir(ctx context.Context, dir string) error {
	if left, _ := t.session.Files.Directories().Identify(ctx, dir); left.Path == "" {
		return nil
	}
	if files, _ := t.list(ctx, dir); len(files) == 1 && files[0].Name == connect.SidecarName {
		t.report.note(variant.DeleteKeepsOtherFiles)
		_ = t.removeFile(ctx, dir, files[0]) // rmdir then fails
	}
	argv := []string{"rmdir", dir}
	if t.isWindows {
		argv = []string{"cmd", "/c", "rmdir", dir}
	}
	if _, err := t.runFrom(ctx, "", "", argv[0], argv[1:]...); err != nil {
		return fmt.Errorf("dltmqm left the directory %s; remove it", dir)
	}
	return nil
}
