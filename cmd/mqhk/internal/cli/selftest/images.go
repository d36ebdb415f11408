package selftest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var errNotMoved = errors.New("images and a checkpoint have not moved MEDIALOG")

// mediaLogReaches reports whether MEDIALOG moves to an extent without further help, within
// checkpointTime of the last images.
func (t *test) mediaLogReaches(ctx context.Context, extent string) bool {
	timeout := checkpointTime - time.Since(t.imagesRecorded)
	if t.report.results.Variants.Has(variant.ImagesAwaitCheckpoint) {
		timeout = 0
	}
	return t.awaitPoints(ctx, timeout, func(p points) bool { return p.media >= extent })
}

// moveMediaLog checks that record moves MEDIALOG to the current extent. If necessary, a restart
// takes the checkpoint; it records no image of a queue with messages.
func (t *test) moveMediaLog(ctx context.Context, record func(current string) error) (string, error) {
	if err := t.fill(ctx); err != nil {
		return "", err
	}
	before, err := t.points(ctx)
	recordErr := record(before.current) // even after an error, because later steps use the images
	if err != nil {
		return "", err
	}
	if recordErr != nil {
		return "", recordErr
	}
	if before.media >= before.current {
		return "", skipf("MEDIALOG was not behind: %s", before)
	}
	when := ""
	if !t.mediaLogReaches(ctx, before.current) {
		when = " at the next checkpoint"
		if err := t.restart(ctx); err != nil {
			return "", err
		}
	}
	after, err := t.points(ctx)
	if err == nil && after.media < before.current {
		err = fmt.Errorf("%w from %s to %s", errNotMoved, after.media, before.current)
	}
	return "MEDIALOG moved to " + after.media + when, err
}

// rcdmqimg records all objects, and returns its exit code. It may skip those that need no image.
func (t *test) rcdmqimg(ctx context.Context, flags ...string) (int, error) {
	record := func(args ...string) error {
		_, err := t.run(ctx, "rcdmqimg", slices.Concat([]string{"-m", t.name}, flags, []string{"-t"}, args)...)
		return err
	}
	err := record("all", "*")
	if exitCode(err) == exitInvalidArguments {
		// A type may have no objects. MEDIALOG shows whether one was missed.
		err = record("qlocal", "*")
		for _, objectType := range multidriver.OtherImageTypes {
			_ = record(objectType, "*")
		}
		_ = record("syncfile")
		if record("qmgr") == nil {
			t.report.note(variant.ImagesOfAllInvalid)
		}
	}
	t.imagesRecorded = time.Now()
	code := exitCode(err)
	if code == exitNotRecoverable || code == exitTemporaryObject {
		return code, nil
	}
	return code, err
}

// checkCheckpoint finds out what it takes to move MEDIALOG.
func (t *test) checkCheckpoint(ctx context.Context) (string, error) {
	var found variant.Name
	how := "without -l, "
	detail, err := t.moveMediaLog(ctx, func(current string) error {
		if _, err := t.rcdmqimg(ctx); err != nil || t.mediaLogReaches(ctx, current) {
			return err
		}
		how = "with -l, "
		found = variant.ImagesAwaitCheckpoint
		_, err := t.rcdmqimg(ctx, "-l")
		if t.mediaLogReaches(ctx, current) {
			found = variant.ImagesNeedFlag
		}
		return err
	})
	if err == nil && found != "" {
		t.report.note(found)
	}
	return how + detail, err
}

func (t *test) recordImages(ctx context.Context) (string, error) {
	var code int
	detail, err := t.moveMediaLog(ctx, func(string) (err error) {
		code, err = t.rcdmqimg(ctx, "-l")
		return err
	})
	switch {
	case code != 0 && errors.Is(err, errNotMoved): // applyImages checks that mqhk records the rest
		t.report.note(variant.ImagesStopAtSkipped)
		return fmt.Sprintf("rcdmqimg stops with exit code %d", code), nil
	case code != 0 && err == nil:
		t.report.note(variant.ImagesReportSkipped)
	}
	return fmt.Sprintf("rcdmqimg exits with %d; %s", code, detail), err
}

func (t *test) checkUnrecoverableQueue(ctx context.Context) (string, error) {
	if _, err := t.mqsc(ctx, "DEFINE QLOCAL(NOIMAGE) IMGRCOVQ(NO)"); err != nil {
		return "", err
	}
	detail, err := t.recordImages(ctx)
	if status, _ := t.display(ctx, "DISPLAY QSTATUS(NOIMAGE) TYPE(QUEUE) ALL"); observe.Attribute(status, "MEDIALOG") != "" {
		t.report.note(variant.UnrecoverableHasLogName)
	}
	return detail, err
}

// checkTemporaryQueue records images while amqsget waits on a temporary dynamic queue, which it
// does for up to 15 seconds.
func (t *test) checkTemporaryQueue(ctx context.Context) (string, error) {
	ended := make(chan struct{})
	defer func() { <-ended }()
	go func() {
		defer close(ended)
		_, _ = t.runFrom(ctx, t.samples, "", "amqsget", "SYSTEM.DEFAULT.MODEL.QUEUE", t.name) // only the queue matters
	}()
	name := t.temporaryQueue(ctx)
	for name == "" {
		select {
		case <-ended:
			return "", skipf("amqsget did not create a temporary queue")
		case <-time.After(pollInterval):
			name = t.temporaryQueue(ctx)
		}
	}
	detail, err := t.recordImages(ctx)
	hasRestarted := t.report.results.Variants.Has(variant.ImagesAwaitCheckpoint) || t.report.results.Variants.Has(variant.ImagesStopAtSkipped)
	if err == nil && !hasRestarted && t.temporaryQueue(ctx) == "" {
		err = skipf("the temporary queue was closed too early")
	}
	// Disabling gets ends the wait of amqsget. If the command fails, amqsget ends by itself.
	_, _ = t.mqsc(context.WithoutCancel(ctx), "ALTER QLOCAL("+name+") GET(DISABLED)")
	return detail, err
}

// temporaryQueue returns the name of the queue that amqsget has open, or "".
func (t *test) temporaryQueue(ctx context.Context) string {
	shown, _ := t.display(ctx, "DISPLAY QLOCAL(AMQ.*)") // it fails if there is none
	return observe.Attribute(shown, "QUEUE")
}

func (t *test) applyImages(ctx context.Context) (string, error) {
	return t.moveMediaLog(ctx, func(string) error {
		_, err := t.apply(ctx, "with-images", sdk.KindCommand)
		t.imagesRecorded = time.Now()
		return err
	})
}

// checkLargeImage records a queue that is larger than the active log. mqhk tries that too, and
// reports a failure, so only harm to the queue manager fails the check.
func (t *test) checkLargeImage(ctx context.Context) (string, error) {
	const messageBytes = 32 << 10
	const count = (primaryFiles + secondaryFiles + 2) * extentPages * 4096 / messageBytes
	if _, err := t.mqsc(ctx, "DEFINE QLOCAL(DEEPQ) DEFPSIST(YES)"); err != nil {
		return "", err
	}
	messages := strings.Repeat(strings.Repeat("x", messageBytes)+"\n", count)
	_, _ = t.runFrom(ctx, t.samples, messages, "amqsput", "DEEPQ", t.name) // the depth shows a failure
	status, err := t.display(ctx, "DISPLAY QSTATUS(DEEPQ) TYPE(QUEUE) ALL")
	if err != nil {
		return "", err
	}
	if depth := observe.Attribute(status, "CURDEPTH"); depth != fmt.Sprint(count) {
		return "", skipf("amqsput has put %s messages instead of %d", depth, count)
	}
	_, imageErr := t.run(ctx, "rcdmqimg", "-m", t.name, "-l", "-t", "qlocal", "DEEPQ")
	if imageErr == nil {
		t.report.note(variant.LargeImageSucceeds)
	} else if exitCode(imageErr) == 0 {
		return "", imageErr
	}
	// The image may have filled the log, so that puts fail until a checkpoint has freed it.
	_ = eventually(ctx, settleTimeout, func() error {
		if output, _ := t.runFrom(ctx, t.samples, "x\n", "amqsput", "DEEPQ", t.name); strings.Contains(output, "reason code") {
			return errNotYet
		}
		return nil
	})
	detail, err := t.putMessages(ctx)
	return fmt.Sprintf("for a queue that is larger than the active log, rcdmqimg exits with %d; %s", exitCode(imageErr), detail), err
}
