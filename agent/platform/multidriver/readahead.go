package multidriver

import (
	"context"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// readAheadOf joins q with the queries that observers send directly after it. No query is moved
// before a status, because observers compare the statuses around a listing. If an observer
// changes its order, that only costs calls.
func (s *session) readAheadOf(ctx context.Context, q mq.Query) {
	s.readAhead(connect.ExpectResponse(ctx, q), func(files connect.FileSystem) {
		dirs := files.Directories()
		relocated := s.cache.relocation.Load()
		switch {
		case q.Language == mq.LogDir && mqini.LogDir(q.Text) != mq.CleanPath(q.Text):
			_, _ = dirs.List(ctx, q.Text)
			_, _ = dirs.List(ctx, mqini.LogDir(q.Text))
		case q.Language == mq.Zeroed:
			_, _ = files.Zeroed(ctx, q.Text, nil)
			_, _ = files.Disks(ctx, q.Text)
			_, _ = dirs.Identify(ctx, q.Text)
		case q.Language == mq.DirID && q.Text == observe.DataDirectory && relocated != nil:
			root := s.dataRoot(*relocated)
			_, _ = dirs.Identify(ctx, root)
			_, _ = dirs.Identify(ctx, mq.JoinPath(root, string(disk.Errors)))
			_, _ = dirs.Identify(ctx, mq.JoinPath(root, string(disk.Trace)))
		}
	})
}

// readWithQMIni reads mqs.ini, and with it the qm.ini to which it has led before.
func (s *session) readWithQMIni(ctx context.Context, mqsIni string) ([]byte, error) {
	if qmIni := s.cache.qmIni.Load(); qmIni != nil {
		s.readAhead(ctx, func(files connect.FileSystem) {
			_, _ = files.ReadFile(ctx, mqsIni)
			_, _ = files.ReadFile(ctx, *qmIni)
		})
	}
	return s.host.Files.ReadFile(ctx, mqsIni)
}

// readFile reads a file, and remembers where qm.ini is.
func (s *session) readFile(ctx context.Context, path string) ([]byte, error) {
	if _, name := mq.SplitPath(path); name == qmIniName {
		s.cache.qmIni.Store(&path)
	}
	return s.host.Files.ReadFile(ctx, path)
}

func (s *session) readAhead(ctx context.Context, calls func(connect.FileSystem)) {
	if s.host.ReadAhead == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.host.Timeout/2) // the calls may have to be made alone
	defer cancel()
	s.host.ReadAhead(ctx, calls)
}
