package selftest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// setUp creates and starts the queue manager, finds its directories and defines the queue.
func (t *test) setUp(ctx context.Context) (string, error) {
	if err := t.create(ctx, t.scenario.logFlag); err != nil {
		return "", err
	}
	output, err := t.run(ctx, "dspmqinf", t.name)
	entry, findErr := mqini.FindManager(mqini.Parse([]byte(output)), t.name)
	t.dataDir, _ = entry.DataDir()
	if t.dataDir == "" && ctx.Err() == nil {
		name := t.scenario.name + "/dspmqinf"
		switch {
		case err != nil:
			t.report.check(name, err)
		case findErr != nil:
			t.report.check(name, findErr)
		default:
			t.report.check(name, errors.New("it shows no directory"))
		}
		t.dataDir = mq.JoinPath(mq.JoinPath(t.dataRoot, "qmgrs"), t.name)
	}
	if t.scenario.logFlag == "-lln" && t.logManagement(ctx) == mqini.Automatic {
		t.report.note(variant.LogFlagsSwapped)
		if err := t.remove(ctx); err != nil {
			return "", err
		}
		t.scenario.logFlag = "-lla"
		return t.setUp(ctx)
	}
	if err := t.start(ctx); err != nil {
		return "", err
	}
	status, err := t.display(ctx, statusQuery)
	if err != nil {
		return "", err
	}
	logDir := mq.CleanPath(observe.Attribute(status, "LOGPATH"))
	if logDir == "" {
		return "", errors.New(statusQuery + " shows no LOGPATH; the self-test needs IBM MQ 9.1 or later")
	}
	if !strings.Contains(logDir, t.name) {
		return "", fmt.Errorf("LOGPATH is not a directory of %s", t.name)
	}
	t.logDir = mqini.ActiveDir(logDir)
	if mqini.LogDir(logDir) == logDir {
		t.report.note("logpath-without-active")
	}
	_, err = t.mqsc(ctx, "DEFINE QLOCAL("+queue+") DEFPSIST(YES)")
	return "crtmqm " + t.scenario.logFlag + " " + t.name, err
}

func (t *test) logManagement(ctx context.Context) mqini.LogManagement {
	content, _ := t.readFile(ctx, mq.JoinPath(t.dataDir, "qm.ini")) // the runs report a failure
	return mqini.Log(mqini.Parse(content)).Management.Value
}

func (t *test) checkAccess(ctx context.Context) (string, error) {
	checked, err := t.service.CheckTargets(ctx, service.Source{}, []string{t.name}, "")
	for _, target := range checked.Targets {
		for _, c := range target.Checks {
			t.logf("[%s: %s: %s]", c.Description, c.Verdict, c.Detail)
			if c.Verdict == platform.No && !c.Optional {
				err = errors.Join(err, fmt.Errorf("%s: %s", c.Description, c.Detail))
			}
		}
	}
	return "mqhk target check finds nothing missing", err
}

func (t *test) putMessages(ctx context.Context) (string, error) {
	if err := t.fill(ctx); err != nil {
		return "", err
	}
	return t.compare(ctx)
}

// separatePoints puts messages between MEDIALOG, RECLOG and CURRLOG, so that a recovery
// fails if one is mistaken for another. A restart takes a checkpoint, but records no image
// of a queue with messages.
func (t *test) separatePoints(ctx context.Context) (string, error) {
	err := t.fillAndRestart(ctx)
	fillErr := t.fill(ctx) // even after an error, because later steps use the extents
	if err != nil {
		return "", err
	}
	if fillErr != nil {
		return "", fillErr
	}
	p, err := t.points(ctx)
	if err == nil && (p.media >= p.restart || p.restart >= p.current) {
		err = skipf("MQ has moved a point by itself: %s", p)
	}
	return p.String(), err
}

// fillAndRestart returns the first error. It restarts even if filling fails, because later
// steps need a running queue manager.
func (t *test) fillAndRestart(ctx context.Context) error {
	fillErr := t.fill(ctx)
	restartErr := t.restart(ctx)
	if fillErr != nil {
		return fillErr
	}
	return restartErr
}

// runPolicy runs a policy with one task. It fails wherever mqhk run would.
func (t *test) runPolicy(ctx context.Context, policy string, apply bool) (record.Target, error) {
	if apply {
		if err := t.writeConfig(policy); err != nil {
			return record.Target{}, err
		}
	}
	result, err := t.service.Run(ctx, service.RunRequest{Policies: []string{policy}, Apply: apply})
	if len(result.Targets) != 1 {
		if err != nil {
			return record.Target{}, err
		}
		return record.Target{}, fmt.Errorf("%d tasks ran instead of one", len(result.Targets))
	}
	var text strings.Builder
	err = errors.Join(err, report.Write(&text, result, report.Options{Format: report.Text, Verbose: true}))
	t.logf("%s", &text)
	task := result.Targets[0]
	if task.Error != "" {
		return task, errors.New(task.Error)
	}
	for _, f := range task.Findings {
		if f.Severity == finding.Critical || f.Code == finding.ResponseInvalid || f.Code == finding.BackupIncomplete {
			return task, fmt.Errorf("%s: %s", f.Code, f.Message)
		}
	}
	for _, a := range task.Actions {
		if apply && a.Outcome != sdk.Done {
			return task, fmt.Errorf("%s %s: %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
		}
	}
	return task, err
}

// apply applies a policy, and returns the number of actions of one kind. None is an error.
func (t *test) apply(ctx context.Context, policy string, kind sdk.Kind) (int, error) {
	task, err := t.runPolicy(ctx, policy, true)
	count := len(slices.DeleteFunc(task.Actions, func(a record.Action) bool { return a.Kind != kind }))
	if err == nil && count == 0 {
		err = fmt.Errorf("the run had no %s action", kind)
		for _, f := range task.Findings {
			err = fmt.Errorf("%w; %s: %s", err, f.Code, f.Message)
		}
	}
	return count, err
}

// dryRun is the first run. It also records a transcript, from which the plan can be repeated.
func (t *test) dryRun(ctx context.Context) (string, error) {
	if text, _ := t.service.RecordTranscript(ctx, service.Selection{Policies: []string{t.scenario.policy}}, false); text != nil {
		if recorded, err := transcript.Parse(t.scenario.name, text, nil); err == nil {
			t.report.addTranscript(t.scenario.name+".mqt", recorded)
		}
	}
	task, err := t.runPolicy(ctx, t.scenario.policy, false)
	files, listErr := t.extents(ctx)
	switch {
	case err != nil:
		return "", err
	case listErr != nil:
		return "", listErr
	case t.scenario.logFlag != "-lc" && files[0].Name != mq.ExtentName(0):
		return "", fmt.Errorf("the extents before %s are gone", files[0].Name)
	case t.scenario.logFlag == "-lc" && len(task.Actions) > 0:
		return "", fmt.Errorf("%s is planned for a circular log", task.Actions[0].Kind)
	}
	return fmt.Sprintf("%d actions planned, nothing deleted", len(task.Actions)), nil
}

func (t *test) deleteExtents(ctx context.Context) (string, error) {
	count, err := t.apply(ctx, t.scenario.policy, sdk.KindDelete)
	files, listErr := t.extents(ctx)
	if err != nil {
		return "", err
	}
	if listErr != nil {
		return "", listErr
	}
	t.oldest = files[0].Name
	if t.oldest != mq.ExtentName(count) {
		return "", fmt.Errorf("%d extents were deleted, but the oldest is %s", count, t.oldest)
	}
	return "deleted the extents before " + t.oldest, nil
}

func (t *test) markArchived(ctx context.Context) (string, error) {
	count, err := t.apply(ctx, t.scenario.policy, sdk.KindMarkArchived)
	return fmt.Sprintf("%d extents copied and marked with SET LOG ARCHIVED", count), err
}

func (t *test) verifyCopies(ctx context.Context) (string, error) {
	list, err := t.service.VerifyCopies(ctx, service.CopyFilter{Targets: []string{t.name}})
	if err == nil && (list.Damaged || list.Incomplete || len(list.Copies) == 0) {
		err = errors.New("copies in the store are missing or damaged")
	}
	return fmt.Sprintf("%d copies match their checksums", len(list.Copies)), err
}

func (t *test) planDiagnostics(ctx context.Context) (string, error) {
	task, err := t.runPolicy(ctx, "files", false)
	for _, f := range task.Findings {
		if err == nil && f.Code == finding.NotChecked {
			err = skipf("%s", f.Message)
		}
	}
	return "a dry run reads the errors and trace directories", err
}

func (t *test) backUpConfiguration(ctx context.Context) (string, error) {
	if _, err := t.runPolicy(ctx, "configuration", false); err != nil {
		return "", err
	}
	_, err := t.apply(ctx, "configuration", sdk.KindSaveDocument)
	return "the configuration is saved", err
}

func (t *test) restartAndCompare(ctx context.Context) (string, error) {
	if err := t.restart(ctx); err != nil {
		return "", err
	}
	return t.compare(ctx)
}

// damage ends the queue manager first, which would otherwise go on using the open file.
func (t *test) damage(ctx context.Context) (string, error) {
	if t.samplesErr != nil {
		return "", t.samplesErr
	}
	if err := t.stop(ctx, "-i"); err != nil {
		return "", err
	}
	return "ended the queue manager and deleted the queue's file", t.removeQueueFile(ctx, t.dataDir)
}

// recoverQueue expects that all extents from MEDIALOG are present.
func (t *test) recoverQueue(ctx context.Context) (string, error) {
	detail, err := t.tryRecovery(ctx)
	if exitCode(err) == exitNoMediaImage {
		t.report.note(variant.MedialogTooLate)
	}
	return detail, err
}

func (t *test) tryRecovery(ctx context.Context) (string, error) {
	if err := t.start(ctx); err != nil {
		return "", err
	}
	// Opening the queue also makes MQ notice the damage.
	if detail, err := t.compare(ctx); err == nil {
		t.report.note(variant.RecoveryAtStart)
		return "MQ recovered the queue by itself; " + detail, nil
	}
	if _, err := t.run(ctx, "rcrmqobj", "-m", t.name, "-t", "ql", queue); err != nil {
		return "", err
	}
	detail, err := t.compare(ctx)
	return "after rcrmqobj, " + detail, err
}

func (t *test) checkRestoreNeeded(ctx context.Context) (string, error) {
	_, err := t.tryRecovery(ctx)
	switch {
	case err == nil:
		return "", skipf("the queue was recovered without the deleted extents")
	case exitCode(err) == 0:
		return "", err
	}
	return fmt.Sprintf("without the deleted extents, recovery fails with exit code %d", exitCode(err)), nil
}

func (t *test) restore(ctx context.Context) (string, error) {
	results, err := t.service.Restore(ctx, service.RestoreRequest{Target: t.name, Needed: true})
	for _, r := range results {
		t.logf("[restoring %s: %s: %s]", r.Name(), r.State, r.Evidence)
		if err == nil && r.State != sdk.Done {
			err = fmt.Errorf("%s: %s", r.Name(), r.Evidence)
		}
	}
	if err == nil && len(results) == 0 {
		err = errors.New("mqhk found nothing to restore")
	}
	return fmt.Sprintf("%d extents restored from the store", len(results)), err
}
