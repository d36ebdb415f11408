package connect

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Errors of the [Gate] and of connections.
var (
	// ErrDryRun means that a writer was requested outside apply mode.
	ErrDryRun = errors.New("this is a dry run: nothing can be changed")
	// ErrReadOnly means that a connection, such as a transcript, has no writer.
	ErrReadOnly = errors.New("the connection is read-only")
	// ErrOtherTarget means that a segment's queue manager is not part of the target.
	ErrOtherTarget = errors.New("it belongs to another target")
	// ErrNotSent means that a command did not reach the system, for example
	// because the context had ended or the writer was closed.
	ErrNotSent = errors.New("not sent")
	// ErrUnreachable means that a remote system could not be connected to, or did not respond.
	ErrUnreachable = errors.New("the system cannot be reached")
	// ErrStillRunning means that a transport stopped waiting for a command without knowing
	// that it has ended.
	ErrStillRunning = errors.New("the command may still be running on the host")
	// ErrKilled means that a signal has ended a command on this machine, and that no process of the
	// command is left. A connection through SSH or a prefix cannot know that.
	ErrKilled = errors.New("the command was killed")
	// ErrAuthentication means that the server rejected the credentials, or that its host key
	// or certificate was rejected. A run that fails for this reason is not retried.
	ErrAuthentication = errors.New("authentication failed")
)

// NotSent returns an error with the text of err that also wraps [ErrNotSent].
func NotSent(err error) error { return markedError{err, ErrNotSent} }

// Unreachable returns an error with the text of err that also wraps [ErrUnreachable].
func Unreachable(err error) error { return markedError{err, ErrUnreachable} }

// Killed returns an error with the text of err that also wraps [ErrKilled].
func Killed(err error) error { return markedError{err, ErrKilled} }

type markedError struct {
	error
	mark error
}

func (e markedError) Unwrap() []error { return []error{e.error, e.mark} }

// Errors of saving and restoring segments.
var (
	// ErrNoSaveFile means that a copy of a receiver failed before its save file was created.
	ErrNoSaveFile = errors.New("not created")
	// ErrNoLibrary means that a store for IBM i has no library for save files.
	ErrNoLibrary = errors.New(`receivers can be copied only through a save file; set "library" in the store block`)
	// ErrExternalStore means that a store is of kind "external": other backup tools fill
	// it, and mqhk does not copy to or from it.
	ErrExternalStore = errors.New("the store is external: save and restore with the site's own backup tools")
	// ErrNoStores is returned for store operations on a z/OS target.
	ErrNoStores = errors.New("stores do not take z/OS archive logs; DFSMShsm migrates and recalls them")
	// ErrExists means that the segment to restore already exists.
	ErrExists = errors.New("a segment with that name already exists")
	// ErrNotLocal means that the queue manager may be running on another host, which
	// would then be writing to the log.
	ErrNotLocal = errors.New("the queue manager is neither running nor ended on this host")
)

// Errors of a [Dir].
var (
	// ErrFileChanged means that a file does not match its [FileFingerprint], or changed
	// while it was read.
	ErrFileChanged = errors.New("the file has changed")
	// ErrNotLogDir means that a directory is not, or is no longer, a queue
	// manager's log directory.
	ErrNotLogDir = errors.New("cannot verify that the directory contains the queue manager's log")
	// ErrFileInUse means that another process has a file open. Only Windows reports it.
	ErrFileInUse = errors.New("MQ or another program has the file open, so it was left alone; the next run tries again")
)

// MessageError means that the system rejected a request with an error message.
type MessageError struct {
	ID      string // message ID, such as CPF7022
	Text    string // may be translated, so do not match on it
	Request string // the command, or the read or write, that was rejected
	// ExitCode is that of the program that reported the message, or zero.
	ExitCode int
}

func (e *MessageError) Error() string {
	if e.ID == "" {
		return e.Request + ": " + mq.Shorten(e.Text)
	}
	return fmt.Sprintf("%s: %s: %s", e.Request, e.ID, mq.Shorten(e.Text))
}

// TimeoutError means that a command did not complete in time.
type TimeoutError struct {
	Command  sdk.Command
	After    time.Duration
	JobEnded bool  // the command's job was ended, so it cannot complete later
	Err      error // the cause, such as an IBM i inquiry message that got no reply
}

func (e *TimeoutError) Error() string {
	text := fmt.Sprintf("%s timed out after %s", e.Command.Text, e.After)
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.JobEnded {
		text += "; its job was ended"
	}
	return text
}

func (e *TimeoutError) Unwrap() error { return e.Err }

// Outcome returns the state of a command, given the error from sending it. The state is
// Failed only if the command was rejected or not sent. After any other error it is
// Unknown, because the command may have been executed.
func Outcome(err error) sdk.State {
	switch {
	case err == nil:
		return sdk.Done
	case errors.As(err, new(*TimeoutError)):
		return sdk.Unknown // tested first, because a TimeoutError may wrap a MessageError
	case errors.Is(err, ErrNotSent), errors.As(err, new(*MessageError)):
		return sdk.Failed
	default:
		return sdk.Unknown
	}
}

// Refuse returns the results of [Writer.Do] for a command that must not be sent.
func Refuse(c sdk.Command, reason string) (mq.Response, sdk.State, error) {
	q := mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}
	return mq.Response{}, sdk.Failed, &mq.RefusedError{Query: q, Reason: reason}
}
