// Package space decides which housekeeping steps fit on the disk of a log, and in which order.
//
// The disk is a file system on Multiplatforms, and an auxiliary storage pool (ASP) on IBM i.
// Package recovery decides what may be removed from it. Two of the three steps that free
// space write first: a receiver is archived through a save file, and media images copy every
// queue into the log before the older log becomes unnecessary.
//
// Everything here is a pure function. All sizes are in bytes.
package space

import (
	"fmt"

	"github.com/mqhk/mqhk/internal/humanize"
)

// Disk describes the disk of a log.
type Disk struct {
	Size int64 `json:"size,omitzero"` // 0 if there is no limit, or it is unknown
	Free int64 `json:"free,omitzero"`
	// Growth is what applications are expected to add until the next run.
	Growth int64 `json:"growth,omitzero"`
	// WindowGrowth is what they add until a recovery window releases any log.
	WindowGrowth int64 `json:"window_growth,omitzero"`
	// HoldGrowth is what they add until the holds and notes that keep the log have ended.
	HoldGrowth int64 `json:"hold_growth,omitzero"`
	// WarningPercent is the usage from which the site wants a warning.
	WarningPercent int64 `json:"warning_percent,omitzero"`

	Staging     Staging `json:"staging,omitzero"`
	StagingFree int64   `json:"staging_free,omitzero"` // the free space for [SaveFileElsewhere]
}

// Staging says what archiving a segment writes on the target.
type Staging string

// The values of Staging. With the zero value, archiving needs no space.
const (
	SaveFileOnDisk    Staging = "save-file"           // one save file at a time, on the disk of the log
	SaveFileElsewhere Staging = "save-file-elsewhere" // one save file at a time, in another ASP
	StoreOnDisk       Staging = "store"               // copies that stay on the disk of the log
)

// Alternatives says what would work if there is no room to archive.
func (s Staging) Alternatives() string {
	if s == StoreOnDisk {
		return "move the store to another file system"
	}
	return "free that much, save the receivers to tape, or archive through another ASP (docs/disk-full.md#archive-through-another-asp)"
}

// Removal is a segment that the retention rules allow to be deleted.
type Removal struct {
	Bytes     int64
	NeedsCopy bool // it must be archived first
}

// Images describes what recording media images of all objects would do.
type Images struct {
	Estimate
	// Removals are those that are allowed after the images, including the ones allowed now.
	Removals []Removal
	// KeptBy names what keeps the old log even after the images, if anything does.
	KeptBy string
	// NewLog is the log that applications have written since the last images, or failed attempt.
	NewLog int64

	IsDue     bool // the task's settings ask for images
	IsOverdue bool // the media recovery point is about to be reported as too old
	HasFailed bool // the last attempt
	// EndNeedForDamaged is set if a media recovery reads a damaged segment now, and would not after them.
	EndNeedForDamaged bool
	// HasRolledBack is set if MQ rolled back a unit of work during the last images, and the active
	// log has not been enlarged since.
	HasRolledBack bool
	// RollbackRisk is the result of [LogWrite.RollbackRisk] for a unit of work that is known to last.
	RollbackRisk string

	// IsDelayed is set if later runs free the old log by themselves, as with a recovery window.
	IsDelayed bool
	// FreesSoon is set if the run of the next day at the latest does that.
	FreesSoon bool
	// IsPinned is set if a long-running unit of work is at least as old as the last images.
	IsPinned bool
	// IsNoted is set if the old log is kept for a noted backup, and HasNewNote if no images
	// were recorded since the latest such note.
	IsNoted    bool
	HasNewNote bool
	// IsHeld is set if a hold, a replay or an unreadable store keeps the log that they would free.
	IsHeld bool
	// AwaitsRelease is set if the old log is kept until some event, such as the end of a hold or note.
	// Releasable is the log that can then be deleted without new images.
	AwaitsRelease bool
	Releasable    int64

	// ActiveLog is nil on IBM i, where a unit of work can span any number of receivers.
	ActiveLog *ActiveLog
}

// ActiveLog describes the primary and secondary extents. When they are full, and the queue
// manager cannot roll back the oldest unit of work, no application can work.
type ActiveLog struct {
	Size int64
	// Unit describes the oldest long-running unit of work that may be in doubt, if there is one.
	// Held is the size of the complete extents that it keeps active.
	Unit string
	Held int64
}

// Input is the input of [Decide].
type Input struct {
	Disk     Disk
	Removals []Removal // oldest first, which is the only order in which they can be deleted
	Images   *Images   // nil if there are none to consider
}

// Verdict says whether a step is taken.
type Verdict string

// The values of Verdict. The zero value means that the step has nothing to do.
const (
	Now     Verdict = "now"
	Later   Verdict = "later"   // it needs the space that earlier steps free; measure and decide again after them
	NoRoom  Verdict = "no-room" // left out, because the disk lacks room
	NoLog   Verdict = "no-log"  // left out, because the active log lacks room
	Waits   Verdict = "waits"   // left out until a unit of work has ended
	Useless Verdict = "useless" // left out, because it would gain too little
)

// Step is the decision about one step.
type Step struct {
	Verdict  Verdict `json:"verdict,omitzero"`
	Reason   string  `json:"reason,omitzero"`   // set unless the verdict is Now
	Segments int     `json:"segments,omitzero"` // that it deletes, or makes eligible
	Writes   int64   `json:"writes,omitzero"`   // the most that it needs at one time
	Frees    int64   `json:"frees,omitzero"`    // without subtracting Writes
}

// IsTaken reports whether the step is taken, now or after the earlier ones.
func (s Step) IsTaken() bool { return s.Verdict == Now || s.Verdict == Later }

// Decision lists the steps in the order in which they are taken.
type Decision struct {
	Delete      Step `json:"delete,omitzero"`       // the oldest removals, which need no copy
	Archive     Step `json:"archive,omitzero"`      // the following ones, as far as they fit now
	ArchiveRest Step `json:"archive_rest,omitzero"` // the other removals; never Now
	Images      Step `json:"images,omitzero"`
}

// NetGain returns the space that the deletes and the images free, less what the images write.
func (d Decision) NetGain() int64 {
	gain := d.Delete.Frees + d.Archive.Frees
	if d.Images.IsTaken() {
		gain += d.Images.Frees - d.Images.Writes
	}
	return gain
}

const (
	// reservePercent of the disk is kept from images that do not make room at once. IBM i warns
	// (CPF0907) and slows down at 90%.
	reservePercent = 10
	// minNewLogFactor makes images rare while they free nothing: applications must first write
	// this many times their size.
	minNewLogFactor = 2
	// cheapNewLogFactor is the same for additional images under one note.
	cheapNewLogFactor = 10
	// urgentReservePercent replaces all other reserves for images that cannot wait.
	urgentReservePercent = 5
)

// Decide chooses the steps. A step is taken now only if it fits in the space that was
// measured, so nothing relies on a delete that may fail.
func Decide(in Input) Decision {
	var d Decision
	disk := in.Disk
	rest := in.Removals
	for len(rest) > 0 && !rest[0].NeedsCopy {
		d.Delete.add(disk, rest[0])
		rest = rest[1:]
	}
	for len(rest) > 0 && disk.canStage(disk.staged(d.Archive.Writes, rest[0])) {
		d.Archive.add(disk, rest[0])
		rest = rest[1:]
	}

	after := disk
	after.Free += d.Delete.Frees + d.Archive.Frees
	if len(rest) > 0 {
		d.ArchiveRest = decideRest(after, rest)
	}
	possible := after.removeInTurn(rest)
	after.Free += possible.Frees
	if in.Images == nil {
		return d
	}

	removed := d.Delete.Segments + d.Archive.Segments + possible.Segments
	d.Images = decideImages(after, *in.Images, removed)
	if d.Images.Verdict == Now && (d.ArchiveRest.Verdict == Later || !disk.FitsBesideReserve(d.Images.Writes) && removed > 0) {
		d.Images.Verdict = Later
		d.Images.Reason = fmt.Sprintf("the deletes first free %s, and the space is then measured again", humanize.Bytes(after.Free-disk.Free))
	}
	return d
}

// decideRest decides about the removals that cannot be archived in the space as measured. disk
// is as it will be after the earlier steps.
func decideRest(disk Disk, rest []Removal) Step {
	step := Step{Verdict: Later, Segments: len(rest), Writes: disk.staged(0, rest[0])}
	for _, r := range rest {
		step.Frees += disk.freedBy(r)
	}
	if disk.canStage(step.Writes) {
		step.Reason = "there is room to archive it only after older log is deleted"
		return step
	}
	step.Verdict = NoRoom
	needs := humanize.BytesUp(step.Writes)
	switch disk.Staging {
	case SaveFileElsewhere:
		step.Reason = fmt.Sprintf("a save file needs %s, which is more than half of the %s free in the ASP of the store's library",
			needs, humanize.Bytes(disk.StagingFree))
	case StoreOnDisk:
		step.Reason = fmt.Sprintf("a copy needs %s, but the store shares the log's file system, which has only %s free", needs, humanize.Bytes(disk.Free))
		if step.Writes <= disk.Free {
			step.Reason += ", and applications need that space until the next run"
		}
	default:
		step.Reason = fmt.Sprintf("a save file needs %s, but the ASP has %s free", needs, humanize.Bytes(disk.Free))
	}
	return step
}

// decideImages decides about the images. disk is as it will be once the given number of
// removals is done.
func decideImages(disk Disk, images Images, removed int) Step {
	during := disk
	during.Free -= images.Bytes
	step := during.removeInTurn(images.Removals[min(removed, len(images.Removals)):])
	step.Verdict = Now
	step.Writes = images.Bytes
	leaveOut := func(verdict Verdict, format string, args ...any) Step {
		step.Verdict = verdict
		step.Reason = fmt.Sprintf(format, args...)
		return step
	}

	isTight := disk.IsTight(images.Bytes)
	makesRoom := images.MakeRoom(step.Frees) && !images.IsHeld
	writes := humanize.BytesUp(images.Bytes)
	free := humanize.Bytes(disk.Free)
	logObjection := images.activeLogObjection(disk)
	gain := images.DescribeGain(step.Frees)
	isUrgent := images.cannotWait(disk)
	switch {
	case !isUrgent && !images.IsDue && (!isTight || !makesRoom):
		return leaveOut(Useless, "they are not due, and %s", gain)
	case !isUrgent && !makesRoom && !images.areWorthwhile(isTight):
		return leaveOut(Useless, "%s", gain)
	case logObjection != "":
		return leaveOut(NoLog, "%s", logObjection)
	case disk.Size > 0 && images.Bytes > disk.Free:
		return leaveOut(NoRoom, "they would write up to %s, but only %s is free", writes, free)
	case !makesRoom && images.AwaitsRelease && disk.lastsOnlyWithout(images.Bytes-step.Frees):
		return leaveOut(NoRoom, "%s; until that ends, applications need %s of the %s free", gain, humanize.BytesUp(disk.HoldGrowth), free)
	}

	// Images that make room may use the reserve: without them the log only grows, so they would
	// never fit better.
	reserve := disk.reserve()
	switch {
	case isUrgent:
		reserve = min(disk.percent(urgentReservePercent), disk.Free/2)
	case images.KeptBy == "": // they take the space only until the next deletes
		reserve = disk.StandingReserve()
	case images.FreesSoon: // applications must last until the room comes
		reserve = disk.reserveForGrowth()
	}
	if disk.Size > 0 && !makesRoom && images.Bytes > disk.Free-reserve {
		return leaveOut(NoRoom, "%s; of the %s free, %s is reserved for applications", gain, free, humanize.BytesUp(reserve))
	}
	if images.RollbackRisk != "" {
		return leaveOut(Waits, "%s", images.RollbackRisk)
	}
	return step
}

// cannotWait reports whether the images may no longer fit when the old log is released, so that
// nothing could free the disk. Once they are recorded, the release itself makes room for the next.
func (i Images) cannotWait(disk Disk) bool {
	if !i.AwaitsRelease || i.Releasable >= i.Bytes || i.NewLog < i.Bytes/4 {
		return false
	}
	if i.Bytes > disk.Free && i.Bytes <= disk.Free+i.Releasable { // only the release lets them fit
		return false
	}
	// Their estimate can grow as fast as the log, whose growth may not be measured yet.
	return disk.IsTight(i.Bytes + max(i.Bytes, disk.Growth))
}

// MakeRoom reports whether images that free this much leave more space than they found.
func (i Images) MakeRoom(frees int64) bool {
	if i.IsMeasured || i.KeptBy != "" {
		return frees > i.Bytes
	}
	// The estimate may be as large as the whole log that they replace. Only a measurement corrects it.
	return frees > i.Bytes/2
}

// DescribeGain says what images write and free, and why they free no more.
func (i Images) DescribeGain(frees int64) string {
	text := fmt.Sprintf("they would write up to %s and free %s", humanize.BytesUp(i.Bytes), humanize.Bytes(frees))
	if i.KeptBy != "" {
		text += ", because of " + i.KeptBy
	}
	return text
}

// areWorthwhile reports whether images that make no room at once should be recorded all the
// same. They shorten a media recovery, and free log once it is no longer kept.
func (i Images) areWorthwhile(isTight bool) bool {
	switch {
	case i.EndNeedForDamaged:
		return true
	case i.IsPinned, i.IsHeld:
		return false
	case i.IsOverdue:
		return true
	case i.IsNoted:
		// The next note starts at the media recovery point, so that must move between two notes.
		// The later it moves, the less that note keeps, which is worth a little more log.
		areCheap := i.NewLog/cheapNewLogFactor >= i.Bytes
		return i.HasNewNote && i.hasEnoughNewLog() || isTight && areCheap
	}
	return !isTight || i.hasEnoughNewLog()
}

// RoomWhenDue returns the free space from which [Decide] takes images that are due, although they make
// no room. It errs on the low side. It returns false if they are not taken with any free space.
func (i Images) RoomWhenDue(disk Disk) (int64, bool) {
	switch {
	case !i.IsDue || !i.areWorthwhile(false) || i.RollbackRisk != "":
		return 0, false
	case i.areWorthwhile(true):
		return i.Bytes, true
	}
	return max(i.Bytes, disk.percent(100-disk.WarningPercent)) + disk.Growth, true
}

func (i Images) hasEnoughNewLog() bool { return i.NewLog/minNewLogFactor >= i.Bytes }

// activeLogObjection says why the active log lacks room for the images, or returns "". IBM does not
// say that an image must fit in the active log, so only a failure is evidence for that, and makes
// further attempts rare. So does a rollback, unless the disk is about to lose its room for them.
func (i Images) activeLogObjection(disk Disk) string {
	log := i.ActiveLog
	if log == nil {
		return ""
	}
	room := max(log.Size-log.Held, 0)
	switch {
	case log.Unit != "" && i.Content >= room:
		return fmt.Sprintf("the %s leaves only %s of the active log, so the images could fill it", log.Unit, humanize.Bytes(room))
	case i.HasRolledBack && !i.hasEnoughNewLog() && disk.FitsBesideReserve(i.Bytes):
		return fmt.Sprintf("MQ rolled back a unit of work during the last images; mqhk tries again when applications have logged %s",
			humanize.BytesUp(minNewLogFactor*i.Bytes))
	case i.HasFailed && i.LargestQueue >= log.Size && !i.hasEnoughNewLog():
		return fmt.Sprintf("the last attempt failed; one queue has up to %s, and the primary and secondary files have room for %s",
			humanize.BytesUp(i.LargestQueue), humanize.Bytes(log.Size))
	}
	return ""
}

// IsTight reports whether, by the next run that can free log, the disk will be fuller than the site
// accepts, or images of the given size will need the reserve.
func (d Disk) IsTight(images int64) bool {
	if d.Size == 0 {
		return false
	}
	free := d.Free - max(d.Growth, d.WindowGrowth)
	wanted := d.percent(100 - d.WarningPercent)
	return free < wanted || free-images < min(wanted, d.percent(reservePercent))
}

// lastsOnlyWithout reports whether writing so many bytes is what fills the disk before the holds and
// notes end. If it fills in any case, images must be recorded while they fit: nothing else can free it.
func (d Disk) lastsOnlyWithout(bytes int64) bool {
	return d.Size > 0 && d.HoldGrowth > 0 && d.HoldGrowth <= d.Free && d.HoldGrowth+bytes > d.Free
}

func (d Disk) percent(p int64) int64 { return d.Size/100*p + d.Size%100*p/100 }

// reserve is the space that applications keep. It is never all of the free space, because
// without any images a log can only grow.
func (d Disk) reserve() int64 { return max(d.StandingReserve(), d.reserveForGrowth()) }

// StandingReserve is the space that applications keep even if they are idle.
func (d Disk) StandingReserve() int64 { return min(d.percent(reservePercent), d.Free/2) }

func (d Disk) reserveForGrowth() int64 { return min(d.Growth, d.Free-d.Free/10) }

// FitsBesideReserve reports whether so many bytes leave applications their room until the next run.
func (d Disk) FitsBesideReserve(bytes int64) bool {
	return d.Size == 0 || bytes <= d.Free-d.reserve()
}

// staged returns the space that archiving needs for r and for earlier removals that need the
// given space. A step deletes only after it has archived everything.
func (d Disk) staged(earlier int64, r Removal) int64 {
	switch {
	case !r.NeedsCopy || d.Staging == "":
		return earlier
	case d.Staging == StoreOnDisk:
		return earlier + r.Bytes
	}
	return max(earlier, r.Bytes+r.Bytes/16) // a save file has 528 bytes for each 512, and headers
}

func (d Disk) canStage(bytes int64) bool {
	switch {
	case bytes == 0:
		return true
	case d.Staging == SaveFileElsewhere:
		return bytes <= d.StagingFree/2 // that ASP gains nothing from it
	case d.Staging == StoreOnDisk:
		return d.FitsBesideReserve(bytes)
	}
	return d.Size == 0 || bytes <= d.Free
}

func (d Disk) freedBy(r Removal) int64 {
	if r.NeedsCopy && d.Staging == StoreOnDisk {
		return 0
	}
	return r.Bytes
}

// removeInTurn returns the removals that succeed if each can use what the earlier ones free.
func (d Disk) removeInTurn(removals []Removal) Step {
	var step Step
	for _, r := range removals {
		if !d.canStage(d.staged(0, r)) {
			break
		}
		step.add(d, r)
		d.Free += d.freedBy(r)
	}
	return step
}

func (s *Step) add(d Disk, r Removal) {
	s.Verdict = Now
	s.Segments++
	s.Writes = d.staged(s.Writes, r)
	s.Frees += d.freedBy(r)
}
