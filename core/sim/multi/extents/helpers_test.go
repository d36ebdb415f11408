package extents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// tinyLimits allow one-page extents, which keeps tests fast.
var tinyLimits = logsize.Limits{
	MinPrimary: 2, MaxPrimary: 510, MinSecondary: 1, MaxSecondary: 509, MinSum: 3, MaxSum: 511, SumAppliesToLinear: true,
	MinPages: 1, MaxPages: 65535, Primary: 3, Secondary: 2, Pages: 1,
}

func circular(primary, secondary int) Settings {
	return Settings{Kind: Circular, Primary: primary, Secondary: secondary, FilePages: 1, Limits: tinyLimits}
}

func linear(m Management, primary, secondary int) Settings {
	return Settings{Kind: Linear, Management: m, Primary: primary, Secondary: secondary, FilePages: 1, Limits: tinyLimits}
}

const dir = "var/mqm/log/QM1"

// fixture is a log with records. Like a queue manager, it stores the recovery points
// separately, before passing them to the log.
type fixture struct {
	disk    fsys.FS
	set     Settings
	log     *Log
	w       *wal.Writer
	restart wal.LSN
	media   wal.LSN
	acked   []ackedRecord
}

// ackedRecord is a record that was forced to disk.
type ackedRecord struct {
	at      wal.LSN
	payload []byte
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// createFixture creates a log with one record.
func createFixture(d fsys.FS, s Settings) (*fixture, error) {
	r := &fixture{disk: d, set: s}
	var err error
	if r.log, err = Create(d, dir, s); err != nil {
		return r, err
	}
	first, err := r.log.Next(context.Background())
	if err != nil {
		return r, err
	}
	if r.w, err = wal.Create(d, first, r.log.ID(), 0, wal.Options{}); err != nil {
		return r, err
	}
	if err := r.recordStart(); err != nil {
		return r, err
	}
	if err := r.put(1500); err != nil {
		return r, err
	}
	_, err = r.checkpoint(0, 0)
	return r, err
}

func newFixture(tb testing.TB, s Settings) *fixture {
	tb.Helper()
	r, err := createFixture(crashtest.New(), s)
	must(tb, err)
	return r
}

func (r *fixture) recordStart() error {
	s, _ := r.w.Current()
	return r.log.Begun(s)
}

// rotate starts the next extent.
func (r *fixture) rotate() error {
	next, err := r.log.Next(context.Background())
	if err != nil {
		return err
	}
	if err := r.w.Rotate(context.Background(), next); err != nil {
		return err
	}
	return r.recordStart()
}

// put writes and forces a record of n bytes.
func (r *fixture) put(n int) error {
	payload := bytes.Repeat([]byte(fmt.Sprintf("%04d", len(r.acked))), (n+3)/4)[:n]
	at, err := r.w.Append(payload)
	if errors.Is(err, wal.ErrFull) {
		if err := r.rotate(); err != nil {
			return err
		}
		at, err = r.w.Append(payload)
	}
	if err != nil {
		return err
	}
	if err := r.w.Force(context.Background(), at); err != nil {
		return err
	}
	r.acked = append(r.acked, ackedRecord{at, payload})
	return nil
}

// checkpoint moves the restart and media recovery points to the given numbers of records
// before the last.
func (r *fixture) checkpoint(restart, media int) (Pass, error) {
	r.restart = max(r.restart, r.lsnFromEnd(restart))
	r.media = max(r.media, r.lsnFromEnd(media))
	return r.log.Passed(r.restart, r.media)
}

func (r *fixture) lsnFromEnd(n int) wal.LSN { return r.acked[max(0, len(r.acked)-1-n)].at }

// fill writes one large record per extent.
func (r *fixture) fill(tb testing.TB, extents int) {
	tb.Helper()
	for range extents {
		must(tb, r.put(3000))
	}
}

// reopen simulates a restart: it reads from the restart point, checks that all
// acknowledged records are present, and resumes writing.
func (r *fixture) reopen() error {
	var err error
	if r.log, err = Open(r.disk, dir, r.set); err != nil {
		return err
	}
	tail, err := r.read(r.restart)
	if err != nil {
		return err
	}
	if r.w, err = wal.Resume(r.disk, tail, wal.Options{}); err != nil {
		return err
	}
	current, _ := r.w.Current()
	if list := r.log.Segments(); list[len(list)-1].Name == current.Name && list[len(list)-1].Start == 0 {
		return r.recordStart()
	}
	return nil
}

// read reads the log from an LSN and checks the acknowledged records.
func (r *fixture) read(from wal.LSN) (wal.Tail, error) {
	reader, err := wal.NewReader(r.log.Open, r.log.Segments(), wal.ReadOptions{ID: r.log.ID(), Durable: r.restart})
	if err != nil {
		return wal.Tail{}, err
	}
	if err := reader.Seek(from); err != nil {
		return wal.Tail{}, err
	}
	want := r.acked[slices.IndexFunc(r.acked, func(k ackedRecord) bool { return k.at >= from }):]
	for {
		rec, err := reader.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return wal.Tail{}, err
		}
		if len(want) == 0 || rec.LSN < want[0].at {
			continue // written but not acknowledged
		}
		if rec.LSN != want[0].at || !bytes.Equal(rec.Payload, want[0].payload) {
			return wal.Tail{}, fmt.Errorf("record at %s does not match the acknowledged record at %s", rec.LSN, want[0].at)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		return wal.Tail{}, fmt.Errorf("%d acknowledged records are lost, from %s on", len(want), want[0].at)
	}
	tail, _ := reader.Tail()
	return tail, nil
}

// activeFiles lists the files in active/.
func (r *fixture) activeFiles(tb testing.TB) []string {
	tb.Helper()
	names, err := r.disk.List(dir + "/active")
	must(tb, err)
	return names
}

// listed returns the names of the listed extents.
func (r *fixture) listed() []string {
	var names []string
	for _, s := range r.log.Segments() {
		names = append(names, path.Base(s.Name))
	}
	return names
}

func (r *fixture) wantFiles(tb testing.TB, want ...string) {
	tb.Helper()
	for i, name := range want {
		want[i] = name + ".LOG"
	}
	if got := r.activeFiles(tb); !slices.Equal(got, want) {
		tb.Errorf("active/ has %v, want %v", got, want)
	}
}

func (r *fixture) wantListed(tb testing.TB, want ...string) {
	tb.Helper()
	for i, name := range want {
		want[i] = name + ".LOG"
	}
	if got := r.listed(); !slices.Equal(got, want) {
		tb.Errorf("the log lists %v, want %v", got, want)
	}
}

func (r *fixture) remove(tb testing.TB, name string) {
	tb.Helper()
	must(tb, r.disk.Remove(dir+"/active/"+name+".LOG"))
}
