package connect

import (
	"context"
	"errors"
	"sync"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Combine returns a transport to z/OS that sends MQSC through mqsc, and all other languages,
// such as IDCAMS, through system. system must not connect before it is used, so that MQSC
// commands work while it is unavailable.
func Combine(mqsc, system SubmitTransport) SubmitTransport { return combinedTransport{mqsc, system} }

type combinedTransport struct{ mqsc, system SubmitTransport }

func (t combinedTransport) Reader(ctx context.Context) (Reader, error) {
	mqsc, err := t.mqsc.Reader(ctx)
	if err != nil {
		return nil, err
	}
	system, err := t.system.Reader(ctx)
	if err != nil {
		return nil, errors.Join(err, mqsc.Close())
	}
	return &combinedReader{mqsc: mqsc, system: system}, nil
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

// Predictor returns the queries that an observation will send after q. earlier repeats the
// responses that it has had.
type Predictor func(ctx context.Context, earlier mq.Querier, target mq.Target, q mq.Query) []mq.Query

// PredictingReader is a [Reader] that runs the next queries of an observation in advance.
type PredictingReader interface {
	// PredictWith supplies a predictor, and its argument earlier.
	PredictWith(predict Predictor, earlier mq.Querier)
}

// SetPredictor gives predict to the [PredictingReader] within a new reader, if there is one.
func SetPredictor(reader Reader, predict Predictor) {
	combined, ok := reader.(*combinedReader)
	if !ok {
		return
	}
	if predicting, ok := combined.system.(PredictingReader); ok {
		predicting.PredictWith(predict, earlierResponses{combined})
	}
}

type combinedReader struct {
	mqsc, system Reader
	latest       sync.Map // the queryResult of each mq.Query
}

type queryResult struct {
	response mq.Response
	err      error
}

// earlierResponses repeats the latest responses of a reader. If an observation took an MQSC
// response from a cache instead, it sends that query. It never submits a job.
type earlierResponses struct{ reader *combinedReader }

func (e earlierResponses) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	stored, _ := e.reader.latest.Load(q)
	if result, ok := stored.(queryResult); ok {
		return result.response, result.err
	}
	if q.Language != mq.MQSC {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return e.reader.Query(ctx, q)
}

func (r *combinedReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := r.route(ctx, q)
	r.latest.Store(q, queryResult{response, err})
	return response, err
}

func (r *combinedReader) route(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.MQSC || q.Language.ServedByAgent() || q.Language == mq.DB2 { // neither serves Db2, and mqsc reports that
		return r.mqsc.Query(ctx, q)
	}
	return r.system.Query(ctx, q)
}

func (r *combinedReader) Close() error {
	r.latest.Clear()
	return errors.Join(r.mqsc.Close(), r.system.Close())
}

type combinedSubmitter struct{ mqsc, system Submitter }

func (s combinedSubmitter) Submit(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if c.Language == mq.MQSC {
		return s.mqsc.Submit(ctx, c)
	}
	return s.system.Submit(ctx, c)
}

func (s combinedSubmitter) CancelJobs(ctx context.Context) error { return CancelJobs(ctx, s.system) }

func (s combinedSubmitter) Close() error { return errors.Join(s.mqsc.Close(), s.system.Close()) }
