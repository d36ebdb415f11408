package agentstate

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

var copyColumns = []string{"STORE", "QUEUE_MANAGER", "LIBRARY", "SEGMENT", "OPENED", "CLOSED", "FIRST", "LAST", "BYTES", "SHA256", "VERIFIED", "INCARNATION", "OFFLINE"}

// These are the positions in copyColumns.
const (
	copyStore = iota
	copyManager
	copyLibrary
	copySegment
	copyOpened
	copyClosed
	copyFirst
	copyLast
	copyBytes
	copySHA256
	copyVerified
	copyIncarnation
	copyOffline
)

// EncodeCopies returns the response to a STORE query for manifests.
func EncodeCopies(copies iter.Seq[recovery.Copy]) []byte {
	return encodeTable(copyColumns, copies, func(c recovery.Copy) []string {
		return []string{
			c.Store, c.Segment.QueueManager, c.Segment.Library, c.Segment.Name, c.Opened, c.Closed, c.From, c.To,
			strconv.FormatInt(c.Bytes, 10), c.SHA256, yesOrNo(c.Verified), c.Incarnation, yesOrNo(c.Offline),
		}
	})
}

func yesOrNo(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}

// DecodeCopies reads the response to a STORE query for manifests, and ignores the rows of
// other queue managers. checkName returns an error if no segment can have the name.
func DecodeCopies(queueManager string, body []byte, checkName func(recovery.SegmentID) error) (copies []recovery.Copy, problems []error) {
	table, err := decodeTable(body, "STORE", "LIBRARY", "SEGMENT", "OPENED", "CLOSED", "VERIFIED")
	if err != nil {
		return nil, []error{err}
	}
	hasManagers := table.Has("QUEUE_MANAGER")
	copies = slices.Grow(copies, table.Len())
	for line, cells := range table.Cells(copyColumns...) {
		manager := cells[copyManager]
		if !hasManagers {
			cells[copyManager] = queueManager
		} else if manager != "" && manager != queueManager {
			continue
		}
		c, err := decodeCopy(cells, checkName)
		if err != nil {
			problems = append(problems, fmt.Errorf("manifest in line %d: %w", line, err))
			continue
		}
		copies = append(copies, c)
	}
	return copies, problems
}

func decodeCopy(cells []string, checkName func(recovery.SegmentID) error) (recovery.Copy, error) {
	c := recovery.Copy{
		Store:       cells[copyStore],
		Segment:     recovery.SegmentID{QueueManager: cells[copyManager], Library: cells[copyLibrary], Name: cells[copySegment]},
		Opened:      cells[copyOpened],
		Closed:      cells[copyClosed],
		From:        cells[copyFirst],
		To:          cells[copyLast],
		SHA256:      cells[copySHA256],
		Verified:    strings.EqualFold(cells[copyVerified], "YES") || cells[copyVerified] == "1",
		Incarnation: cells[copyIncarnation],
		Offline:     strings.EqualFold(cells[copyOffline], "YES"),
	}
	if err := checkName(c.Segment); err != nil {
		return c, err
	}
	if c.Segment.QueueManager == "" {
		return c, fmt.Errorf("%s has no queue manager", c.Segment)
	}
	if c.Store == "" {
		return c, fmt.Errorf("%s has no store", c.Segment)
	}
	if _, err := mq.ParseTimestamp(c.Opened); err != nil {
		return c, err
	}
	if _, err := mq.ParseTimestamp(c.Closed); err != nil {
		return c, err
	}
	size, err := mq.ParseNumber("BYTES", cells[copyBytes])
	c.Bytes = int64(min(size, 1<<62)) // capped so that it fits in an int64
	return c, err
}
