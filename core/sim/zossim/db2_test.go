package zossim

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// newDB2Fixture returns a group whose queue Q offloads to Db2, with one message of two
// segments.
func newDB2Fixture(t *testing.T) (fx *fixture, body []byte) {
	spec := smallSpec()
	spec.LogSize = 1 << 20
	fx = newFixture(t, spec)
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP1) OFFLOAD(DB2)")
	body = append(bytes.Repeat([]byte{1}, sizing.DB2SegmentSize), "second segment"...)
	fx.check(fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{Persistent: true, Body: body}))
	return fx, body
}

func (f *fixture) wantBody(want []byte) {
	f.t.Helper()
	msg, err := f.Connect("QM02").Get(f.t.Context(), "Q")
	if f.check(err); !bytes.Equal(msg.Body, want) {
		f.t.Fatalf("got a different body of %d bytes, want %d", len(msg.Body), len(want))
	}
}

func (f *fixture) wantRows(want int) []DB2Row {
	f.t.Helper()
	rows, err := f.DB2Rows()
	if f.check(err); len(rows) != want {
		f.t.Fatalf("got rows %+v, want %d", rows, want)
	}
	return rows
}

func TestDB2Partitions(t *testing.T) {
	for basePart, want := range map[uint16]string{0x0020: "1", 0x3FFF: "1", 0x4001: "2", 0x8010: "3", 0xBFFF: "3", 0xC000: "4", 0xFFFF: "4"} {
		if got := auxTable(basePart); got != "CSQ.ADMIN_MSGS_BAUX"+want {
			t.Errorf("BASEPART %04X is in %s, want partition %s", basePart, got, want)
		}
	}
}

// A backup must not succeed without a body, or the logs that hold the body could be
// deleted.
func TestBackupFindsMissingDB2Row(t *testing.T) {
	fx, body := newDB2Fixture(t)
	fx.backUp()
	good := fx.Structures["APP1"].Backup
	fx.check(fx.DeleteDB2Row(strconv.FormatInt(fx.wantRows(2)[1].RowID, 10)))
	fx.backUp()
	fx.wantSyslog("QMBK", "CSQE035E", "CSQE007I", "CSQE006I", "CSQE106E")
	if fx.Structures["APP1"].Backup != good {
		t.Fatal("the backup was replaced")
	}
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.wantBody(body)
	fx.wantRows(0)
}

func TestNonpersistentMessageStaysOrphaned(t *testing.T) {
	fx, body := newDB2Fixture(t)
	fx.check(fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{Body: body[:64<<10]}))
	u, err := fx.Connect("QM01").Begin("")
	fx.check(err)
	fx.check(errors.Join(u.Put(t.Context(), "Q", engine.Message{Body: body}), u.Backout(t.Context())))
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.mustRun("QM01", "DISPLAY GROUP OBSMSGS(YES)", "QSG1\nLEID "+fx.wantRows(3)[2].LEID+"\nEnd of messages report")
}

func TestDB2AfterPowerFailure(t *testing.T) {
	for _, committed := range []bool{false, true} {
		fx, body := newDB2Fixture(t)
		if committed {
			fx.reopenAfter(func() {})
			fx.wantRows(2)
		}
		// Copy the files in the middle of a transaction, as a killed process leaves them.
		fx.check(fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{Body: make([]byte, 3<<20)}))
		killed := t.TempDir()
		fx.check(os.CopyFS(killed, os.DirFS(fx.dir)))
		fx.Abandon()
		fx.dir = killed
		var err error
		fx.Group, err = Open(fx.options())
		fx.check(errors.Join(err, fx.Resume(), fx.Suspend()))
		fx.wantRows(map[bool]int{true: 2}[committed])
		fx.check(fx.Resume())
		for _, name := range fx.Spec.QueueManagers() {
			fx.mustRun(name, "START QMGR")
		}
		fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
		fx.wantRows(2)
		fx.wantBody(body)
	}
}

func TestDB2InReadOnlyCopy(t *testing.T) {
	fx, body := newDB2Fixture(t)
	fx.check(fx.Suspend())
	copied := filepath.Join(t.TempDir(), "a copy?")
	if os.PathSeparator != '/' {
		copied = strings.TrimSuffix(copied, "?")
	}
	fx.check(os.CopyFS(copied, os.DirFS(fx.dir)))
	fx.dir = copied
	state := func() []string {
		names, err := fsys.Dir(copied).List(".")
		content, readErr := os.ReadFile(filepath.Join(copied, db2File))
		fx.check(errors.Join(err, readErr))
		return append(names, string(content))
	}
	before, opts := state(), fx.options()
	opts.Disk = fsys.ReadOnly(opts.Disk)
	var err error
	fx.Group, err = Open(opts)
	fx.check(err)
	if fx.wantRows(2); !slices.Equal(state(), before) || fx.db2 != nil {
		t.Fatal("the query changed a file or left the database open")
	}
	fx.reopenAfter(func() {})
	fx.wantBody(body)
}

func TestDB2WithoutRealDirectory(t *testing.T) {
	fx, body := newDB2Fixture(t)
	spec := fx.Spec
	fx.Abandon()
	var err error
	fx.Group, err = Create(Options{Disk: crashtest.New(), Now: fx.now}, spec)
	fx.check(err)
	fx.mustRun("QM01", "DEFINE QLOCAL(Q) QSGDISP(SHARED) CFSTRUCT(CSQSYSAPPL)")
	fx.check(fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{Body: body}))
	fx.wantBody(body)
}
