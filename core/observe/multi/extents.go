package multi

import (
	"context"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// ExtentFacts describes the log of one Multiplatforms queue manager: the inventory that
// core/recovery decides on, and details for reports.
type ExtentFacts struct {
	Inventory  recovery.Inventory
	Log        Log
	Extents    []Extent            // log extents (Snnnnnnn.LOG), oldest first, including preformatted ones
	Reuse      []Extent            // extents kept for reuse (Rnnnnnnn.LOG), sorted by name
	Foreign    []Extent            // files that are not part of this log, sorted by name
	PastPoints []observe.PastPoint // recovery points observed by earlier runs, oldest first
	Created    mq.Timestamp        // of the queue manager, from the QMID that it reported; zero if unknown
	Reverted   bool                // the log was reverted to an older state, and no run with --apply has recorded that yet
	Lineage    string              // the log's QMID and timelines; empty if unknown
	Forked     string              // the lineage to adopt if the content of the extents shows a revert
	FirstCopy  string              // the extent before which no copy is needed; empty if any may be

	// Damaged lists the extents of this log that have a damaged copy in a store. It maps
	// the extent name to the copy's incarnation, the string that identifies its log.
	Damaged map[string]string
}

// Extent returns the element of Extents that has the given name.
func (f *ExtentFacts) Extent(name string) (Extent, bool) {
	_, number, err := mq.ParseExtent(name)
	if err != nil || len(f.Extents) == 0 {
		return Extent{}, false
	}
	afterOldest := func(number int) int { return mq.WrapExtentNumber(number - f.Extents[0].Number) }
	i := sort.Search(len(f.Extents), func(i int) bool { return afterOldest(f.Extents[i].Number) >= afterOldest(number) })
	if i == len(f.Extents) || f.Extents[i].Name != name {
		return Extent{}, false
	}
	return f.Extents[i], true
}

// SeemsRestored reports whether the file of an extent was written after a run had seen the restart
// point beyond it. The queue manager does not write such an extent, unless its log was reverted.
func (f *ExtentFacts) SeemsRestored(name string) bool {
	extent, _ := f.Extent(name)
	for _, past := range f.PastPoints {
		if past.Kind == recovery.Restart && mq.ExtentPrecedes(name, past.Segment) {
			return extent.Modified.Sub(past.At) > fileTimeTolerance
		}
	}
	return false
}

// LogType is the type of a queue manager's log.
type LogType string

// Log types. The zero value means unknown.
const (
	Circular   LogType = "CIRCULAR"
	Linear     LogType = "LINEAR"
	Replicated LogType = "REPLICATED" // the linear log of Native HA
)

// LogManagement is the qm.ini setting that determines how the extents of a linear log are
// removed.
type LogManagement string

// Log management modes. The zero value means unknown.
const (
	Manual    LogManagement = "Manual"
	Automatic LogManagement = "Automatic"
	Archiving LogManagement = "Archive"
)

// Log holds the configuration and status of a log. Unless noted otherwise, a zero value
// means that the attribute was not reported.
type Log struct {
	Directory        string // extent directory, without a trailing slash
	Owner            string // owner of the directory
	Mode             string // mode of the directory, such as drwxrws---
	Type             LogType
	Management       LogManagement
	Host             HostState // where the queue manager runs
	NotRunningReason string    // why it is not considered running on this host; empty if it is running

	Current, Restart, Media string // extent being written (CURRLOG); oldest needed for restart (RECLOG) and media recovery (MEDIALOG)
	OldestUnarchived        string // ARCHLOG: the oldest extent waiting to be archived, if any

	Primary, Secondary int // numbers of log files, from DISPLAY QMSTATUS or qm.ini
	InUse, Utilised    int // LOGINUSE and LOGUTIL in percent; -1 if not reported
	disk.Space             // of the file system

	// Suppressed lists the IDs of log-related messages that qm.ini excludes from the
	// error log.
	Suppressed []string
}

// Extent is a file in the extent directory.
type Extent struct {
	Name        string
	Number      int // extent number; 0 for foreign files
	Bytes       int64
	Modified    time.Time // zero if unknown; not a reliable indication of log order
	Owner, Mode string    // empty if unknown
}

// Fingerprint returns the attributes that must be unchanged when the extent is deleted.
func (e Extent) Fingerprint() string {
	text := append(make([]byte, 0, 80), "bytes="...)
	text = strconv.AppendInt(text, e.Bytes, 10)
	if !e.Modified.IsZero() {
		text = append(text, " modified="...)
		text = e.Modified.UTC().AppendFormat(text, time.RFC3339Nano)
	}
	return string(text)
}

// ReadExtents observes the log of one queue manager.
//
// It reads the recovery points (the oldest extents that restart and media recovery need),
// lists the directory and reads the points again. The first reading is used; the second
// must not be older. Missing data becomes a critical finding in Inventory.Findings, which
// blocks deletion. An error is returned only if ctx is done.
//
// The inventory of a circular log or a standby has no segments. If the queue manager has
// ended, the recovery points come from earlier runs and deletion is blocked.
func ReadExtents(ctx context.Context, querier mq.Querier, target mq.Target) (ExtentFacts, error) {
	reader := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	reader.facts.Inventory = recovery.Inventory{QueueManager: target.Name, SegmentKind: recovery.Extents, Ordered: true, WeakestStrategy: recovery.FastStartup}
	reader.facts.Log.InUse = -1
	reader.facts.Log.Utilised = -1
	reader.Inventory = &reader.facts.Inventory
	reader.SetZone()
	reader.status = reader.readStatus(statusQuery, logStatusQuery)
	if reader.status.kind != statusOK {
		reader.checkRunning()
	}
	if reader.facts.Log.Host == HostElsewhere {
		reader.reportStandby()
	} else {
		reader.readLog()
	}
	reader.facts.Inventory.Observed = reader.Observed
	if err := ctx.Err(); err != nil {
		return reader.facts, fmt.Errorf("reading the log of %s: %w", target.Name, err)
	}
	return reader.facts, nil
}

func (r *logReader) readLog() {
	r.readSettings()
	r.readLogType()
	if r.facts.Log.Type == Circular {
		r.Inventory.Remover = recovery.ByManager
		r.AddFinding(finding.CircularLog, "the log is circular: all its files are in use and must not be deleted")
		r.checkCircular()
		r.ReadKnownFiles()
	} else {
		r.readLinearLog()
	}
	r.checkActiveLog()
	r.reportLogFailures()
	r.checkQuorum()
	r.reportDamage()
	r.checkFailedRecoveries()
	r.checkCheckpointFile()
}

// reportDamage reports the damaged queues, for which [recovery.Decide] keeps more log.
func (r *logReader) reportDamage() {
	if r.facts.Log.NotRunningReason != "" || observe.Omitted(r.Context).Damage {
		return
	}
	damaged, _ := observe.CheckQueues(r.Context, r.Querier, r.Target)
	r.Inventory.Findings = append(r.Inventory.Findings, damaged...)
}

func (r *logReader) readLinearLog() {
	if r.status.kind == statusOK { // otherwise it has been checked
		r.checkRunning()
	}
	r.readIncarnation()
	r.readPoints()
	r.readDirectory()
	r.checkManualManagement()
	r.recheckPoints()
	r.ReadAgentState()
	r.notes = r.ReadNotes()
	r.facts.FirstCopy = r.firstCopy()
	r.ReadManifests(extentCopyRules, r.facts.FirstCopy)
	r.resolveLineage()
	r.facts.PastPoints = r.PastPoints
	r.buildInventory()
	r.reportReuse()
	_ = r.readFileSystem() // the free space is optional
	r.reportUnchecked()
}

// logReader holds the state of one call to ReadExtents. An offset is the distance of an
// extent from the current one; see offset.go. Copies are archived extents in a store.
type logReader struct {
	observe.Observer
	facts ExtentFacts

	status      status      // the first reading of DISPLAY QMSTATUS
	settings    logSettings // from qm.ini
	isRunning   bool        // the queue manager is running on this host
	incarnation incarnation // identifies the log among others with the same extent names
	created     time.Time   // when the log was created, at the earliest; zero if unknown

	current, restart, media extentPoint // from the first reading

	loggedMarks errlog.Marks  // the recovery points in the error log, if they are used instead of DISPLAY QMSTATUS
	dspmqState  string        // the STATUS that the command dspmq showed when it was first run
	isSecondary bool          // see isDRSecondary
	instances   []mqsc.Object // the latest output of dspmq
	replica     mqsc.Object   // the line of "dspmq -o nativeha" about this instance

	errorLog *errlog.Marks // the latest reading of the error log, even if incomplete; nil if not read

	listed          []Extent          // log extents in the directory
	indexByNumber   map[int]int       // extent number to index in listed
	stored          []storedExtent    // copies that can replace an extent of this log, sorted by offset
	otherLogCopies  []int             // offsets of copies of another log with the same name
	preRevertCopies []int             // offsets of copies of another timeline
	notes           []agentstate.Note // operators' records of backups, replays and saved extents
	required        []requiredExtents // required ranges, excluding operator holds
	gaps            []extentRange     // missing extents that no recovery needs
	unchecked       []string          // checks that could not be made
	origin          int               // number of the extent at offset 0: CURRLOG or an estimate of it
	isCurrentKnown  bool              // origin comes from CURRLOG or the restart point
}

// notChecked records a check that could not be made but does not block deletion.
func (r *logReader) notChecked(format string, args ...any) {
	r.unchecked = append(r.unchecked, fmt.Sprintf(format, args...))
}

// reportUnchecked combines all skipped checks into one finding.
func (r *logReader) reportUnchecked() {
	if r.Observed.IsZero() {
		r.notChecked("the time of the responses (CLOCK)")
	}
	if len(r.unchecked) > 0 {
		r.AddFinding(finding.NotChecked, "not checked: %s", strings.Join(r.unchecked, "; "))
	}
}

// readFileSystem reads the size and free space of the log's file system from the SPACE
// query, or else from the status. If neither has them, it returns the error of the query.
func (r *logReader) readFileSystem() error {
	log := &r.facts.Log
	space, err := ReadPathSpace(r.Context, r.Querier, r.Target, log.Directory)
	if err == nil {
		log.Space = space
		return nil
	}
	if space, ok := r.status.space("LOG"); ok {
		log.Space = space
		return nil
	}
	total, used := r.status.fileSystem("LOG")
	_, errSize := strconv.Atoi(total)
	_, errUsed := strconv.Atoi(used)
	if _, reported := r.status.attribute("LOGFSUSE"); reported && (errSize != nil || errUsed != nil) {
		r.notChecked("the free space in the log's file system (SPACE, LOGFSUSE or QMFSUSE)")
	}
	return err
}

// space returns that of a file system, if the status has it; see [status.fileSystem].
func (s status) space(prefix string) (disk.Space, bool) {
	total, used := s.fileSystem(prefix)
	// At most 40 bits, so that the conversion from megabytes to bytes cannot overflow.
	megabytes, errSize := strconv.ParseInt(total, 10, 40)
	percent, errUsed := strconv.ParseInt(used, 10, 8)
	if errSize != nil || errUsed != nil || megabytes <= 0 || percent < 0 || percent > 100 {
		return disk.Space{}, false
	}
	size := megabytes << 20
	return disk.Space{Size: size, Free: size / 100 * (100 - percent)}, true
}

// fileSystem returns the attributes prefixFSSZ (megabytes) and prefixFSUSE (percent). The
// value SHARED refers to those of the queue manager's file system.
func (s status) fileSystem(prefix string) (size, used string) {
	size, _ = s.attribute(prefix + "FSSZ")
	used, _ = s.attribute(prefix + "FSUSE")
	if prefix != "QM" && (strings.EqualFold(size, "SHARED") || strings.EqualFold(used, "SHARED")) {
		return s.fileSystem("QM")
	}
	return size, used
}

// ReadPathSpace returns the size and free space of the file system that contains path.
func ReadPathSpace(ctx context.Context, querier mq.Querier, target mq.Target, path string) (disk.Space, error) {
	q := mq.Query{Language: mq.Space, QueueManager: target.Name, Text: path}
	response, err := querier.Query(ctx, q)
	if err != nil {
		return disk.Space{}, err
	}
	space, err := observe.ParseSpace(response.Body)
	if err != nil {
		return disk.Space{}, fmt.Errorf("%s: %w", q, err)
	}
	return space, nil
}
