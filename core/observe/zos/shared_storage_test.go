package zos_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
)

// watchedGroup counts the commands that its members run. Those that contain refused get no reply.
type watchedGroup struct {
	zos.Group
	t        *testing.T
	player   mq.Querier
	refused  string
	commands int
	storage  observe.SharedStorage
}

func (g *watchedGroup) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	g.commands++
	if strings.Contains(q.Text, "CMDSCOPE(*)") {
		g.commands += len(g.Members) - 1
	}
	if g.refused != "" && strings.Contains(q.Text, g.refused) {
		return mq.Response{}, errors.New("timeout")
	}
	for _, d := range g.DataSets { // the transcript has this reply only for all members together
		if q.QueueManager == d.Owner && q.Text == queries.DataSetConnections.For(d.Structure).Text {
			const reply = "CSQM201I +%s CSQMDRTC  DISPLAY SMDSCONN DETAILS\nSMDSCONN(%[1]s)\nCFSTRUCT(%s)\nEXPANDST(%s)\nEND SMDSCONN DETAILS\n" +
				"CSQ9022I +%[1]s CSQMDRTC ' DISPLAY SMDSCONN' NORMAL COMPLETION\n"
			return mq.Response{Body: fmt.Appendf(nil, reply, d.Owner, d.Structure, d.Connections[0].Expansion)}, nil
		}
	}
	return g.player.Query(ctx, q)
}

// watch returns the findings of one watch, and the number of its commands.
func (g *watchedGroup) watch(depth observe.StorageDepth) ([]finding.Finding, int) {
	parsed, err := transcript.Parse("group.mqt", bytes.NewReader(zostest.Transcript(g.Group, zostest.CommandServer)), nil)
	if err != nil {
		g.t.Fatal(err)
	}
	g.player = parsed.Player()
	g.commands = 0
	c, err := zos.ReadCondition(g.t.Context(), g, parsed.Targets()[0], observe.ConditionRequest{Storage: g.storage, Depth: depth})
	if err != nil {
		g.t.Fatal(err)
	}
	if c.Storage != nil {
		g.storage = *c.Storage
	}
	return c.Findings, g.commands
}

func TestWatchOfManyStructures(t *testing.T) {
	g := &watchedGroup{t: t, Group: zostest.Group(zostest.Size{Members: 3, Structures: 20, Days: 1})}
	for i := range g.DataSets {
		g.DataSets[i].Usage.UsedPercent = zos.KnownNumber(85)
	}
	_, basic := g.watch(observe.SkipStorage)
	expect := func(when string, isFull bool) {
		t.Helper()
		findings, commands := g.watch(observe.AskInTurns)
		if added := commands - basic; added > 2*len(g.Members) {
			t.Errorf("%s: %d more commands for %d members", when, added, len(g.Members))
		}
		if finding.Has(findings, finding.DataSetFull) != isFull {
			t.Errorf("%s: got %v", when, findings)
		}
	}
	expect("while all data sets may expand", false)

	d := &g.DataSets[len(g.DataSets)/2]
	d.Usage.UsedPercent = zos.KnownNumber(92)
	d.DSExpand = zos.No
	expect("when one must expand and may not", true)

	d.Usage.UsedPercent = zos.KnownNumber(10)
	g.refused = "USAGE"
	expect("without a reply", true)
	g.refused = ""
	expect("after it has drained", false)
}

// However many data sets get stuck at once, each is critical in the second watch, within the limit on commands.
func TestDataSetsThatCannotExpand(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		g := &watchedGroup{t: t, Group: zostest.Group(zostest.Size{Members: 2 + random.IntN(3), Structures: 1 + random.IntN(8), Days: 1})}
		_, basic := g.watch(observe.SkipStorage)
		for i := range g.DataSets {
			g.DataSets[i].Usage.UsedPercent = zos.KnownNumber(85)
		}
		g.watch(observe.AskAboutSuspects) // these answers will be out of date

		var stuck []string
		for _, i := range random.Perm(len(g.DataSets))[:1+random.IntN(len(g.DataSets))] {
			d := &g.DataSets[i]
			d.Usage.UsedPercent = zos.KnownNumber(90 + random.Int64N(9))
			switch random.IntN(3) {
			case 0:
				d.DSExpand = zos.No
			case 1:
				d.Connections[0].Expansion = "FAILED"
			default:
				s := slices.IndexFunc(g.Structures, func(s zos.Structure) bool { return s.Name == d.Structure })
				g.Structures[s].Defined.DSExpand = zos.No
			}
			stuck = append(stuck, d.Structure+"/"+d.Owner)
		}
		g.watch(observe.AskInTurns)
		findings, commands := g.watch(observe.AskInTurns)
		if added := commands - basic; added > 2*len(g.Members) {
			t.Errorf("seed %d: %d more commands for %d members", seed, added, len(g.Members))
		}
		var full []string
		for _, f := range findings {
			if f.Code == finding.DataSetFull {
				full = append(full, f.Object)
			}
		}
		if slices.Sort(stuck); !slices.Equal(full, stuck) {
			t.Errorf("seed %d: full are %v, want %v", seed, full, stuck)
		}
	}
}

func TestSlowExpansionIsNoAlarm(t *testing.T) {
	g := &watchedGroup{t: t, Group: zostest.Group(zostest.Size{Members: 2, Structures: 8, Days: 1})}
	for i := range g.DataSets {
		g.DataSets[i].Usage.UsedPercent = zos.KnownNumber(85)
	}
	for i := range 6 { // one more data set begins to expand in every other watch
		g.DataSets[i/2].Usage.UsedPercent = zos.KnownNumber(93)
		if findings, _ := g.watch(observe.AskInTurns); len(findings) > 0 {
			t.Errorf("watch %d: %v", i, findings)
		}
	}
}

func TestUnconfirmedExpansion(t *testing.T) {
	g := &watchedGroup{t: t, Group: zostest.Group(zostest.Size{Members: 2, Structures: 2, Days: 1}), refused: "SMDSCONN"}
	g.DataSets[0].Usage.UsedPercent = zos.KnownNumber(93)
	g.watch(observe.AskInTurns)
	if findings, _ := g.watch(observe.AskInTurns); len(findings) != 1 || !strings.Contains(findings[0].Message, "has needed an expansion since") {
		t.Errorf("without an answer: %v", findings)
	}
	g.refused = ""
	g.watch(observe.AskInTurns)
	if findings, _ := g.watch(observe.AskInTurns); len(findings) > 0 {
		t.Errorf("after MQ has answered: %v", findings)
	}
}
