// Package connect defines how the agent reaches a target.
//
// There are three layers. A transport (a subpackage) carries commands and files
// to a system: see [CLTransport], [SubmitTransport] and [HostTransport]. A
// platform driver (agent/platform) builds a [Dialer] on a transport and decides
// which commands to send. The [Gate] wraps the dialers of a run, and opens a
// [Writer] only in apply mode.
package connect

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Connecting is the name of all calls that open a connection; see package stall.
const Connecting = "connecting to the host"

// Dialer opens connections to one target.
type Dialer interface {
	Reader(context.Context) (Reader, error)
	// Writer returns an error that wraps ErrReadOnly if the connection cannot
	// change the target.
	Writer(context.Context) (Writer, error)
}

// Reader sends read-only queries to one target. Close returns an error that wraps [ErrUnreachable]
// if the connection to the whole target was lost. The errors of the queries then say nothing
// about the target.
type Reader interface {
	mq.Querier
	io.Closer
}

// Writer changes a target. Obtain it from [Gate.Writer]. It is safe for
// concurrent use; calls run one at a time.
//
// Methods that return a state report the outcome of the command: Done (the
// system confirmed it), Failed (the system rejected it, or it was not sent) or
// Unknown (a timeout or a broken connection). For Failed and Unknown the error
// gives the reason. The response holds the system's output.
type Writer interface {
	// Do sends one command that changes the target. It returns *mq.RefusedError if the
	// command is outside the target's [Scope], or if package classify does not class it
	// as an ordinary change. In particular, Do refuses commands that delete or free a
	// segment: use Remove or MarkArchived instead.
	Do(context.Context, sdk.Command) (mq.Response, sdk.State, error)
	// Remove deletes one segment. The deletion guard (the last safety check, in
	// agent/run) must have approved the deletion. The caller must call Sync before it
	// records the deletion as done. The state is Retry if the system keeps the segment
	// because another program still uses it.
	Remove(context.Context, Removal) (mq.Response, sdk.State, error)
	// Migrate asks the system's storage manager (DFSMShsm on z/OS) to move segments off
	// primary storage. The deletion guard must have approved the migrations. It returns a reply
	// for each. Only a [BatchRemover] takes several, up to [MaxJobCommands].
	Migrate(ctx context.Context, ids []recovery.SegmentID) []Reply
	// MarkArchived tells the queue manager that it may delete or reuse a segment (SET LOG
	// ARCHIVED). The copy must already be durable, and the deletion guard must have
	// approved the action.
	MarkArchived(ctx context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error)
	// Sync makes earlier calls of Remove durable. Until then a power failure can undo the
	// most recent deletions.
	Sync(context.Context) error
	// Save opens a segment for copying. Closing the content deletes any
	// temporary object that Save created (on IBM i, the save file).
	Save(ctx context.Context, id recovery.SegmentID, store Store) (Content, error)
	// Discard deletes the temporary object of an interrupted Save or Restore.
	// It succeeds if there is none. Save and Restore do this themselves if needed.
	// On z/OS, it cancels the target's queued jobs instead; see [JobCanceler].
	Discard(ctx context.Context, id recovery.SegmentID, store Store) error
	// Restore recreates a segment in its original location from a copy.
	Restore(ctx context.Context, copied recovery.Copy, store Store, content io.Reader) (mq.Response, error)
	// WriteSidecar atomically replaces the file [SidecarName] beside the log of a queue
	// manager. A query in the language [mq.Sidecar] reads it.
	WriteSidecar(ctx context.Context, queueManager string, content []byte) error

	// RemoveFiles deletes files that are not part of the log, and returns those that it
	// left. The caller must have checked that the task may delete them. It returns an error
	// if dir is no longer that directory or its path has a symbolic link, and stops within
	// about a second when the context ends.
	RemoveFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File) (FileErrors, error)
	// ReadFiles calls read with exactly File.Bytes of each file, and returns those that it
	// left out. It checks dir and the files as RemoveFiles does. If a file changes while
	// it is read, ReadFiles fails. After an error, discard all that was read.
	ReadFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (FileErrors, error)

	io.Closer
}

// Reply is the result of one of several commands. [Outcome] gives its state.
type Reply struct {
	mq.Response
	Err error
}

// FailAll returns n replies with the same error.
func FailAll(n int, err error) []Reply { return slices.Repeat([]Reply{{Err: err}}, n) }

// FileErrors says, by name, why files were skipped. An error wraps [ErrFileChanged] if the
// file is gone, has changed, is not a regular file or has other hard links.
type FileErrors map[string]error

// SidecarName is the name of mqhk's own file beside a log; see ledger.Sidecar.
const SidecarName = "mqhk.json"

// BatchRemover is implemented by a [Writer] for which one call per segment is too
// slow. Obtain it from [BatchRemoverOf].
type BatchRemover interface {
	// RemoveBatch is like [Writer.Remove] for one or more segments of one queue manager.
	// It deletes them in order, stops at the first failure, and returns the system's output,
	// which may be empty, for each confirmed delete. The state describes the remaining segments:
	//   - Done: none was attempted, and at least one delete is confirmed. A batch stops
	//     within about a second, or is one job, so that the caller can repeat its checks.
	//   - Failed: the first failed, and the others were not attempted.
	//   - Unknown: any of them may be deleted, and the command may still be running.
	RemoveBatch(context.Context, []Removal) (deleted []mq.Response, state sdk.State, err error)
}

// BackgroundFreer is implemented by a [Writer] or a [Dir] that frees the space of deleted segments
// in the background. Use [WaitUntilFreed].
type BackgroundFreer interface {
	WaitUntilFreed(context.Context) error
}

// Removal identifies a segment to delete.
type Removal struct {
	Segment recovery.SegmentID
	// Fingerprint identifies the version of the segment that was found eligible for
	// deletion, for example by size and modification time. If the system itself does not
	// protect segments that are in use, the writer compares the fingerprint again.
	Fingerprint string
	Unsaved     bool // delete the segment although it was never saved
	Migrated    bool // z/OS: the storage manager has migrated the segment
}

// Content is a segment that is open for reading.
type Content struct {
	io.ReadCloser
	Bytes       int64  // length of the content
	SaveFile    bool   // the content is an IBM i save file that holds the segment
	Origin      string // for display: a path, or LIBRARY/NAME of the save file
	LocalPath   string // a local path on the log's file system; empty if the log is remote
	Fingerprint string // comparable with [Removal.Fingerprint]; empty if unknown
}

// Store holds the settings of a store (a place for archived copies of segments) on which
// save and restore commands depend.
type Store struct {
	Kind string // directory, s3, external or command; empty if none is configured
	// Library is the IBM i library for the save files through which receivers
	// are copied. Queue managers may share it.
	Library string
	File    string // the configuration file with the store's block, for advice
}

// Clock is the time of a simulated target, which passes only when it is advanced.
type Clock interface {
	Now() time.Time
	Advance(context.Context, time.Duration) error
}

// WithUser returns a dialer that acts as the given user profile on a simulated IBM i
// system. Dialers of other systems are returned unchanged, because they always act as the
// user who signed on.
func WithUser(d Dialer, user string) Dialer {
	if d, ok := d.(interface{ WithUser(string) Dialer }); ok {
		return d.WithUser(user)
	}
	return d
}
