package smdsexpand

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// mqName matches valid member and structure names. No other name is put into an action.
var mqName = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$_]{0,11}$`)

func (d *dataSet) alterCommand(attribute string, value any) string {
	return fmt.Sprintf("ALTER SMDS(%s) CFSTRUCT(%s) %s(%v)", d.Owner, d.Structure, attribute, value)
}

// planActions returns the ALTER SMDS commands that the task's settings enable.
func planActions(g *zos.Group, dataSets []*dataSet, config schema.Value) []sdk.Action {
	var list []sdk.Action
	add := func(d *dataSet, attribute, value, reason string) {
		member := commandMember(g, d.Owner)
		if member == "" || !mqName.MatchString(d.Structure) || !mqName.MatchString(d.Owner) {
			return
		}
		list = append(list, sdk.Action{
			ID: fmt.Sprintf("%s-%d", sdk.KindCommand, len(list)+1), QueueManager: member, Kind: sdk.KindCommand,
			Command: sdk.Command{Language: mq.MQSC, QueueManager: member, Text: d.alterCommand(attribute, value)},
			Object:  d.key(), Reason: reason,
			Items: recoverypoint.EncodeItems(itemGroup, g.Name, itemStructure, d.Structure, itemOwner, d.Owner, itemAttribute, attribute, itemValue, value),
		})
	}
	for _, d := range dataSets {
		if buffers, isShort := d.recommendBuffers(); isShort && buffers > d.buffers.Value && config.Bool("alter_buffers") {
			add(d, "DSBUFS", strconv.FormatInt(buffers, 10), d.describeWaits())
		}
		// After a failed expansion, an operator must first remove the cause.
		couldExpand := d.expandStatus == "NORMAL" && d.failure.ID == "" && !d.headroom.isExhausted()
		if d.expands == zos.No && couldExpand && d.percentUsed.Value >= zos.FillingPercent && config.Bool("alter_expand") {
			add(d, "DSEXPAND", "YES", fmt.Sprintf("%d%% is in use and expansion is disabled", d.percentUsed.Value))
		}
	}
	return list
}

// commandMember returns the member that issues ALTER SMDS: the data set's owner if it is
// active and configured, otherwise any such member, or "" if there is none.
func commandMember(g *zos.Group, owner string) string {
	isUsable := func(m *zos.Member) bool { return m.Status == zos.MemberActive && !m.Unconfigured }
	if m, ok := g.Member(owner); ok && isUsable(m) {
		return owner
	}
	for _, m := range g.Members {
		if isUsable(&m) {
			return m.Name
		}
	}
	return ""
}
