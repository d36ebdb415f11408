package amqerr

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests write error logs and parse them with package errlog, as the agent does.
// Messages go to AMQERR01.LOG. When it is full the logs rotate: 02 becomes 03, 01 becomes
// 02, and the old 03 is discarded. The shared helpers, such as extentMessage and
// settingsByLayout, are in writer_test.go.

// readWatermarks parses the error logs with the given file name extensions, as the agent
// does. Watermarks are the oldest extents required for restart (AMQ7467) and for media
// recovery (AMQ7468).
func readWatermarks(tb testing.TB, d fsys.FS, extensions ...string) errlog.Marks {
	tb.Helper()
	var files []errlog.File
	for _, ext := range extensions {
		for n := 1; n <= 3; n++ {
			name := fmt.Sprintf("AMQERR%02d%s", n, ext)
			files = append(files, errlog.File{Name: errorDir + "/" + name, Log: strings.NewReader(readLog(tb, d, name))})
		}
	}
	marks, err := errlog.Watermarks("QM1", files...)
	if err != nil {
		tb.Fatal(err)
	}
	return marks
}

// restartLead is by how many extents the restart watermark in TestRotation is ahead of
// the media recovery watermark.
const restartLead = 20

// After several rotations no file exceeds the size limit (ErrorLogSize in qm.ini), the
// messages are in order, and the newest watermarks are found.
func TestRotation(t *testing.T) {
	for name, s := range settingsByLayout {
		t.Run(name, func(t *testing.T) {
			s.Size = minSize
			d := crashtest.New()
			w := mustOpen(t, d, s)
			// Each pair is an AMQ7467 and an AMQ7468; see checkOrder for how they are
			// numbered.
			const pairs = 150
			for i := range pairs {
				when := testTime.Add(time.Duration(i) * time.Hour)
				mustWrite(t, w, extentMessage("AMQ7467", fmt.Sprintf("S%07d.LOG", i+restartLead), when))
				mustWrite(t, w, extentMessage("AMQ7468", fmt.Sprintf("S%07d.LOG", i), when))
			}
			extensions := []string{".LOG"}
			if s.JSON {
				extensions = append(extensions, ".json")
			}
			for _, ext := range extensions {
				next := 0
				for n := 3; n >= 1; n-- {
					log := readLog(t, d, fmt.Sprintf("AMQERR%02d%s", n, ext))
					if len(log) > minSize || len(log) == 0 {
						t.Errorf("AMQERR%02d%s has %d bytes, want 1 to %d", n, ext, len(log), minSize)
					}
					next = checkOrder(t, log, next)
				}
				if next != 2*pairs {
					t.Errorf("%s ends after message %d, want %d", ext, next, 2*pairs)
				}
				marks := readWatermarks(t, d, ext)
				if marks.Restart == nil || marks.Media == nil || marks.Restart.Extent != "S0000169.LOG" || marks.Media.Extent != "S0000149.LOG" {
					t.Errorf("%s: restart %+v, media %+v; want the extents of the last pair", ext, marks.Restart, marks.Media)
				}
				if marks.DamageCount != 0 || marks.Unfinished || len(marks.MissingFiles) > 0 || marks.Complete {
					t.Errorf("%s: got %+v, want no damage or gaps, and an incomplete history", ext, marks)
				}
			}
		})
	}
}

// checkOrder checks that the messages in log are consecutive, starting with message
// number next (or with any number if next is 0). It returns the number that must follow.
// A message's number is derived from the extent that it names.
func checkOrder(tb testing.TB, log string, next int) int {
	tb.Helper()
	for r, err := range errlog.Scan(strings.NewReader(log)) {
		if err != nil {
			tb.Fatal(err)
		}
		extent, err := r.Extent()
		if err != nil {
			tb.Fatal(err)
		}
		var extentNumber int
		if _, err := fmt.Sscanf(extent, "S%07d.LOG", &extentNumber); err != nil {
			tb.Fatal(err)
		}
		// Pair i consists of AMQ7467 with extent i+restartLead (message 2i) and AMQ7468
		// with extent i (message 2i+1).
		number := 2 * (extentNumber - restartLead)
		if r.ID == "AMQ7468" {
			number = 2*extentNumber + 1
		}
		if next != 0 && number != next {
			tb.Fatalf("message %d follows %d", number, next-1)
		}
		next = number + 1
	}
	return next
}

// The default size limit is 2 MiB before MQ 9.0.4 and 32 MiB since. Limits out of range
// are rejected.
func TestErrorLogSizeLimits(t *testing.T) {
	if w := mustOpen(t, fsys.Dir(t.TempDir()), testSettings("7.5")); w.settings.Size != 2<<20 {
		t.Errorf("default size in 7.5 is %d, want 2 MiB", w.settings.Size)
	}
	if w := mustOpen(t, fsys.Dir(t.TempDir()), testSettings("9.4")); w.settings.Size != 32<<20 {
		t.Errorf("default size in 9.4 is %d, want 32 MiB", w.settings.Size)
	}
	s := testSettings("9.4")
	for _, s.Size = range []int64{1, 32767, 2147483649, -1} {
		if _, err := Open(fsys.Dir(t.TempDir()), errorDir, s); !errors.Is(err, ErrSize) {
			t.Errorf("Open with size %d: got error %v, want ErrSize", s.Size, err)
		}
	}
}

// Records that follow a partly written record can still be read.
func TestTornRecord(t *testing.T) {
	for name, s := range settingsByLayout {
		t.Run(name, func(t *testing.T) {
			for cut := 1; cut < 400; cut += 7 {
				d := crashtest.New()
				mustWrite(t, mustOpen(t, d, s), extentMessage("AMQ7467", "S0000001.LOG", testTime))
				truncate(t, d, "AMQERR01.LOG", cut)
				if s.JSON {
					truncate(t, d, "AMQERR01.json", cut)
				}
				w := mustOpen(t, d, s)
				mustWrite(t, w, extentMessage("AMQ7467", "S0000002.LOG", testTime.Add(time.Hour)))
				mustWrite(t, w, extentMessage("AMQ7468", "S0000001.LOG", testTime.Add(time.Hour)))
				marks := readWatermarks(t, d, ".LOG")
				if marks.Restart == nil || marks.Restart.Extent != "S0000002.LOG" || marks.Media == nil || marks.Restart.Damaged || marks.Unfinished {
					t.Fatalf("text log cut by %d bytes: got %+v, want the two later records", cut, marks)
				}
				if s.JSON {
					if marks := readWatermarks(t, d, ".json"); marks.Restart == nil || marks.Restart.Extent != "S0000002.LOG" || marks.Media == nil {
						t.Fatalf("JSON log cut by %d bytes: got %+v, want the two later records", cut, marks)
					}
				}
			}
		})
	}
}

// truncate removes cut bytes from the end of a log file, but leaves at least one byte.
func truncate(tb testing.TB, d fsys.FS, name string, cut int) {
	tb.Helper()
	f, err := d.OpenWrite(errorDir + "/" + name)
	if err != nil {
		tb.Fatal(err)
	}
	size, err := f.Size()
	if err == nil {
		err = f.Truncate(max(1, size-int64(cut)))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		tb.Fatal(err)
	}
}

// After a crash at any point, Open re-creates any missing file of AMQERR01 to 03, and new
// records can be read.
func TestCrashWhileRotating(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(t *rapid.T) {
		d := crashtest.New()
		s := settings94WithJSON()
		s.Size, s.NoSync = minSize, false
		for round := range 3 {
			w, err := Open(d, errorDir, s)
			if err != nil {
				t.Fatal(err)
			}
			for i := range rapid.IntRange(0, 80).Draw(t, "messages") {
				if err := w.Write(extentMessage("AMQ7467", "S0000001.LOG", testTime.Add(time.Duration(round*100+i)*time.Minute))); err != nil {
					t.Fatal(err)
				}
			}
			// The crash either keeps a random selection of the unsynced writes, or their
			// first bytes.
			if rapid.Bool().Draw(t, "scattered") {
				d.CrashScattered(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1)))
			} else {
				d.CrashAfter(rapid.Int64Range(0, 1<<17).Draw(t, "kept"))
			}
		}
		w, err := Open(d, errorDir, s)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Write(extentMessage("AMQ7467", "S0000777.LOG", testTime.Add(1000*time.Minute))); err != nil {
			t.Fatal(err)
		}
		var files []errlog.File
		for n := 1; n <= 3; n++ {
			name := fmt.Sprintf("%s/AMQERR%02d.LOG", errorDir, n)
			body, err := fsys.ReadAll(d, name)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, errlog.File{Name: name, Log: bytes.NewReader(body)})
		}
		marks, err := errlog.Watermarks("QM1", files...)
		if err != nil || marks.Restart == nil || marks.Restart.Extent != "S0000777.LOG" {
			t.Fatalf("got error %v, restart extent %+v; want the extent written after the crashes", err, marks.Restart)
		}
	})
}

func TestDeletedLogIsRecreated(t *testing.T) {
	d := fsys.Dir(t.TempDir())
	w := mustOpen(t, d, testSettings("9.4"))
	mustWrite(t, w, extentMessage("AMQ7467", "S0000001.LOG", testTime))
	if err := d.Remove(errorDir + "/AMQERR01.LOG"); err != nil {
		t.Fatal(err)
	}
	mustWrite(t, w, extentMessage("AMQ7467", "S0000002.LOG", testTime))
	if marks := readWatermarks(t, d, ".LOG"); marks.Restart.Extent != "S0000002.LOG" || marks.Records != 1 {
		t.Errorf("got %+v, want only the record written after the deletion", marks)
	}
}
