package zos_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/zos"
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
