package qmgr

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// The client channel definition table, @ipcc/AMQCLCHL.TAB, lists the client-connection
// channels. It is derived from the channel objects, so it can be recreated without the
// log. The simulator stores it as an engine object, which provides damage detection, and
// does not use IBM's binary format.

// updateChannelTableFor updates the table if ref, the object that has changed, is a
// client-connection channel.
func (m *Manager) updateChannelTableFor(ctx context.Context, e *engine.Engine, ref engine.Ref) error {
	if ref.Kind != objects.ClientChannel {
		return nil
	}
	return m.updateChannelTable(ctx, e)
}

// channelTableCost returns an upper bound of the log space that updateChannelTableFor
// uses when the object ref gets these attributes: the cost of defining and altering the
// current table, plus that of the new entry.
func (m *Manager) channelTableCost(ref engine.Ref, attributes map[string]string) int64 {
	if ref.Kind != objects.ClientChannel {
		return 0
	}
	return attributesCost(m.costs.Define+m.costs.Alter, channelTableEntries(m.Objects())) + attributesCost(len(ref.Name), attributes)
}

// updateChannelTable brings the table and its file up to date with the current channels.
// A damaged table stays damaged until the command rcrmqobj (recreate object) recreates
// it.
func (m *Manager) updateChannelTable(ctx context.Context, e *engine.Engine) error {
	m.channelTableMu.Lock()
	defer m.channelTableMu.Unlock()
	want := channelTableEntries(e.Objects())
	object, err := e.Object(channelTable)
	switch {
	case errors.Is(err, engine.ErrNoObject): // a crash interrupted rcrmqobj
		err = e.Define(ctx, channelTable, want)
	case err == nil && !object.Damaged && !maps.Equal(object.Attributes, want):
		err = e.Alter(ctx, channelTable, want)
	}
	if err == nil {
		err = e.Harden(ctx, channelTable)
	}
	if errors.Is(err, engine.ErrDamaged) {
		m.reportNewDamage(e)
		return nil
	}
	if err != nil {
		return fmt.Errorf("updating the client channel definition table: %w", err)
	}
	return nil
}

// channelTableEntries maps the name of each client-connection channel to its attributes
// in MQSC syntax. It omits the date and time of the last change (ALTDATE and ALTTIME),
// which clients do not need.
func channelTableEntries(defined []engine.Object) map[string]string {
	table := map[string]string{}
	for _, object := range defined {
		if object.Ref.Kind != objects.ClientChannel || object.Damaged {
			continue
		}
		var clauses []string
		for _, name := range slices.Sorted(maps.Keys(object.Attributes)) {
			if name == "ALTDATE" || name == "ALTTIME" {
				continue
			}
			clauses = append(clauses, name+"('"+strings.ReplaceAll(object.Attributes[name], "'", "''")+"')")
		}
		table[object.Ref.Name] = strings.Join(clauses, " ")
	}
	return table
}
