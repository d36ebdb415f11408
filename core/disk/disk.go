// Package disk describes the disks on which a target depends, and judges whether they are too full.
//
// A disk is a file system, or an auxiliary storage pool (ASP) on IBM i. A role is something that
// is kept on it. Each role is measured by itself, and [List.Merge] finds those that share a disk.
package disk

import (
	"math"
	"slices"
	"strings"
)

// Space is the capacity of a file system or auxiliary storage pool (ASP).
type Space struct {
	Size int64 `json:"bytes"`      // total size; 0 if it is unlimited or unknown
	Free int64 `json:"free_bytes"` // available to the queue manager
}

// Used returns the bytes in use.
func (s Space) Used() int64 { return s.Size - s.Free }

// Ratio returns the used part, from 0 to 1.
func (s Space) Ratio() float64 { return float64(s.Used()) / float64(max(s.Size, 1)) }

// Percent returns the used part, rounded up as df does. It ignores less than 0.05%, because a
// size that was derived from a percentage or from whole megabytes is a little off.
func (s Space) Percent() int { return int(math.Ceil(s.Ratio()*100 - 0.05)) }

// Excess returns the bytes in use above a percentage. It is negative below that.
func (s Space) Excess(percent int) int64 { return s.Size/100*int64(100-percent) - s.Free }

// Role is something that is kept on a disk.
type Role string

// The roles, in the order of a [List]. Those of [Store] and [Manifests] come before State.
const (
	Log    Role = "log"
	Data   Role = "data" // the queue files
	Errors Role = "errors"
	Trace  Role = "trace"
	State  Role = "state" // mqhk's state directory
)

// Store returns the role of a directory store.
func Store(name string) Role { return Role("store " + name) }

// Manifests returns the role of the directory of a command store, which has no content.
func Manifests(store string) Role { return Role("manifests " + store) }

// IsStore reports whether r is the role of a directory store.
func (r Role) IsStore() bool { return strings.HasPrefix(string(r), string(Store(""))) }

// StoreName returns the name of the store, if r is a result of [Store] or [Manifests].
func (r Role) StoreName() (name string, ok bool) {
	for _, prefix := range []Role{Store(""), Manifests("")} {
		if name, ok := strings.CutPrefix(string(r), string(prefix)); ok {
			return name, true
		}
	}
	return "", false
}

// The names of the disks on IBM i.
const (
	JournalASP = "ASP"
	SystemASP  = "system ASP"
)

// NotShown is the Error of a role about which a transcript or a connection says nothing.
const NotShown = "the connection does not show it"

// Disk is a measurement of a disk.
type Disk struct {
	Roles []Role `json:"roles"`
	Name  string `json:"name,omitempty"` // the directory or ASP of the first role, if known
	Space
	// FileSystem tells it from other disks with the same figures. It is empty if unknown.
	FileSystem string `json:"file_system,omitempty"`
	Replica    bool   `json:"replica,omitempty"` // it has the log of a Native HA replica, which no apply can free
	Error      string `json:"error,omitempty"`   // why it was not measured; Space is then the last known

	// GracePeriod is that of the first role, such as "14d", if it is a store.
	GracePeriod string `json:"grace_period,omitempty"`

	Inodes Inodes `json:"inodes,omitzero"`
	Access Access `json:"access,omitempty"`
	// Partial is set if the role may also have a disk that only a running queue manager shows.
	Partial bool   `json:"-"`
	Margin  Margin `json:"margin,omitzero"`
}

// Inodes is the number of files that a file system can have.
type Inodes struct {
	Total int64 `json:"total"` // 0 if it is unlimited or unknown
	Free  int64 `json:"free"`
}

// NewInodes returns the zero value for the figures with which a file system says that it has no limit.
func NewInodes(total, free uint64) Inodes {
	if total > math.MaxInt64 || free > total {
		return Inodes{}
	}
	return Inodes{Total: int64(total), Free: int64(free)} //nolint:gosec // free is at most total
}

// Access says whether a file system accepts writes. It is empty if that is unknown.
type Access string

// The values of Access.
const (
	ReadWrite Access = "read-write"
	ReadOnly  Access = "read-only"
)

// ParseAccess reads the options of a file system, such as "rw,errors=remount-ro".
func ParseAccess(options string) Access {
	list := strings.Split(options, ",")
	switch {
	case options == "":
		return ""
	case slices.Contains(list, "ro"), slices.Contains(list, "emergency_ro"): // after an error, ext4 may show this beside "rw"
		return ReadOnly
	}
	return ReadWrite
}

// New returns the result of measuring a role.
func New(role Role, name string, space Space, err error) Disk {
	d := Disk{Roles: []Role{role}, Name: name, Space: space}
	if err != nil {
		d.Error = err.Error()
	}
	return d
}

// As returns d as the measurement of a role.
func (d Disk) As(role Role) Disk {
	d.Roles = []Role{role}
	return d
}

// Has reports whether d has the role.
func (d Disk) Has(role Role) bool { return slices.Contains(d.Roles, role) }

// HasOnlyStores reports whether all roles of d are stores.
func (d Disk) HasOnlyStores() bool {
	return !slices.ContainsFunc(d.Roles, func(r Role) bool { return !r.IsStore() })
}

// HasFailed reports whether d should have been measured, but was not. The log always should.
func (d Disk) HasFailed() bool { return d.Error != "" && (d.Error != NotShown || d.Has(Log)) }

// RoleNames returns a text such as "log, data".
func (d Disk) RoleNames() string {
	var names []string
	for _, role := range d.Roles {
		names = append(names, string(role))
	}
	return strings.Join(names, ", ")
}

func (d Disk) firstRole() Role {
	if len(d.Roles) == 0 {
		return ""
	}
	return d.Roles[0]
}

// isSame also compares the figures, because directories of one file system can have their own
// quotas. They may change a little between two measurements; on ZFS, so does the size.
func (d Disk) isSame(other Disk) bool {
	isNear := func(a, b int64) bool { return max(a-b, b-a) <= d.Size/100 }
	hasSameSize := d.Size == other.Size || d.FileSystem != "" && isNear(d.Size, other.Size)
	return d.Size > 0 && d.FileSystem == other.FileSystem && hasSameSize && isNear(d.Free, other.Free)
}

// List has the disks of a target.
type List []Disk

// Of returns the disk with a role, or the zero value.
func (l List) Of(role Role) Disk {
	for _, d := range l {
		if d.Has(role) {
			return d
		}
	}
	return Disk{}
}

// LogSpace returns that of the log's disk, or nil if it has no known limit.
func (l List) LogSpace() *Space {
	if log := l.Of(Log); log.Size > 0 {
		return &log.Space
	}
	return nil
}

// AreSeparate reports whether two roles have been measured, and are on different disks.
func (l List) AreSeparate(a, b Role) bool {
	first, second := l.Of(a), l.Of(b)
	areMeasured := first.Has(a) && first.Error == "" && second.Has(b) && second.Error == ""
	return areMeasured && !first.isSame(second)
}

// Earlier returns the entry of l, an earlier list, for the role of d.
func (l List) Earlier(d Disk) Disk { return l.Of(d.firstRole()) }

// Merge returns one entry for each disk. It omits the roles without a limit.
func (l List) Merge() List {
	var merged List
	for _, d := range l {
		switch i := slices.IndexFunc(merged, d.isSame); {
		case i >= 0:
			merged[i].Roles = slices.Concat(merged[i].Roles, d.Roles)
			percent := max(merged[i].judgedPercent(), d.judgedPercent())
			merged[i].Free = min(merged[i].Free, d.Free)
			merged[i].Margin.Percent = max(percent-merged[i].Percent(), 0)
			if d.Error == "" { // one role is enough to measure a disk
				merged[i].Error = ""
			}
		case d.Size > 0 || d.HasFailed():
			merged = append(merged, d)
		}
	}
	return merged
}
