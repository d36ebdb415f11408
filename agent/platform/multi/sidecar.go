package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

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
		if logPath = settings.Path.Value; logPath == "" {
			_, _ = s.refreshStatus(ctx, queueManager) // err says more than its error
			logPath = s.latestStatus(queueManager).path
		}
		if logPath == "" {
			return nil, fmt.Errorf("cannot locate the log: %w", cmp.Or(err, errors.New("neither LOGPATH nor LogPath is set")))
		}
	}
	content, err := s.host.Files.ReadFile(ctx, sidecarPath(logPath))
	if isNotExist(err) {
		return nil, nil
	}
	return append([]byte{}, content...), err
}

// WriteSidecar implements [connect.Writer].
func (w *writer) WriteSidecar(ctx context.Context, queueManager string, content []byte) error {
	if err := w.lock(ctx); err != nil {
		return err
	}
	defer w.unlock()
	ctx, cancel := context.WithTimeout(ctx, w.host.Timeout)
	defer cancel()
	dir, err := w.logDirOf(ctx, queueManager)
	if err != nil {
		return err
	}
	if err := w.host.Files.WriteFile(ctx, sidecarPath(dir.path), content); err != nil {
		return fmt.Errorf("writing %s: %w", sidecarPath(dir.path), err)
	}
	return nil
}
