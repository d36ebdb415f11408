package connect

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Why a receiver can't be saved to a store or restored from one, to be told by
// errors.Is.
var (
	// ErrNoLibrary says that a store of an IBM i system names no library.
	ErrNoLibrary = errors.New("a receiver is an object, which can only be read and written through a save file: the store has to name a library for it")
	// ErrSiteSaves says that a store is the site's own affair (kind external).
	ErrSiteSaves = errors.New("the site saves to an external store, and restores from it")
)

// Store is what a statement has to know of the store that a segment is saved
// to.
type Store struct {
	Kind string // directory, savf, external or command; empty: none is configured
	Disk bool   // it may lie on the file system of the log
	// Library, on IBM i, is where the save files are made through which
	// segments get into the store and out of it. Queue managers may share it.
	Library string
}

// DeleteReceiver makes all checks of the system, but for a receiver that the
// policy lets go unsaved: its inquiry CPA7025 is answered before it is asked,
// or the job would wait for a reply (case 6).
func DeleteReceiver(id recovery.SegmentID, unsaved bool) (plugins.Command, error) {
	var options []cl.DeleteOption
	if unsaved {
		options = append(options, cl.IgnoreInquiry)
	}
	command, err := cl.DeleteReceiver(id.Library, id.Name, options...)
	return statement(id, command), err
}

func statement(id recovery.SegmentID, command cl.Command) plugins.Command {
	return plugins.Command{Language: mq.CL, QueueManager: id.QueueManager, Text: command.String()}
}

// MarkArchivedStatement gives what tells a queue manager that a copy of an
// extent is kept. It is for an S file: R names are refused by the queue manager
// too.
func MarkArchivedStatement(id recovery.SegmentID) (plugins.Command, error) {
	kind, _, err := mq.ParseExtent(id.Name)
	if err == nil && kind != mq.LogExtent {
		err = fmt.Errorf("%s is kept by the queue manager for reuse", id.Name)
	}
	if err != nil {
		return plugins.Command{}, fmt.Errorf("there is nothing to report of it: %w", err)
	}
	command := mqsc.Command{Verb: "SET", Params: []mqsc.Param{{Keyword: "LOG"}, {Keyword: "ARCHIVED", Values: []string{strings.ToUpper(id.Name)}}}}
	return plugins.Command{Language: mq.MQSC, QueueManager: id.QueueManager, Text: command.String()}, nil
}
