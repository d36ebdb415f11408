package run

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// observation is what one target was asked in one run. Several policies are
// planned on the same answers: each plays them from the beginning, and only
// what nobody asked before is asked of the target.
type observation struct {
	asker mq.Asker

	mu        sync.Mutex // of the questions, and of what the views note
	questions map[mq.Question]*question
}

// question holds the answers to one question, in the order in which they came.
type question struct {
	turn    *semaphore.Weighted // of answers; unlike for a mutex, nobody waits beyond its context
	answers []answered
}

type answered struct {
	answer mq.Answer
	err    error
}

func newObservation(asker mq.Asker) *observation {
	return &observation{asker: asker, questions: make(map[mq.Question]*question)}
}

// question gives the one that a text stands for, whatever its case and blanks.
func (o *observation) question(q mq.Question) *question {
	q.Text = classify.Fold(q.Text)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.questions[q] == nil {
		o.questions[q] = &question{turn: semaphore.NewWeighted(1)}
	}
	return o.questions[q]
}

// view gives an asker that sees the observation from its beginning.
func (o *observation) view() *view {
	return &view{observation: o, turn: semaphore.NewWeighted(1), asked: make(map[*question]int)}
}

// view is one policy's way through an observation.
type view struct {
	observation *observation
	turn        *semaphore.Weighted // of asked
	asked       map[*question]int
	newest      time.Time // by the clocks of the systems that answered
	unanswered  []string
	refused     []string // questions that are no displays
}

// Ask gives the answer that the question had at this point in an earlier
// view, or asks the target.
func (v *view) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	o := v.observation
	if refused := display(q); refused != nil {
		v.Refused(refused)
		return mq.Answer{}, refused
	}
	known := v.next(ctx, q)
	o.mu.Lock()
	defer o.mu.Unlock()
	if known.err == nil && known.answer.At.After(v.newest) {
		v.newest = known.answer.At
	}
	if errors.As(known.err, new(*mq.NotAnswered)) && !slices.Contains(v.unanswered, q.String()) {
		v.unanswered = append(v.unanswered, q.String())
	}
	return known.answer, known.err
}

// next gives the answer that is due. A view has one question at a time on its way, so that
// looking is no load, and no question is on its way twice. For any other question of
// another view it does not wait: the time of its plugin runs meanwhile.
func (v *view) next(ctx context.Context, q mq.Question) answered {
	known := v.observation.question(q)
	if err := v.turn.Acquire(ctx, 1); err != nil {
		return answered{err: err}
	}
	defer v.turn.Release(1)
	if err := known.turn.Acquire(ctx, 1); err != nil {
		return answered{err: err}
	}
	defer known.turn.Release(1)
	n := v.asked[known]
	if n == len(known.answers) {
		answer, err := v.observation.asker.Ask(ctx, q)
		if ctx.Err() != nil {
			return answered{answer, err} // not an answer of the target
		}
		known.answers = append(known.answers, answered{answer, err})
	}
	v.asked[known]++
	return known.answers[n]
}

// display refuses a question that is not a display, or that nobody knows.
func display(q mq.Question) *mq.Refused {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return &mq.Refused{Question: q, Why: err.Error()}
	case class != classify.Display:
		return &mq.Refused{Question: q, Why: "it is a " + class.String() + ", not a display"}
	}
	return nil
}

// Refused notes a question that was not asked because it is no display.
func (v *view) Refused(r *mq.Refused) {
	v.observation.mu.Lock()
	defer v.observation.mu.Unlock()
	v.refused = append(v.refused, r.Error())
}

// Refusals gives the questions that were not asked.
func (v *view) Refusals() []string {
	v.observation.mu.Lock()
	defer v.observation.mu.Unlock()
	return slices.Clone(v.refused)
}

// Newest gives the time of the last answer, by the clock of the system that gave
// it; zero when none of them told its time.
func (v *view) Newest() time.Time {
	v.observation.mu.Lock()
	defer v.observation.mu.Unlock()
	return v.newest
}

// Unanswered gives the questions that nobody answered, in the order asked.
func (v *view) Unanswered() []string {
	v.observation.mu.Lock()
	defer v.observation.mu.Unlock()
	return slices.Clone(v.unanswered)
}

// targetState is what the tasks of one apply run share on one target. They run one
// after the other.
type targetState struct {
	responses *observation // nil if none are cached
	logCopy   int          // the copy of a dual log that this run removes; 0 if none yet
}

// observation returns an observation that replays the responses given to earlier
// tasks and sends other queries to reader.
func (t *targetState) observation(reader mq.Asker) *observation {
	if t.responses == nil {
		t.responses = newObservation(reader)
	}
	t.responses.asker = reader // an idle reader would keep a simulated estate locked
	return newObservation(cachedAsker{t.responses.view(), reader})
}

// invalidate drops the cached responses because the target may change.
func (t *targetState) invalidate() { t.responses = nil }

// cachedAsker bypasses the cache for the agent's own state, which changes between
// tasks without any action on the target.
type cachedAsker struct{ cached, direct mq.Asker }

func (c cachedAsker) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	if q.Language.OfHost() {
		return c.direct.Ask(ctx, q)
	}
	return c.cached.Ask(ctx, q)
}
