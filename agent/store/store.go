package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/recovery"
)

// Store holds archived copies of log segments. Each copy has a [Manifest], which
// identifies the segment and records its size and digest. A Store is safe for concurrent
// use by goroutines and processes.
type Store interface {
	// Name returns the name of the store in the configuration.
	Name() string
	// Put reads content to EOF and archives it. It returns once the copy is durable and
	// verified. A segment that is already archived is not stored again.
	Put(ctx context.Context, segment recovery.Segment, meta Metadata, content io.Reader) (recovery.Copy, error)
	// Verify reads a copy and compares it with its manifest. A damaged copy is listed as
	// unverified from then on.
	Verify(ctx context.Context, c recovery.Copy) error
	// Open returns the original content of a copy. The reader returns ErrDamaged instead
	// of io.EOF if the content does not match the manifest.
	Open(ctx context.Context, c recovery.Copy) (io.ReadCloser, error)
	// List yields the copies of queueManager, or all copies if it is empty. It yields an
	// error for each unreadable manifest and continues. A copy whose content is missing
	// or known to be damaged is listed as unverified. If the key of a copy is missing,
	// List ends with an error wrapping ErrNoKey, which blocks deletion.
	// Untrusted copies are left out, and one error wrapping ErrUntrusted stands for them.
	List(ctx context.Context, queueManager string) iter.Seq2[recovery.Copy, error]
	// Pruner returns the interface for pruning the store, or false if another
	// product manages the retention of its copies. It is a method rather than a type
	// assertion so that a new kind of store cannot be skipped by accident.
	Pruner() (Pruner, bool)
}

// Pruner removes copies that no recovery needs; see [Repository.Prune].
type Pruner interface {
	// Entries is the same method as [Catalog.Entries].
	Entries(ctx context.Context, queueManager string) iter.Seq2[Entry, error]
	// Mark marks a copy for deletion, unless it is marked already.
	Mark(ctx context.Context, c recovery.Copy, now time.Time) error
	// Unmark removes the mark from a copy, if it has one.
	Unmark(ctx context.Context, c recovery.Copy) error
	// Prune removes a copy whose grace period has ended.
	Prune(ctx context.Context, c recovery.Copy, now time.Time) error
	// GracePeriod returns how long a copy must stay marked before Prune removes it.
	GracePeriod() time.Duration
	// Versioning reports whether the store keeps what Prune removes.
	Versioning(ctx context.Context) Versioning
}

// Versioning says whether a bucket keeps deleted objects as noncurrent versions.
type Versioning string

// The states of versioning.
const (
	Unversioned         Versioning = ""
	VersioningEnabled   Versioning = "enabled"
	VersioningSuspended Versioning = "suspended" // objects from before the suspension are kept
	VersioningUnknown   Versioning = "unknown"
)

// Effect says what a removal does to the space in use. It is empty if the space is freed.
func (v Versioning) Effect() string {
	switch v {
	case Unversioned:
		return ""
	case VersioningEnabled:
		return "the bucket is versioned, so no space is freed until a lifecycle rule expires the noncurrent versions"
	case VersioningSuspended:
		return "the bucket was versioned, so space may not be freed until a lifecycle rule expires the noncurrent versions"
	default:
		return "space is freed only if the bucket is not versioned, which could not be read (s3:GetBucketVersioning)"
	}
}

// Local is a store whose content is on a file system of this machine.
type Local interface {
	Store
	// CheckLog returns ErrSameFilesystem if the store would reject segments of the
	// log at logPath. An empty path means a remote log. CheckLog writes nothing.
	CheckLog(logPath string) error
	// SharesFilesystem reports whether the store is on the file system of a local log.
	SharesFilesystem(logPath string) (bool, error)
	// Path returns the absolute path of the store's directory.
	Path() string
	// Space measures the file system of that directory, or the one on which it will be created.
	Space(ctx context.Context) (disk.Disk, error)
	// EstimateSize returns the space that so many bytes of log take, if they compress as the
	// queue manager's other copies have. Without any, it returns bytes and false.
	EstimateSize(ctx context.Context, queueManager string, bytes int64) (int64, bool)
}

// Catalog is a store with manifests, such as a [Repository].
type Catalog interface {
	Store
	// Entries is like List, but also yields each manifest and the reason a copy is
	// unverified.
	Entries(ctx context.Context, queueManager string) iter.Seq2[Entry, error]
	// From returns a view of the store that lists only the copies of the named extent and of
	// those with higher numbers, and reads no other manifest. An empty name selects all.
	From(extent string) Catalog
	// CheckExists returns an error wrapping ErrMissing if the store has no directory for
	// queueManager. If queueManager is empty, the directory of any queue manager is
	// enough. The first Put creates such a directory and mqhk never removes it, so its
	// absence suggests that the store is not mounted. A bucket is never missing; for an
	// empty queueManager, it may return ErrEmpty. The only other error is that a directory hangs.
	CheckExists(ctx context.Context, queueManager string) error
	// SetVerified records when a copy passed Verify. The zero time makes it due again.
	SetVerified(ctx context.Context, c recovery.Copy, at time.Time) error
	// Pace returns that of Put for a local log.
	Pace() Pace
	// ReadLog writes the content of a segment to dst, at the rate and priority of Put. It does
	// not access the store. logPath is as in [Metadata].
	ReadLog(ctx context.Context, dst io.Writer, content io.Reader, logPath string) error
	// HasKey reports whether the store encrypts and authenticates its copies.
	HasKey() bool
	// CheckEncryption returns ErrUnencrypted or a [MixedKeysError] if the store takes no new copies or
	// documents. Those that it has can still be read, verified and pruned.
	CheckEncryption() error
	// Adopt verifies an unauthenticated copy and authenticates its manifest, unless the
	// ledger contradicts it.
	Adopt(ctx context.Context, c recovery.Copy) error
	// AcceptUnauthenticated returns a view of the store that reads the copies that Adopt
	// would accept. It authenticates none.
	AcceptUnauthenticated() Catalog
	// Documents returns the documents in the store.
	Documents() *Documents
}

// Remote is a store that is reached over the network.
type Remote interface {
	Catalog
	// Location returns the address of the store, without any credentials.
	Location() string
	// Ping checks that the store can be listed. It writes nothing.
	Ping(ctx context.Context) error
	// TestWrite writes, replaces, reads and deletes an object of its own. hasConditions is false
	// if the server would let a write replace an object that has changed meanwhile.
	TestWrite(ctx context.Context) (hasConditions bool, err error)
}

// Form is the kind of content in a copy.
type Form string

// Forms of content.
const (
	Plain    Form = "segment" // the bytes of the segment
	SaveFile Form = "savf"    // an IBM i save file that holds the segment
	Tar      Form = "tar"     // the files of a document
)

// Metadata describes a segment to be archived. Empty fields mean unknown unless noted.
type Metadata struct {
	// Opened and Closed are the times, by the target's clock, at which an IBM i journal
	// receiver was attached to and detached from its journal, in any format that
	// mq.ParseTimestamp accepts. They are empty on platforms without such times. A
	// segment with only an attach time may still be in use and is rejected.
	Opened, Closed string
	// First and Last are the first and last log entry of the segment, in the platform's
	// numbering.
	First, Last string
	// Incarnation identifies one lifetime of the log, as in recovery.Inventory. It
	// consists of the queue manager ID and the log's start time and path, and changes
	// when the log is re-created. It distinguishes extents of the same name.
	Incarnation string
	// Mode (such as "0660"), Owner and Group describe the segment's file, so that a
	// restore can reproduce them.
	Mode, Owner, Group string
	// Bytes is the exact size of the content, used to detect truncation. It must be 0 if
	// the exact size is unknown; the size that IBM i lists is not exact.
	Bytes int64
	// Form is the kind of content. Empty means the store's default.
	Form Form
	// Origin is the source of the content, for display: a save file (LIBRARY/NAME) or a
	// path.
	Origin string
	// LogPath is a local path on the log's file system, or empty if the log is remote.
	// Local logs are read at low priority.
	LogPath string
	// Reserve is the free space that the copy must leave in a directory; see [ErrFull].
	Reserve int64
	// RecoveryPoints are the recovery points at the time of the copy.
	RecoveryPoints []RecoveryPoint
	// Run is the ID of the run that makes the copy.
	Run string
	// Time is recorded as Manifest.Verified.
	Time time.Time
}

// RecoveryPoint is the place in the log at which one kind of recovery would start, as
// recorded in a manifest.
type RecoveryPoint struct {
	Kind    string `json:"kind"`              // a recovery.RangeKind, such as restart or media
	Segment string `json:"segment,omitempty"` // name of the segment, if MQ reported one
	Entry   string `json:"entry,omitempty"`   // time of the oldest log entry that the recovery needs, as MQ reported it
	Source  string `json:"source"`            // where an administrator can verify it
}

// RecoveryPoints returns the start of each required range other than holds.
func RecoveryPoints(required []recovery.RequiredRange) []RecoveryPoint {
	var points []RecoveryPoint
	for _, r := range required {
		if r.Kind != recovery.Hold {
			points = append(points, RecoveryPoint{r.Kind.String(), r.Name, r.Entry, r.Source})
		}
	}
	return points
}

// Backend holds the content of copies on behalf of a [Repository], which holds
// their manifests. It stands for another product, which also manages the retention of the
// copies.
type Backend interface {
	// Write reads src to EOF, stores the data durably, verifies it, and sets the
	// size and digest fields of m.
	Write(ctx context.Context, m *Manifest, opts WriteOptions, src io.Reader) error
	// Verify checks the stored content against m. It returns ErrDamaged on a
	// mismatch.
	Verify(ctx context.Context, m Manifest, lowPriority bool) error
	// Open returns the original content, verified as by [NewVerifyingReader].
	Open(ctx context.Context, m Manifest) (io.ReadCloser, error)
}

// WriteOptions are the options of [Backend.Write].
type WriteOptions struct {
	Size        int64 // expected size in bytes; 0 if unknown
	Reserve     int64 // see [Metadata]
	LowPriority bool  // use low CPU and I/O priority
}

// Errors that describe a store. Their text follows its name in a message.
var (
	// ErrMissing reports that the directory of a store does not exist.
	ErrMissing = errors.New("is missing")
	// ErrEmpty reports that a bucket has no copy. That may explain a missing copy, but is no fault.
	ErrEmpty = errors.New("is empty")
)

// Errors that describe a stored copy.
var (
	// ErrNotFound reports that the store has no manifest for the copy.
	ErrNotFound = errors.New("the store has no such copy")
	// ErrDamaged reports that the content is missing or does not match its manifest. The
	// copy is unusable until the segment is archived again.
	ErrDamaged = errors.New("the copy is damaged")
	// ErrBadManifest reports that a manifest is damaged, misnamed or of another version, so
	// the segment it describes is unknown.
	ErrBadManifest = errors.New("cannot use the manifest")
	// ErrNoKey reports that a copy is encrypted to keys that are not configured. The copy
	// is not damaged, so it is neither replaced nor pruned.
	ErrNoKey = errors.New("the copy cannot be decrypted")
	// ErrUntrusted is wrapped by the next two errors.
	ErrUntrusted = errors.New("the copy is not trusted")
	// ErrAltered reports a wrong HMAC, or a checksum that contradicts the ledger.
	ErrAltered = fmt.Errorf("%w, because it was altered", ErrUntrusted)
	// ErrUnauthenticated reports that neither a key nor the ledger confirms a copy in a store with a key.
	ErrUnauthenticated = fmt.Errorf("%w, because no configured key authenticates it", ErrUntrusted)
	// ErrConflict reports that the store has an intact copy of the same segment with
	// different content.
	ErrConflict = errors.New("the store has a copy of the same segment with different content")
)

// Errors for operations that a store rejects.
var (
	// ErrInvalidSegment reports invalid segment metadata or content, such as an invalid
	// name, a missing detach time or no data.
	ErrInvalidSegment = errors.New("the segment cannot be archived")
	// ErrSameFilesystem reports that one failure could destroy both the store and the
	// log.
	ErrSameFilesystem = errors.New("the store is on the same file system as the log; move it to another file system")
	// ErrInsecureMode reports that users other than the owner can access the store.
	ErrInsecureMode = errors.New("the store is accessible to other users, but segments contain message data")
	// ErrUnencrypted reports that a store has no key, and that the site has not chosen to do without one.
	ErrUnencrypted = errors.New("the copies would not be encrypted, and can contain messages and passwords")
	// ErrIrregularFile reports a symbolic link, device or other special file in the
	// store.
	ErrIrregularFile = errors.New("not a regular file or directory")
	// ErrExternal is returned by the methods of an [External] store.
	ErrExternal = errors.New("an external store contains no copies; the site saves the segments itself")
	// ErrRemoveUnsupported reports that the user's archive product, not mqhk, decides
	// when copies are removed.
	ErrRemoveUnsupported = errors.New("copies in this store are removed by the site's archive product, not by mqhk")
	// ErrNotDue reports that a copy is not marked, or that its grace period has not ended.
	ErrNotDue = errors.New("the copy has not been marked for the whole grace period")
	// ErrBusy reports a timeout waiting for the lock on a queue manager's directory, or
	// that another process changed a manifest in a [Bucket] first.
	ErrBusy = errors.New("another process is archiving segments of this queue manager")
)
