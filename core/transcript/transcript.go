package transcript

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Transcript is a parsed transcript file: queries with their recorded responses, and
// directives, which are lines such as ">>> CLOCK ..." that describe the systems. See
// docs/reference/transcript.md. It is immutable and safe for concurrent use.
type Transcript struct {
	entries  []entry
	warnings []string
}

// entry is a *block or a directive: *clock, *target, *zone or *member.
type entry any

// block is a query and its response.
type block struct {
	language mq.Language
	manager  string
	text     string // the query; if empty, the block matches every query of the language
	failed   bool   // the query failed; the header starts with ERROR
	body     []byte // the response
}

func (b *block) query() mq.Query {
	return mq.Query{Language: b.language, QueueManager: b.manager, Text: b.text}
}

// clock records the time on a queue manager's system, or on all systems if manager is
// empty.
type clock struct {
	manager string
	t       time.Time
}

// target declares a queue manager (QMGR) or a queue-sharing group (QSG).
type target struct {
	name     string
	platform mq.Platform
	group    bool
}

// zone declares the time zone of a system's local timestamps.
type zone struct{ name, location string }

// member declares a queue manager's membership of a queue-sharing group.
type member struct {
	manager, group string
	active         bool
	backup         bool // the site has chosen it to back up the group's structures
}

// Member is a queue manager of a queue-sharing group. Active reports whether it was
// running when the transcript was made, and Backup whether it is the group's backup member.
type Member struct {
	QueueManager string
	Active       bool
	Backup       bool
}

// Members returns the members of a queue-sharing group in file order, or nil for an
// unknown group.
func (t *Transcript) Members(group string) []Member {
	var members []Member
	for _, e := range t.entries {
		if m, ok := e.(*member); ok && m.group == group {
			members = append(members, Member{QueueManager: m.manager, Active: m.active, Backup: m.backup})
		}
	}
	return members
}

// Targets returns the declared targets in file order, with their members and time zones.
// A group without a zone inherits the zone of its members if they all have the same zone.
//
// An IBM i queue manager may have a library with a non-standard name. Its library is
// therefore taken from the recorded queries; see [Transcript.library].
func (t *Transcript) Targets() []mq.Target {
	zones := t.zones()
	var targets []mq.Target
	for _, e := range t.entries {
		declared, ok := e.(*target)
		if !ok {
			continue
		}
		result := mq.Target{Name: declared.name, Platform: declared.platform, Group: declared.group, Zone: zones[declared.name]}
		for _, m := range t.Members(declared.name) {
			result.Members = append(result.Members, m.QueueManager)
			if m.Backup {
				result.Backup = m.QueueManager
			}
		}
		if result.Group && result.Zone == "" {
			result.Zone = commonZone(result.Members, zones)
		}
		if result.Platform == mq.IBMi {
			result.Library = t.library(result.Name)
		}
		targets = append(targets, result)
	}
	return targets
}

// Clock returns the time of the last CLOCK line for a queue manager or, if there is none,
// of the last CLOCK line without a name. It returns false if there is neither.
func (t *Transcript) Clock(manager string) (time.Time, bool) {
	clocks := clocks{}
	for _, e := range t.entries {
		if c, ok := e.(*clock); ok {
			clocks[c.manager] = c.t
		}
	}
	at := clocks.of(manager)
	return at, !at.IsZero()
}

// clocks holds the last CLOCK time by queue manager. The empty name applies to all queue
// managers.
type clocks map[string]time.Time

// of returns the time for a queue manager, or else the time for all queue managers.
func (c clocks) of(manager string) time.Time {
	if at, ok := c[manager]; ok {
		return at
	}
	return c[""]
}

// zones returns the declared time zones by the name of the queue manager or group.
func (t *Transcript) zones() map[string]string {
	zones := map[string]string{}
	for _, e := range t.entries {
		if z, ok := e.(*zone); ok {
			zones[z.name] = z.location
		}
	}
	return zones
}

// commonZone returns the zone shared by all members, or "".
func commonZone(members []string, zones map[string]string) string {
	var found []string
	for _, m := range members {
		if !slices.Contains(found, zones[m]) {
			found = append(found, zones[m])
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// library returns the library named in the queue manager's queries for LIBRARY/AMQJRNINF,
// the IBM i object that holds its recovery point. It returns "" if the queries name no
// library or several.
func (t *Transcript) library(manager string) string {
	found := ""
	for _, e := range t.entries {
		b, ok := e.(*block)
		if !ok || b.language != mq.UsrSpc || b.manager != manager {
			continue
		}
		library, name, ok := strings.Cut(b.text, "/")
		if !ok || !strings.EqualFold(strings.TrimSpace(name), "AMQJRNINF") {
			continue
		}
		library = strings.ToUpper(strings.TrimSpace(library))
		if found != "" && found != library {
			return ""
		}
		found = library
	}
	return found
}

// Reply is a system's response to a query, or its error message.
type Reply struct {
	Query  mq.Query
	Body   []byte
	Failed bool
}

// Replies returns the distinct replies of the targets, without agent state.
func (t *Transcript) Replies() (replies []Reply) {
	for _, e := range t.entries {
		b, ok := e.(*block)
		if !ok || b.language.ServedByAgent() || b.neededConnection() != "" {
			continue
		}
		if !slices.ContainsFunc(replies, func(r Reply) bool { return r.Query == b.query() && bytes.Equal(r.Body, b.body) }) {
			replies = append(replies, Reply{b.query(), b.body, b.failed})
		}
	}
	return replies
}
