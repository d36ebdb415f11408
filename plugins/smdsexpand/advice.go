package smdsexpand

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file builds the remedies that findings suggest for a shared message data set
// (SMDS), and the commands that the plugin plans itself. A data set's owner is the queue
// manager that writes to it. growth.go explains extents and expansion, and buffers.go the
// buffer pool.

// mqName matches valid member and structure names (see DEFINE CFSTRUCT). Names are
// checked before they are inserted into a command, to prevent command injection.
var mqName = regexp.MustCompile(`^[A-Z@#$][A-Z0-9@#$_]{0,11}$`)

// alterSMDS returns the command that sets an attribute of a data set, or "" if a name is
// invalid.
func alterSMDS(d zos.DataSet, attribute string) string {
	if !mqName.MatchString(d.Structure) || !mqName.MatchString(d.Owner) {
		return ""
	}
	return fmt.Sprintf("ALTER SMDS(%s) CFSTRUCT(%s) %s", d.Owner, d.Structure, attribute)
}

// expandAgainAdvice returns the steps to take after a failed expansion. The queue manager
// has then set DSEXPAND(NO) and will not try again until that is changed.
func expandAgainAdvice(d zos.DataSet) string {
	return fmt.Sprintf("first remove the cause: %s; then issue %s", addSpaceAdvice(d), alterSMDS(d, "DSEXPAND(YES)"))
}

// addSpaceAdvice explains how to make disk space available to a data set.
func addSpaceAdvice(d zos.DataSet) string {
	name := d.Name + ".DATA"
	if d.Catalog != nil && d.Catalog.Data != "" {
		name = d.Catalog.Data
	}
	if d.Name == "" && d.Catalog == nil {
		return "free space on its volumes or add volumes (IDCAMS ALTER ADDVOLUMES)"
	}
	return fmt.Sprintf("free space on its volumes or add volumes (IDCAMS ALTER %s ADDVOLUMES(*))", name)
}

// reallocateAdvice returns the steps for a data set that has run out of extents. The
// plugin never runs them, because the messages are unavailable meanwhile.
func reallocateAdvice(d zos.DataSet) string {
	if !mqName.MatchString(d.Structure) || !mqName.MatchString(d.Owner) {
		return "copy it to a data set with larger extents"
	}
	return fmt.Sprintf("copy it to a data set with larger extents: close it on all members with RESET "+
		"SMDS(%[1]s) CFSTRUCT(%[2]s) ACCESS(DISABLED); allocate the new data set, REPRO "+
		"and rename; then issue RESET SMDS(%[1]s) CFSTRUCT(%[2]s) ACCESS(ENABLED)", d.Owner, d.Structure)
}

// preallocateAdvice explains how to enlarge a data set before a peak. This is better than
// an expansion under load, during which puts can fail with reason 2192
// (MQRC_STORAGE_MEDIUM_FULL).
const preallocateAdvice = "expand it before the peak by filling a queue in the structure and then " +
	"draining or deleting the queue (the data set never shrinks), or " +
	"reallocate it with a primary quantity large enough for the peak"

func (p bufferPool) describeWaits() string {
	text := fmt.Sprintf("%d requests were waiting for a buffer at the same time", -p.lowestFree.Value)
	if p.waitPercent.Known {
		text += fmt.Sprintf(" (%d%% of all requests waited)", p.waitPercent.Value)
	}
	return text
}

// describeStorage describes the memory that the pool needs for the given number of
// buffers.
func (p bufferPool) describeStorage(buffers int64) string {
	return fmt.Sprintf("%d x %s = %s of storage", buffers, recoverypoint.BytesRoundedUp(p.blockSize.Value), recoverypoint.BytesRoundedUp(buffers*p.blockSize.Value))
}

// bufferAdvice describes a buffer shortage and the command that fixes it.
func (s *dataSetState) bufferAdvice(resize poolResize) string {
	if resize.buffers == s.pool.buffers.Value {
		return s.pool.describeWaits() + "; the pool uses " + s.pool.describeStorage(resize.buffers) + ", and more would exceed buffer_storage"
	}
	text := fmt.Sprintf("%s: %s, %s", s.pool.describeWaits(), alterSMDS(s.DataSet, fmt.Sprintf("DSBUFS(%d)", resize.buffers)), s.pool.describeStorage(resize.buffers))
	if resize.shortfall > 0 {
		text += fmt.Sprintf("; the %d further buffers needed would exceed the limit", resize.shortfall)
	}
	return text
}

// actions returns the commands that the task's settings enable: raising the number of
// buffers (DSBUFS) and turning on automatic expansion (DSEXPAND).
func actions(g *zos.Group, dataSets []*dataSetState, c config) []plugins.Action {
	var list []plugins.Action
	add := func(s *dataSetState, attribute, value, reason string) {
		text, member := alterSMDS(s.DataSet, attribute+"("+value+")"), commandMember(g, s.Owner)
		if text == "" || member == "" {
			return
		}
		list = append(list, plugins.Action{
			ID: fmt.Sprintf("%s-%d", plugins.KindCommand, len(list)+1), QueueManager: member, Kind: plugins.KindCommand,
			Command: plugins.Command{Language: mq.MQSC, QueueManager: member, Text: text},
			Object:  dataSetKey(s.DataSet), Reason: reason,
			Items: recoverypoint.EncodeItems(itemGroup, g.Name, itemStructure, s.Structure, itemOwner, s.Owner, itemAttribute, attribute, itemValue, value),
		})
	}
	for _, s := range dataSets {
		if resize, ok := s.pool.recommendResize(c.bufferStorage); ok && c.alterBuffers && resize.buffers > s.pool.buffers.Value {
			add(s, "DSBUFS", strconv.FormatInt(resize.buffers, 10), s.pool.describeWaits()+"; "+s.pool.describeStorage(resize.buffers))
		}
		switch {
		case s.whyNotEnableExpansion() != "":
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

// raiseThresholdAdvice suggests raising the active offload rule's threshold to that of
// the next rule, so that fewer messages are moved to the data sets (see offload.go). It
// returns "" if no rule is active or the structure itself is nearly full.
func (o offloadState) raiseThresholdAdvice(structure string) string {
	if o.active == nil || o.percentUsed.Value >= expandPercent || !mqName.MatchString(structure) {
		return ""
	}
	threshold := int64(expandPercent)
	if o.next != nil {
		threshold = o.next.threshold
	}
	return fmt.Sprintf("to keep more messages in the structure, issue ALTER CFSTRUCT(%s) OFFLD%dTH(%d)", structure, o.active.number, threshold)
}

// joinClauses joins the non-empty parts with semicolons.
func joinClauses(parts ...string) string {
	var clauses []string
	for _, part := range parts {
		if part != "" {
			clauses = append(clauses, part)
		}
	}
	return strings.Join(clauses, "; ")
}
