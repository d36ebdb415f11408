package multi

import (
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// extentStates holds the data that determines the [recovery.State] of each extent, such
// as online, saved or partial. An offset is the distance of an extent from the current
// one, and is negative for older extents (see offset.go).
type extentStates struct {
	current          *Extent           // reference for size and owner; nil if not on disk
	isCurrentKnown   bool              // offset 0 is known to be the extent being written
	isArchiveManaged bool              // LogManagement=Archive
	oldestUnarchived int               // offset of the oldest extent waiting to be archived (ARCHLOG); 1 if none is reported
	zeroed           map[int]bool      // by offset; see findZeroed
	savedAt          map[int]time.Time // by extent number, when an operator last recorded a save with "mqhk note saved"
}

// newExtentStates collects the data for stateOf. It adds findings if the owners or sizes
// of the extents, or ARCHLOG, are inconsistent.
func (r *logReader) newExtentStates(extents []extentAtOffset) extentStates {
	states := extentStates{
		isCurrentKnown:   r.isCurrentKnown,
		isArchiveManaged: r.Inventory.Remover == recovery.ByManagerOnceArchived,
		oldestUnarchived: 1,
		savedAt:          r.notedSaved(),
	}
	// r.origin is the number of the extent at offset 0.
	if i, ok := r.indexByNumber[r.origin]; ok {
		states.current = &r.listed[i]
	}
	r.checkOwners(states, extents)
	r.checkSize(states, extents)
	if states.isArchiveManaged {
		r.checkNoneWaits(extents)
	}
	name := r.facts.Log.OldestUnarchived
	if name == "" || !r.isCurrentKnown {
		return states
	}
	_, number, _ := mq.ParseExtent(name) // validated by readOldestUnarchived
	states.oldestUnarchived = r.offsetOf(number)
	switch {
	case states.oldestUnarchived > 0:
		r.AddFinding(finding.ResponseInvalid, "ARCHLOG(%s) is ahead of the current extent %s", name, mq.ExtentName(r.origin))
	case !r.isListed(number):
		r.Report(finding.New(finding.LogGap, "%s is waiting to be archived (ARCHLOG) but does not exist", name).About(name))
	}
	return states
}

// checkNoneWaits reports a status that names no waiting extent, if ARCHSZ does not confirm that,
// and the queue manager keeps an extent that it does not need and that mqhk has not archived.
func (r *logReader) checkNoneWaits(extents []extentAtOffset) {
	waiting, isKnown := OldestUnarchived(r.status.object)
	_, isReported := r.status.attribute("ARCHLOG")
	size, _ := r.status.attribute("ARCHSZ")
	isInDoubt := isAboveZero(size) || size == "" && !isReported
	if !isKnown || waiting != "" || !isInDoubt || len(extents) == 0 {
		return
	}
	oldest := extents[0]
	if mq.ExtentPrecedes(oldest.Name, r.restart.name()) && mq.ExtentPrecedes(oldest.Name, r.media.name()) && !r.hasCopy(oldest.offset) {
		r.Report(finding.New(finding.ResponseInvalid, "%s names no extent in ARCHLOG, but %s seems to wait to be archived",
			r.status.query, oldest.Name).NonBlocking())
	}
}

// stateOf returns the state of an extent. All extents of a log have the same size, so any
// other size means an incomplete file (IBM defect IT24871: a restart replaced a missing
// extent with an empty file). They also have the same owner; a file of another user is
// never touched.
func (s extentStates) stateOf(extent extentAtOffset) recovery.State {
	switch {
	case s.isCurrentKnown && extent.offset == 0:
		return recovery.Current
	case s.hasOtherOwner(extent):
		return recovery.StateUnknown
	case extent.Bytes == 0 || s.current != nil && extent.Bytes != s.current.Bytes:
		return recovery.Partial
	case s.zeroed[extent.offset]:
		return recovery.Zeroed
	case s.isArchiveManaged && extent.offset < s.oldestUnarchived || s.isNotedSaved(extent):
		return recovery.Saved
	}
	return recovery.Online
}

// isNotedSaved reports whether an operator recorded, with "mqhk note saved", that the
// extent was saved after it was last written. Extent names are reused, so without a
// modification time such a note proves nothing.
func (s extentStates) isNotedSaved(extent extentAtOffset) bool {
	at, noted := s.savedAt[extent.Number]
	return noted && !extent.Modified.IsZero() && !at.Before(extent.Modified)
}

func (s extentStates) hasOtherOwner(extent extentAtOffset) bool {
	if s.current == nil || s.current.Owner == "" || extent.Owner == "" {
		return false
	}
	return userOf(extent.Owner) != userOf(s.current.Owner)
}

// userOf returns the user in an owner of the form "user:group".
func userOf(owner string) string {
	user, _, _ := strings.Cut(owner, ":")
	return user
}

// checkOwners adds a finding for extents that belong to another user than the current
// extent does. If the listing shows no owners, it records that the check was skipped.
func (r *logReader) checkOwners(states extentStates, extents []extentAtOffset) {
	var otherOwner []Extent
	for _, extent := range extents {
		if states.hasOtherOwner(extent) {
			otherOwner = append(otherOwner, *extent.Extent)
		}
	}
	if len(otherOwner) > 0 {
		r.Report(finding.New(finding.ForeignFiles, "extents with a different owner than %s (%s) are ignored: %s",
			states.current.Name, states.current.Owner, joinNames(otherOwner)).
			About(r.facts.Log.Directory))
	}
	if states.current != nil && states.current.Owner == "" && !mq.IsWindowsPath(r.facts.Log.Directory) {
		r.notChecked("whether the extents belong to the queue manager's user (LOGDIR lists no owners)")
	}
}

// checkSize blocks deletion if no other extent has the size of the current one, because
// that size is the reference for all others. It accepts a non-empty current extent that
// is the only extent, which is normal after media images on an idle queue manager.
func (r *logReader) checkSize(states extentStates, extents []extentAtOffset) {
	if states.current == nil || !states.isCurrentKnown {
		return
	}
	others := 0
	for _, extent := range extents {
		if extent.offset == 0 {
			continue
		}
		if extent.Bytes == states.current.Bytes {
			return
		}
		others++
	}
	if others > 0 || states.current.Bytes == 0 {
		r.AddFinding(finding.LogNotIdentified, "the current extent %s has a size that no other extent has: %d bytes", states.current.Name, states.current.Bytes)
	}
}
