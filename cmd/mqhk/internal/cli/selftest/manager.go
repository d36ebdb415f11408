package selftest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// queue holds the messages. Its name needs no transformation to be a file name.
const queue = "SELFTEST"

// manager is a temporary queue manager.
type manager struct {
	*host
	name     string
	isOwn    bool     // this run may have created it, and it did not exist before
	logDir   string   // has the extents
	messages []string // what the queue must hold

	workspace *workspace // has all its files; nil if they are in MQ's default directories
}

var statusPattern = lazyregexp.New(`\bSTATUS\(([^)]+)\)`)

// state returns the status from dspmq in upper case, or "" if there is no such queue manager.
func (m *manager) state(ctx context.Context) (string, error) {
	output, err := m.run(ctx, "dspmq", "-n", "-m", m.name)
	if match := statusPattern.FindStringSubmatch(output); match != nil {
		return strings.ToUpper(match[1]), nil
	}
	if exitCode(err) == exitNameError {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return "", errors.New("dspmq shows no status")
}

// create creates the queue manager with the smallest extents that MQ allows, 256 KiB. Its
// default objects alone fill three of them.
func (m *manager) create(ctx context.Context, logFlag string) error {
	// If crtmqm's exit code gets lost, only this shows that the name was free.
	if state, _ := m.state(ctx); state != "" {
		return fmt.Errorf("%s exists already; run the test again", m.name)
	}
	flags := []string{logFlag, "-lf", fmt.Sprint(extentPages), "-lp", fmt.Sprint(primaryFiles), "-ls", fmt.Sprint(secondaryFiles)}
	if m.workspace != nil {
		flags = append(flags, "-md", m.workspace.dataParent(), "-ld", m.workspace.logParent())
	}
	_, err := m.run(ctx, "crtmqm", append(flags, m.name)...)
	m.isOwn = exitCode(err) != exitExists && !errors.Is(err, connect.ErrNotSent)
	return err
}

const (
	extentPages    = 64
	primaryFiles   = 20
	secondaryFiles = 10
)

// runAfterEnd runs strmqm or dltmqm. Both refuse to work while processes of the queue manager
// remain, which can be for some seconds after dspmq has shown it as ended.
func (m *manager) runAfterEnd(ctx context.Context, program string) error {
	var err error
	_ = eventually(ctx, settleTimeout, func() error {
		var output string
		output, err = m.run(ctx, program, m.name)
		code := exitCode(err)
		if code == exitRunning || code == exitProcessesRemain || code == exitStopping || strings.Contains(output, "AMQ8041") {
			return err
		}
		return nil // another attempt would not help
	})
	return err
}

// start starts the queue manager unless it is running, and waits until it accepts commands.
func (m *manager) start(ctx context.Context) error {
	if state, _ := m.state(ctx); state == "RUNNING" {
		return nil
	}
	// An error can also mean that the new processes keep the output of strmqm open.
	if err := m.runAfterEnd(ctx, "strmqm"); err != nil && m.settledState(ctx) != "RUNNING" {
		return err
	}
	// If the wait does not help, the step that needs the queue manager reports what is wrong.
	_ = eventually(ctx, settleTimeout, func() error {
		output, _ := m.mqsc(ctx, "DISPLAY QMSTATUS CMDSERV")
		if notReady.MatchString(output) {
			return errNotYet
		}
		return nil
	})
	return nil
}

var (
	// notReady matches the reply of a queue manager that is not available, or whose command
	// server is not running. dmpmqcfg needs the command server.
	notReady  = lazyregexp.New(`AMQ8146|\((STARTING|STOPPED)\)`)
	errNotYet = errors.New("the queue manager has not finished yet")
)

// settledState is like state, but waits while the queue manager is starting or ending. It
// returns "" if the status is unknown.
func (m *manager) settledState(ctx context.Context) string {
	var state string
	_ = eventually(ctx, commandTimeout, func() error {
		state, _ = m.state(ctx)
		if state == "STARTING" || state == "QUIESCING" || strings.HasPrefix(state, "ENDING") {
			return errNotYet
		}
		return nil
	})
	return state
}

// stop ends the queue manager with a flag of endmqm, unless it has ended.
func (m *manager) stop(ctx context.Context, flag string) error {
	_, endErr := m.run(ctx, "endmqm", flag, m.name)
	return eventually(ctx, settleTimeout, func() error {
		state := m.settledState(ctx)
		switch {
		case strings.HasPrefix(state, "ENDED"):
			return nil
		case endErr != nil:
			return endErr
		}
		return fmt.Errorf("the status is %s after endmqm", cmp.Or(state, "unknown"))
	})
}

// restart ends and starts the queue manager, which takes a checkpoint. It waits until the
// status shows that checkpoint.
func (m *manager) restart(ctx context.Context) error {
	before, _ := m.points(ctx) // without them, there is nothing to wait for
	if err := m.stop(ctx, "-i"); err != nil {
		return err
	}
	if err := m.start(ctx); err != nil {
		return err
	}
	m.awaitPoints(ctx, checkpointTime, func(p points) bool { return p.restart >= before.current })
	return nil
}

// remove deletes the queue manager. It leaves all files to dltmqm.
func (m *manager) remove(ctx context.Context) error {
	if state, err := m.state(ctx); state == "" && err == nil {
		return nil
	}
	if m.stop(ctx, "-i") != nil {
		_ = m.stop(ctx, "-p") // dltmqm reports a failure
	}
	if err := m.runAfterEnd(ctx, "dltmqm"); err != nil {
		return fmt.Errorf(`%w; on its host, run "%s -p %s" and "%s %[3]s"`, err, programPath(m.bin, "endmqm"), m.name, programPath(m.bin, "dltmqm"))
	}
	return nil
}

func (m *manager) mqsc(ctx context.Context, command string) (string, error) {
	output, err := m.runFrom(ctx, m.bin, command+"\n", "runmqsc", "-e", m.name)
	if err != nil {
		err = fmt.Errorf("%s: %w", command, err)
	}
	return output, err
}

// display returns the first object that a command displays.
func (m *manager) display(ctx context.Context, command string) (mqsc.Object, error) {
	output, err := m.mqsc(ctx, command)
	if err != nil {
		return mqsc.Object{}, err
	}
	response, err := mqsc.ParseResponse([]byte(output))
	if err != nil {
		return mqsc.Object{}, err
	}
	if len(response.Objects) == 0 {
		return mqsc.Object{}, fmt.Errorf("%s shows no object", command)
	}
	return response.Objects[0], nil
}

// points holds names of extents. A new log does not wrap, so they compare as strings.
type points struct{ media, restart, current string }

func (p points) String() string {
	return fmt.Sprintf("MEDIALOG %s, RECLOG %s, CURRLOG %s", p.media, p.restart, p.current)
}

const statusQuery = "DISPLAY QMSTATUS ALL"

func (m *manager) points(ctx context.Context) (points, error) {
	status, err := m.display(ctx, statusQuery)
	p := points{observe.Attribute(status, "MEDIALOG"), observe.Attribute(status, "RECLOG"), observe.Attribute(status, "CURRLOG")}
	if err == nil && min(p.media, p.restart, p.current) == "" {
		err = fmt.Errorf("%s lacks an extent: %s", statusQuery, p)
	}
	return p, err
}

// awaitPoints reports whether the points meet a condition within the timeout. It does not wait
// if they cannot be read; the step that needs them reports that.
func (m *manager) awaitPoints(ctx context.Context, timeout time.Duration, condition func(points) bool) bool {
	isMet := false
	_ = eventually(ctx, timeout, func() error {
		p, err := m.points(ctx)
		isMet = err == nil && condition(p)
		if err == nil && !isMet {
			return errNotYet
		}
		return nil
	})
	return isMet
}

// extents lists the files S*.LOG, oldest first. There is at least one.
func (m *manager) extents(ctx context.Context) ([]observe.ListedFile, error) {
	files, err := m.list(ctx, m.logDir)
	files = slices.DeleteFunc(files, func(f observe.ListedFile) bool {
		kind, _, err := mq.ParseExtent(f.Name)
		return err != nil || kind != mq.LogExtent
	})
	slices.SortFunc(files, func(a, b observe.ListedFile) int { return cmp.Compare(a.Name, b.Name) })
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s has no extents", m.logDir)
	}
	return files, err
}

// fill completes two extents, each with new messages.
func (m *manager) fill(ctx context.Context) error {
	for range 2 {
		if err := m.put(ctx); err != nil {
			return err
		}
		before, _ := m.points(ctx) // without them, there is nothing to wait for
		if _, err := m.mqsc(ctx, "RESET QMGR TYPE(ADVANCELOG)"); err != nil {
			return err
		}
		m.awaitPoints(ctx, settleTimeout, func(p points) bool { return p.current > before.current })
	}
	return nil
}

// put adds messages. amqsput exits with 0 even if that fails, which compare notices.
func (m *manager) put(ctx context.Context) error {
	if m.samplesErr != nil { // write to the log in another way
		_, err := m.mqsc(ctx, "ALTER QLOCAL("+queue+") DESCR("+rand.Text()+")")
		return err
	}
	added := make([]string, 5)
	for i := range added {
		added[i] = rand.Text() + rand.Text() // an old amqsput splits lines at 99 bytes
	}
	m.messages = append(m.messages, added...)
	_, err := m.runFrom(ctx, m.samples, strings.Join(added, "\n")+"\n", "amqsput", queue, m.name)
	return err
}

var (
	dumpRow       = lazyregexp.New(`(?m)^([0-9A-F]{8}): ([0-9A-F ]+)'`)
	failureReason = lazyregexp.New(`Reason: ?(2[0-9]{3})`)
	errDamaged    = errors.New("the queue is damaged (reason 2101)")
)

var errMessagesDiffer = errors.New("the messages on the queue differ from those that were put")

// compare checks the content and order of the messages. Unlike amqsget, amqsbcg neither
// removes them nor waits for more.
func (m *manager) compare(ctx context.Context) (string, error) {
	if m.samplesErr != nil {
		return "", m.samplesErr
	}
	output, err := m.runFrom(ctx, m.samples, "", "amqsbcg", queue, m.name)
	if reason := failureReason.FindStringSubmatch(output); len(reason) > 1 && reason[1] == "2101" {
		return "", errDamaged
	}
	var found []string // in hexadecimal
	for _, row := range dumpRow.FindAllStringSubmatch(output, -1) {
		if row[1] == "00000000" || len(found) == 0 {
			found = append(found, "")
		}
		found[len(found)-1] += strings.ReplaceAll(row[2], " ", "")
	}
	if !slices.EqualFunc(found, m.messages, func(hex, text string) bool { return hex == fmt.Sprintf("%X", text) }) {
		if err != nil {
			return "", err
		}
		return "", fmt.Errorf("%w: %d were put, and %d are on the queue", errMessagesDiffer, len(m.messages), len(found))
	}
	return fmt.Sprintf("all %d persistent messages are intact", len(found)), nil
}

// removeQueueFile deletes the file of the queue. MQ keeps a queue either in the file
// queues/NAME or in queues/NAME/q.
func (m *manager) removeQueueFile(ctx context.Context, dataDir string) error {
	dir := mq.JoinPath(dataDir, "queues")
	for _, name := range []string{queue, "q"} {
		files, err := m.list(ctx, dir)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(files, func(f observe.ListedFile) bool { return strings.EqualFold(f.Name, name) && f.Regular() })
		if i < 0 {
			dir = mq.JoinPath(dir, name)
			continue
		}
		return m.removeFile(ctx, dir, files[i])
	}
	return fmt.Errorf("the queue file %s does not exist", dir)
}

// removeFile deletes a file in one of the queue manager's own directories.
func (m *manager) removeFile(ctx context.Context, dir string, file observe.ListedFile) error {
	dirs := m.session.Files.Directories()
	id, err := dirs.Identify(ctx, dir)
	if err != nil {
		return err
	}
	if !strings.Contains(id.Path, m.name) {
		return fmt.Errorf("%s is not a directory of %s", id.Path, m.name)
	}
	m.logf("[removing %s from %s]", file.Name, id.Path)
	left, err := dirs.RemoveFiles(ctx, id, []sdk.File{{Name: file.Name, Bytes: file.Bytes, Modified: file.Modified}})
	if err != nil {
		return err
	}
	return left[file.Name]
}
