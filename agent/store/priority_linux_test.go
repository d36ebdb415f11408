package store

import (
	"errors"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var errDone = errors.New("end of test input")

// threadPriority returns the nice value and I/O class of the calling thread.
func threadPriority(t *testing.T) (nice int, class uintptr) {
	t.Helper()
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	if err != nil {
		t.Error(err)
	}
	ioPriority, _, errno := unix.Syscall(unix.SYS_IOPRIO_GET, ioprioProcess, 0, 0)
	if errno != 0 {
		t.Skip("I/O priorities are not supported")
	}
	// The getpriority system call returns 20 - nice. The I/O class is in the bits from 13
	// upwards.
	return 20 - priority, ioPriority >> 13
}

// runWithPriority lowers the priority only for the function that it runs, not for the
// caller or for goroutines that start later.
func TestLowPriority(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, class := threadPriority(t)
	for range 20 {
		err := runWithPriority(true, func() error {
			// I/O class 3 is "idle".
			if nice, class := threadPriority(t); nice < lowNice || class != 3 {
				t.Errorf("got nice %d and I/O class %d, want at least lowNice and class 3", nice, class)
			}
			if attr, err := unix.SchedGetAttr(0, 0); err == nil && attr.Policy == unix.SCHED_NORMAL {
				t.Error("the thread still has the normal scheduling policy")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan struct{})
		goWithPriority(false, func() {
			defer close(done)
			if nice, _ := threadPriority(t); nice != before {
				t.Errorf("a later goroutine has nice %d, want the original value", nice)
			}
		})
		testrun.Receive(t, done)
	}
	if nice, classAfter := threadPriority(t); nice != before || classAfter != class {
		t.Errorf("the caller has nice %d and I/O class %d, want the original values", nice, classAfter)
	}
}

// Put reads a segment at low priority only if the log is local (Metadata.LogPath is set)
// and Config.FullSpeed is not set.
func TestPutPriority(t *testing.T) {
	if nice, _ := threadPriority(t); nice >= lowNice {
		t.Skip("needs a process that does not have a low priority already")
	}
	for name, test := range map[string]struct {
		logPath   string
		fullSpeed bool
		wantLow   bool
	}{
		"local log":  {logPath: ".", wantLow: true},
		"full speed": {logPath: ".", fullSpeed: true, wantLow: false},
		"remote log": {logPath: "", wantLow: false},
	} {
		for _, compress := range []bool{false, true} {
			repo := newStore(t, func(config *Config) { config.FullSpeed, config.Compress = test.fullSpeed, compress })
			before, _ := threadPriority(t)
			src := readerFunc(func([]byte) (int, error) {
				if nice, _ := threadPriority(t); (nice >= lowNice && nice != before) != test.wantLow {
					t.Errorf("%s: the segment was read at the wrong priority: nice %d", name, nice)
				}
				return 0, errDone
			})
			_, err := repo.Put(t.Context(), extent("S0000007.LOG"), Metadata{LogPath: test.logPath}, src)
			assertErrorIs(t, err, errDone)
		}
	}
}
