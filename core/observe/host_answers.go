package observe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// The questions that the host answers, and the columns of their answers
// (docs/transcript.md). An empty answer is no rows.
const (
	ManifestsQuestion = "manifests" // STORE
	HoldsQuestion     = "holds"     // HOLD
	NotesQuestion     = "notes"     // NOTE
	SegmentsQuestion  = "segments"  // HISTORY
)

// HoldRow is an active hold.
type HoldRow struct {
	id, reason    string
	Library, Name string // empty: the whole target
	until         time.Time
}

// HistoryRow is one observation that an earlier run recorded.
type HistoryRow struct {
	At       time.Time
	Kind     string // unneeded, restart, media
	Library  string
	Name     string
	position string
}

// HostTable asks the host one of its own questions. No block, or an empty
// one, is no rows; anything else that can't be read keeps everything.
func (g *Gathering) HostTable(language mq.Language, text string, columns ...string) *mq.Table {
	body, ok := g.Require(language, text)
	if !ok || strings.TrimSpace(string(body)) == "" {
		return &mq.Table{}
	}
	t, err := mq.ReadTable(body)
	if err == nil {
		if missing := t.Missing(columns...); len(missing) > 0 {
			err = &mq.MissingColumnsError{Columns: missing}
		}
	}
	if err != nil {
		g.AddFinding(finding.FactsUnreadable, "%s: %v", mq.Question{Language: language, QueueManager: g.Target.Name, Text: text}, err)
		return &mq.Table{}
	}
	return t
}

// ReadAgentState reads manifests, holds and the history of earlier runs.
func (g *Gathering) ReadAgentState(copies CopyRules) {
	observed, now := g.Observed, g.Now
	g.readManifests(copies)
	g.readHolds()
	g.readHistory()
	g.Observed, g.Now = observed, now
}

// CopyRules say how the copies of a platform are told apart in manifests.
type CopyRules struct {
	ValidName func(recovery.SegmentID) bool // a name of a piece of such a log
	Noun      string                        // what such a piece is called
}

func (g *Gathering) readManifests(rules CopyRules) {
	t := g.HostTable(mq.Store, ManifestsQuestion, "STORE", "LIBRARY", "SEGMENT", "OPENED", "CLOSED", "VERIFIED")
	for _, row := range t.Rows() {
		manager := row.Text("QUEUE_MANAGER")
		if manager != "" && manager != g.Target.Name {
			continue
		}
		size, err := mq.ReadNumber(row, "BYTES")
		for _, column := range []string{"OPENED", "CLOSED"} {
			if _, e := mq.ParseStamp(row.Text(column)); e != nil {
				err = e
			}
		}
		id := recovery.SegmentID{QueueManager: g.Target.Name, Library: row.Text("LIBRARY"), Name: row.Text("SEGMENT")}
		switch {
		case !rules.ValidName(id):
			err = fmt.Errorf("%q in %q is no name of %s", id.Name, id.Library, rules.Noun)
		case manager == "" && t.Has("QUEUE_MANAGER"):
			err = fmt.Errorf("%s is of no queue manager", id)
		case row.Text("STORE") == "":
			err = fmt.Errorf("%s is in no store", id)
		}
		if err != nil {
			g.AddFinding(finding.FactsUnreadable, "manifest in line %d: %v", row.Line, err)
			continue
		}
		if !yes(row.Text("VERIFIED")) {
			g.AddFinding(finding.CopyDamaged, "the copy of %s in store %s is damaged or gone, and counts as none", id, row.Text("STORE"))
		}
		g.Copies = append(g.Copies, recovery.Copy{
			Segment:  id,
			Store:    row.Text("STORE"),
			Opened:   row.Text("OPENED"),
			Closed:   row.Text("CLOSED"),
			From:     row.Text("FIRST"),
			To:       row.Text("LAST"),
			Bytes:    int64(min(size, 1<<62)),
			SHA256:   row.Text("SHA256"),
			Verified: yes(row.Text("VERIFIED")),

			Incarnation: row.Text("INCARNATION"), // empty where there is no such column
		})
	}
}

func (g *Gathering) readHolds() {
	t := g.HostTable(mq.HoldOn, HoldsQuestion, "ID", "UNTIL", "SEGMENT", "REASON")
	for _, row := range t.Rows() {
		h := newHold(row)
		if text, ok := row.Get("UNTIL"); ok {
			until, err := ParseMoment(text)
			if err != nil {
				g.AddFinding(finding.FactsUnreadable, "hold %s: until: %v", h.id, err) // kept, without an end
			}
			h.until = until
		}
		if h.until.IsZero() || g.Observed.IsZero() || g.Observed.Before(h.until) {
			g.Holds = append(g.Holds, h)
		}
	}
}

// newHold reads what is held: a segment, by name or as LIBRARY/NAME in any
// case, or the whole target.
func newHold(row mq.Row) HoldRow {
	library, name := strings.ToUpper(row.Text("LIBRARY")), strings.ToUpper(row.Text("SEGMENT"))
	if before, after, qualified := strings.Cut(name, "/"); qualified {
		library, name = before, after
	}
	return HoldRow{id: row.Text("ID"), reason: row.Text("REASON"), Library: library, Name: name}
}

// AddHolds adds a need for each hold of an operator: on the whole target, or
// from the oldest segment that it names.
func (g *Gathering) AddHolds() {
	inv := g.Inventory
	for _, h := range g.Holds {
		need := recovery.Need{Kind: recovery.Hold, From: 1, Source: strings.TrimSpace("hold " + h.id + " " + h.reason)}
		if h.Name != "" {
			at := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool {
				return s.ID.Name == h.Name && (h.Library == "" || s.ID.Library == h.Library)
			})
			if at < 0 {
				// What is held does not go, so a name that is not there is a
				// mistake: whatever was meant, all of it stays.
				g.AddFinding(finding.OnHold, "hold %s is on %s, which is not listed: everything is held", h.id, h.Name)
			} else {
				need.From, need.Name = inv.Segments[at].From, h.Name
			}
		}
		inv.Needs = append(inv.Needs, need)
	}
}

func (g *Gathering) readHistory() {
	t := g.HostTable(mq.History, SegmentsQuestion, "AT", "KIND", "SEGMENT")
	for _, row := range t.Rows() {
		at, err := ParseMoment(row.Text("AT"))
		if err != nil {
			g.AddFinding(finding.FactsUnreadable, "history in line %d: %v", row.Line, err)
			continue
		}
		h := HistoryRow{at, strings.ToLower(row.Text("KIND")), row.Text("LIBRARY"), row.Text("SEGMENT"), row.Text("POSITION")}
		g.History = append(g.History, h)
		if (h.Kind == PutBackKind || h.Kind == PutBackSeenKind) && h.At.After(g.putBack.At) {
			g.putBack = h
		}
		if kind := recovery.ParseNeedKind(h.Kind); kind != recovery.NeedUnknown {
			g.Seen = append(g.Seen, Sighting{at, kind, h.Name, h.position})
		}
	}
	slices.SortStableFunc(g.Seen, func(a, b Sighting) int { return a.At.Compare(b.At) })
}

// ParseMoment reads a time with its offset.
func ParseMoment(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s is no time with an offset (2026-05-28T02:00:00+02:00)", strconv.Quote(text))
	}
	return t, nil
}

func yes(text string) bool { return strings.EqualFold(text, "YES") || text == "1" }

// Sighting is a recovery point as an earlier run saw it.
type Sighting struct {
	At       time.Time
	Kind     recovery.NeedKind
	Segment  string
	Position string
}
