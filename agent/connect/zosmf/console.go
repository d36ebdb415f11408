package zosmf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	logPath      = "/zosmf/restconsoles/v1/log"
	logAuthority = "READ access to SYSPLEX.OPERLOG in class LOGSTRM"
	// pageSize is the number of messages after which z/OSMF truncates a response.
	pageSize = 10000
	maxPages = 50
	// maxConsoleBytes limits the memory for MQ's messages in all pages.
	maxConsoleBytes = 16 << 20
	// logOverlap is read again by the next query, because messages reach the log with a delay.
	logOverlap = time.Minute
)

var (
	errLogTooLong = errors.New(`it has too many messages; reduce "console_lookback" in connection "zosmf"`)
	// mqMessage matches a message of a queue manager's log, data, recovery, Db2 or coupling
	// facility manager, or of its startup. It captures the command prefix without a leading
	// special character, such as QMA1 for !QMA1.
	mqMessage = lazyregexp.New(`^[ *@0-9]*CSQ[EIJRY5][0-9]{3}[A-Z]\s+[^A-Z0-9\s]?(\S+)`)
)

// logPage is the response to "Get messages from a hardcopy log".
type logPage struct {
	Source   string    `json:"source"`        // OPERLOG, or SYSLOG of the system of z/OSMF
	Timezone float64   `json:"timezone"`      // hours east of UTC
	Next     int64     `json:"nextTimestamp"` // messages from this time on are not in the page
	Total    *int      `json:"totalitems"`
	Items    []logItem `json:"items"`
}

type logItem struct {
	Job       string `json:"jobName"`
	Message   string `json:"message"`   // lines are separated by carriage returns
	Timestamp int64  `json:"timestamp"` // Unix milliseconds
}

// console holds the MQ messages that a reader has fetched. z/OSMF cannot filter the log, so
// it is read once for all members, and later queries fetch only its end.
type console struct {
	mu     sync.Mutex
	items  []logItem // oldest first
	readAt time.Time // by the server's clock
}

func (c *console) size() int {
	const itemBytes = 40
	size := 0
	for _, item := range c.items {
		size += itemBytes + len(item.Job) + len(item.Message)
	}
	return size
}

// readMessages returns a member's messages, one per line, after the local date and time.
func (r *reader) readMessages(ctx context.Context, q mq.Query) (mq.Response, error) {
	c := &r.console
	c.mu.Lock()
	defer c.mu.Unlock()
	// The first request gets the server's time, because z/OSMF rejects a time in the future.
	page, now, err := r.readPage(ctx, "timeRange=1s")
	if err == nil {
		err = r.fetchUntil(ctx, now)
	}
	if failure := new(statusError); errors.As(err, &failure) {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(failure.Error())}
	} else if err != nil {
		return mq.Response{}, fmt.Errorf("reading the console log: %w", err)
	}
	zone := r.localZone(page.Timezone, now)
	var body []byte
	for _, item := range c.items {
		prefix := mqMessage.FindStringSubmatch(item.Message)[1]
		if strings.TrimSpace(item.Job) == q.QueueManager+"MSTR" || prefix == q.QueueManager {
			body = fmt.Appendf(body, "%s %s\n", time.UnixMilli(item.Timestamp).In(zone).Format("2006-01-02 15:04:05.00"), oneLine(item.Message))
		}
	}
	if len(body) == 0 && !strings.EqualFold(page.Source, "OPERLOG") {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte("z/OSMF reads only the SYSLOG of its own system, which has no messages of this member; activate OPERLOG")}
	}
	return mq.Response{Body: body, At: now}, nil
}

// fetchUntil brings r.console up to date.
func (r *reader) fetchUntil(ctx context.Context, now time.Time) error {
	c := &r.console
	from := now.Add(-r.settings.ConsoleLookback).UnixMilli()
	if !c.readAt.After(now) {
		from = max(from, c.readAt.Add(-logOverlap).UnixMilli())
	}
	for range maxPages {
		hours := int(now.Sub(time.UnixMilli(from)).Hours()) + 2
		page, _, err := r.readPage(ctx, fmt.Sprintf("timestamp=%d&direction=forward&timeRange=%dh", from, hours))
		if err != nil {
			return err
		}
		slices.SortStableFunc(page.Items, func(a, b logItem) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
		c.items = slices.DeleteFunc(c.items, func(item logItem) bool { return item.Timestamp >= from })
		for _, item := range page.Items {
			if item.Timestamp >= from && mqMessage.MatchString(item.Message) {
				c.items = append(c.items, item)
			}
		}
		if c.size() > maxConsoleBytes {
			c.items = nil
			c.readAt = time.Time{}
			return errLogTooLong
		}
		switch n := len(page.Items); {
		case n >= pageSize && page.Items[n-1].Timestamp <= from:
			return errLogTooLong
		case n >= pageSize: // it may end among messages with the same time, so that time is read again
			from = page.Items[n-1].Timestamp
		case n > 0 && from < page.Next && page.Next <= now.UnixMilli():
			from = page.Next
		default:
			c.readAt = now
			return nil
		}
	}
	return errLogTooLong
}

func (r *reader) readPage(ctx context.Context, query string) (logPage, time.Time, error) {
	var page logPage
	response, err := r.call(ctx, http.MethodGet, logPath+"?"+query, "", logAuthority, &page)
	if err == nil && (page.Total == nil || *page.Total != len(page.Items)) {
		err = errors.New(`the response is incomplete: "totalitems" does not match its messages`)
	}
	return page, response.At, err
}

// localZone returns the zone of the system's clock, in which MQ also reports backup times.
// z/OSMF gives only the current offset, so the target's zone is used if it agrees.
func (t *Transport) localZone(hours float64, now time.Time) *time.Location {
	offset := int(hours * 3600)
	if zone, err := time.LoadLocation(t.target.Zone); err == nil {
		if _, configured := now.In(zone).Zone(); configured/3600 == offset/3600 {
			return zone
		}
	}
	return time.FixedZone("", offset)
}
