package zosdriver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The writer sends three kinds of commands: MQSC to a queue manager, statements of the
// IDCAMS utility to delete data sets, and TSO commands that ask DFSMShsm, the storage
// manager, to migrate data sets to cheaper storage.

// deleteDataSetCommand returns the IDCAMS statement that deletes an archive log.
func deleteDataSetCommand(id recovery.SegmentID, migrated bool) (sdk.Command, error) {
	text, err := idcams.Delete(id.Name, migrated)
	return sdk.Command{Language: mq.IDCAMS, QueueManager: id.QueueManager, Text: text}, err
}

// migrateDataSetCommand returns the TSO command that migrates an archive log. With WAIT,
// it ends when the migration has ended.
func migrateDataSetCommand(id recovery.SegmentID) (sdk.Command, error) {
	name, err := idcams.Quote(id.Name)
	return sdk.Command{Language: mq.TSO, QueueManager: id.QueueManager, Text: "HMIGRATE " + name + " WAIT"}, err
}

// Dial returns a dialer that reaches a queue-sharing group or a stand-alone queue
// manager through t.
func Dial(t connect.SubmitTransport) connect.Dialer { return dialer{t} }

type dialer struct{ transport connect.SubmitTransport }

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) { return d.transport.Reader(ctx) }

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	submitter, err := d.transport.OpenSubmitter(ctx)
	if err != nil {
		return nil, err
	}
	return writer{Submitter: submitter, openReader: d.Reader}, nil
}

// LocalLogPath supports [connect.Gate.LocalLogPath].
func (d dialer) LocalLogPath(string) string { return d.transport.LocalDir() }

// writer changes a queue-sharing group or a stand-alone queue manager.
type writer struct {
	connect.Submitter
	platform.Unsupported
	openReader func(context.Context) (connect.Reader, error)
}

// Clock returns the clock of a simulated target, or nil for a real one. [connect.ClockOf] calls it.
func (w writer) Clock() connect.Clock {
	clock, _ := w.Submitter.(connect.Clock)
	return clock
}

// Do sends an MQSC command. Done means that the command was accepted; an
// asynchronous command such as BACKUP CFSTRUCT can still fail.
func (w writer) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	if c.Language != mq.MQSC {
		return connect.Refuse(c, "only MQSC commands can be sent to z/OS")
	}
	return w.send(ctx, c, checkMQSCReply)
}

// Remove deletes an archive log data set.
func (w writer) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	c, err := deleteDataSetCommand(r.Segment, r.Migrated)
	if err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	return w.send(ctx, c, checkIDCAMSReply)
}

// Migrate asks DFSMShsm to migrate an archive log data set. The catalog decides the outcome,
// because DFSMShsm may send its messages to the user instead of the job.
func (w writer) Migrate(ctx context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	c, err := migrateDataSetCommand(id)
	if err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	response, state, err := w.send(ctx, c, checkHSMReply)
	if err != nil {
		return response, state, err
	}
	switch entry, err := w.catalogEntry(ctx, id); {
	case err != nil:
		return response, sdk.Unknown, fmt.Errorf("%s: reading the catalog: %w", c.Text, err)
	case !entry.Migrated():
		return response, sdk.Failed, fmt.Errorf("%s: the catalog does not show the data set as migrated; see the DFSMShsm log", c.Text)
	}
	response.Body = append(response.Body, "the catalog shows it as migrated\n"...)
	return response, sdk.Done, nil
}

func (w writer) catalogEntry(ctx context.Context, id recovery.SegmentID) (idcams.NonVSAM, error) {
	reader, err := w.openReader(ctx)
	if err != nil {
		return idcams.NonVSAM{}, err
	}
	defer reader.Close()
	response, err := reader.Query(ctx, mq.Query{Language: mq.IDCAMS, QueueManager: id.QueueManager, Text: "LISTCAT ENTRIES('" + id.Name + "') ALL"})
	if err != nil {
		return idcams.NonVSAM{}, err
	}
	listing, err := idcams.Parse(response.Body)
	if err != nil {
		return idcams.NonVSAM{}, err
	}
	if len(listing.NonVSAM) != 1 || listing.NonVSAM[0].Name != id.Name {
		return idcams.NonVSAM{}, errors.New("the data set is not listed")
	}
	return listing.NonVSAM[0], nil
}

// send submits a command. check returns nil if the reply reports success, a
// *MessageError if it reports failure, and another error if it reports neither.
func (w writer) send(ctx context.Context, c sdk.Command, check func(command string, reply []byte) error) (mq.Response, sdk.State, error) {
	response, err := w.Submit(ctx, c)
	if err == nil {
		err = check(c.Text, response.Body)
	}
	return response, connect.Outcome(err), err
}

func checkMQSCReply(command string, reply []byte) error {
	parsed, err := mqsc.ParseReplies(reply)
	if err != nil {
		return fmt.Errorf("%s: cannot parse the reply: %w", command, err)
	}
	if reason, failed := parsed.Failure(); failed {
		return &connect.MessageError{Request: command, ID: reason.ID, Text: reason.Text}
	}
	// The command was accepted if the command server replied, or if the console shows
	// CSQ9022I (normal completion). More means that part of the reply is missing.
	accepted := len(parsed.Sets) > 0 || slices.ContainsFunc(parsed.Replies, func(r mqsc.Reply) bool {
		_, ok := r.Message("CSQ9022")
		return ok
	})
	if !accepted || parsed.More {
		return fmt.Errorf("%s: the reply is incomplete", command)
	}
	return nil
}

func checkIDCAMSReply(command string, reply []byte) error {
	listing, err := idcams.Parse(reply)
	switch {
	case err != nil:
		return fmt.Errorf("%s: cannot parse the reply: %w", command, err)
	case !listing.HasCode:
		return fmt.Errorf("%s: the reply has no condition code", command)
	case listing.Code != 0:
		return &connect.MessageError{Request: command, ID: listing.Messages[0].ID, Text: listing.Messages[0].Text}
	}
	return nil
}

// hsmFailure matches the DFSMShsm message that ends a failed request.
var hsmFailure = lazyregexp.New(`\b(ARC1001I) +([^\r\n]*)`)

func checkHSMReply(command string, reply []byte) error {
	if match := hsmFailure.FindSubmatch(reply); match != nil {
		return &connect.MessageError{Request: command, ID: string(match[1]), Text: string(match[2])}
	}
	return nil
}

// Sync does nothing: a catalog update is durable when IDCAMS reports it.
func (writer) Sync(context.Context) error { return nil }

// Discard cancels the jobs that an interrupted Remove or Migrate left in the input queue,
// for any segment of the target.
func (w writer) Discard(ctx context.Context, _ recovery.SegmentID, _ connect.Store) error {
	return connect.CancelJobs(ctx, w.Submitter)
}

// Save fails with [connect.ErrNoStores].
func (writer) Save(context.Context, recovery.SegmentID, connect.Store) (connect.Content, error) {
	return connect.Content{}, connect.ErrNoStores
}

// Restore fails with [connect.ErrNoStores].
func (writer) Restore(context.Context, recovery.Copy, connect.Store, io.Reader) (mq.Response, error) {
	return mq.Response{}, connect.ErrNoStores
}

// WriteSidecar fails: mqhk keeps no file on z/OS.
func (writer) WriteSidecar(context.Context, string, []byte) error { return errors.ErrUnsupported }
