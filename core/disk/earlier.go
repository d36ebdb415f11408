package disk

import (
	"cmp"
	"slices"
)

// Margin is the part of the space that was freed, and that [Disk.Judge] does not count yet. It
// keeps a disk that moves around a threshold from raising its alarm again and again.
//
// A disk that falls from 95% to 94% or 93% is still judged as 95% full. At 92%, it is judged as
// 94% full. It is never judged fuller than it has been, so this works for any threshold.
type Margin struct {
	Percent int   `json:"percent,omitempty"`
	Bytes   int64 `json:"bytes,omitempty"`
	Inodes  int64 `json:"inodes,omitempty"`
}

const maxMarginPercent = 2

func (d Disk) judgedPercent() int      { return d.Percent() + d.Margin.Percent }
func (d Disk) judgedFree() int64       { return d.Free - d.Margin.Bytes }
func (d Disk) judgedFreeInodes() int64 { return d.Inodes.Free - d.Margin.Inodes }

// After applies [Disk.After] to each role. Neither list is merged.
func (l List) After(earlier List) List {
	l = slices.Clone(l)
	for i, d := range l {
		l[i] = d.After(earlier.Earlier(d))
	}
	return l
}

// After returns d as the measurement that follows known. It keeps what d could not see, so that no
// alarm ends without evidence, and sets the [Margin].
func (d Disk) After(known Disk) Disk {
	if known.Size == 0 {
		return d
	}
	// The figures that come from the queue manager name no file system.
	missesFullerDisk := d.Partial && d.FileSystem != "" && known.FileSystem == "" && known.Percent() > d.Percent()
	if d.Error != "" || missesFullerDisk {
		known.Error = cmp.Or(d.Error, NotShown)
		return known
	}
	if d.Size == 0 {
		return d
	}
	if d.FileSystem == "" || known.FileSystem == "" || d.FileSystem == known.FileSystem {
		d.Inodes = cmp.Or(d.Inodes, known.Inodes)
		d.Access = cmp.Or(d.Access, known.Access)
	}
	d.Margin = Margin{
		Percent: min(max(known.judgedPercent()-d.Percent(), 0), maxMarginPercent),
		Bytes:   min(max(d.Free-known.judgedFree(), 0), d.Free/5),
	}
	if known.lacksInodes() {
		d.Margin.Inodes = d.Inodes.Free / 2
	}
	return d
}

// IsJudgedLike reports whether two measurements differ too little to change a finding.
func (d Disk) IsJudgedLike(other Disk) bool {
	return d.Subject() == other.Subject() &&
		d.Error == other.Error &&
		d.Percent() == other.Percent() &&
		d.Margin.Percent == other.Margin.Percent &&
		d.HasAmpleSpace() == other.HasAmpleSpace() &&
		d.lacksInodes() == other.lacksInodes() &&
		d.Access == other.Access
}

// Capacities returns l without the details that only [Disk.Judge] needs.
func (l List) Capacities() List {
	l = slices.Clone(l)
	for i := range l {
		l[i].Inodes = Inodes{}
		l[i].Access = ""
		l[i].Margin = Margin{}
		l[i].GracePeriod = ""
	}
	return l
}
