package zosdriver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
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

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := d.transport.Reader(ctx)
	if err != nil {
		return nil, err
	}
	connect.SetPredictor(reader, zos.FollowingJobs)
	return reader, nil
}

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	submitter, err := d.transport.OpenSubmitter(ctx)
	if err != nil {
		return nil, err
	}
	w := writer{Submitter: submitter, openReader: d.Reader}
	if connect.JobSubmitterOf(submitter) != nil {
		return jobWriter{w}, nil
	}
	return w, nil
}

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

// jobWriter is a writer whose connection can delete several data sets in one job.
type jobWriter struct{ writer }

// RemoveBatch implements [connect.BatchRemover], for up to [connect.MaxJobCommands] data sets.
func (w jobWriter) RemoveBatch(ctx context.Context, removals []connect.Removal) ([]mq.Response, sdk.State, error) {
	var commands []sdk.Command
	for _, r := range removals {
		c, err := deleteDataSetCommand(r.Segment, r.Migrated)
		if err != nil {
			return nil, sdk.Failed, err
		}
		commands = append(commands, c)
	}
	replies, jobErr := w.submitAll(ctx, commands)
	for i, c := range commands {
		err := checkIDCAMSReply(c.Text, replies[i].Body)
		if err == nil {
			continue
		}
		// Only a complete report shows that IDCAMS has stopped here.
		state := sdk.Unknown
		hasContinued := slices.ContainsFunc(replies[i+1:], func(r mq.Response) bool { return len(r.Body) > 0 })
		hasStopped := connect.Outcome(err) == sdk.Failed && !hasContinued
		if connect.Outcome(jobErr) == sdk.Failed && (hasStopped || errors.Is(jobErr, connect.ErrNotSent)) {
			state = sdk.Failed
		}
		if jobErr != nil { // it names the job, and also has the messages of RACF
			err = jobErr
		}
		return replies[:i], state, err
	}
	return replies, sdk.Done, nil
}

// submitAll is [connect.JobSubmitter.SubmitJob]. For one command, any connection will do.
func (w writer) submitAll(ctx context.Context, commands []sdk.Command) ([]mq.Response, error) {
	if len(commands) > 1 {
		return connect.JobSubmitterOf(w.Submitter).SubmitJob(ctx, commands)
	}
	reply, err := w.Submit(ctx, commands[0])
	return []mq.Response{reply}, err
}

// Migrate asks DFSMShsm to migrate archive log data sets. The catalog decides the outcomes,
// because DFSMShsm may send its messages to the user instead of the job.
func (w writer) Migrate(ctx context.Context, ids []recovery.SegmentID) []connect.Reply {
	var commands []sdk.Command
	for _, id := range ids {
		c, err := migrateDataSetCommand(id)
		if err != nil {
			return connect.FailAll(len(ids), connect.NotSent(err))
		}
		commands = append(commands, c)
	}
	responses, jobErr := w.submitAll(ctx, commands)
	if errors.Is(jobErr, connect.ErrNotSent) || errors.As(jobErr, new(*connect.TimeoutError)) { // another job would fare no better
		return connect.FailAll(len(ids), jobErr)
	}
	listing, listErr := w.listCatalog(ctx, ids)
	replies := make([]connect.Reply, len(ids))
	for i, c := range commands {
		reply := connect.Reply{Response: responses[i], Err: checkHSMReply(c.Text, responses[i].Body)}
		entry := slices.IndexFunc(listing.NonVSAM, func(e idcams.NonVSAM) bool { return e.Name == ids[i].Name })
		switch {
		case reply.Err != nil:
		case listErr != nil: // not wrapped, because it says nothing about the outcome
			reply.Err = fmt.Errorf("%s: reading the catalog: %s", c.Text, errors.Join(listErr, jobErr).Error())
		case entry < 0:
			reply.Err = fmt.Errorf("%s: the catalog does not list the data set", c.Text)
		case listing.NonVSAM[entry].Migrated():
			reply.Body = append(reply.Body, "the catalog shows it as migrated\n"...)
		case jobErr != nil:
			reply.Err = jobErr
		default:
			reply.Err = &connect.MessageError{Request: c.Text, Text: "the catalog does not show the data set as migrated; see the DFSMShsm log"}
		}
		replies[i] = reply
	}
	return replies
}

func (w writer) listCatalog(ctx context.Context, ids []recovery.SegmentID) (idcams.Listing, error) {
	reader, err := w.openReader(ctx)
	if err != nil {
		return idcams.Listing{}, err
	}
	defer reader.Close()
	var names []string
	for _, id := range ids {
		names = append(names, "'"+id.Name+"'")
	}
	text := "LISTCAT ENTRIES(" + strings.Join(names, " -\n  ") + ") ALL"
	response, err := reader.Query(ctx, mq.Query{Language: mq.IDCAMS, QueueManager: ids[0].QueueManager, Text: text})
	if err != nil {
		return idcams.Listing{}, err
	}
	return idcams.Parse(response.Body)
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
