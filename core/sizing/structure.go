// Package sizing holds MQ's limits and space arithmetic: for the log of a Multiplatforms
// queue manager, and for the coupling facility structures, Db2 message rows and shared
// message data sets (SMDS) of a queue-sharing group.
//
// Sizes are in bytes. They are estimates, because the real size of a structure depends on
// the level of the coupling facility.
package sizing

// Limits of a queue-sharing group.
const (
	MaxMembers              = 32
	MaxStructures           = 63 // application structures
	MaxQueuesPerStructure   = 512
	MaxMessagesPerStructure = 8_000_000 // as documented for WebSphere MQ V6
	MaxMessageSize          = 100 << 20
	MaxCFMessageSize        = 63 << 10 // a larger message must be offloaded
)

// Requirements of the administration structure.
const (
	AdminEntriesPerMember = 1000
	MinAdminSize          = 10 << 20
)

// adminSizes is the table in "WebSphere MQ V6 for z/OS Concepts and Planning Guide"
// (GC34-6582).
var adminSizes = []struct{ members, kb int64 }{{1, 2560}, {2, 3328}, {4, 4608}, {8, 7680}, {16, 13568}, {31, 24832}}

// AdminSize returns the storage that the administration structure needs for a number of
// members, interpolated in IBM's table. It may be less than [MinAdminSize].
func AdminSize(members int64) int64 {
	i := 1
	for i < len(adminSizes)-1 && adminSizes[i].members < members {
		i++
	}
	low, high := adminSizes[i-1], adminSizes[i]
	return (low.kb + DivideUp((members-low.members)*(high.kb-low.kb), high.members-low.members)) << 10
}

// An application structure is divided into entries and elements, initially in the ratio
// 1:6. A message takes one entry, and elements for its headers and body.
const (
	ElementSize       = 256
	ElementsPerEntry  = 6
	MessageHeaderSize = 372
	// OffloadedElements is the number of elements of a message whose body is offloaded at
	// CFLEVEL(5). See the display in IBM's topic "Optimizing storage class memory usage".
	OffloadedElements = 2
	// Level4OffloadedSize is the length at which IBM counts such a message at CFLEVEL(4).
	Level4OffloadedSize = 4 << 10
)

// Elements returns the number of elements of a message that is not offloaded.
func Elements(length int64) int64 { return DivideUp(MessageHeaderSize+length, ElementSize) }

// StructureSize returns the size of an application structure for a number of messages
// that take the given number of elements each.
func StructureSize(messages, elements int64) int64 {
	// These values fit the table of sizes in IBM's topic "Planning your coupling facility
	// and offload storage environment". They include the control storage.
	const emptySize, entryWithElementsSize = 6 << 20, 2019
	entries := max(messages, DivideUp(messages*elements, ElementsPerEntry))
	return emptySize + entries*entryWithElementsSize
}

// BackupSize returns the bytes that BACKUP CFSTRUCT logs for persistent messages. The
// backup includes offloaded bodies.
func BackupSize(messages, length int64) int64 { return messages * (MessageHeaderSize + length) }

// A body that is offloaded to Db2 is split into segments. Each has a row in
// CSQ.ADMIN_B_MESSAGES.
const (
	DB2SegmentSize = 511 << 10
	DB2RowSize     = 87 // without the segment, which is in a LOB table space
)

// DB2Segments returns the number of segments of a body.
func DB2Segments(length int64) int64 { return DivideUp(length, DB2SegmentSize) }

// DivideUp returns n/unit, rounded up.
func DivideUp(n, unit int64) int64 { return (n + unit - 1) / unit }

// RoundUp rounds n up to a multiple of unit.
func RoundUp(n, unit int64) int64 { return DivideUp(n, unit) * unit }
