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
	s.readAhead(connect.ExpectResponse(ctx, q), func(files connect.FileSystem, _ connect.Executor) {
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

// readWithQMIni reads mqs.ini, and with it the files to which it will probably lead.
func (s *session) readWithQMIni(ctx context.Context, mqsIni string) ([]byte, error) {
	if qmInis, needsStates := s.expectedQMInis(ctx); len(qmInis) > 0 {
		s.readAhead(ctx, func(files connect.FileSystem, exec connect.Executor) {
			for _, path := range append([]string{mqsIni}, qmInis...) {
				_, _ = files.ReadFile(ctx, path)
			}
			if survey, _ := surveyOf(ctx); needsStates {
				_, _ = runFrom(ctx, connect.Host{Exec: exec}, s.bin(survey.target), listStates, nil)
			}
		})
	}
	content, err := s.host.Files.ReadFile(ctx, mqsIni)
	if err == nil {
		s.cache.mqsIni.Store(&content)
	}
	return content, err
}

// maxJoinedFiles keeps a command line well below the 128 KiB that Linux allows for one argument.
const maxJoinedFiles = 50

// expectedQMInis returns the target's qm.ini or, in a survey, those of its neighbors, as far as they are known.
// needsStates reports whether the survey will also run listStates.
func (s *session) expectedQMInis(ctx context.Context) (paths []string, needsStates bool) {
	survey, isSurvey := surveyOf(ctx)
	if content := s.cache.mqsIni.Load(); isSurvey && content != nil {
		_, qmInis, mayBeShared := listNeighbors(mqini.Parse(*content), survey.except)
		return qmInis[:min(len(qmInis), maxJoinedFiles)], mayBeShared
	}
	if own := s.cache.qmIni.Load(); !isSurvey && own != nil {
		return []string{*own}, false
	}
	return nil, false
}

// readFile reads a file, and remembers where the target's qm.ini is.
func (s *session) readFile(ctx context.Context, path string) ([]byte, error) {
	_, isSurvey := surveyOf(ctx)
	if _, name := mq.SplitPath(path); name == qmIniName && !isSurvey {
		s.cache.qmIni.Store(&path)
	}
	return s.host.Files.ReadFile(ctx, path)
}

func (s *session) readAhead(ctx context.Context, calls func(connect.FileSystem, connect.Executor)) {
	if s.host.ReadAhead == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.host.Timeout/2) // the calls may have to be made alone
	defer cancel()
	s.host.ReadAhead(ctx, calls)
}

// repeat runs the checks that precede each of many changes; see [connect.Host.Repeat].
func (s *session) repeat(ctx context.Context, checks func(context.Context) error) error {
	if s.host.Repeat == nil {
		return checks(ctx)
	}
	return s.host.Repeat(ctx, s.host.Timeout/2, checks) // the calls may have to be made alone
}
