package ibmidriver

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// faultyJob accepts everything but one call.
type faultyJob struct {
	connect.CLJob
	files          map[string]string
	calls, failing int
}

func (j *faultyJob) fault() error {
	j.calls++
	if j.calls == j.failing {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func (j *faultyJob) Run(context.Context, sdk.Command) (mq.Response, error) {
	return mq.Response{}, j.fault()
}

func (j *faultyJob) ReadSaveFile(context.Context, string, cl.Qualified) (io.ReadCloser, int64, error) {
	return j, 0, j.fault()
}

func (*faultyJob) Read([]byte) (int, error) { return 0, io.EOF }
func (j *faultyJob) Close() error           { return j.fault() }
func (j *faultyJob) WriteSaveFile(context.Context, string, cl.Qualified, io.Reader) error {
	return j.fault()
}
func (j *faultyJob) AssociateReceiver(context.Context, string, cl.Qualified) error { return j.fault() }

func (j *faultyJob) ReadFile(_ context.Context, _, name string) ([]byte, error) {
	if err := j.fault(); err != nil {
		return nil, err
	}
	if text, exists := j.files[name]; exists {
		return append([]byte(nil), text...), nil
	}
	return nil, fs.ErrNotExist
}

func (j *faultyJob) WriteFile(_ context.Context, _, name string, content []byte) error {
	j.files[name] = string(content)
	return j.fault()
}

func (j *faultyJob) readSidecar(ctx context.Context) (mq.Response, error) {
	return reader{files: j, sidecar: new(sidecar)}.Query(ctx, mq.Query{Language: mq.Sidecar, QueueManager: "QM.1"})
}

const defaultDir = "/QIBM/UserData/mqm/qmgrs/QM!1"

func TestEachFailedCallIsReported(t *testing.T) {
	for n := 1; ; n++ {
		job := &faultyJob{failing: n, files: map[string]string{defaultDir + "/qm.ini": ""}}
		w := newWriter(job)
		w.sidecar = new(sidecar)
		_, err := job.readSidecar(t.Context())
		err = errors.Join(err, w.WriteSidecar(t.Context(), "QM.1", nil))
		for _, operation := range []int{opSave, opRestore, opDiscard} {
			err = errors.Join(err, runOperation(w, receiverID("ORDERS", 0), vault, operation))
		}
		if (err == nil) != (job.calls < n) {
			t.Fatalf("call %d of %d: got %v", n, job.calls, err)
		}
		if err == nil {
			return
		}
	}
}

// A file that is empty, or in an unknown place, is not the same as no holds.
func TestSidecarLocation(t *testing.T) {
	job := &faultyJob{files: map[string]string{defaultDir + ".mqhk.json": "", "/iasp/qmgrs/Q.mqhk.json": "moved"}}
	if _, err := job.readSidecar(t.Context()); err == nil {
		t.Error("no error without the directory")
	}
	job.files[defaultDir+"/qm.ini"] = ""
	for ini, want := range map[string]string{"": "", "QueueManager:\n Name=QM.1\n Prefix=/iasp\n Directory=Q\n": "moved"} {
		job.files[mqsIni] = ini
		if got, err := job.readSidecar(t.Context()); got.Body == nil || string(got.Body) != want {
			t.Errorf("got %#v, %v; want %q", got.Body, err, want)
		}
	}
}
