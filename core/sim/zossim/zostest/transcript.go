package zostest

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/sim/internal/zosoutput"
	"github.com/mqhk/mqhk/internal/repeat"
)

// Layout is the form in which MQSC replies were captured.
type Layout string

// These are the layouts that [Transcript] can write.
const (
	CommandServer Layout = "command server" // as the CSQUTIL utility and the REST API show replies
	Console       Layout = "console"        // as on the z/OS console; see addConsoleFraming
	HardCopy      Layout = "hard copy"      // as records of the system log (SYSLOG)
	ByMember      Layout = "by member"      // each member is queried separately, without CMDSCOPE
)

// Layouts returns all layouts.
func Layouts() []Layout { return []Layout{CommandServer, Console, HardCopy, ByMember} }

// Transcript formats a queue-sharing group as a transcript (recorded queries and their
// responses; see docs/reference/transcript.md) that [zos.Read] can read back. It omits the commands
// DISPLAY CONN and D XCF.
func Transcript(g zos.Group, layout Layout) []byte {
	w := writer{group: &g, layout: layout}
	fmt.Fprintf(&w.out, ">>> CLOCK %s\n>>> QSG %s zos\n", g.Observed.Format(time.RFC3339), g.Name)
	for i, m := range g.Members {
		state := "ended"
		if m.Status == zos.MemberActive {
			state = "active"
			w.active = append(w.active, &g.Members[i])
		}
		fmt.Fprintf(&w.out, ">>> MEMBER %s %s %s\n", m.Name, g.Name, state)
	}
	w.writeDisplays()
	w.writeUtilities()
	w.writeAgentState()
	return w.out.Bytes()
}

// writer builds the transcript of a group in out.
type writer struct {
	group  *zos.Group
	layout Layout
	active []*zos.Member // the members that are running and can reply
	out    bytes.Buffer
}

// writeBlock writes one transcript block: a header line such as ">>> MQSC QSG1: DISPLAY
// GROUP", then the response lines. name is the group or member that was queried.
func (w *writer) writeBlock(language, name, query string, lines []string) {
	fmt.Fprintf(&w.out, ">>> %s\n", strings.TrimSuffix(language+" "+name+": "+query, ": "))
	for _, line := range lines {
		w.out.WriteString(line)
		w.out.WriteByte('\n')
	}
}

// writeDisplays writes the replies to the MQSC DISPLAY commands.
func (w *writer) writeDisplays() {
	if len(w.active) == 0 {
		return
	}
	var offloading []string
	for _, s := range w.group.Structures {
		if s.Offloads() {
			offloading = append(offloading, s.Name)
		}
	}
	for _, q := range queries.CollectedOnZOS(offloading) {
		switch q.Scope {
		case queries.AnyMember:
			w.writeGroupDisplay(q.Text)
		case queries.EachMember:
			w.writeMemberDisplays(q.Text)
		case queries.BackupMember: // a group has no such member; only a target names one
		}
	}
}

// replies returns the parsed command and the reply of each of the members.
func (w *writer) replies(command string, members []*zos.Member) (mqsc.Command, []zosoutput.Reply) {
	cmd, err := mqsc.ParseCommand(command)
	if err != nil {
		panic(err) // a test gave a structure an invalid name
	}
	var replies []zosoutput.Reply
	for _, m := range members {
		replies = append(replies, zosoutput.Display(w.group, m, cmd))
	}
	return cmd, replies
}

// writeGroupDisplay writes one member's reply to a command that covers the whole group.
func (w *writer) writeGroupDisplay(command string) {
	_, replies := w.replies(command, w.active[:1])
	name := w.group.Name
	if w.layout == ByMember {
		name = replies[0].Member
	}
	w.writeBlock("MQSC", name, command, w.addConsoleFraming(zosoutput.Direct(replies[0], w.layout != CommandServer)))
}

// writeMemberDisplays writes the replies of all active members.
func (w *writer) writeMemberDisplays(command string) {
	cmd, replies := w.replies(command, w.active)
	if w.layout != ByMember {
		w.writeBlock("MQSC", w.group.Name, command+" CMDSCOPE(*)", w.addConsoleFraming(zosoutput.Routed(replies[0].Prefix, cmd, "*", replies, w.layout != CommandServer)))
		return
	}
	for _, r := range replies {
		w.writeBlock("MQSC", r.Member, command, r.Lines)
	}
}

// addConsoleFraming changes lines for the Console and HardCopy layouts. In both, the
// first line of a multi-line message ends in a three-digit number (z/OS calls it the
// connect ID). In HardCopy, each line also gets a SYSLOG record prefix, whose first
// letter is N if the line starts a message, D if it continues one and E if it ends one.
// The prefix of a D or E line repeats the number, followed by a constant flags field.
func (w *writer) addConsoleFraming(lines []string) []string {
	if w.layout != Console && w.layout != HardCopy {
		return lines
	}
	const firstID, idCount = 100, 900 // connect IDs run from 100 to 999
	startsMessage := func(line string) bool { return strings.HasPrefix(line, "CSQ") }
	id := firstID
	for i, line := range lines {
		continued := i+1 < len(lines) && !startsMessage(lines[i+1])
		if startsMessage(line) && continued {
			id = firstID + (id+1-firstID)%idCount
			line += fmt.Sprintf(" %03d", id)
		}
		switch {
		case w.layout == Console:
			lines[i] = line
		case startsMessage(line):
			messageID, text, _ := strings.Cut(line, " ")
			lines[i] = zosoutput.Syslog([]zos.Event{{At: w.group.Now, ID: messageID, Text: text}})[0]
		case continued:
			lines[i] = fmt.Sprintf("D%38s%03d 00000090  %s", "", id, line)
		default:
			lines[i] = fmt.Sprintf("E%38s%03d 00000090  %s", "", id, line)
		}
	}
	return lines
}

// writeUtilities writes the responses that do not come from MQSC: the catalog listings
// (LISTCAT), the Db2 table of structure backups, and each member's log inventory (printed
// by CSQJU004) and SYSLOG messages.
func (w *writer) writeUtilities() {
	g := w.group
	var catalog idcams.Listing
	for _, d := range g.DataSets {
		if d.Catalog != nil {
			catalog.Clusters = append(catalog.Clusters, *d.Catalog)
		} else if d.NotCatalogued {
			catalog.Missing = append(catalog.Missing, d.Name)
		}
	}
	w.writeListcat(g.Name, catalog)
	if g.Repository != nil {
		w.writeBlock("DB2", g.Name, zos.BackupTable, zosoutput.BackupTable(g.Name, g.Repository))
	}
	for _, m := range g.Members {
		if m.BSDS != nil {
			w.writeBlock("JOB", m.Name, "CSQJU004", []string{strings.TrimRight(m.BSDS.String(), "\n")})
		}
		if m.HasArchives {
			w.writeListcat(m.Name, m.Archives)
		}
		if events := slices.DeleteFunc(slices.Clone(g.Events), func(e zos.Event) bool { return e.Member != m.Name }); len(events) > 0 {
			w.writeBlock("SYSLOG", m.Name, "", zosoutput.Syslog(events))
		}
	}
}

// writeListcat writes the catalog listing as one block, which serves as the response to
// every form of the LISTCAT command.
func (w *writer) writeListcat(name string, catalog idcams.Listing) {
	lines := zosoutput.Listcat(catalog, "LISTCAT ALL", w.group.Now.Time)
	for _, missing := range catalog.Missing {
		lines = append(lines, zosoutput.Listcat(idcams.Listing{}, "LISTCAT ENTRIES("+missing+") ALL", w.group.Now.Time)...)
	}
	w.writeBlock("IDCAMS", name, "LISTCAT", lines)
}

// writeAgentState writes the usage history, the operators' notes about backups, and their
// holds on deletion. These come from the agent's ledger, not from z/OS.
func (w *writer) writeAgentState() {
	var history []agentstate.Observation
	for _, s := range w.group.History {
		value := strconv.FormatInt(s.Value.Value, 10)
		history = append(history, agentstate.Observation{At: s.At, Kind: s.Kind, Library: s.Structure, Segment: s.Owner, Position: value})
	}
	if len(history) > 0 {
		w.writeBlock("HISTORY", w.group.Name, agentstate.SegmentsQuery, nil)
		w.out.Write(agentstate.EncodeHistory(slices.Values(history)))
	}
	for _, notes := range repeat.Group(w.group.Notes, func(n agentstate.Note) string { return n.On }) {
		w.writeBlock("NOTE", notes[0].On, agentstate.NotesQuery, nil)
		w.out.Write(agentstate.EncodeNotes(notes))
	}
	for _, holds := range repeat.Group(w.group.Holds, func(h agentstate.Hold) string { return h.On }) {
		w.writeBlock("HOLD", holds[0].On, agentstate.HoldsQuery, nil)
		w.out.Write(agentstate.EncodeHolds(holds))
	}
}
