package zosmf

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
)

const (
	logPath      = "/zosmf/restconsoles/v1/log"
	logAuthority = "READ access to SYSPLEX.OPERLOG in class LOGSTRM"
	// maxReadingTime leaves a task time for its work. The next reading continues.
	maxReadingTime = 4 * time.Minute
	// maxReadingAge is how long a reading serves the queries for further members.
	maxReadingAge = 10 * time.Second
	// pagesPerSave limits what is fetched again after mqhk was killed.
	pagesPerSave = 10
	saveTimeout  = 5 * time.Second
)

// logPage is the response to "Get messages from a hardcopy log".
type logPage struct {
	Source   string    `json:"source"`        // OPERLOG, or SYSLOG of the system of z/OSMF
	Timezone float64   `json:"timezone"`      // hours east of UTC
	Next     millis    `json:"nextTimestamp"` // messages from this time on are not in the page
	Total    *int      `json:"totalitems"`
	Items    []logItem `json:"items"`
}

type logItem struct {
	Job       string `json:"jobName"`
	Message   string `json:"message"` // lines are separated by carriage returns
	Timestamp millis `json:"timestamp"`
}

// Consoles holds an excerpt of each console log. z/OSMF cannot filter a log, so all targets and
// runs share what has been fetched.
type Consoles struct {
	// Ledger returns where the excerpts are saved, or nil. Without a usable ledger, the next
	// process only has to fetch more.
	Ledger func() *ledger.Ledger

	byName sync.Map // of *console
}

type console struct {
	name    string
	ledger  func() *ledger.Ledger
	lock    chan struct{} // guards excerpt
	excerpt excerpt
}

// console returns the console log that t reads. Its name has each setting that the excerpt depends on.
func (t *Transport) console() *console {
	login := t.client.Settings()
	name := fmt.Sprintf("%s %s %s", login.URL, cmp.Or(login.User, login.CertFile), t.settings.ConsoleLookback)
	all := t.settings.Consoles
	c, _ := all.byName.LoadOrStore(name, &console{name: name, ledger: all.Ledger, lock: make(chan struct{}, 1)})
	return c.(*console)
}

// load takes the ledger's excerpt if another process has read further.
func (c *console) load(ctx context.Context, source string, now millis) error {
	if !c.excerpt.canContinue(source, now) {
		c.excerpt = excerpt{Source: source}
	}
	l := c.ledger()
	if l == nil {
		return nil
	}
	body, err := l.ConsoleExcerpt(ctx, c.name)
	if err != nil || body == nil {
		return err
	}
	var saved excerpt
	if err := json.Unmarshal(body, &saved); err != nil {
		return err
	}
	if saved.canContinue(source, now) && saved.Position > c.excerpt.Position {
		c.excerpt = saved
	}
	return nil
}

// save writes the excerpt to the ledger, even after ctx has ended.
func (c *console) save(ctx context.Context, log *slog.Logger) {
	l := c.ledger()
	if l == nil || l.IsReadOnly() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	body, err := json.Marshal(c.excerpt)
	if err == nil {
		err = l.SaveConsoleExcerpt(ctx, c.name, body)
	}
	if err != nil {
		log.Warn("the position in the console log was not saved", "err", err)
	}
}

// reading is an excerpt that has been brought up to date. It serves each member once, so an
// observation needs one reading, and the next observation gets a new one.
type reading struct {
	excerpt
	at     time.Time // by the server's clock
	ended  time.Time // by this machine's clock
	zone   *time.Location
	served []string
}

// readMessages returns a member's messages, one per line, after the local date and time.
func (r *reader) readMessages(ctx context.Context, q mq.Query) (mq.Response, error) {
	r.readingMu.Lock()
	defer r.readingMu.Unlock()
	last := &r.reading
	if slices.Contains(last.served, q.QueueManager) || time.Since(last.ended) > maxReadingAge {
		var err error
		*last, err = r.readConsole(ctx)
		if failure := new(statusError); errors.As(err, &failure) {
			return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(failure.Error())}
		} else if err != nil {
			return mq.Response{}, fmt.Errorf("reading the console log: %w", err)
		}
	}
	last.served = append(last.served, q.QueueManager)
	var body []byte
	for _, m := range last.Messages {
		if m.Job == q.QueueManager+"MSTR" || m.Prefix == q.QueueManager {
			body = fmt.Appendf(body, "%s %s\n", m.At.format(last.zone), m.Text)
		}
	}
	if len(body) == 0 && !strings.EqualFold(last.Source, "OPERLOG") {
		const problem = "z/OSMF reads only the SYSLOG of its own system, which has no messages of this member; activate OPERLOG"
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(problem)}
	}
	if last.Gap != (gap{}) {
		body = fmt.Appendf(body, "%s %s %s\n", last.Gap.To.format(last.zone), mq.SyslogGap, last.Gap.From.format(last.zone))
	}
	return mq.Response{Body: body, At: last.at}, nil
}

// readConsole fetches what is new in the console log. After an error, the pages so far are kept.
func (r *reader) readConsole(ctx context.Context) (_ reading, err error) {
	limit := maxReadingTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf(`its end was not reached (%w); the next run continues; if this recurs, reduce "console_lookback" in connection "zosmf"`, ctx.Err())
		}
	}()
	c := r.console()
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return reading{}, ctx.Err()
	}
	// The first request gets the server's time, because z/OSMF rejects a time in the future.
	page, at, err := r.readPage(ctx, "timeRange=1s")
	if err != nil {
		return reading{}, err
	}
	now := millis(at.UnixMilli())
	if err := c.load(ctx, page.Source, now); err != nil {
		r.log.Warn("the saved position in the console log is not used", "err", err)
	}
	err = r.fetchUntil(ctx, c, now)
	c.save(ctx, r.log)
	if err != nil {
		return reading{}, err
	}
	return reading{excerpt: c.excerpt, at: at, ended: time.Now(), zone: r.localZone(page.Timezone, at)}, nil
}

func (r *reader) fetchUntil(ctx context.Context, c *console, now millis) error {
	from := c.excerpt.begin(now, millis(r.settings.ConsoleLookback.Milliseconds()))
	for pages := 1; ; pages++ {
		page, _, err := r.readPage(ctx, fmt.Sprintf("timestamp=%d&direction=forward&timeRange=%dh", from, (now-from)/hour+2))
		if err != nil {
			return err
		}
		slices.SortStableFunc(page.Items, func(a, b logItem) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
		if n := len(page.Items); n >= pageSize && page.Items[n-1].Timestamp < from {
			return errors.New("z/OSMF returns older messages than were requested")
		}
		if pages == 1 {
			c.excerpt.checkStart(page, from, now)
		}
		if !c.excerpt.add(page, from, now) {
			return nil
		}
		if pages%pagesPerSave == 0 {
			c.save(ctx, r.log)
		}
		from = c.excerpt.Position
	}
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
