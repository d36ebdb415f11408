package errlog

import (
	"errors"
	"fmt"
	"io"
)

// maxListed limits how many damaged parts and rejected messages are listed individually.
// All are counted.
const maxListed = 100

// File is one error log of a queue manager. Name determines its age: within a directory
// and format, AMQERR01 is the newest and AMQERR03 the oldest.
type File struct {
	Name string
	Log  io.Reader
	// Shared is set for a log that several queue managers write to, such as those in
	// /var/mqm/errors. Its records are ignored unless they name the queue manager.
	Shared bool
}

// FileRecord is a record and the name of its file.
type FileRecord struct {
	File string
	Record
}

// String returns the message ID and the location of the record.
func (r FileRecord) String() string { return fmt.Sprintf("%s in %s, line %d", r.ID, r.File, r.Line) }

// Mark is a recovery point, taken from the newest message that reports it.
type Mark struct {
	Extent string
	Source FileRecord
	// Alternatives are messages that name other extents and could also be the newest
	// message, because a clock was set back or two files cannot be ordered. A caller must
	// keep the log extents from the oldest of Extent and these alternatives onwards.
	Alternatives []Alternative
	// Damaged is set if the log is damaged after the message, so a newer message may have
	// been lost.
	Damaged bool
	// NewerRejected is set if a message of the same kind that may be newer was rejected,
	// for example because it names no extent or two.
	NewerRejected bool
	// LaterLifecycleEvent is a message that reports the creation, start or end of the
	// queue manager and may be newer than the mark. If it is set, the mark may come from
	// an earlier run of the queue manager. Such a message is ruled out only if it
	// precedes the mark both by its position and by its time, because a clock may have been
	// set back.
	LaterLifecycleEvent *FileRecord
}

// Alternative is another message that could be the newest for a [Mark].
type Alternative struct {
	Extent string
	Source FileRecord
}

// Rejected is a recovery point message that cannot be used.
type Rejected struct {
	Source FileRecord
	Err    error
}

// FileDamage is an unreadable part of a log and the name of its file.
type FileDamage struct {
	File string
	*Damage
}

// Notice is a message of interest to the administrator, with its newest occurrence and
// count.
type Notice struct {
	Meaning Meaning
	Newest  FileRecord
	Count   int
}

// Statistics holds the extent counts from the newest AMQ7490.
type Statistics struct {
	Created, Reused, Deleted int64
	Source                   FileRecord
}

// FileSystem is the usage of a file system, from the newest AMQ5782 for its path.
type FileSystem struct {
	Path    string
	Percent float64
	Source  FileRecord
}

// Marks summarizes the error logs of a queue manager. The caller decides whether the data
// is too old to use.
type Marks struct {
	Restart *Mark // AMQ7467; nil if not found
	Media   *Mark // AMQ7468; nil if not found

	Newest  *FileRecord // the newest record of any kind
	Created *FileRecord // AMQ8001; earlier marks belong to a previous queue manager of the same name
	Started *FileRecord // AMQ8003
	Ended   *FileRecord // AMQ8004

	Statistics  *Statistics
	FileSystems []FileSystem
	Notices     []Notice

	Records        int        // number of records that belong to this queue manager or name no queue manager
	SkippedRecords int        // number of records skipped because they belong, or may belong, to other queue managers
	Rejected       []Rejected // at most 100
	// RejectedCount is the number of rejected messages, including those not listed.
	RejectedCount int
	Damage        []FileDamage // at most 100
	// DamageCount is the number of damaged parts, including those not listed.
	DamageCount  int
	Complete     bool     // the logs go back to the very first record; nothing was rotated away
	MissingFiles []string // gaps in the files passed: AMQERR02, if AMQERR03 was passed without it
	Unfinished   bool     // the newest file of a log ends inside a record
}

// Missing returns the IDs of the recovery point messages that no log contains. A missing
// mark must not be treated as zero or as equal to the other mark.
func (m Marks) Missing() []string {
	var ids []string
	if m.Restart == nil {
		ids = append(ids, "AMQ7467")
	}
	if m.Media == nil {
		ids = append(ids, "AMQ7468")
	}
	return ids
}

// Watermarks returns the newest recovery points in a queue manager's error logs, which
// may be passed in any order. Newest means by time and then by position, never the
// highest extent number. A record may appear in two files if the log rotated while it was
// read or is written as both text and JSON.
//
// Damage is not an error. An error means that a log could not be read to its end, and the
// result must not be relied on.
func Watermarks(queueManager string, files ...File) (Marks, error) {
	if queueManager == "" {
		return Marks{}, errors.New("reading error logs: queue manager name is empty")
	}
	c := newCollector(queueManager)
	var errs []error
	for _, file := range files {
		if err := c.readFile(file); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file.Name, err))
		}
	}
	return c.buildMarks(), errors.Join(errs...)
}
