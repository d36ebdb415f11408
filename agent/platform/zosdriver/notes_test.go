package zosdriver

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

func rba(n uint64) bsds.RBA {
	r, _ := bsds.ParseRBA(fmt.Sprintf("%016X", n))
	return r
}

func lrsn(n uint64) bsds.LRSN {
	l, _ := bsds.ParseLRSN(fmt.Sprintf("%012X", n))
	return l
}

func day(n uint64) time.Time { return time.Date(2026, 5, int(n), 0, 0, 0, 0, time.UTC) }

// noteOf returns a note whose day, RBA and LRSN are n.
func noteOf(member, kind string, n uint64) agentstate.Note {
	return agentstate.Note{On: member, Kind: kind, At: day(n), Position: rba(n).String(), Text: "lrsn=" + lrsn(n).String()}
}

func ofOtherGroup(n agentstate.Note) agentstate.Note {
	n.Text = agentstate.TagWithGroup(n.Text, "QSG2")
	return n
}

// fakeAgent is the source of notes, and the history of a recovery set.
type fakeAgent struct {
	platform.NoteSource
	querier mq.Querier
	notes   []agentstate.Note
	err     error
	deleted map[string]time.Time
	warned  bool
}

func (a *fakeAgent) Warn(string, ...any) { a.warned = true }

func (a *fakeAgent) Query(ctx context.Context, read func(context.Context, mq.Querier) error) error {
	return read(ctx, a.querier)
}

func (a *fakeAgent) Notes(ctx context.Context, member string) ([]platform.Note, error) {
	return a.EndedNotes(ctx, member), a.err
}

func (a *fakeAgent) EndedNotes(_ context.Context, member string) (notes []platform.Note) {
	for _, n := range a.notes {
		if n.On == member {
			notes = append(notes, platform.Note{Kind: n.Kind, At: n.At, Position: n.Position, Text: n.Text})
		}
	}
	return notes
}

func (a *fakeAgent) Deletions(context.Context, time.Time) map[string]time.Time { return a.deleted }

// exampleGroup replays the example, after replacing pairs of texts.
func exampleGroup(t *testing.T, changes ...string) (mq.Querier, mq.Target) {
	text, err := os.ReadFile("../../../examples/qsg1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := transcript.Parse("qsg1", strings.NewReader(strings.NewReplacer(changes...).Replace(string(text))), nil)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.Player(), parsed.Targets()[0]
}

// Each RBA in turn is the oldest, or unusable. The others differ, so each comparison matters.
func TestNoteHasOldestRBA(t *testing.T) {
	narrow, _ := bsds.ParseRBA("000000000001")
	for i := range 6 {
		for value, want := range map[bsds.RBA]bsds.RBA{rba(1): rba(1), rba(0): rba(5), {}: {}, narrow: {}} {
			r := []bsds.RBA{rba(5), rba(7), rba(9), rba(5), rba(8), rba(6)}
			r[i] = value
			member := zos.Member{Offline: map[string]zos.Position{"1": r[0], "2": r[1]}, Usage: zos.LogUsage{
				Known: true, Restart: r[2], RestartOffline: r[3], HasOffline: true,
				Unit: zos.OldestRBA{From: r[4], Printed: true}, PageSets: zos.OldestRBA{From: r[5], Printed: true},
			}}
			got, _, err := member.OldestRequiredRBA()
			if (err == nil) != want.Known() || err == nil && got != want {
				t.Errorf("%v: got %s, %v", r, got, err)
			}
		}
	}
}

func TestNoNoteFromIncompleteUsage(t *testing.T) {
	good := zos.Member{Usage: zos.LogUsage{Known: true, Restart: rba(1)}}
	for name, group := range map[string]zos.Group{
		"no clock":         {Members: []zos.Member{good}},
		"no member":        {Observed: day(1)},
		"no report":        {Observed: day(1), Members: []zos.Member{good, {Usage: zos.LogUsage{Restart: rba(1)}}}},
		"zero":             {Observed: day(1), Members: []zos.Member{good, {Usage: zos.LogUsage{Known: true, Restart: rba(0)}}}},
		"invalid response": {Observed: day(1), Members: []zos.Member{good}, Findings: []finding.Finding{{}, {Code: finding.ResponseInvalid}}},
	} {
		if got, err := memberPositions(group, ""); err == nil {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// A recovery set needs the log from the newest page set backup of its own group.
func TestShippedNoteStartsAtBackup(t *testing.T) {
	backup := func(n uint64) agentstate.Note { return noteOf("A", agentstate.PageSetBackup, n) }
	narrow := backup(3)
	narrow.Position = narrow.Position[4:]
	future := backup(4)
	future.At = day(30)
	for i, test := range []struct {
		observed, recorded []agentstate.Note
		want               uint64 // 0 for an error
	}{
		{nil, nil, 5},
		{nil, []agentstate.Note{backup(6)}, 5},
		{[]agentstate.Note{backup(2)}, nil, 2},
		{[]agentstate.Note{backup(2)}, []agentstate.Note{narrow, ofOtherGroup(backup(4))}, 3},
		{nil, []agentstate.Note{backup(2), future}, 2},
		{nil, []agentstate.Note{{On: "A", Kind: agentstate.PageSetBackup}}, 0},
	} {
		agent := &fakeAgent{notes: test.recorded}
		p := memberPosition{member: "A", rba: rba(5).String(), lrsn: lrsn(5)}
		err := p.rewindToPageSetBackup(t.Context(), agent, "QSG1", zos.Group{Observed: day(9), Notes: test.observed})
		got, _ := bsds.ParseRBA(p.rba)
		if (err != nil) != (test.want == 0) || err == nil && (got.Wide() != rba(test.want) || p.lrsn != lrsn(test.want)) || agent.warned != (i == 0) {
			t.Errorf("case %d: got %s, %s, %v, warned %t", i, p.rba, p.lrsn, err, agent.warned)
		}
	}
}

func TestNotesOfGroup(t *testing.T) {
	silent := []string{"CSQI070I !QMA2 Data", "CSQI079I !QMA2", "CSQI024I !QMA2 CSQIDUSE Restart", "CSQI079I !QMA2"}
	down := []string{"QMA2 QSG1 active", "QMA2 QSG1 ended", "!QMA2    ACTIVE  ", "!QMA2    INACTIVE"}
	for i, test := range []struct {
		kind, member string
		changes      []string
		ledgerErr    error
		want         []string // nil for an error
	}{
		{agentstate.Shipped, "", nil, nil, []string{"QMA1", "QMA2", "QMBK"}},
		{agentstate.Shipped, "qma2", nil, nil, []string{"QMA2"}},
		{agentstate.Shipped, "", nil, io.EOF, nil},
		{agentstate.Shipped, "", slices.Concat(down, silent), nil, nil},
		{agentstate.PageSetBackup, "", slices.Concat(down, silent), nil, []string{"QMA1", "QMBK"}},
		{agentstate.PageSetBackup, "", down, nil, []string{"QMA1", "QMA2", "QMBK"}},
		{agentstate.PageSetBackup, "", silent, nil, nil},
	} {
		querier, target := exampleGroup(t, test.changes...)
		request := platform.NoteRequest{Kind: test.kind, Member: test.member}
		set, err := Driver{}.ResolveNote(t.Context(), &fakeAgent{querier: querier, err: test.ledgerErr}, target, request)
		var got []string
		for _, n := range set.Notes {
			got = append(got, n.QueueManager)
			if !n.At.Equal(day(28)) || n.Kind != test.kind || n.Position == "" || !strings.Contains(n.Text, "lrsn=") || !strings.Contains(n.Text, "qsg=QSG1") {
				t.Errorf("case %d: incomplete note %+v", i, n)
			}
		}
		if !slices.Equal(got, test.want) || (err != nil) != (got == nil) {
			t.Errorf("case %d: got %v, %v", i, got, err)
		}
	}
}

func TestGivenPositionIsNoted(t *testing.T) {
	querier, group := exampleGroup(t)
	for member, target := range map[string]mq.Target{"QMA2": group, "": {Name: "QMA2", Platform: mq.ZOS}} {
		request := platform.NoteRequest{QueueManager: target.Name, Kind: agentstate.PageSetBackup, Position: rba(7).String(), Member: member}
		set, err := Driver{}.ResolveNote(t.Context(), &fakeAgent{querier: querier}, target, request)
		if err != nil || len(set.Notes) != 1 || set.Notes[0].QueueManager != "QMA2" || set.Notes[0].Position != request.Position {
			t.Errorf("%s: got %+v, %v", target, set, err)
		}
		request.Position = "7"
		if _, err := (Driver{}).ResolveNote(t.Context(), nil, target, request); err == nil {
			t.Errorf("%s: an incomplete RBA was accepted", target)
		}
	}
}
