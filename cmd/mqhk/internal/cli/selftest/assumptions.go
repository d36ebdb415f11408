package selftest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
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
		case connect.IsZeroed(content[:min(len(content), mq.ZeroedBytes)]):
			return nil, fmt.Errorf("%s begins with zeros", f.Name)
		default:
			versions[f.Name] = fmt.Sprintf("%s sha256=%x", connect.FileFingerprint(f.Bytes, f.Modified), sha256.Sum256(content))
		}
	}
	if len(versions) < 2 {
		return nil, fmt.Errorf("ADVANCELOG has not completed two extents: %s", p)
	}
	return versions, nil
}

func (t *test) checkExtentFiles(ctx context.Context) (_ string, err error) {
	t.completed, err = t.readCompleted(ctx)
	return "completed extents have one size and owner, and do not begin with zeros", err
}

func (t *test) checkExtentsUnchanged(ctx context.Context) (string, error) {
	if len(t.completed) == 0 {
		return "", skipf("the extents could not be read earlier")
	}
	now, err := t.readCompleted(ctx)
	for name, version := range t.completed {
		if err == nil && now[name] != version {
			err = fmt.Errorf("%s changed from %q to %q", name, version, now[name])
		}
	}
	return "images and a restart changed no completed extent", err
}

// moveMediaLog checks that record moves MEDIALOG to a new extent, which it can only do with
// an image of every object.
func (t *test) moveMediaLog(ctx context.Context, record func() error) (string, error) {
	if err := t.fill(ctx); err != nil {
		return "", err
	}
	before, err := t.points(ctx)
	recordErr := record() // even after an error, because later steps use the images
	if err != nil {
		return "", err
	}
	if recordErr != nil {
		return "", recordErr
	}
	if before.media >= before.current {
		return "", skipf("MEDIALOG was not behind: %s", before)
	}
	var after points
	err = eventually(ctx, func() error {
		p, err := t.points(ctx)
		after = p
		if err != nil {
			return err
		}
		if after.media < before.current {
			return fmt.Errorf("MEDIALOG is still %s after images in %s", after.media, before.current)
		}
		return nil
	})
	return "MEDIALOG moved to " + after.media, err
}

func (t *test) recordImages(ctx context.Context) (string, error) {
	var code int
	detail, err := t.moveMediaLog(ctx, func() error {
		_, err := t.run(ctx, "rcdmqimg", "-m", t.name, "-t", "all", "*")
		code = exitCode(err)
		if code == exitNotRecoverable || code == exitTemporaryObject {
			return nil
		}
		return err
	})
	return fmt.Sprintf("rcdmqimg -t all exits with %d; %s", code, detail), err
}

func (t *test) checkUnrecoverableQueue(ctx context.Context) (string, error) {
	if _, err := t.mqsc(ctx, "DEFINE QLOCAL(NOIMAGE) IMGRCOVQ(NO)"); err != nil {
		return "", err
	}
	return t.recordImages(ctx)
}

// checkTemporaryQueue records images while amqsget waits for 15 seconds on a temporary
// dynamic queue.
func (t *test) checkTemporaryQueue(ctx context.Context) (string, error) {
	ended := make(chan struct{})
	defer func() { <-ended }()
	go func() {
		defer close(ended)
		_, _ = t.runFrom(ctx, t.samples, "", "amqsget", "SYSTEM.DEFAULT.MODEL.QUEUE", t.name) // only the queue matters
	}()
	exists := func() bool {
		_, err := t.display(ctx, "DISPLAY QLOCAL(AMQ.*)")
		return err == nil
	}
	for !exists() {
		select {
		case <-ended:
			return "", skipf("amqsget did not create a temporary queue")
		case <-time.After(time.Second):
		}
	}
	detail, err := t.recordImages(ctx)
	if err == nil && !exists() {
		err = skipf("the temporary queue was closed too early")
	}
	return detail, err
}

func (t *test) checkStopped(ctx context.Context) (string, error) {
	output, err := t.mqsc(ctx, statusQuery)
	if err == nil {
		return "", errors.New("runmqsc succeeds on a stopped queue manager")
	}
	if exitCode(err) == 0 || mq.UnavailableMessage([]byte(output)) == "" {
		return "", err
	}
	_, err = t.run(ctx, "dmpmqcfg", "-m", t.name)
	if err == nil {
		return "", errors.New("dmpmqcfg succeeds on a stopped queue manager")
	}
	if exitCode(err) == 0 {
		return "", err
	}
	return "the failures of runmqsc and dmpmqcfg are recognised", nil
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
	_, dumpErr := t.run(ctx, "dmpmqcfg", "-m", t.name, "-t", "queue", "-x", "object")
	if task, err := t.runPolicy(ctx, t.scenario.policy, false); !finding.Has(task.Findings, finding.ObjectDamaged) {
		return "", errors.Join(errors.New("a run does not report the damaged queue"), err)
	}
	if task, err := t.runPolicy(ctx, "configuration", false); !finding.Has(task.Findings, finding.BackupIncomplete) {
		return "", errors.Join(errors.New("configbackup does not report an incomplete dump"), err)
	}
	return fmt.Sprintf("archive and configbackup report it; dmpmqcfg exits with %d", exitCode(dumpErr)), nil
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

// checkReplay tells whether the last start really needed the oldest extent that was kept.
func (t *test) checkReplay(ctx context.Context) (string, error) {
	message, err := t.lastLogged(ctx, "AMQ7374")
	if err != nil {
		return "", skipf("the start of the replay is unknown: %v", err)
	}
	extent, err := message.Extent()
	if err != nil {
		return "", skipf("the start of the replay is unknown: %v", err)
	}
	if extent != t.oldest {
		return "", skipf("MQ took another checkpoint, and replayed from %s instead of %s", extent, t.oldest)
	}
	return "the restart began in " + extent + ", the oldest extent that was kept", nil
}

func (t *test) checkMissingExtent(ctx context.Context) (string, error) {
	_, err := t.lastLogged(ctx, "AMQ6767")
	return "the error log has AMQ6767", err
}

func (t *test) checkArchLog(ctx context.Context) (string, error) {
	status, err := t.display(ctx, statusQuery)
	if value, ok := status.Get("ARCHLOG"); err == nil && (!ok || strings.TrimSpace(value) != "") {
		err = fmt.Errorf("ARCHLOG is %s instead of blank; CURRLOG is %s", cmp.Or(value, "missing"), observe.Attribute(status, "CURRLOG"))
	}
	return "ARCHLOG is blank when no extent waits", err
}

// checkRelease gives MQ new extents and checkpoints as occasions to reuse the archived ones.
func (t *test) checkRelease(ctx context.Context) (string, error) {
	if err := t.fillAndRestart(ctx); err != nil {
		return "", err
	}
	err := eventually(ctx, func() error {
		files, err := t.extents(ctx)
		if err == nil && files[0].Name == mq.ExtentName(0) {
			err = skipf("MQ has not yet reused or deleted %s", files[0].Name)
		}
		return err
	})
	if err == nil {
		_, err = t.markArchived(ctx)
	}
	return "MQ reused or deleted archived extents, and the next run succeeds", err
}

func (t *test) checkCircularFiles(ctx context.Context) (string, error) {
	files, err := t.extents(ctx)
	if n := len(files); err == nil && (n > primaryFiles || files[n-1].Name != mq.ExtentName(n-1)) {
		err = fmt.Errorf("there are %d files, %s to %s, for %d primary files", n, files[0].Name, files[n-1].Name, primaryFiles)
	}
	return fmt.Sprintf("%d of %d primary files exist, numbered from 0", len(files), primaryFiles), err
}

func (t *test) checkAuthorityDump(ctx context.Context) (string, error) {
	if t.isWindows {
		return "", skipf("it applies to Linux and AIX")
	}
	output, err := t.run(ctx, "dmpmqcfg", "-m", t.name, "-o", "setmqaut")
	if err == nil && (!strings.Contains(output, "\n#") || strings.Contains(output, "\n*")) {
		err = errors.New("the comments of dmpmqcfg -o setmqaut do not begin with #")
	}
	return "the comments of dmpmqcfg -o setmqaut begin with #", err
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
