package connect

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Combine returns a transport to z/OS that sends MQSC through mqsc, and all other languages,
// such as IDCAMS, through system. system must not connect before it is used, so that MQSC
// commands work while it is unavailable.
func Combine(mqsc, system SubmitTransport) SubmitTransport { return combinedTransport{mqsc, system} }

type combinedTransport struct{ mqsc, system SubmitTransport }

func (combinedTransport) LocalDir() string { return "" }

func (t combinedTransport) Reader(ctx context.Context) (Reader, error) {
	mqsc, err := t.mqsc.Reader(ctx)
	if err != nil {
		return nil, err
	}
	system, err := t.system.Reader(ctx)
	if err != nil {
		return nil, errors.Join(err, mqsc.Close())
	}
	return combinedReader{mqsc, system}, nil
}

func (t combinedTransport) OpenSubmitter(ctx context.Context) (Submitter, error) {
	mqsc, err := t.mqsc.OpenSubmitter(ctx)
	if err != nil {
		return nil, err
	}
	system, err := t.system.OpenSubmitter(ctx)
	if err != nil {
		return nil, errors.Join(err, mqsc.Close())
	}
	return combinedSubmitter{mqsc, system}, nil
}

type combinedReader struct{ mqsc, system Reader }

func (r combinedReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.MQSC || q.Language.ServedByAgent() || q.Language == mq.DB2 { // neither serves Db2, and mqsc reports that
		return r.mqsc.Query(ctx, q)
	}
	return r.system.Query(ctx, q)
}

func (r combinedReader) Close() error { return errors.Join(r.mqsc.Close(), r.system.Close()) }

type combinedSubmitter struct{ mqsc, system Submitter }

func (s combinedSubmitter) Submit(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if c.Language == mq.MQSC {
		return s.mqsc.Submit(ctx, c)
	}
	return s.system.Submit(ctx, c)
}

func (s combinedSubmitter) CancelJobs(ctx context.Context) error { return CancelJobs(ctx, s.system) }

func (s combinedSubmitter) Close() error { return errors.Join(s.mqsc.Close(), s.system.Close()) }
