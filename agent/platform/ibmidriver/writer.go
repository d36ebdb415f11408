package ibmidriver

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Dial returns a dialer that reaches an IBM i queue manager through t.
func Dial(t connect.CLTransport) connect.Dialer { return dialer{t, new(sidecar)} }

type dialer struct {
	transport connect.CLTransport
	sidecar   *sidecar
}

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) {
	r, err := d.transport.Reader(ctx)
	if err != nil {
		return nil, err
	}
	files, ok := r.(connect.StreamFiles)
	if !ok {
		return nil, errors.Join(errors.New("the connection cannot read files"), r.Close())
	}
	return reader{r, files, d.sidecar}, nil
}

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	job, err := d.transport.OpenCLJob(ctx)
	if err != nil {
		return nil, err
	}
	w := newWriter(job)
	w.sidecar = d.sidecar
	return w, nil
}

// WithUser supports [connect.WithUser].
func (d dialer) WithUser(profile string) connect.Dialer { return Dial(d.transport.WithUser(profile)) }

// writer implements [connect.Writer] with CL commands.
type writer struct {
	platform.Unsupported
	job     connect.CLJob
	sidecar *sidecar
	sem     *semaphore.Weighted // serializes use of job
}

func newWriter(job connect.CLJob) *writer {
	return &writer{job: job, sem: semaphore.NewWeighted(1)}
}

// Clock returns the clock of a simulated target, or nil for a real one. [connect.ClockOf] calls it.
func (w *writer) Clock() connect.Clock {
	clock, _ := w.job.(connect.Clock)
	return clock
}

// Close ends the job.
func (w *writer) Close() error { return w.job.Close() }

// Do sends a command that the gate has checked.
func (w *writer) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	if c.Language != mq.CL && c.Language != mq.MQSC {
		return connect.Refuse(c, "only CL and MQSC commands can be sent to IBM i")
	}
	response, state, err := w.send(ctx, c)
	if c.Language == mq.MQSC && err == nil {
		err = checkMQSC(c, response.Body)
		state = connect.Outcome(err)
	}
	return response, state, err
}

// checkMQSC returns an error unless the output of RUNMQSC confirms a command. It does not rely on the
// summary, which may be translated.
func checkMQSC(c sdk.Command, output []byte) error {
	parsed, err := mqsc.ParseResponse(output)
	if err != nil || len(parsed.Messages) == 0 {
		return fmt.Errorf("%s: RUNMQSC returned no message, so the outcome is unknown: %s", c.Text, mq.FirstLine(output))
	}
	reply := parsed.Messages[0]
	switch {
	case parsed.SyntaxError(), parsed.NotFound(), strings.ContainsAny(reply.ID[len(reply.ID)-1:], "EST") && !reply.Is("AMQ8145"):
		return &connect.MessageError{ID: reply.ID, Text: reply.Text, Request: c.Text}
	case !strings.HasSuffix(reply.ID, "I"): // a broken connection, or a message without a severity
		return fmt.Errorf("%s: the outcome is unknown: %s: %s", c.Text, reply.ID, reply.Text)
	}
	return nil
}

// Remove deletes a receiver with DLTJRNRCV. If the receiver was never saved and r.Unsaved
// is not set, IBM i asks for confirmation (inquiry message CPA7025), and the job waits
// for a reply until it times out. The state is [sdk.Retry] if the receiver is still in use.
func (w *writer) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	c, err := deleteReceiverCommand(r.Segment, r.Unsaved)
	if err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	response, state, err := w.send(ctx, c)
	if message, ok := errors.AsType[*connect.MessageError](err); ok && state == sdk.Failed && isInUse(message.ID) {
		state = sdk.Retry
	}
	return response, state, err
}

// isInUse reports whether a DLTJRNRCV that failed with this message may succeed later. It is not
// known which message IBM i sends for a locked receiver, or when an exit program refuses the delete.
// So every message is taken as temporary, except those that are known to have another cause.
func isInUse(messageID string) bool {
	switch messageID {
	case "CPF7022", // it is attached
		"CPF0001", "CPF0006", // the command is rejected
		"CPF2105", "CPF2110", "CPF2204", "CPF9801", "CPF9810", // not found
		"CPF2182", "CPF2189", "CPF9802", "CPF9820": // not authorized
		return false
	}
	return true
}

// Sync does nothing: IBM i has no separate step that makes a deletion durable.
func (w *writer) Sync(context.Context) error { return nil }

func (w *writer) send(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	if err := w.lock(ctx); err != nil {
		return mq.Response{}, sdk.Failed, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer w.sem.Release(1)
	response, err := w.job.Run(ctx, c)
	return response, connect.Outcome(err), err
}

// lock waits for exclusive use of the job.
func (w *writer) lock(ctx context.Context) error {
	if err := w.sem.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	return nil
}

// isRejectedWith reports whether the system rejected a command with one of the
// given message IDs.
func isRejectedWith(err error, ids ...string) bool {
	var message *connect.MessageError
	return errors.As(err, &message) && connect.Outcome(err) == sdk.Failed && slices.Contains(ids, message.ID)
}

// deleteReceiverCommand returns a DLTJRNRCV command that keeps all the system's checks. If
// unsaved is set, the command suppresses the confirmation for an unsaved receiver
// (CPA7025), for which the job would otherwise wait indefinitely.
func deleteReceiverCommand(id recovery.SegmentID, unsaved bool) (sdk.Command, error) {
	var options []cl.DeleteOption
	if unsaved {
		options = append(options, cl.IgnoreInquiry)
	}
	command, err := cl.DeleteReceiver(id.Library, id.Name, options...)
	return newCommand(id, command), err
}

func newCommand(id recovery.SegmentID, command cl.Command) sdk.Command {
	return sdk.Command{Language: mq.CL, QueueManager: id.QueueManager, Text: command.String()}
}

// A journal receiver cannot be read or written directly. mqhk copies it through a save
// file, IBM i's archive file: SAVOBJ writes the receiver to a temporary save file, whose
// bytes become the copy in a store, and RSTOBJ restores the receiver from such a file.

// maxTextLength is the limit of the CL parameter TEXT, in characters.
const maxTextLength = 50

// reservedSaveFileName matches the names that mqhk reserves for its save files.
var reservedSaveFileName = lazyregexp.New(`^MQHK[A-Z2-7]{6}$`)

// saveFileName returns MQHK followed by six characters of a hash of id. The name is
// deterministic, so that a later run can delete a save file that an interrupted run left
// behind. The receiver's own name could collide with save files of other programs and
// with receivers of other queue managers.
func saveFileName(id recovery.SegmentID) string {
	sum := sha256.Sum256([]byte(id.QueueManager + "\x00" + id.Library + "\x00" + id.Name))
	return "MQHK" + base32.StdEncoding.EncodeToString(sum[:5])[:6]
}

// saveFileText returns the description of a save file, truncated if necessary.
func saveFileText(id recovery.SegmentID) string {
	text := []rune(fmt.Sprintf("mqhk: %s/%s of %s", id.Library, id.Name, id.QueueManager))
	return string(text[:min(maxTextLength, len(text))])
}

// saveFile is a receiver's save file and the commands that use it.
type saveFile struct {
	name, receiver                cl.Qualified
	create, save, restore, delete sdk.Command
}

// saveFileFor returns the save file of a receiver in the store's library.
func saveFileFor(id recovery.SegmentID, store connect.Store) (saveFile, error) {
	switch {
	case storekind.Of(store.Kind).IsExternal:
		return saveFile{}, connect.ErrExternalStore
	case store.Library == "":
		return saveFile{}, connect.ErrNoLibrary
	}
	file := cl.Qualified{Library: store.Library, Name: saveFileName(id)}
	names := []string{id.Name}
	create, err := cl.CreateSaveFile(file, saveFileText(id))
	if err != nil {
		return saveFile{}, err
	}
	save, err := cl.SaveReceivers(id.Library, names, file)
	if err != nil {
		return saveFile{}, err
	}
	restore, err := cl.RestoreReceivers(id.Library, names, file)
	if err != nil {
		return saveFile{}, err
	}
	remove, err := cl.DeleteFile(file)
	if err != nil {
		return saveFile{}, err
	}
	return saveFile{file, cl.Qualified{Library: id.Library, Name: id.Name}, newCommand(id, create), newCommand(id, save), newCommand(id, restore), newCommand(id, remove)}, nil
}

// Restore errors. They are joined with the system's [connect.MessageError].
var (
	errInvalidCopy  = errors.New("the copy is not a save file that contains the receiver")
	errWrongLibrary = errors.New("the receiver does not belong to that library")
)

// cleanupTimeout limits the deletion of a save file, which is attempted even after the
// caller's context has ended.
const cleanupTimeout = time.Minute

// Save saves the receiver to a new save file and opens the save file for reading. The
// save file is deleted when the content is closed or the save fails.
func (w *writer) Save(ctx context.Context, id recovery.SegmentID, store connect.Store) (connect.Content, error) {
	savf, err := saveFileFor(id, store)
	if err != nil {
		return connect.Content{}, fmt.Errorf("saving receiver %s: %w", id, err)
	}
	if err := w.lock(ctx); err != nil {
		return connect.Content{}, fmt.Errorf("saving receiver %s: %w", id, err)
	}
	defer w.sem.Release(1)
	if _, err := w.createSaveFile(ctx, savf); err != nil {
		return connect.Content{}, fmt.Errorf("saving receiver %s: creating the save file: %w", id, err)
	}
	content, err := w.saveAndOpen(ctx, savf)
	if err != nil {
		return connect.Content{}, fmt.Errorf("saving receiver %s: %w", id, errors.Join(err, w.deleteSaveFile(ctx, savf)))
	}
	return content, nil
}

// createSaveFile creates savf. If that fails with CPF7302 (not created), as it does for an
// existing file, the file is replaced: the name is reserved for mqhk, so an interrupted
// run must have left it behind.
func (w *writer) createSaveFile(ctx context.Context, savf saveFile) (response mq.Response, err error) {
	defer func() {
		if connect.Outcome(err) == sdk.Failed {
			err = fmt.Errorf("%w: %w", connect.ErrNoSaveFile, err)
		}
	}()
	response, err = w.job.Run(ctx, savf.create)
	if !isRejectedWith(err, "CPF7302") {
		return response, err
	}
	if deleteErr := w.deleteSaveFile(ctx, savf); deleteErr != nil {
		return response, fmt.Errorf("%w; deleting any save file left by an earlier run also failed: %w", err, deleteErr)
	}
	return w.job.Run(ctx, savf.create)
}

func (w *writer) saveAndOpen(ctx context.Context, savf saveFile) (connect.Content, error) {
	if _, err := w.job.Run(ctx, savf.save); err != nil {
		return connect.Content{}, err
	}
	source, size, err := w.job.ReadSaveFile(ctx, savf.delete.QueueManager, savf.name)
	if err != nil {
		return connect.Content{}, fmt.Errorf("reading save file %s: %w", savf.name, err)
	}
	reader := &saveFileReader{ReadCloser: source, cleanup: func() error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		if err := w.lock(ctx); err != nil {
			return err
		}
		defer w.sem.Release(1)
		return w.deleteSaveFile(ctx, savf)
	}}
	return connect.Content{ReadCloser: reader, Bytes: size, SaveFile: true, Origin: savf.name.String()}, nil
}

// saveFileReader deletes its save file when it is closed.
type saveFileReader struct {
	io.ReadCloser
	cleanup func() error
	once    sync.Once
}

func (f *saveFileReader) Close() (err error) {
	f.once.Do(func() { err = errors.Join(f.ReadCloser.Close(), f.cleanup()) })
	return err
}

// deleteSaveFile deletes savf if it exists, even if ctx has ended.
func (w *writer) deleteSaveFile(ctx context.Context, savf saveFile) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	// CPF2105: object not found.
	if _, err := w.job.Run(ctx, savf.delete); err != nil && !isRejectedWith(err, "CPF2105") {
		return fmt.Errorf("deleting save file %s: %w", savf.name, err)
	}
	return nil
}

// Discard deletes the save file of an interrupted Save or Restore. It does nothing for a
// store that uses no save files.
func (w *writer) Discard(ctx context.Context, id recovery.SegmentID, store connect.Store) error {
	savf, err := saveFileFor(id, store)
	if errors.Is(err, connect.ErrNoLibrary) || errors.Is(err, connect.ErrExternalStore) {
		return nil
	}
	if err == nil {
		err = w.lock(ctx)
	}
	if err != nil {
		return fmt.Errorf("discarding the save file of receiver %s: %w", id, err)
	}
	defer w.sem.Release(1)
	err = w.deleteSaveFile(ctx, savf)
	if isRejectedWith(err, "CPF2110", "CPF9810") { // library not found
		return nil
	}
	return err
}

// Restore uploads the copy to a save file, restores the receiver from it and returns the
// messages of RSTOBJ. The caller should restore several receivers newest first, so that
// each can be linked to its successor in the journal's receiver chain.
func (w *writer) Restore(ctx context.Context, copied recovery.Copy, store connect.Store, content io.Reader) (mq.Response, error) {
	savf, err := saveFileFor(copied.Segment, store)
	if err == nil {
		err = w.lock(ctx)
	}
	if err != nil {
		return mq.Response{}, fmt.Errorf("restoring receiver %s: %w", copied.Segment, err)
	}
	defer w.sem.Release(1)
	if response, err := w.createSaveFile(ctx, savf); err != nil {
		return response, fmt.Errorf("restoring receiver %s: creating the save file: %w", copied.Segment, err)
	}
	response, err := w.uploadAndRestore(ctx, savf, content)
	err = errors.Join(err, w.deleteSaveFile(ctx, savf))
	if err != nil {
		return response, fmt.Errorf("restoring receiver %s: %w", copied.Segment, err)
	}
	return response, nil
}

func (w *writer) uploadAndRestore(ctx context.Context, savf saveFile, content io.Reader) (mq.Response, error) {
	if err := w.job.WriteSaveFile(ctx, savf.restore.QueueManager, savf.name, content); err != nil {
		return mq.Response{}, fmt.Errorf("writing the copy to save file %s: %w", savf.name, err)
	}
	response, err := w.job.Run(ctx, savf.restore)
	switch {
	case isRejectedWith(err, "CPF3773"): // object not restored
		return response, fmt.Errorf("%w: %w", connect.ErrExists, err)
	case isRejectedWith(err, "CPF3782", "CPF3770", "CPF3707"): // not a save file, no matching object, no data
		return response, fmt.Errorf("%w: %w", errInvalidCopy, err)
	case isRejectedWith(err, "CPF707F"): // the receiver cannot be restored to this library
		return response, fmt.Errorf("%w: %w", errWrongLibrary, err)
	case err != nil:
		return response, err
	}
	if err := w.job.AssociateReceiver(ctx, savf.restore.QueueManager, savf.receiver); err != nil {
		return response, fmt.Errorf("the receiver was restored but not associated with its journal: %w", err)
	}
	return response, nil
}

// sidecar locates the sidecar file of one queue manager. A running apply reads the file
// often, so its path is looked up only once.
type sidecar struct{ found atomic.Pointer[string] }

// path returns the file's path, such as /QIBM/UserData/mqm/qmgrs/ORDERS.mqhk.json. It is
// beside the data directory, so that it survives when that is restored from a backup.
func (s *sidecar) path(ctx context.Context, files connect.StreamFiles, queueManager string) (string, error) {
	if found := s.found.Load(); found != nil {
		return *found, nil
	}
	body, err := files.ReadFile(ctx, queueManager, mqsIni)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return "", err
	}
	manager, _ := mqini.FindManager(mqini.Parse(body), queueManager)
	dir, ok := manager.DataDir()
	if !ok {
		dir = path.Join(path.Dir(mqsIni), "qmgrs", mqini.MangledName(queueManager))
		if _, err := files.ReadFile(ctx, queueManager, path.Join(dir, "qm.ini")); err != nil {
			return "", fmt.Errorf("%s does not give the directory of %s, and the default is not readable: %w", mqsIni, queueManager, err)
		}
	}
	name := dir + "." + connect.SidecarName
	s.found.Store(&name)
	return name, nil
}

// reader adds the sidecar file to the queries that a transport answers.
type reader struct {
	connect.Reader
	files   connect.StreamFiles
	sidecar *sidecar
}

func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.DirID && q.Text == observe.DataDirectory {
		q.Text = path.Dir(mqsIni)
	}
	if q.Language == connect.Writable && q.Text == connect.SidecarName {
		name, err := r.sidecar.path(ctx, r.files, q.QueueManager)
		if err != nil {
			return mq.Response{}, err
		}
		q.Text = path.Dir(name)
	}
	if q.Language != mq.Sidecar {
		return r.Reader.Query(ctx, q)
	}
	name, err := r.sidecar.path(ctx, r.files, q.QueueManager)
	if err != nil {
		return mq.Response{}, err
	}
	content, err := r.files.ReadFile(ctx, q.QueueManager, name)
	if errors.Is(err, fs.ErrNotExist) {
		return mq.Response{}, nil
	}
	return mq.Response{Body: append([]byte{}, content...)}, err
}

// WriteSidecar implements [connect.Writer].
func (w *writer) WriteSidecar(ctx context.Context, queueManager string, content []byte) error {
	name, err := w.sidecar.path(ctx, w.job, queueManager)
	if err != nil {
		return err
	}
	if err := w.job.WriteFile(ctx, queueManager, name, content); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return nil
}

// RemoveFiles implements [connect.Writer].
func (w *writer) RemoveFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File) (connect.FileErrors, error) {
	if err := w.lock(ctx); err != nil {
		return nil, err
	}
	defer w.sem.Release(1)
	return w.job.Directories(queueManager).RemoveFiles(ctx, dir, files)
}

// ReadFiles implements [connect.Writer].
func (w *writer) ReadFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (connect.FileErrors, error) {
	if err := w.lock(ctx); err != nil {
		return nil, err
	}
	defer w.sem.Release(1)
	return w.job.Directories(queueManager).ReadFiles(ctx, dir, files, read)
}
