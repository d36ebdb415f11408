package pase

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"github.com/pkg/sftp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// writer implements [connect.CLJob].
type writer struct{ *session }

func (w writer) Run(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if c.Language == mq.MQSC {
		return w.change(ctx, c)
	}
	return w.runCL(ctx, c)
}

// change sends an MQSC command once. A display first finds the program that reads its input.
func (w writer) change(ctx context.Context, c sdk.Command) (mq.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	argv, _, err := w.runDisplay(ctx, mq.Query{Language: mq.MQSC, QueueManager: c.QueueManager, Text: queries.QMID})
	if err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w: %w", c.Text, connect.ErrNotSent, err)
	}
	result, err := w.runMQSC(ctx, argv, c.Text)
	if err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, err)
	}
	return mq.Response{Body: bytes.ToValidUTF8(result.CombinedOutput(), []byte("?")), At: w.now()}, nil
}

// AssociateReceiver calls QSYS2.ASSOCIATE_JOURNAL_RECEIVER with the journal to which the
// receiver was attached.
func (w writer) AssociateReceiver(ctx context.Context, _ string, receiver cl.Qualified) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	query, err := formatSQL("QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_LIBRARY=%s JOURNAL_RECEIVER_NAME=%s", receiver.Library, receiver.Name)
	if err != nil {
		return err
	}
	row, found, err := w.firstRow(ctx, query)
	if err != nil {
		return err
	}
	if !found {
		return fmt.Errorf("QSYS2.JOURNAL_RECEIVER_INFO does not list %s; grant *OBJOPR, *OBJMGT and *READ to it", receiver)
	}
	statement, err := formatSQL("SELECT COUNT(*) FROM TABLE(QSYS2.ASSOCIATE_JOURNAL_RECEIVER("+
		"JOURNAL_LIBRARY => %s, JOURNAL_NAME => %s, RECEIVER_LIBRARY => %s, RECEIVER_NAME => %s)) X",
		row.Text("JOURNAL_LIBRARY"), row.Text("JOURNAL_NAME"), receiver.Library, receiver.Name)
	if err == nil {
		_, _, err = w.db2(ctx, statement)
	}
	return err
}

// ReadFile implements [connect.StreamFiles] with SFTP, which does not convert the content.
func (t *Transport) ReadFile(ctx context.Context, _, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	client, release, err := t.shell.SFTP(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	file, err := client.Open(path)
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	content, err := connect.ReadAll(connect.ExpectList(ctx), file)
	return content, errors.Join(err, file.Close())
}

// WriteFile uploads a temporary file and renames it.
func (w writer) WriteFile(ctx context.Context, _, path string, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	client, release, err := w.shell.SFTP(ctx)
	if err != nil {
		return err
	}
	defer release()
	temp := path + "." + rand.Text()[:8] // another host may be writing too
	file, err := client.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	version, _ := client.HasExtension("fsync@openssh.com")
	if err == nil && version == "1" {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Chmod(0o664), file.Close()); err != nil {
		return errors.Join(err, client.Remove(temp))
	}
	return client.PosixRename(temp, path)
}

// recordLength is the length of the records of a save file, in bytes.
const recordLength = 528

// readSize is large, because the client sends the requests for one read without waiting for each reply.
const readSize = 4096 * recordLength

// saveFile is a save file that is open in an SFTP session of its own.
type saveFile struct {
	*sftp.File
	client  *sftp.Client
	release func()
}

// openSaveFile opens an existing save file. The transfer fails when ctx ends.
func (w writer) openSaveFile(ctx context.Context, name cl.Qualified, flags int) (*saveFile, error) {
	path, err := saveFilePath(name)
	if err != nil {
		return nil, err
	}
	client, release, err := w.shell.SFTP(ctx)
	if err != nil {
		return nil, err
	}
	file, err := client.OpenFile(path, flags)
	if err != nil {
		release()
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	return &saveFile{file, client, release}, nil
}

func (f *saveFile) Close() error {
	defer f.release()
	return f.File.Close()
}

// saveFilePath returns the path of a save file in the integrated file system.
func saveFilePath(name cl.Qualified) (string, error) {
	if err := errors.Join(cl.CheckName(name.Library), cl.CheckName(name.Name)); err != nil {
		return "", fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	if strings.ContainsAny(name.Library+name.Name, `"/`) {
		return "", fmt.Errorf("%w: save file %s has a quoted name", connect.ErrNotSent, name)
	}
	return "/QSYS.LIB/" + name.Library + ".LIB/" + name.Name + ".FILE", nil
}

// ReadSaveFile opens a save file. The content ends with io.EOF only if it has exactly the
// returned size.
func (w writer) ReadSaveFile(ctx context.Context, _ string, name cl.Qualified) (io.ReadCloser, int64, error) {
	f, err := w.openSaveFile(ctx, name, os.O_RDONLY)
	if err != nil {
		return nil, 0, err
	}
	size, err := f.size()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return &exactReader{bufio.NewReaderSize(f.File, readSize), f, size}, size, nil
}

// size returns the size of the records. The system may instead report the storage of the object,
// in pages. They are then counted by reading them.
func (f *saveFile) size() (int64, error) {
	const pageSize = 4096
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	size := info.Size()
	if size%recordLength != 0 || size%pageSize == 0 {
		records := bufio.NewReaderSize(io.NewSectionReader(f, 0, 2*size), readSize)
		count, err := records.Discard(math.MaxInt)
		if !errors.Is(err, io.EOF) {
			return 0, err
		}
		size = int64(count)
	}
	if size == 0 || size%recordLength != 0 {
		return 0, fmt.Errorf("its size, %d bytes, is not that of one or more records of %d bytes", size, recordLength)
	}
	return size, nil
}

// exactReader fails if its source is longer or shorter than expected.
type exactReader struct {
	source io.Reader
	io.Closer
	remaining int64
}

func (r *exactReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.remaining -= int64(n)
	switch {
	case r.remaining < 0:
		return 0, errors.New("the save file is longer than the system reported")
	case r.remaining > 0 && errors.Is(err, io.EOF):
		return n, fmt.Errorf("the last %d bytes of the save file are missing: %w", r.remaining, io.ErrUnexpectedEOF)
	}
	return n, err
}

// WriteSaveFile fills a save file and checks its size.
func (w writer) WriteSaveFile(ctx context.Context, _ string, name cl.Qualified, content io.Reader) error {
	// A save file cannot be open for both reading and writing, and only CRTSAVF creates one.
	f, err := w.openSaveFile(ctx, name, os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer f.release()
	sent, err := f.ReadFromWithConcurrency(content, 0)
	if err := errors.Join(err, f.File.Close()); err != nil {
		return err
	}
	info, err := f.client.Stat(f.Name())
	if err == nil && info.Size() < sent {
		err = fmt.Errorf("it has only %d of %d bytes", info.Size(), sent)
	}
	return err
}
