package store

import (
	"errors"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

var errDone = errors.New("end of test input")

// threadPriority returns the nice value and I/O class of the calling thread.
func threadPriority(t *testing.T) (nice int, class uintptr) {
	t.Helper()
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	if err != nil {
		t.Error(err)
	}
	io, _, errno := unix.Syscall(unix.SYS_IOPRIO_GET, ioprioProcess, 0, 0)
	if errno != 0 {
		t.Skip("I/O priorities are not supported")
	}
	// the raw system call returns 20 - nice; the I/O class is above bit 12
	return 20 - priority, io >> 13
}

// Low priority affects neither the caller nor goroutines that run later.
func TestLowPriority(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, class := threadPriority(t)
	for range 20 {
		err := runWithPriority(true, func() error {
			// I/O class 3 is "idle"
			if nice, class := threadPriority(t); nice < lowNice || class != 3 {
				t.Errorf("nice %d, class %d", nice, class)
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
				t.Errorf("a later goroutine has nice %d", nice)
			}
		})
		<-done
	}
	if nice, classAfter := threadPriority(t); nice != before || classAfter != class {
		t.Errorf("the caller has nice %d, class %d", nice, classAfter)
	}
}

// Put reads only local logs at low priority, and not if FullSpeed is set.
func TestPutPriority(t *testing.T) {
	for name, test := range map[string]struct {
		log       string
		fullSpeed bool
		wantLow   bool
	}{"local log": {".", false, true}, "full speed": {".", true, false}, "remote log": {"", false, false}} {
		for _, compress := range []bool{false, true} {
			repo := newStore(t, func(config *Config) { config.FullSpeed, config.Compress = test.fullSpeed, compress })
			before, _ := threadPriority(t)
			src := readerFunc(func([]byte) (int, error) {
				if nice, _ := threadPriority(t); (nice >= lowNice && nice != before) != test.wantLow {
					t.Errorf("%s: read with nice %d", name, nice)
				}
				return 0, errDone
			})
			_, err := repo.Put(t.Context(), extent("S0000007.LOG"), Metadata{LogPath: test.log}, src)
			assertErrorIs(t, err, errDone)
		}
	}
}
