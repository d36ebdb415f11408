package smdsexpand

import (
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file plans the ALTER SMDS commands that the plugin runs itself. They change a shared
// message data set (SMDS), whose owner is the queue manager that writes to it. Remedies
// that are left to an operator are in advice.go.

// planActions returns the commands that the task's settings enable: raising the number of
// buffers (DSBUFS) and turning on automatic expansion (DSEXPAND).
func planActions(g *zos.Group, dataSets []*dataSetState, c config) []sdk.Action {
	var list []sdk.Action
	add := func(s *dataSetState, attribute, value, reason string) {
		text, member := alterSMDS(s.DataSet, attribute+"("+value+")"), commandMember(g, s.Owner)
		if text == "" || member == "" {
			return
		}
		list = append(list, sdk.Action{
			ID: fmt.Sprintf("%s-%d", sdk.KindCommand, len(list)+1), QueueManager: member, Kind: sdk.KindCommand,
			Command: sdk.Command{Language: mq.MQSC, QueueManager: member, Text: text},
			Object:  dataSetKey(s.DataSet), Reason: reason,
			Items: recoverypoint.EncodeItems(itemGroup, g.Name, itemStructure, s.Structure, itemOwner, s.Owner, itemAttribute, attribute, itemValue, value),
		})
	}
	for _, s := range dataSets {
		if resize, ok := s.pool.recommendResize(c.bufferStorage); ok && c.alterBuffers && resize.buffers > s.pool.buffers.Value {
			add(s, "DSBUFS", strconv.FormatInt(resize.buffers, 10), s.pool.describeWaits()+"; "+s.pool.describeStorage(resize.buffers))
		}
		if s.whyNotEnableExpansion() != "" {
			continue
		}
		switch {
		case c.isListedInExpandAgain(s.DataSet):
			add(s, "DSEXPAND", "YES", "expand_again states that the cause of the failed expansion has been removed")
		case c.alterExpand && s.percentUsed.Value >= c.fullPercent && s.expandStatus() == "NORMAL" && len(s.events.failures) == 0:
			add(s, "DSEXPAND", "YES", fmt.Sprintf("%d%% is in use and expansion is disabled", s.percentUsed.Value))
		}
	}
	return list
}

// whyNotEnableExpansion returns why DSEXPAND(YES) would not help, or "".
func (s *dataSetState) whyNotEnableExpansion() string {
	switch {
	case s.expands != zos.No:
		return "DSEXPAND is not NO"
	case s.expandStatus() == "MAXIMUM":
		return "EXPANDST(MAXIMUM)"
	case s.headroom.isExhausted:
		return "no extent is left"
	}
	return ""
}

// commandMember returns the member that issues ALTER SMDS: the data set's owner if it is
// active, otherwise any active member, or "" if there is none.
func commandMember(g *zos.Group, owner string) string {
	if m, ok := g.Member(owner); ok && m.Status == zos.MemberActive {
		return owner
	}
	for _, m := range g.Members {
		if m.Status == zos.MemberActive {
			return m.Name
		}
	}
	return ""
}
