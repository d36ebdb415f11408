package multidriver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/fsys"
)

// errSelfManaged means that mqhk must not change the log's extents.
var errSelfManaged = errors.New("the queue manager manages its extents itself")

// maxStatusAge is how long a status that has been read serves to locate the log. The snapshot
// on which the guard permits a delete may be as old.
const maxStatusAge = time.Minute

// logDir is the open log directory of one queue manager. The writer locates it from the
// status and qm.ini, and takes no path from the plan.
type logDir struct {
	connect.Dir
	path     string
	settings mqini.LogSettings
}

// openLogDir locates and opens the directory of the extents. LOGPATH and the LogPath in
// qm.ini must agree; if the queue manager does not respond, qm.ini alone is used. The
// path is never derived from the queue manager's name.
func (s *session) openLogDir(ctx context.Context, queueManager string) (*logDir, error) {
	settings, err := s.readLogSettings(ctx, queueManager)
	if err != nil {
		return nil, fmt.Errorf("cannot locate the log of queue manager %s: %w", queueManager, err)
	}
	// Waiting again for a queue manager that hangs would leave no time for the caller's work.
	if latest := s.latestStatus(queueManager); time.Since(latest.received) > maxStatusAge && time.Since(latest.timedOut) > maxStatusAge {
		statusCtx, cancel := withHalfTheTime(ctx)
		_, _ = s.refreshStatus(statusCtx, queueManager) // on failure, qm.ini is used
		cancel()
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	status := s.latestStatus(queueManager)
	configured := settings.Path
	dirPath := status.path
	switch {
	case !configured.Known() && dirPath == "":
		return nil, fmt.Errorf("cannot locate the log of queue manager %s: neither LOGPATH nor LogPath is set", queueManager)
	case dirPath == "":
		dirPath = configured.Value
	case configured.Known() && !s.sameLog(dirPath, configured.Value):
		return nil, fmt.Errorf("%w: LOGPATH is %s but LogPath in qm.ini is %s", connect.ErrNotLogDir, dirPath, configured.Value)
	}
	dirPath = mqini.ActiveDir(dirPath)
	dir, err := s.host.Files.OpenDir(ctx, dirPath)
	if err != nil {
		return nil, fmt.Errorf("opening the log of queue manager %s: %w", queueManager, err)
	}
	if err := dir.Verify(ctx, logControlFile); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return &logDir{Dir: dir, path: dirPath, settings: settings}, nil
}

// withHalfTheTime returns a context that ends halfway to the deadline of ctx, if that has one.
func withHalfTheTime(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// sameLog reports whether two paths denote the same log. It resolves symbolic links if
// the host is local.
func (s *session) sameLog(a, b string) bool {
	if mqini.SameLog(a, b) {
		return true
	}
	if !s.isLocal {
		return false
	}
	realA, errA := fsys.RealPath(mqini.ActiveDir(a))
	realB, errB := fsys.RealPath(mqini.ActiveDir(b))
	return errA == nil && errB == nil && realA == realB
}

// refreshStatus queries the log status, which [session.runmqsc] caches. It sends DISPLAY
// QMSTATUS ALL and, if the queue manager rejects that, DISPLAY QMSTATUS LOG. On failure
// the cached status remains.
func (s *session) refreshStatus(ctx context.Context, queueManager string) (parsed mqsc.Response, err error) {
	for _, query := range []string{queries.Status, queries.LogStatus} {
		queryCtx, cancel := context.WithTimeout(ctx, s.host.Timeout)
		_, parsed, err = s.runmqsc(queryCtx, queueManager, query)
		cancel()
		var exitErr *connect.ExitError
		if !errors.As(err, &exitErr) || !exitErr.Rejected {
			break
		}
	}
	return parsed, err
}

// readLogSettings reads the Log stanza of the queue manager's qm.ini.
func (s *session) readLogSettings(ctx context.Context, queueManager string) (mqini.LogSettings, error) {
	queryCtx, cancel := context.WithTimeout(ctx, s.host.Timeout)
	defer cancel()
	dataDir, err := s.findDataDir(queryCtx, queueManager)
	if err != nil {
		return mqini.LogSettings{}, err
	}
	body, err := s.readFile(queryCtx, mq.JoinPath(dataDir, qmIniName))
	if err != nil {
		return mqini.LogSettings{}, err
	}
	return mqini.Log(mqini.Parse(body)), nil
}

// findDataDir returns the queue manager's data directory from mqs.ini, or else from
// dspmqinf.
func (s *session) findDataDir(ctx context.Context, queueManager string) (string, error) {
	dataDir, iniErr := s.dataDirFromMQSIni(ctx, queueManager)
	if iniErr == nil {
		return dataDir, nil
	}
	output, err := s.runControl(ctx, queueManager, "dspmqinf "+queueManager)
	if err != nil {
		return "", errors.Join(iniErr, err)
	}
	dataDir, err = parseDataDir(output, queueManager)
	if err != nil {
		return "", errors.Join(iniErr, err)
	}
	return dataDir, nil
}

func (s *session) dataDirFromMQSIni(ctx context.Context, queueManager string) (string, error) {
	body, err := s.readMQSIni(ctx)
	if err != nil {
		return "", err
	}
	return parseDataDir(body, queueManager)
}

func parseDataDir(body []byte, queueManager string) (string, error) {
	manager, err := mqini.FindManager(mqini.Parse(body), queueManager)
	if err != nil {
		return "", err
	}
	dataDir, ok := manager.DataDir()
	if !ok {
		return "", fmt.Errorf("the stanza of queue manager %s does not name its data directory", queueManager)
	}
	return dataDir, nil
}

// requireManual returns an error unless the log is linear with LogManagement=Manual,
// which is the default, and the only mode before MQ 9.0.2. In other modes only the queue
// manager may delete extents.
func (dir *logDir) requireManual(status logStatus) error {
	kind := dir.settings.Type
	management := dir.settings.Management
	switch {
	case status.logType != "" && status.logType != string(mqini.Linear):
		return fmt.Errorf("%w: LOGTYPE(%s)", errSelfManaged, status.logType)
	case status.logType == "" && !kind.Known():
		return errors.New("the log type is in neither LOGTYPE nor qm.ini")
	case kind.Known() && kind.Value != mqini.Linear:
		return fmt.Errorf("%w: LogType=%s", errSelfManaged, kind.Value)
	case management.Known() && management.Value != mqini.Manual:
		return fmt.Errorf("%w: LogManagement=%s", errSelfManaged, management.Value)
	case management.State == mqini.Unclear:
		return errors.New("LogManagement in qm.ini is ambiguous")
	}
	return nil
}

// closedExtentNumber returns the number of an extent that is no longer being written. It
// returns an error unless name is a log extent (Snnnnnnn.LOG) older than CURRLOG. If the
// queue manager reports no CURRLOG, as when a policy relies on the error log instead,
// only the deletion guard protects the current extent.
func closedExtentNumber(name string, status logStatus) (int, error) {
	kind, number, err := mq.ParseExtent(name)
	switch {
	case err != nil:
		return 0, err
	case kind != mq.LogExtent:
		return 0, fmt.Errorf("%s is kept by the queue manager for reuse", name)
	case status.current == "":
		return number, nil
	}
	_, current, err := mq.ParseExtent(status.current)
	if err != nil {
		return 0, fmt.Errorf("CURRLOG(%s): %w", status.current, err)
	}
	if mq.ExtentDistance(number, current) <= 0 {
		return 0, fmt.Errorf("%s is not complete: CURRLOG(%s) is being written", name, status.current)
	}
	return number, nil
}

// sidecarPath returns the path of the sidecar file for the log in logPath. The file is
// beside the log control file and not in the data directory, so that it survives when the
// data is restored from a backup and rolled forward.
func sidecarPath(logPath string) string {
	return mq.JoinPath(mqini.LogDir(logPath), connect.SidecarName)
}

// readSidecar returns the content of the sidecar file, or nil if it does not exist.
func (s *session) readSidecar(ctx context.Context, queueManager string) ([]byte, error) {
	logPath := s.latestStatus(queueManager).path
	if logPath == "" {
		settings, err := s.readLogSettings(ctx, queueManager)
		logPath = settings.Path.Value
		if logPath == "" {
			_, _ = s.refreshStatus(ctx, queueManager) // err says more than its error
			logPath = s.latestStatus(queueManager).path
		}
		if logPath == "" {
			if err == nil {
				err = errors.New("neither LOGPATH nor LogPath is set")
			}
			return nil, fmt.Errorf("cannot locate the log: %w", err)
		}
	}
	content, err := s.host.Files.ReadFile(ctx, sidecarPath(logPath))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return append([]byte{}, content...), err
}

// WriteSidecar implements [connect.Writer].
func (w *writer) WriteSidecar(ctx context.Context, queueManager string, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, w.host.Timeout)
	defer cancel()
	return w.inLogDir(ctx, queueManager, "writing "+connect.SidecarName, func(dir *logDir, _ logStatus) error {
		return w.host.Files.WriteFile(ctx, sidecarPath(dir.path), content)
	})
}
