package idcams

import (
	"strconv"
	"strings"
	"time"
)

// Listing is the parsed output of LISTCAT, the IDCAMS command that lists entries of the
// z/OS catalog. Upper-case names in the comments of its types are fields of that output.
type Listing struct {
	NonVSAM  []NonVSAM
	Clusters []Cluster
	// Missing lists the requested entries that are not catalogued (IDC3012I).
	Missing []string
	// Code is the highest condition code (IDC0001I, IDC0002I), if HasCode is set. Code 4
	// means that an entry was not found. A higher code means that the catalog search
	// failed, so unlisted entries may still exist.
	Code    int
	HasCode bool
	// Messages holds all IDCAMS messages in order.
	Messages []Message
}

// Message is an IDCAMS message.
type Message struct {
	ID, Text string
	Line     int
}

// NonVSAM is the catalog entry of a non-VSAM data set, such as an archive log.
type NonVSAM struct {
	Name       string
	Catalog    string // IN-CAT
	Creation   time.Time
	Expiration Expiration
	Volumes    []Volume
	Classes    Classes
	Line       int // first line of the entry, from 1
}

// Cluster is the catalog entry of a linear VSAM data set, such as a shared message data
// set. VSAM is the z/OS access method for structured data sets. A cluster keeps its
// contents in a data component, which has its own name. Its disk space is allocated in
// contiguous areas called extents, which are unrelated to the log extents of
// Multiplatforms.
type Cluster struct {
	Name       string
	Data       string // name of the data component
	Catalog    string
	Creation   time.Time
	Expiration Expiration
	Linear     YesNo
	Classes    Classes

	// The following fields describe the data component.
	SpaceType string // CYLINDER, TRACK, ...
	Primary   Number // size of the first allocation, in units of SpaceType
	// size of each further allocation, in units of SpaceType
	Secondary Number
	Extents   Number // number of extents on all volumes
	// size in bytes of a control interval, the unit of I/O
	CISize    Number
	Allocated Number // HI-A-RBA: allocated bytes
	Used      Number // HI-U-RBA: bytes up to the highest one in use
	Volumes   []ClusterVolume

	// Extended is the EXTENDED attribute: the data set has the format that
	// ConstraintRemoval and Addressable require. Addressable is EXT-ADDR: the data set
	// may exceed 4 GB.
	Extended, Addressable YesNo
	// ConstraintRemoval reports whether "extent constraint removal" is in effect, which
	// lifts the limit of [MaxExtents]. LISTCAT does not print it, so it is inferred: Yes
	// if there are more than MaxExtents extents, No if the format is not extended, and
	// otherwise Unknown.
	ConstraintRemoval YesNo

	ShareRegions, ShareSystems int // the two share options in SHROPTNS(regions,systems); 0 if not printed
	Line                       int
}

// Classes holds the classes that the Storage Management Subsystem (SMS) assigned to a
// data set. A class is empty if it is unset or not printed.
type Classes struct{ Storage, Management, Data string }

// Managed reports whether SMS manages the data set.
func (c Classes) Managed() bool { return c.Storage != "" }

// Volume is a volume of a data set.
type Volume struct {
	Serial   string
	Device   string // DEVTYPE, eight hexadecimal digits
	Sequence Number // FSEQN: the file's number on a tape
}

// ClusterVolume is a volume of a cluster, with the space that the cluster has on it.
type ClusterVolume struct {
	Volume
	Flag    string // VOLFLAG: PRIME, CANDIDATE, OVERFLOW, ...
	Extents Number // on this volume (EXTENT-NUMBER)
	// Allocated and Used are the volume's own HI-A-RBA and HI-U-RBA.
	Allocated, Used Number
}

// Number is an optional number. The zero value is unknown.
type Number struct {
	Value int64
	Known bool
}

// YesNo is an optional boolean. The zero value is unknown.
type YesNo uint8

// Values of YesNo.
const (
	Unknown YesNo = iota
	No
	Yes
)

// String returns "YES", "NO" or "".
func (n YesNo) String() string { return [...]string{"", "NO", "YES"}[min(n, Yes)] }

// Expiration is the day from which a data set can be deleted without the PURGE option,
// which overrides the retention period. The zero value is unknown.
type Expiration struct {
	Known bool
	Never bool      // 1999.365, 1999.366 or 9999.nnn
	Day   time.Time // zero if there is no expiration date (0000.000)
}

// Error is a parse error in a listing.
type Error struct {
	Line int // from 1
	Text string
}

// Error returns "line n: text".
func (e *Error) Error() string { return "line " + strconv.Itoa(e.Line) + ": " + e.Text }

// MaxExtents is the limit on the total number of extents without extent constraint
// removal. MaxExtentsPerVolume always applies (DFSMS Using Data Sets).
const (
	MaxExtents          = 255
	MaxExtentsPerVolume = 123
)

// Device classes, found in the third byte of a device type.
const (
	tapeClass = 0x80
	diskClass = 0x20
)

// Tape reports whether the volume's device type is a tape.
func (v Volume) Tape() YesNo {
	if len(v.Device) != 8 {
		return Unknown
	}
	class, err := strconv.ParseUint(v.Device[4:6], 16, 8)
	switch {
	case err != nil:
		return Unknown
	case class == tapeClass:
		return Yes
	case class == diskClass:
		return No
	}
	return Unknown
}

// migratedVolumes are the placeholder volume serials of data sets that DFSMShsm or a
// similar product has migrated, that is, moved to cheaper storage.
var migratedVolumes = map[string]bool{"MIGRAT": true, "ARCIVE": true} //nolint:misspell // ARCIVE is the real volume serial

// Migrated reports whether the data set is migrated and must be recalled before it can be
// read.
func (n NonVSAM) Migrated() bool {
	for _, volume := range n.Volumes {
		if migratedVolumes[volume.Serial] {
			return true
		}
	}
	return false
}

// candidateVolume stands for a volume that SMS will choose if the data set grows. It holds no data.
const candidateVolume = "*"

// OnTape reports whether any volume is a tape. It returns Unknown if the data set has no
// volumes, or if no volume is known to be a tape but some device type is unknown. Candidate volumes
// do not count.
func (n NonVSAM) OnTape() YesNo {
	var hasDisk, hasUnknown bool
	for _, volume := range n.Volumes {
		switch tape := volume.Tape(); {
		case tape == Yes:
			return Yes
		case volume.Serial == candidateVolume:
		case tape == No:
			hasDisk = true
		default:
			hasUnknown = true
		}
	}
	if hasUnknown || !hasDisk {
		return Unknown
	}
	return No
}

func (c Cluster) inferConstraintRemoval() YesNo {
	switch {
	case c.Extents.Known && c.Extents.Value > MaxExtents:
		return Yes
	case c.Extended == No:
		return No
	}
	return Unknown
}

func parseNumber(text string) Number {
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil || strings.HasPrefix(text, "+") {
		return Number{}
	}
	return Number{value, true}
}
