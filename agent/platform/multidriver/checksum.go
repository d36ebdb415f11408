package multidriver

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/agent/connect"
)

// ExtentReader implements the method that [connect.Gate.ExtentReader] looks for.
func (d dialer) ExtentReader(ctx context.Context, queueManager string) (connect.ExtentReader, error) {
	s, err := d.open(ctx, connect.Plan)
	if err != nil {
		return nil, err
	}
	dir, err := s.openLogDir(ctx, queueManager)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return extentReader{s, dir}, nil
}

type extentReader struct {
	session *session
	dir     *logDir
}

func (r extentReader) Checksum(ctx context.Context, name string, pace connect.Pace) (connect.Checksum, error) {
	if _, err := closedExtentNumber(name, logStatus{}); err != nil { // validates only the name
		return connect.Checksum{}, err
	}
	return r.dir.Checksum(ctx, name, pace)
}

func (r extentReader) Close() error { return errors.Join(r.dir.Close(), r.session.Close()) }
