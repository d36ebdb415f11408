package run

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// In each case, one step of an apply takes more than five minutes, and then succeeds.
func TestStall(t *testing.T) {
	testrun.Integration(t)
	for step, want := range map[string]string{
		"slow copy":         "",
		"save":              "",
		"save on hung host": "reading the status of the target makes no progress",
		"read":              "reading the log on the host makes no progress",
		"write":             "writing to store vault makes no progress",
		"delete":            "deleting from the log makes no progress",
	} {
		t.Run(step, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fixture := newDeletableFixture(t)
				site := &slowSite{step: step, repaired: time.Now().Add(5*time.Minute + time.Second)}
				var err error
				fixture.store, err = store.NewRepository(store.Config{Name: "vault", Path: fixture.storeDir, Backend: site, Sequential: true, FullSpeed: true})
				fixture.must(err)
				fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
					site.Dialer = d
					return site
				}
				check := func(want string) {
					watch, err := fixture.ledger.Watch(t.Context(), "ORDERS")
					var reasons []string
					for _, stall := range watch.Stalls {
						if stall.Until.After(time.Now()) {
							reasons = append(reasons, stall.Reason)
						}
					}
					if got := strings.Join(reasons, "; "); got != want || err != nil {
						t.Errorf("stalls %q, error %v; want %q", got, err, want)
					}
				}
				time.AfterFunc(5*time.Minute, func() { check(want) })
				rec := fixture.run(connect.Apply, "conservative")
				if rec.Run.Outcome != record.Done || time.Now().Before(site.repaired) {
					t.Errorf("outcome %s at %s: %s", rec.Run.Outcome, time.Now(), formatActions(rec.Targets[0]))
				}
				check("")
				fixture.must(fixture.ledger.Close())
			})
		})
	}
}

// slowSite is a connection and a store in which one step lasts until a given time.
type slowSite struct {
	connect.Dialer
	store.Backend
	step     string
	repaired time.Time
}

func (s *slowSite) wait(step string) {
	if step == s.step {
		time.Sleep(time.Until(s.repaired))
	}
}

func (s *slowSite) Reader(ctx context.Context) (connect.Reader, error) {
	if time.Until(s.repaired) < 5*time.Minute { // the save has begun
		s.wait("save on hung host")
	}
	return s.Dialer.Reader(ctx)
}

func (s *slowSite) Writer(ctx context.Context) (connect.Writer, error) {
	writer, err := s.Dialer.Writer(ctx)
	return slowSiteWriter{writer, s}, err
}

func (s *slowSite) Write(_ context.Context, m *store.Manifest, opts store.WriteOptions, src io.Reader) error {
	s.wait("write")
	for s.step == "slow copy" && time.Now().Before(s.repaired) {
		time.Sleep(time.Minute)
		_, _ = src.Read(make([]byte, 1))
	}
	m.Bytes = opts.Size
	m.SHA256 = strings.Repeat("0", 64)
	return nil
}

func (*slowSite) Verify(context.Context, store.Manifest, bool) error { return nil }

type slowSiteWriter struct {
	connect.Writer
	site *slowSite
}

func (w slowSiteWriter) Save(ctx context.Context, id recovery.SegmentID, to connect.Store) (connect.Content, error) {
	w.site.wait("save")
	w.site.wait("save on hung host")
	content, err := w.Writer.Save(ctx, id, to)
	content.ReadCloser = slowSiteContent{content.ReadCloser, w.site}
	return content, err
}

func (w slowSiteWriter) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	defer w.site.wait("delete")
	return w.Writer.Remove(ctx, r)
}

type slowSiteContent struct {
	io.ReadCloser
	site *slowSite
}

func (c slowSiteContent) Read(b []byte) (int, error) {
	c.site.wait("read")
	return c.ReadCloser.Read(b)
}
