package selftest

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func (t *test) checkQueueSize(ctx context.Context) (string, error) {
	status, err := t.display(ctx, "DISPLAY QSTATUS("+queue+") TYPE(QUEUE) ALL")
	if err != nil {
		return "", err
	}
	load, err := observe.ParseQueueLoad(status)
	if err == nil && load.FileBytes < 0 {
		err = skipf("there is no CURFSIZE, as before MQ 9.1.5")
	}
	return "DISPLAY QSTATUS shows CURFSIZE", err
}

// readCompleted checks the extents before CURRLOG, and returns a version for each.
func (t *test) readCompleted(ctx context.Context) (map[string]string, error) {
	p, err := t.points(ctx)
	if err != nil {
		return nil, err
	}
	files, err := t.extents(ctx)
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	first := files[0]
	for _, f := range files {
		if f.Name >= p.current {
			break
		}
		switch content, err := t.readFile(ctx, mq.JoinPath(t.logDir, f.Name)); {
		case err != nil:
			return nil, err
		case f.Bytes != first.Bytes || f.Owner != first.Owner:
			return nil, fmt.Errorf("%s and %s differ in size or owner", first.Name, f.Name)
		case connect.IsZeroed(content[:min(len(content), mq.ExtentHeaderBytes)]):
			return nil, fmt.Errorf("%s begins with zeros", f.Name)
		default:
			if connect.IsZeroed(content[:min(len(content), mq.ZeroedBytes)]) {
				t.report.note(variant.ExtentBeginsWithZeros)
			}
			versions[f.Name] = fmt.Sprintf("%s sha256=%x", connect.FileFingerprint(f.Bytes, f.Modified), sha256.Sum256(content))
		}
	}
	if len(versions) < 2 {
		return nil, fmt.Errorf("ADVANCELOG has not completed two extents: %s", p)
	}
	return versions, nil
}

func (t *test) checkExtentFiles(ctx context.Context) (_ string, err error) {
	files, _ := t.list(ctx, t.logDir) // readCompleted reports an error
	for _, f := range files {
		if kind, _, err := mq.ParseExtent(f.Name); err == nil && kind == mq.ReuseExtent { // this log is managed by hand
			t.report.note(variant.ReuseUnderManual)
		}
	}
	t.completed, err = t.readCompleted(ctx)
	return "completed extents have one size and owner, and have data in their first pages", err
}

func (t *test) checkExtentsUnchanged(ctx context.Context) (string, error) {
	if len(t.completed) == 0 {
		return "", skipf("the extents could not be read earlier")
	}
	return "images and a restart changed no completed extent", t.compareExtents(ctx, t.completed)
}

// compareExtents fails if an extent no longer has its version from readCompleted.
func (t *test) compareExtents(ctx context.Context, versions map[string]string) error {
	now, err := t.readCompleted(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if now[name] != versions[name] {
			t.report.note(variant.ExtentChanges)
			return fmt.Errorf("%s changed from %q to %q", name, versions[name], now[name])
		}
	}
	return nil
}

// readOldExtents reads the extents of which mqhk records checksums: those before the restart point.
func (t *test) readOldExtents(ctx context.Context) (string, error) {
	p, err := t.points(ctx)
	if err != nil {
		return "", err
	}
	versions, err := t.readCompleted(ctx)
	if err != nil {
		return "", err
	}
	maps.DeleteFunc(versions, func(name, _ string) bool { return name >= p.restart })
	if len(versions) == 0 {
		return "", skipf("no extent before RECLOG is left: %s", p)
	}
	t.old = versions
	return "read the extents before RECLOG, " + p.restart, nil
}

// checkOldExtentsUnchanged follows the media recovery, which has read these extents, and a restart. The
// checks of media images have then put more messages.
func (t *test) checkOldExtentsUnchanged(ctx context.Context) (string, error) {
	if len(t.old) == 0 {
		return "", skipf("no extent before RECLOG was read earlier")
	}
	return "more work, images, a restart and a media recovery changed no extent before RECLOG", t.compareExtents(ctx, t.old)
}

func (t *test) checkStopped(ctx context.Context) (string, error) {
	output, err := t.mqsc(ctx, statusQuery)
	if err == nil {
		return "", errors.New("runmqsc succeeds on a stopped queue manager")
	}
	if exitCode(err) == 0 {
		return "", err
	}
	if mq.UnavailableMessage([]byte(output)) == "" {
		t.report.note("passive-node-other-message")
	}
	if task, err := t.runPolicy(ctx, t.scenario.policy, false); !finding.Has(task.Findings, finding.QueueManagerNotRunning) {
		return "", errors.Join(errors.New("a run does not report the stopped queue manager"), err)
	}
	_, err = t.run(ctx, "dmpmqcfg", "-m", t.name)
	if err == nil { // a dump is judged by its content
		t.report.note(variant.DumpStoppedExitsZero)
	} else if exitCode(err) == 0 {
		return "", err
	}
	return "a run reports the stopped queue manager", nil
}

func (t *test) checkDamageReported(ctx context.Context) (string, error) {
	if err := t.start(ctx); err != nil {
		return "", err
	}
	_, err := t.compare(ctx)
	if err == nil {
		return "", skipf("MQ recovered the queue by itself")
	}
	if !errors.Is(err, errDamaged) {
		return "", err
	}
	dump, dumpErr := t.run(ctx, "dmpmqcfg", "-m", t.name, "-t", "queue", "-x", "object")
	if exitCode(dumpErr) != 0 {
		t.report.note(variant.DumpFailsOnDamage)
	}
	if output, _ := t.mqsc(ctx, "DISPLAY QLOCAL(*) MAXMSGL"); strings.Contains(output, "QUEUE("+queue+")") {
		t.report.note(variant.DamagedQueueListed)
	}
	if task, err := t.runPolicy(ctx, t.scenario.policy, false); !finding.Has(task.Findings, finding.ObjectDamaged) {
		return "", errors.Join(errors.New("a run does not report the damaged queue"), err)
	}
	if task, err := t.runPolicy(ctx, "configuration", false); !finding.Has(task.Findings, finding.BackupIncomplete) &&
		!strings.Contains(dump, "QLOCAL('"+queue+"')") {
		return "", errors.Join(errors.New("configbackup does not report an incomplete dump"), err)
	}
	return fmt.Sprintf("a run reports it, and no backup lacks the queue; dmpmqcfg exits with %d", exitCode(dumpErr)), nil
}

// readFile reads a file that may be large or binary.
func (t *test) readFile(ctx context.Context, path string) ([]byte, error) {
	return t.session.Files.ReadFile(connect.ExpectResponse(ctx, mq.Query{Language: mq.File, Text: path}), path)
}

func (t *test) errorLog(ctx context.Context) ([]byte, error) {
	return t.readFile(ctx, mq.JoinPath(mq.JoinPath(t.dataDir, "errors"), "AMQERR01.LOG"))
}

// lastLogged returns the last message with an ID in the error log.
func (t *test) lastLogged(ctx context.Context, id string) (last errlog.Record, err error) {
	log, err := t.errorLog(ctx)
	for message, damage := range errlog.Scan(bytes.NewReader(log)) {
		if damage == nil && message.Is(id) {
			last = message
		}
	}
	if err == nil && last.ID == "" {
		err = fmt.Errorf("the error log has no %s", id)
	}
	return last, err
}

func (t *test) checkMissingExtent(ctx context.Context) (string, error) {
	log, err := t.errorLog(ctx)
	if err == nil && !bytes.Contains(log, []byte("AMQ6767")) {
		t.report.note(variant.MissingExtentUnnamed)
		return "the error log has no AMQ6767, which a restore does not need", nil
	}
	return "the error log has AMQ6767", err
}

// checkArchLog allows for ARCHLOG to move some time after SET LOG.
func (t *test) checkArchLog(ctx context.Context) (string, error) {
	err := eventually(ctx, settleTimeout, func() error { return t.requireNoneToArchive(ctx) })
	return "ARCHLOG names no completed extent when none waits", err
}

func (t *test) requireNoneToArchive(ctx context.Context) error {
	status, err := t.display(ctx, statusQuery)
	switch value, ok := status.Get("ARCHLOG"); {
	case err != nil:
		return err
	case !ok:
		t.report.note(variant.ArchlogOmitted)
	case value == observe.Attribute(status, "CURRLOG"):
		t.report.note(variant.ArchlogCurrent)
	case strings.TrimSpace(value) != "":
		return fmt.Errorf("ARCHLOG is %s, although every extent before %s is marked", value, observe.Attribute(status, "CURRLOG"))
	}
	return nil
}

// checkRelease gives MQ new extents and checkpoints as occasions to reuse the archived ones.
func (t *test) checkRelease(ctx context.Context) (string, error) {
	before, err := t.extents(ctx)
	if err != nil {
		return "", err
	}
	if err := t.fillAndRestart(ctx); err != nil {
		return "", err
	}
	err = eventually(ctx, settleTimeout, func() error {
		files, err := t.extents(ctx)
		if err == nil && files[0].Name == mq.ExtentName(0) {
			err = skipf("MQ has not yet reused or deleted %s", files[0].Name)
		}
		return err
	})
	if err == nil && before[0].Name == mq.ExtentName(0) {
		t.report.note(variant.ReleaseAtCheckpoint)
	}
	if err == nil {
		_, err = t.markArchived(ctx)
	}
	return "MQ reused or deleted archived extents, and the next run succeeds", err
}

func (t *test) checkCircularFiles(ctx context.Context) (string, error) {
	files, err := t.extents(ctx)
	if err != nil {
		return "", err
	}
	if files[0].Name != mq.ExtentName(0) { // the dry run shows whether mqhk accepts the files
		t.report.note(variant.CircularFromOtherNumber)
	}
	return fmt.Sprintf("%d of %d primary files exist, from %s", len(files), primaryFiles, files[0].Name), nil
}

// checkPassword defines an object that nothing uses, so MQ does not contact its server.
func (t *test) checkPassword(ctx context.Context) (string, error) {
	password := rand.Text()
	_, err := t.mqsc(ctx, "DEFINE AUTHINFO(SELFTEST) AUTHTYPE(CRLLDAP) CONNAME('localhost') LDAPUSER('cn=selftest') LDAPPWD('"+password+"')")
	if err != nil {
		return "", skipf("DEFINE AUTHINFO failed with exit code %d", exitCode(err))
	}
	if _, err := t.apply(ctx, "configuration", sdk.KindSaveDocument); err != nil {
		return "", err
	}
	output, err := t.run(ctx, "dmpmqcfg", "-m", t.name, "-a")
	if strings.Contains(output, password) {
		return "the backup succeeds, and has the password in clear text", err
	}
	return "the backup succeeds, but dmpmqcfg hides the password", err
}
