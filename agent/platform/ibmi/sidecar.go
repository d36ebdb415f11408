package ibmi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync/atomic"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

// sidecar locates the sidecar file of one queue manager. A running apply reads the file
// often, so its path is looked up only once.
type sidecar struct{ found atomic.Pointer[string] }

// path returns the file's path, such as /QIBM/UserData/mqm/qmgrs/ORDERS.mqhk.json. It is
// beside the data directory, so that it survives when that is restored from a backup.
func (s *sidecar) path(ctx context.Context, files connect.StreamFiles, queueManager string) (string, error) {
	if found := s.found.Load(); found != nil {
		return *found, nil
	}
	body, err := files.ReadFile(ctx, queueManager, mqsIni)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return "", err
	}
	manager, _ := mqini.FindManager(mqini.Parse(body), queueManager)
	dir, ok := manager.DataDir()
	if !ok {
		dir = path.Join(path.Dir(mqsIni), "qmgrs", mqini.MangledName(queueManager))
		if _, err := files.ReadFile(ctx, queueManager, path.Join(dir, "qm.ini")); err != nil {
			return "", fmt.Errorf("%s does not give the directory of %s, and the default is not readable: %w", mqsIni, queueManager, err)
		}
	}
	name := dir + "." + connect.SidecarName
	s.found.Store(&name)
	return name, nil
}

// reader adds the sidecar file to the queries that a transport answers.
type reader struct {
	connect.Reader
	files   connect.StreamFiles
	sidecar *sidecar
}

func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.Sidecar {
		return r.Reader.Query(ctx, q)
	}
	name, err := r.sidecar.path(ctx, r.files, q.QueueManager)
	if err != nil {
		return mq.Response{}, err
	}
	content, err := r.files.ReadFile(ctx, q.QueueManager, name)
	if errors.Is(err, fs.ErrNotExist) {
		return mq.Response{}, nil
	}
	return mq.Response{Body: append([]byte{}, content...)}, err
}

// WriteSidecar implements [connect.Writer].
func (w *writer) WriteSidecar(ctx context.Context, queueManager string, content []byte) error {
	name, err := w.sidecar.path(ctx, w.job, queueManager)
	if err != nil {
		return err
	}
	if err := w.job.WriteFile(ctx, queueManager, name, content); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return nil
}
