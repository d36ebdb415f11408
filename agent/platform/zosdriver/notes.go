package zosdriver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// ResolveNote turns an operator's request into the notes to record: one for each member
// of a queue-sharing group, or one for the named member or stand-alone queue manager. It
// fails if the RBA of a running member is unknown.
//
// Unless the operator gives a position, it is read from DISPLAY USAGE, which shows the
// oldest RBAs that a member needs.
func (d Driver) ResolveNote(ctx context.Context, source platform.NoteSource, target mq.Target, request platform.NoteRequest) (platform.NoteSet, error) {
	hasExplicitPosition := request.Position != "" || request.Segment != ""
	needsDisplayUsage := request.Kind == agentstate.PageSetBackup && !hasExplicitPosition && request.Member == ""
	if !target.Group && !needsDisplayUsage {
		note, err := d.standAloneNote(target, request)
		return platform.NoteSet{Notes: []platform.Note{note}}, err
	}

	request.Member = strings.ToUpper(request.Member)
	if err := checkMemberRequest(target, request); err != nil {
		return platform.NoteSet{}, err
	}
	if hasExplicitPosition {
		note := request.Note
		note.QueueManager = request.Member
		note.Text = noteText(target, request.Text, "")
		var err error
		note.Position, err = parsePosition(note.Position)
		return platform.NoteSet{Notes: []platform.Note{note}, PerMember: true}, err
	}
	notes, err := notesFromUsage(ctx, source, target, request)
	return platform.NoteSet{Notes: notes, PerMember: true}, err
}

// standAloneNote returns the note for a queue manager outside a group, from the request
// alone.
func (d Driver) standAloneNote(target mq.Target, request platform.NoteRequest) (platform.Note, error) {
	note, err := request.SingleNote(d, target)
	if err != nil {
		return note, err
	}
	if note.Position == "" && note.Kind == agentstate.PageSetBackup {
		return note, platform.InvalidNotef("%s note for %s names no RBA: omit --segment to read it from DISPLAY USAGE, or give --position", note.Kind, target)
	}
	note.Position, err = parsePosition(note.Position)
	return note, err
}

// parsePosition returns the canonical form of an RBA, which may be empty.
func parsePosition(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	rba, err := bsds.ParseRBA(text)
	if err != nil {
		return "", platform.InvalidNotef("--position: %v", err)
	}
	return rba.String(), nil
}

// checkMemberRequest checks that a request can be recorded as notes on the target's
// members.
func checkMemberRequest(target mq.Target, request platform.NoteRequest) error {
	switch {
	case request.Kind != agentstate.PageSetBackup && request.Kind != agentstate.Shipped:
		return platform.InvalidNotef("%s note for %s: a sharing group has no log of its own; record the note for the member that owns the segment", request.Kind, target)
	case request.Member != "" && !slices.Contains(target.Members, request.Member):
		return platform.InvalidNotef("%q is not a member of %s; its members are %s", request.Member, target.Name, strings.Join(target.Members, ", "))
	case request.Segment != "" && request.Member == "":
		return platform.InvalidNotef("--segment belongs to one member: name it with --member")
	case request.Position != "" && request.Member == "":
		return platform.InvalidNotef("an RBA belongs to one member's log: name it with --member")
	}
	return nil
}

// noteText joins the operator's comment and the log positions (values) that were read
// from the member, as in "weekly: restart=000000100000 lrsn=E4B190000000". For a group it
// also adds the group's name. The text is stored in the ledger and parsed by [agentstate.Note].
func noteText(target mq.Target, comment, values string) string {
	if values != "" {
		comment += ": " + values
	}
	text := strings.TrimPrefix(comment, ": ")
	if !target.Group {
		return text
	}
	return agentstate.TagWithGroup(text, target.Name)
}

// memberPosition is the log position from which a member's log is required.
type memberPosition struct {
	member     string
	rba        string
	lrsn       bsds.LRSN // of the oldest coupling facility structure backup, if the member showed one
	candidates string    // the RBAs from which rba was chosen, as "restart=RBA pagesets=RBA ..."
}

// notesFromUsage builds the members' notes from the output of DISPLAY USAGE.
func notesFromUsage(ctx context.Context, source platform.NoteSource, target mq.Target, request platform.NoteRequest) ([]platform.Note, error) {
	var group zos.Group
	err := source.Query(ctx, func(ctx context.Context, querier mq.Querier) (err error) {
		group, err = zos.Read(ctx, querier, target, zos.Usage|zos.Notes)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("no note recorded for %s: %w", target.Name, err)
	}
	if request.Kind == agentstate.PageSetBackup && request.Member == "" {
		// A stopped member gets no new note. Its earlier notes stay in effect, and retain
		// more log than a new one would.
		group.Members = slices.DeleteFunc(group.Members, func(m zos.Member) bool { return m.Status.Down() && !m.Usage.Known })
	}
	positions, err := memberPositions(group, request.Member)
	if err != nil {
		advice := "give the RBA by hand with --position"
		if target.Group {
			advice = "give the value of each member by hand with --member and --position"
		}
		return nil, fmt.Errorf("no note recorded for %s: %w; %s", target.Name, err, advice)
	}

	var notes []platform.Note
	for _, position := range positions {
		if request.Kind == agentstate.Shipped {
			if err := position.rewindToPageSetBackup(ctx, source, target.Name, group); err != nil {
				return nil, err
			}
		}
		if position.lrsn.Known() {
			position.candidates += " lrsn=" + position.lrsn.String()
		}
		notes = append(notes, platform.Note{
			QueueManager: position.member, Kind: request.Kind, At: group.Observed, Position: position.rba, Text: noteText(target, request.Text, position.candidates),
		})
	}
	return notes, nil
}

// memberPositions returns the position of the given member, or of all members if member
// is empty.
func memberPositions(group zos.Group, member string) ([]memberPosition, error) {
	if group.Observed.IsZero() {
		return nil, errors.New("the time of the responses is unknown (CLOCK)")
	}
	for _, f := range group.Findings {
		// A note based on an invalid response would stay in effect long after the
		// finding about that response has gone.
		if f.Code == finding.ResponseInvalid {
			return nil, errors.New(f.Message)
		}
	}
	var positions []memberPosition
	for _, m := range group.Members {
		if member != "" && m.Name != member {
			continue
		}
		oldest, values, err := m.OldestRequiredRBA()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
		positions = append(positions, memberPosition{member: m.Name, rba: oldest.String(), lrsn: m.Usage.Structures.From, candidates: values})
	}
	if len(positions) == 0 {
		return nil, errors.New("no member responded")
	}
	return positions, nil
}

// rewindToPageSetBackup moves p back to the position of the member's newest page set
// backup. It is used for a "shipped" note, which records that a set of backups was sent
// to another site: that page set backup and the later structure backups. Recovering from
// them needs the log from the time of the page set backup, whereas DISPLAY USAGE shows
// only what the member needs now.
func (p *memberPosition) rewindToPageSetBackup(ctx context.Context, source platform.NoteSource, groupName string, group zos.Group) error {
	recorded, err := source.Notes(ctx, p.member)
	if err != nil {
		return err
	}
	history := zos.Group{Observed: group.Observed, Notes: slices.Clone(group.Notes)}
	for _, n := range recorded {
		note := agentstate.Note{On: p.member, ID: strconv.FormatInt(n.ID, 10), Kind: n.Kind, At: n.At, Position: n.Position, Text: n.Text}
		if note.AppliesTo(groupName) {
			history.Notes = append(history.Notes, note)
		}
	}
	const generations = 1 // only the newest backup
	backups, _ := history.PageSetNotes(p.member, generations)
	if len(backups) == 0 {
		source.Warn("no page set backup is noted: the recovery set gets the current positions, which retain too little log for older copies", "target", p.member)
	}
	for _, backup := range backups {
		backupRBA, err := bsds.ParseRBA(backup.Position)
		if err != nil {
			return fmt.Errorf("no note recorded for %s: %s of %s has no RBA, so the log that its page set copies require is unknown", groupName, backup, p.member)
		}
		if current, _ := bsds.ParseRBA(p.rba); backupRBA.Wide().Before(current.Wide()) { // p.rba is always valid
			p.rba = backupRBA.String()
			p.candidates += " copied=" + backupRBA.String()
		}
		if lrsn, err := backup.LRSN(); err == nil && lrsn.Before(p.lrsn) {
			p.lrsn = lrsn
		}
	}
	return nil
}
