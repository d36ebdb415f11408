package zosmfsim

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const maxLogItems = 10000

var timeRange = lazyregexp.New(`^[1-9]\d{0,2}[smh]$`)

// message is a console message. Its time is in Unix milliseconds.
type message struct {
	at           int64
	member, text string
}

// readLog serves "Get messages from a hardcopy log".
func (h *Handler) readLog(w http.ResponseWriter, r *http.Request) {
	var now time.Time
	var messages []message
	err := h.withEstate(r.Context(), false, func(e *sim.Estate) error {
		now = e.Now()
		for _, g := range e.Groups() {
			g.EachMessage(func(member string, at time.Time, text string) {
				messages = append(messages, message{at.UnixMilli(), member, text})
			})
		}
		return nil
	})
	if err != nil {
		reply(w, http.StatusInternalServerError, object{"return-code": 8, "reason-code": 1, "reason": err.Error()})
		return
	}
	query := r.URL.Query()
	startText := cmp.Or(query.Get("time"), now.Format(time.RFC3339Nano))
	start, err := time.Parse(time.RFC3339, startText)
	from := start.UnixMilli()
	if query.Has("timestamp") {
		from, err = strconv.ParseInt(query.Get("timestamp"), 10, 64)
	}
	length := cmp.Or(query.Get("timeRange"), "10m")
	sign := map[string]int64{"": -1, "backward": -1, "forward": 1}[strings.ToLower(query.Get("direction"))]
	if err != nil || from < 0 || from > now.UnixMilli() || sign == 0 || !timeRange.MatchString(length) {
		reply(w, http.StatusBadRequest, object{
			"return-code": 1,
			"reason-code": 22,
			"reason":      "The time, timestamp, timeRange or direction is not valid, or the time is in the future.",
		})
		return
	}
	span, _ := time.ParseDuration(length)
	messages, next := page(messages, from, sign, span.Milliseconds())
	items := []object{}
	for _, m := range messages {
		items = append(items, object{
			"cart": "", "color": "green", "jobName": fmt.Sprintf("%-8s", m.member+"MSTR"), "message": " " + m.text, "messageId": strconv.Itoa(int(m.at % 1e9)),
			"replyId": "0", "system": fmt.Sprintf("%-8s", jes.SystemName), "type": "HARDCOPY", "subType": "NULL",
			"time": time.UnixMilli(m.at).UTC().Format("Mon Jan 02 15:04:05 GMT 2006"), "timestamp": m.at,
		})
	}
	_, offset := now.Zone()
	source := strings.ToUpper(cmp.Or(query.Get("hardcopy"), "operlog"))
	reply(w, http.StatusOK, object{"timezone": offset / 3600, "nextTimestamp": next, "source": source, "totalitems": len(items), "items": items})
}

// page returns the messages within span of from, oldest first. sign is 1 to read forward
// and -1 to read backward. The messages at next are the first ones of the next page.
func page(all []message, from, sign, span int64) (selected []message, next int64) {
	distance := func(m message) int64 { return (m.at - from) * sign }
	all = slices.DeleteFunc(all, func(m message) bool { return distance(m) < 0 })
	slices.SortStableFunc(all, func(a, b message) int { return cmp.Compare(distance(a), distance(b)) })
	if len(all) > maxLogItems {
		span = min(span, max(1, distance(all[maxLogItems])))
	}
	all = slices.DeleteFunc(all, func(m message) bool { return distance(m) >= span })
	slices.SortStableFunc(all, func(a, b message) int { return cmp.Compare(a.at, b.at) })
	return all, from + sign*span
}
