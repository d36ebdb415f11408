package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// Reading through a throttledReader takes about size/rate seconds, on the fake clock of
// synctest.
func TestRateLimit(t *testing.T) {
	for _, test := range []struct {
		rate             int64 // bytes per second; 0 means no limit
		bytes            int
		minTime, maxTime time.Duration
	}{
		{0, 10 << 20, 0, 0},
		{1 << 20, 10 << 20, 9900 * time.Millisecond, 10 * time.Second},
		{100, 10_000, 94 * time.Second, 100 * time.Second},
		{1, 10, 0, 10 * time.Second},
		{1 << 40, 10 << 20, 0, time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			n, err := io.Copy(io.Discard, &throttledReader{ctx: t.Context(), src: bytes.NewReader(make([]byte, test.bytes)), limiter: newLimiter(test.rate)})
			if elapsed := time.Since(start); err != nil || n != int64(test.bytes) || elapsed < test.minTime || elapsed > test.maxTime {
				t.Errorf("%d bytes at %d B/s took %s, %v", n, test.rate, elapsed, err)
			}
		})
	}
}

func TestReadLogKeepsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repo := newStore(t, func(config *Config) { config.Rate = 1 << 20 })
		var read bytes.Buffer
		start := time.Now()
		err := repo.ReadLog(t.Context(), &read, bytes.NewReader(make([]byte, 3<<20)), "")
		if elapsed := time.Since(start).Round(time.Second); err != nil || read.Len() != 3<<20 || elapsed != 3*time.Second {
			t.Errorf("read %d bytes in %s: %v", read.Len(), elapsed, err)
		}
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// A throttled read that would take 1000 seconds fails at the context's deadline, with the
// context's error.
func TestRateLimitContextDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		_, err := io.Copy(io.Discard, &throttledReader{ctx: ctx, src: iotest.OneByteReader(bytes.NewReader(make([]byte, 1000))), limiter: newLimiter(1)})
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("got %v after %s, want context.DeadlineExceeded after one minute", err, time.Since(start))
		}
	})
}

// While a copy is synced and read back, nothing reads the log. The next copy makes up for a short
// pause, so that the rate is reached on average. A long pause allows only a short burst.
func TestRateLimitMakesUpForPauses(t *testing.T) {
	const extents, extentBytes, rate = 10, 100 << 20, 100 << 20
	for pause, want := range map[time.Duration]time.Duration{
		300 * time.Millisecond: extents * time.Second,
		time.Minute:            extents * (time.Minute + time.Second/2),
	} {
		synctest.Test(t, func(t *testing.T) {
			limiter, start := newLimiter(rate), time.Now()
			skip := readerFunc(func(b []byte) (int, error) { return len(b), nil })
			for range extents {
				time.Sleep(pause)
				if _, err := io.CopyN(io.Discard, &throttledReader{ctx: t.Context(), src: skip, limiter: limiter}, extentBytes); err != nil {
					t.Fatal(err)
				}
			}
			if elapsed := time.Since(start).Round(10 * time.Millisecond); elapsed != want {
				t.Errorf("with pauses of %s, it took %s, want %s", pause, elapsed, want)
			}
		})
	}
}

// The limit applies to the sum of concurrent reads.
func TestRateLimitIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared, start := newLimiter(1<<20), time.Now()
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				_, err := io.Copy(io.Discard, &throttledReader{ctx: t.Context(), src: bytes.NewReader(make([]byte, 5<<20)), limiter: shared})
				if err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if elapsed := time.Since(start); elapsed < 19*time.Second || elapsed > 20*time.Second {
			t.Errorf("20 MiB at 1 MiB/s took %s, want 19s to 20s", elapsed)
		}
	})
}

// By default, only a local log (one with Metadata.LogPath set) is rate limited.
func TestDefaultRateLimit(t *testing.T) {
	for name, test := range map[string]struct {
		rate      int64
		fullSpeed bool
		logPath   string
		want      int64 // bytes per second; 0 means no limit
	}{
		"local log":                   {logPath: "/var/mqm/log/QM1/active", want: defaultLogRate},
		"higher configured rate":      {rate: defaultLogRate * 4, logPath: "/var/mqm/log/QM1/active", want: defaultLogRate * 4},
		"lower configured rate":       {rate: 1 << 20, logPath: "/var/mqm/log/QM1/active", want: 1 << 20},
		"remote log":                  {logPath: "", want: 0},
		"remote log, configured rate": {rate: 1 << 20, logPath: "", want: 1 << 20},
		"full speed":                  {fullSpeed: true, logPath: "/var/mqm/log/QM1/active", want: 0},
	} {
		repo := newStore(t, func(config *Config) { config.Rate, config.FullSpeed = test.rate, test.fullSpeed })
		var got int64
		if limiter := repo.limiterFor(test.logPath); limiter != nil {
			got = int64(limiter.Limit())
		}
		if got != test.want {
			t.Errorf("%s: %d bytes a second, want %d", name, got, test.want)
		}
	}
}
