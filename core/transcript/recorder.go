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
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Recorder forwards queries to another querier and records, in order, every response and
// every error that a transcript can represent. It is safe for concurrent use.
//
// Some queries ask for agent state, such as holds, notes and HISTORY. The agent answers
// them itself. HISTORY is its table of measurements (samples) from earlier runs. Each kind
// of agent state has one standard query; see agentQueries.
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
	at         time.Time // time of the response on the system's clock; zero if unknown
	unanswered bool      // the query was refused or got no response
}

// NewRecorder returns a Recorder for queries about targets.
func NewRecorder(querier mq.Querier, targets []mq.Target) *Recorder {
	return &Recorder{querier: querier, targets: targets}
}

// Query forwards q and returns the result unchanged.
//
// A query for some HISTORY samples is forwarded as a query for all samples of those kinds,
// because a replayed plan may select others (see [widenHistoryQuery]). A transcript has
// one HISTORY block per target, so the responses to such queries are merged.
func (r *Recorder) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	q = widenStoreQuery(q)
	got, err := r.querier.Query(ctx, widenHistoryQuery(q))
	stored := storedQuery(q) // differs from q only if q selects HISTORY samples
	e, ok := newEvent(stored, got, err)
	if !ok || q.Language == mq.Sidecar { // a transcript has that file in its HOLD and NOTE blocks
		return got, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isPartialHistory := err == nil && stored != q
	if merged := isPartialHistory && r.mergeHistory(e); !merged {
		r.events = append(r.events, e)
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

// iniSecret matches the attributes of qm.ini and mqs.ini that can hold a password. No plan needs them.
var iniSecret = lazyregexp.New(`(?im)^([ \t#;]*(?:XA(?:Open|Close)String|Data|\w*(?:Password|Pwd|Secret|Proxy)\w*)[ \t]*=)[^\r\n]+`)

// newEvent returns the event for the outcome of q. It returns false if the context was
// cancelled or expired, because that outcome says nothing about the system.
func newEvent(q mq.Query, got mq.Response, err error) (event, bool) {
	e := event{language: q.Language, manager: q.QueueManager, text: oneLine(q.Text)}
	var (
		notAnswered *mq.NoResponseError
		refused     *mq.RefusedError
		failed      *mq.QueryError
	)
	switch {
	case err == nil:
		e.body = bytes.Clone(got.Body)
		e.at = got.At
		if q.Language == mq.File && strings.HasSuffix(q.Text, ".ini") {
			e.body = []byte(iniSecret.ReplaceAllString(string(e.body), "${1}(removed)"))
		}
	case errors.As(err, &notAnswered) && notAnswered.Needs != "":
		e.failed = true
		e.body = []byte(needsPrefix + notAnswered.Needs + "\n")
	case errors.As(err, &notAnswered), errors.As(err, &refused):
		e.unanswered = true
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return event{}, false
	case errors.As(err, &failed):
		e.failed = true
		e.body = bytes.Clone(failed.Body)
	default: // timed out, connection lost
		e.failed = true
		e.body = []byte(err.Error() + "\n")
	}
	return e, true
}

// needsPrefix starts the body of an ERROR block that records [mq.NoResponseError.Needs].
const needsPrefix = "needs connection "

// neededConnection returns the kind of connection that an ERROR block names, or "".
func (b *block) neededConnection() string {
	for _, kind := range []string{mq.NeedsZOSMF, mq.NeedsTranscript} {
		if b.failed && string(bytes.TrimSpace(b.body)) == needsPrefix+kind {
			return kind
		}
	}
	return ""
}

// oneLine joins the lines of a query, which must fit on the header line of its block. The
// query still matches, because white space is ignored when queries are compared.
func oneLine(text string) string {
	return strings.TrimSpace(strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ").Replace(text))
}

// Transcript returns the recording so far, with a CLOCK line, which gives the system's
// time, wherever the time of the responses changes.
//
// The format has only one kind of error, so a timeout is replayed as a failure. A refused
// or unanswered query is omitted and is replayed as unanswered. However, a player might
// answer it from another block: a block for DISPLAY QMSTATUS also answers DISPLAY
// QMSTATUS ALL. In that case the query is written as an ERROR block, so that it never
// appears to be answered.
//
// If agent state, such as the holds, changed during the recording, only the last response
// or the last failure is kept, because [Parse] rejects conflicting blocks.
func (r *Recorder) Transcript() *Transcript {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := &Transcript{entries: declarations(r.targets)}
	answerable := newAnswerIndex(r.events)
	latest := clocks{} // time of the last CLOCK line of each queue manager
	for i, e := range r.events {
		if e.language.ServedByAgent() && !r.shouldKeepAgentEvent(i) {
			continue
		}
		if e.unanswered {
			if !answerable.matches(e.block) {
				continue
			}
			e.failed = true
			e.body = []byte("not answered\n")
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
// belongs in the transcript.
func (r *Recorder) shouldKeepAgentEvent(i int) bool {
	e := r.events[i]
	if !e.hasStandardAgentQuery() {
		// The query comes from a third-party plugin. An empty response is omitted, because
		// a missing block also replays as empty.
		return e.failed || len(bytes.TrimSpace(e.body)) > 0
	}
	// Parse rejects blocks of agent state that have the same query but different outcomes.
	// Of two such events, a failure takes precedence over a response, and otherwise the
	// later one over the earlier.
	for j, other := range r.events {
		sameQuery := other.language == e.language && other.manager == e.manager && other.hasStandardAgentQuery() && !other.unanswered
		takesPrecedence := other.failed && !e.failed || j > i && other.failed == e.failed
		if sameQuery && takesPrecedence && !sameResponse(&other.block, &e.block) {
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

// answerIndex holds the queries that a player could answer from the recorded blocks.
type answerIndex struct {
	keys map[queryKey]bool
	// hasListcat holds the queue managers with a recorded LISTCAT of named data sets, a
	// z/OS catalog query. A player combines such blocks to answer other queries of that
	// form.
	hasListcat map[string]bool
}

func newAnswerIndex(events []event) answerIndex {
	index := answerIndex{keys: map[queryKey]bool{}, hasListcat: map[string]bool{}}
	for _, e := range events {
		if e.unanswered {
			continue
		}
		index.keys[e.key()] = true
		if e.isListcatEntries() {
			index.hasListcat[e.manager] = true
		}
		// A block with only a verb and an object, such as DISPLAY QMSTATUS, answers that
		// query with any parameters. The "general" key stands for all those queries.
		if general, ok := e.generalKey(); ok && classify.IsVerbObject(e.language, e.text) {
			index.keys[general] = true
		}
	}
	return index
}

// matches reports whether a player would answer b's query from a recorded block.
func (index answerIndex) matches(b block) bool {
	if index.hasListcat[b.manager] && b.isListcatEntries() {
		return true
	}
	// A block without query text answers every query in its language.
	withoutQuery := queryKey{language: b.language, manager: b.manager}
	general, ok := b.generalKey()
	return index.keys[b.key()] || index.keys[withoutQuery] || ok && index.keys[general]
}

// declarations returns the lines at the start of a transcript that declare the targets,
// the members of groups and the time zones. All members are declared active; the
// responses show which are running.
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
				entries = append(entries, &member{manager: m, group: t.Name, active: true, backup: m == t.Backup})
			}
		}
		if t.Zone != "" {
			zones = append(zones, &zone{name: t.Name, location: t.Zone})
		}
	}
	return append(entries, zones...)
}
