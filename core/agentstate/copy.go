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

// EncodeCopies returns the response to a STORE query for manifests.
func EncodeCopies(copies iter.Seq[recovery.Copy]) []byte {
	columns := []string{"STORE", "QUEUE_MANAGER", "LIBRARY", "SEGMENT", "OPENED", "CLOSED", "FIRST", "LAST", "BYTES", "SHA256", "VERIFIED", "INCARNATION", "OFFLINE"}
	return encodeTable(columns, copies, func(c recovery.Copy) []string {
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
	rows := table.Rows()
	copies = slices.Grow(copies, len(rows))
	for _, row := range rows {
		if manager, ok := row.Get("QUEUE_MANAGER"); ok && manager != queueManager {
			continue
		}
		c, err := decodeCopy(queueManager, row, checkName)
		if err != nil {
			problems = append(problems, fmt.Errorf("manifest in line %d: %w", row.Line, err))
			continue
		}
		copies = append(copies, c)
	}
	return copies, problems
}

func decodeCopy(queueManager string, row mq.Row, checkName func(recovery.SegmentID) error) (recovery.Copy, error) {
	verified := row.Text("VERIFIED")
	c := recovery.Copy{
		Segment:     recovery.SegmentID{QueueManager: queueManager, Library: row.Text("LIBRARY"), Name: row.Text("SEGMENT")},
		Store:       row.Text("STORE"),
		Opened:      row.Text("OPENED"),
		Closed:      row.Text("CLOSED"),
		From:        row.Text("FIRST"),
		To:          row.Text("LAST"),
		SHA256:      row.Text("SHA256"),
		Verified:    strings.EqualFold(verified, "YES") || verified == "1",
		Incarnation: row.Text("INCARNATION"),
		Offline:     strings.EqualFold(row.Text("OFFLINE"), "YES"),
	}
	if err := checkName(c.Segment); err != nil {
		return c, err
	}
	if !row.Is("QUEUE_MANAGER", queueManager) {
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
	size, err := mq.ReadNumber(row, "BYTES")
	c.Bytes = int64(min(size, 1<<62)) // capped so that it fits in an int64
	return c, err
}
