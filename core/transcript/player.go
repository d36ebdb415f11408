package transcript

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Player answers queries from the blocks of a transcript; a block is a query with its
// response. Like a connection to a real system, the player classifies each query first
// and rejects any that is not a read-only display command.
type Player struct {
	exact    map[queryKey][]response // all blocks, by the full text of their query
	general  map[queryKey][]response // blocks whose query has only a verb and an object; see generalKey
	listcats map[string][]response   // blocks that list named z/OS data sets, by queue manager; see isListcatEntries

	mu     sync.Mutex
	counts map[queryKey]int // number of times each query was sent
}

// queryKey identifies a query by its normalised text.
type queryKey struct {
	language mq.Language
	manager  string
	text     string
}

// response is a block and the time at which it was recorded.
type response struct {
	block *block
	at    time.Time
}

// Player returns a new player, which starts with the first response to each query.
func (t *Transcript) Player() *Player {
	p := &Player{exact: map[queryKey][]response{}, general: map[queryKey][]response{}, listcats: map[string][]response{}, counts: map[queryKey]int{}}
	latest := clocks{} // the time of the latest CLOCK line so far, by queue manager
	for _, e := range t.entries {
		switch e := e.(type) {
		case *clock:
			latest[e.manager] = e.t
		case *block:
			found := response{block: e, at: latest.of(e.manager)}
			p.exact[e.key()] = append(p.exact[e.key()], found)
			if key, ok := e.generalKey(); ok && classify.IsVerbObject(e.language, e.text) {
				p.general[key] = append(p.general[key], found)
			}
			if e.isListcatEntries() && !e.failed {
				p.listcats[e.manager] = append(p.listcats[e.manager], found)
			}
		}
	}
	return p
}

func (b *block) key() queryKey {
	return queryKey{language: b.language, manager: b.manager, text: classify.Canonical(b.language, b.text)}
}

// generalKey reduces b's query to its verb and object and returns the key of the result:
// DISPLAY QMSTATUS ALL becomes DISPLAY QMSTATUS. A block that is recorded with such a
// short query answers all longer forms of it. generalKey returns false for languages
// whose queries have no verb and object.
func (b *block) generalKey() (queryKey, bool) {
	form := classify.VerbObject(b.language, b.text)
	return queryKey{language: b.language, manager: b.manager, text: classify.Fold(form)}, form != ""
}

// Query returns the body of the block that matches q. It tries these in order:
//
//   - a block with the same query text, ignoring case and white space;
//   - a block that names only the same verb and object;
//   - a block of the same language without a query;
//   - for a LISTCAT ENTRIES query, all LISTCAT ENTRIES blocks combined.
//
// A repeated query gets the next matching block each time, and then the last block again.
// A query for some HISTORY samples gets at least those; see [selectSamples]. Queue manager
// names are case-sensitive, as in MQ.
//
// Response.At is the time of the last preceding CLOCK line for the queue manager. If
// there is none, it is the time of the last CLOCK line without a name, or zero.
//
// The error is [mq.RefusedError] for a query that is not a display, [mq.QueryError] for
// an ERROR block, and [mq.NoResponseError] if no block matches. An unmatched query for
// agent state, such as holds, gets an empty response instead.
func (p *Player) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, fmt.Errorf("querying %s: %w", q, err)
	}
	if err := checkDisplay(q); err != nil {
		return mq.Response{}, err
	}
	found, ok := p.next(storedQuery(widenStoreQuery(q)))
	switch {
	case !ok && q.Language.ServedByAgent():
		return mq.Response{}, nil
	case !ok:
		return mq.Response{}, &mq.NoResponseError{Query: q}
	case found.block.neededConnection() != "":
		return mq.Response{}, &mq.NoResponseError{Query: q, Needs: found.block.neededConnection()}
	case found.block.failed:
		return mq.Response{}, &mq.QueryError{Query: q, Body: found.block.body}
	}
	body := found.block.body
	if selections := q.Selections(); len(selections) > 0 {
		body = selectSamples(body, selections)
	}
	return mq.Response{Body: body, At: found.at}, nil
}

// checkDisplay rejects a query that is not a display or cannot be parsed.
func checkDisplay(q mq.Query) error {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return &mq.RefusedError{Query: q, Reason: "class " + class.String()}
	}
	return nil
}

// next returns the next response to q. Each query text has its own counter, so two
// different queries that match the same blocks both start with the first of them.
func (p *Player) next(q mq.Query) (response, bool) {
	query := block{language: q.Language, manager: q.QueueManager, text: q.Text}
	key := query.key()
	responses := p.exact[key]
	if generalKey, ok := query.generalKey(); ok && len(responses) == 0 {
		responses = p.general[generalKey]
	}
	if len(responses) == 0 {
		responses = p.exact[queryKey{language: q.Language, manager: q.QueueManager}]
	}
	if listed := p.listcats[q.QueueManager]; len(responses) == 0 && len(listed) > 0 && query.isListcatEntries() {
		return combine(listed), true
	}
	if len(responses) == 0 {
		return response{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	index := min(p.counts[key], len(responses)-1)
	p.counts[key]++
	return responses[index], true
}

// listcatEntries matches a LISTCAT command that names its data sets, such as LISTCAT
// ENTRIES(A.B) or LISTC ENT(A.B). LISTCAT lists the z/OS catalog.
var listcatEntries = lazyregexp.New(`(?i)^\s*LISTC(AT)?\s+ENT(RIES|RY)?\s*\(`)

// isListcatEntries reports whether b is a LISTCAT of named data sets. Such blocks can be
// combined, because it does not matter how the names were divided among commands. A
// listing says explicitly when a data set is not cataloged, so a name that no listing
// mentions is not mistaken for a missing data set.
func (b *block) isListcatEntries() bool {
	return b.language == mq.IDCAMS && listcatEntries.MatchString(b.text)
}

// combine concatenates responses. The result has the time of the first.
func combine(responses []response) response {
	bodies := make([][]byte, len(responses))
	for i, r := range responses {
		bodies[i] = r.block.body
	}
	return response{block: &block{body: bytes.Join(bodies, []byte("\n"))}, at: responses[0].at}
}
