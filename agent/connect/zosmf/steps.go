package zosmf

import (
	"context"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// maxQuerySteps is far below JCL's limit of 255 steps, because each can put 3 MB on the spool.
const maxQuerySteps = 48

// maxFailedSteps is the number of failures after which a reader shares no more jobs. Each wastes
// the steps after it, and its cause may be common to all members.
const maxFailedSteps = 2

// queryJob is an ended job with a step for each of several queries. Its output stays on the spool
// until it is asked for, so that it counts in the [connect.Budget] like any response.
type queryJob struct {
	endedJob
	queries []mq.Query
	next    int // the steps before it have been read or passed over
}

// queryJobs holds a reader's jobs that have unread steps.
type queryJobs struct {
	mu   sync.Mutex
	jobs []*queryJob
}

func (p *queryJobs) put(j *queryJob) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.jobs = append(p.jobs, j)
}

// take removes and returns the newest job with an unread step for q, or returns nil. That step
// is then the job's next.
func (p *queryJobs) take(q mq.Query) *queryJob {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, j := range slices.Backward(p.jobs) {
		if n := slices.Index(j.queries[j.next:], q); n >= 0 {
			j.next += n
			p.jobs = slices.Delete(p.jobs, i, i+1)
			return j
		}
	}
	return nil
}

// PredictWith implements [connect.PredictingReader].
func (r *reader) PredictWith(predict connect.Predictor, earlier mq.Querier) {
	r.predict = predict
	r.earlier = earlier
}

// Close purges the jobs whose last steps were not asked for.
func (r *reader) Close() error {
	r.unread.mu.Lock()
	defer r.unread.mu.Unlock()
	for _, j := range r.unread.jobs {
		r.purge(context.Background(), j.status)
	}
	r.unread.jobs = nil
	return nil
}

// runQuery answers q from a step of a job that it shares with the following queries. If that step
// has not clearly succeeded, it is repeated in the job alone, so that an error is always about q.
func (r *reader) runQuery(ctx context.Context, q mq.Query, alone job) (mq.Response, error) {
	shared := r.unread.take(q)
	if shared == nil {
		j, queries := r.withFollowingSteps(ctx, q, alone)
		if len(queries) == 1 {
			return r.runStep(ctx, alone)
		}
		ended, err := r.execute(ctx, j)
		if err != nil {
			return mq.Response{}, err
		}
		shared = &queryJob{endedJob: ended, queries: queries}
	}

	index := shared.next
	output, err := r.readOutput(ctx, shared.endedJob, index)
	if connect.IsPostponed(ctx) {
		r.unread.put(shared)
		return mq.Response{}, err
	}
	shared.next++
	hasGoodCode := shared.hasGoodCode() || successMessage.Match(output.Body)
	hasSucceeded := err == nil && hasGoodCode && !refusal.Match(output.Body)
	// The steps after a failed one may not have run, and would be older than its repetition.
	if hasSucceeded && shared.next < len(shared.steps) {
		r.unread.put(shared)
	} else {
		r.purge(ctx, shared.status)
	}
	if !hasSucceeded {
		r.failedSteps.Add(1)
		return r.runStep(ctx, alone)
	}
	return output, nil
}

// successMessage shows that a step has succeeded, although another one has made the job fail.
var successMessage = lazyregexp.New(`(?m)IDC0002I .* [04]\s*$|CSQJ200I `)

// withFollowingSteps adds to the job for q the predicted queries that run on the same system. It
// also returns the query of each step.
func (r *reader) withFollowingSteps(ctx context.Context, q mq.Query, alone job) (job, []mq.Query) {
	queries := []mq.Query{q}
	if r.predict == nil || r.failedSteps.Load() >= maxFailedSteps {
		return alone, queries
	}
	steps := slices.Clone(alone.steps)
	for _, next := range r.predict(ctx, r.earlier, r.target, q) {
		s, err := r.settings.buildStep(next.Language, next.QueueManager, next.Text)
		if err != nil || s.modifies || len(steps) == maxQuerySteps {
			continue
		}
		// A member's catalog entries must not be older than its BSDS, or a new log would seem lost.
		_, system, _ := r.settings.memberSettings(next.QueueManager)
		if q.Language == mq.IDCAMS || system == steps[0].system {
			steps = append(steps, s)
			queries = append(queries, next)
		}
	}
	j, err := r.settings.joinSteps(alone.name, steps)
	if err != nil {
		return alone, queries[:1]
	}
	return j, queries
}
