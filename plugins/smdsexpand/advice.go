package smdsexpand

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file builds the remedies that findings suggest for a shared message data set
// (SMDS). A data set's owner is the queue manager that writes to it. An extent here is
// one contiguous piece of a data set on disk, not a log file. growth.go explains extents
// and expansion, and buffers.go the buffer pool. Upper-case words are MQSC attributes or
// commands of IDCAMS, the z/OS utility for data sets.

// mqName matches valid member and structure names, such as QMA1 and APPSTR1 (see DEFINE
// CFSTRUCT). Names are checked before they are inserted into a command, to prevent
// command injection.
var mqName = lazyregexp.New(`^[A-Z@#$][A-Z0-9@#$_]{0,11}$`)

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
	// IDCAMS adds volumes to the data component of a data set. Its name is taken from the
	// catalog if that was read, and is otherwise assumed to be the default name.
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

// describeWaits describes how many requests had to wait for a buffer. A lowestFree of -n
// means that n requests were waiting.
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

// bufferAdvice describes a buffer shortage and the command that fixes it. It suggests no
// command if the setting buffer_storage, which limits the pool's memory, allows no more
// buffers.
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

// raiseThresholdAdvice suggests raising the active offload rule's threshold to that of
// the next rule. An offload rule moves messages from the structure to the data sets once
// the structure is fuller than the rule's threshold (see offload.go), so a higher
// threshold moves fewer. It returns "" if no rule is active or the structure itself is
// nearly full.
func (o offloadState) raiseThresholdAdvice(structure string) string {
	if o.active == nil || o.percentUsed.Value >= sizing.ExpandPercent || !mqName.MatchString(structure) {
		return ""
	}
	threshold := int64(sizing.ExpandPercent)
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
