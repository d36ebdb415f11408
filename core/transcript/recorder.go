package transcript

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// Recorder forwards queries to another querier and records, in order, every response and
// every error that a transcript can represent. It is safe for concurrent use.
type Recorder struct {
	querier mq.Querier
	targets []mq.Target

	mu     sync.Mutex
	events []event
}

// event is one query and its outcome. The embedded block holds the query and the
// response.
type event struct {
	block
	at time.Time
	// the query was refused or got no response
	unanswered bool
}

// NewRecorder returns a Recorder for queries about targets.
func NewRecorder(querier mq.Querier, targets []mq.Target) *Recorder {
	return &Recorder{querier: querier, targets: targets}
}

// Query forwards q and returns the result unchanged. A query for selected HISTORY samples
// is widened to all samples of those kinds (see [widenHistoryQuery]).
func (r *Recorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	got, err := r.querier.Query(ctx, widenHistoryQuery(q))
	if e, ok := newEvent(storedQuery(q), got, err); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		if isPartial := err == nil && storedQuery(q) != q; !isPartial || !r.mergeHistory(e) {
			r.events = append(r.events, e)
		}
	}
	return got, err
}

// mergeHistory merges the rows of a partial HISTORY response into the last recorded
// HISTORY response. It returns false if none was recorded.
func (r *Recorder) mergeHistory(part event) bool {
	for i := range slices.Backward(r.events) {
		if e := &r.events[i]; e.language == part.language && e.manager == part.manager && e.hasStandardAgentQuery() && !e.failed && !e.unanswered {
			e.body = mergeRows(e.body, part.body)
			return true
		}
	}
	return false
}

// newEvent returns the event for the outcome of q. It returns false if the context was
// cancelled or expired, because that outcome says nothing about the system.
func newEvent(q mq.Query, got mq.Response, err error) (event, bool) {
	e := event{block: block{language: q.Language, manager: q.QueueManager, text: oneLine(q.Text)}}
	var (
		notAnswered *mq.NoResponseError
		refused     *mq.RefusedError
		failed      *mq.QueryError
	)
	switch {
	case err == nil:
		e.body, e.at = bytes.Clone(got.Body), got.At
	case errors.As(err, &notAnswered), errors.As(err, &refused):
		e.unanswered = true
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return event{}, false
	case errors.As(err, &failed):
		e.failed, e.body = true, bytes.Clone(failed.Body)
	default: // timed out, connection lost
		e.failed, e.body = true, []byte(err.Error()+"\n")
	}
	return e, true
}

// oneLine joins the lines of a query for a header. White space is ignored when queries
// are compared.
func oneLine(text string) string {
	return strings.TrimSpace(strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ").Replace(text))
}

// Transcript returns the recording so far, with a CLOCK line wherever the response time
// changes.
//
// The format has only one kind of error, so a timeout is replayed as a failure. A refused
// or unanswered query is omitted and is replayed as unanswered. However, if a player
// would answer that query from another block, it is written as an ERROR block, so that it
// never appears to be answered.
//
// If agent state, such as the holds, changed during the recording, only the last response
// or the last failure is kept, because [Parse] rejects conflicting blocks.
func (r *Recorder) Transcript() *Transcript {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := &Transcript{entries: declarations(r.targets)}
	answered, hasListcat := map[queryKey]bool{}, map[string]bool{}
	for _, e := range r.events {
		if e.unanswered {
			continue
		}
		answered[e.key()] = true
		hasListcat[e.manager] = hasListcat[e.manager] || e.isListcatEntries()
		if key, ok := e.generalKey(); ok && classify.IsVerbObject(e.language, e.text) {
			answered[key] = true
		}
	}
	latest := clocks{}
	for i, e := range r.events {
		if e.language.ServedByAgent() && !r.shouldKeepAgentEvent(i) {
			continue
		}
		if e.unanswered {
			if matchesListcat := hasListcat[e.manager] && e.isListcatEntries(); !matchesListcat && !wouldMatch(answered, e.block) {
				continue
			}
			e.failed, e.body = true, []byte("not answered\n")
		}
		if at := withFixedZone(e.at); !e.at.IsZero() && !sameClock(at, latest[e.manager]) {
			latest[e.manager] = at
			t.entries = append(t.entries, &clock{manager: e.manager, t: at})
		}
		kept := e.block
		t.entries = append(t.entries, &kept)
	}
	return t
}

// shouldKeepAgentEvent reports whether event i, a query for agent state such as holds,
// belongs in the transcript. Parse rejects conflicting blocks of agent state, so the
// event must agree with the last failure of the same query or, if there is none, with the
// last response. A non-standard query from a third-party plugin is omitted if its
// response is empty, because a missing block also replays as empty.
func (r *Recorder) shouldKeepAgentEvent(i int) bool {
	e := r.events[i]
	if !e.hasStandardAgentQuery() {
		return e.failed || len(bytes.TrimSpace(e.body)) > 0
	}
	for j, other := range r.events {
		sameQuery := other.language == e.language && other.manager == e.manager && other.hasStandardAgentQuery() && !other.unanswered
		if sameQuery && !sameResponse(&other.block, &e.block) && (other.failed && !e.failed || j > i && other.failed == e.failed) {
			return false
		}
	}
	return true
}

// sameClock reports whether two times have the same instant and offset.
func sameClock(a, b time.Time) bool {
	_, x := a.Zone()
	_, y := b.Zone()
	return a.Equal(b) && x == y
}

// wouldMatch reports whether a player would answer b's query from a block whose key is in
// answered.
func wouldMatch(answered map[queryKey]bool, b block) bool {
	withoutQuery := queryKey{language: b.language, manager: b.manager}
	general, ok := b.generalKey()
	return answered[b.key()] || answered[withoutQuery] || ok && answered[general]
}

// declarations returns the directives that declare targets. All members are declared
// active; the responses show which are running.
func declarations(targets []mq.Target) []entry {
	var entries, zones []entry
	seen := map[string]bool{}
	for _, t := range targets {
		if seen[t.Name] {
			continue
		}
		seen[t.Name] = true
		entries = append(entries, &target{name: t.Name, platform: t.Platform, group: t.Group})
		for _, m := range t.Members {
			if t.Group {
				entries = append(entries, &member{manager: m, group: t.Name, active: true})
			}
		}
		if t.Zone != "" {
			zones = append(zones, &zone{name: t.Name, location: t.Zone})
		}
	}
	return append(entries, zones...)
}
