package zosmf

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// millis is a time or a duration in the unit of z/OSMF. Times count from 1970, by the server's clock.
type millis int64

const (
	minute millis = 60_000
	hour          = 60 * minute

	// Messages reach the log with a delay. Every reading therefore repeats the last usualDelay,
	// and at most one reading in each maxDelay goes back further.
	usualDelay = minute
	maxDelay   = 5 * minute

	// pageSize is the number of messages after which z/OSMF truncates a response.
	pageSize        = 10000
	maxExcerptBytes = 16 << 20
)

func (m millis) format(zone *time.Location) string {
	return time.UnixMilli(int64(m)).In(zone).Format("2006-01-02 15:04:05.00")
}

// mqMessage matches a message of a queue manager's log, data, recovery, Db2 or coupling
// facility manager, or of its startup. It captures the command prefix without a leading
// special character, such as QMA1 for !QMA1.
var mqMessage = lazyregexp.New(`^[ *@0-9]*CSQ[EIJRY5][0-9]{3}[A-Z]\s+[^A-Z0-9\s]?(\S+)`)

// excerpt holds the recent messages of all queue managers in a console log, and how far the log
// has been read.
type excerpt struct {
	Source   string    `json:"source"`   // see logPage
	Position millis    `json:"position"` // the log has been read up to here; 0 before the first page
	Settled  millis    `json:"settled"`  // up to here, it was read at least maxDelay later
	Newest   millis    `json:"newest"`   // the last message that was read, of any program
	Messages []message `json:"messages"` // oldest first; never changed in place, because readers share them
	Gap      gap       `json:"gap,omitzero"`

	oldest millis // what is older has expired; set by begin
}

type message struct {
	At     millis `json:"at"`
	Job    string `json:"job"`
	Prefix string `json:"prefix"`
	Text   string `json:"text"`
}

// gap is a period from which messages may be missing for good.
type gap struct {
	From  millis `json:"from"`
	To    millis `json:"to"`
	Found millis `json:"found"`
}

// addGap joins a gap with the known one. It drops the expired part of what earlier readings have
// found, so that a recurring gap does not grow for ever.
func (e *excerpt) addGap(from, to, now millis) {
	if from >= to {
		return
	}
	switch {
	case e.Gap.Found == now:
		from = min(from, e.Gap.From)
	case e.Gap.To > e.oldest:
		from = min(from, max(e.Gap.From, e.oldest))
	}
	e.Gap = gap{From: from, To: max(to, e.Gap.To), Found: now}
}

// canContinue is false if z/OSMF now reads another log, or if its clock was set back.
func (e *excerpt) canContinue(source string, now millis) bool {
	return e.Source == source && e.Position <= now+usualDelay
}

// begin drops what has expired, and returns the time from which to read.
func (e *excerpt) begin(now, lookback millis) millis {
	if e.Position == 0 {
		e.Settled = now - lookback
		return e.Settled
	}
	// With the extra tenth, a daily run that starts late leaves no gap.
	oldest := now - lookback - lookback/10
	e.oldest = oldest
	e.Messages = e.Messages[e.countBefore(oldest):]
	if e.Gap.Found < oldest {
		e.Gap = gap{}
	}
	e.addGap(e.Position, oldest, now)
	e.Settled = max(e.Settled, oldest)
	from := min(e.Position, cmp.Or(e.Newest, e.Position)) - usualDelay
	if now-e.Settled >= 2*maxDelay {
		from = min(from, e.Settled)
	}
	return max(from, oldest)
}

func (e *excerpt) countBefore(at millis) int {
	n, _ := slices.BinarySearchFunc(e.Messages, at, func(m message, at millis) int { return cmp.Compare(m.At, at) })
	return n
}

// checkStart records a gap if the first page of a reading shows that the log no longer reaches
// back to from: it lacks the message that was read last, or a busy log begins much later.
func (e *excerpt) checkStart(page logPage, from, now millis) {
	first := now
	if len(page.Items) > 0 {
		first = page.Items[0].Timestamp
	}
	lacksNewest := from <= e.Newest && e.Newest < first
	if lacksNewest || len(page.Items) >= pageSize && first > from+hour {
		e.addGap(max(from, e.Position), first, now)
		e.Newest = 0
	}
}

// add takes over the page that was read from the given time. If more follows, the next page
// begins at e.Position.
func (e *excerpt) add(page logPage, from, now millis) (hasMore bool) {
	n := len(page.Items)
	if n > 0 {
		e.Newest = page.Items[n-1].Timestamp
		e.replaceFrom(max(from, page.Items[0].Timestamp), page.Items)
		e.limitSize(now)
	}
	next := now + 1
	switch {
	case n >= pageSize && e.Newest <= from: // no request can get the rest of this millisecond
		next = from + 1
		e.addGap(from, next, now)
	case n >= pageSize: // it may end among messages with the same time, so that time is read again
		next = e.Newest
	case n > 0 && page.Next > from, page.Next > from+usualDelay:
		next = page.Next
	}
	e.Position = min(next, now)
	if from <= e.Settled {
		e.Settled = min(e.Position, now-maxDelay)
	}
	return next <= now
}

// replaceFrom replaces the messages from the given time on with MQ's among items. They cannot
// be merged, because a message may really occur twice.
func (e *excerpt) replaceFrom(from millis, items []logItem) {
	e.Messages = slices.Clip(e.Messages[:e.countBefore(from)])
	for _, item := range items {
		if match := mqMessage.FindStringSubmatch(item.Message); match != nil && item.Timestamp >= from {
			e.Messages = append(e.Messages, message{item.Timestamp, strings.Clone(oneLine(item.Job)), strings.Clone(match[1]), oneLine(item.Message)})
		}
	}
}

// limitSize replaces the oldest messages with a gap if there are too many.
func (e *excerpt) limitSize(now millis) {
	const overhead = 56
	size := 0
	for i, m := range slices.Backward(e.Messages) {
		size += overhead + len(m.Job) + len(m.Prefix) + len(m.Text)
		if size > maxExcerptBytes {
			e.addGap(e.Messages[0].At, m.At+1, now)
			e.Messages = e.Messages[i+1:]
			return
		}
	}
}
