package multi

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// The writer checks again where the queue manager runs, since another host may have taken
// over.
func TestRestoreRefusesRemoteLog(t *testing.T) {
	forEachFSUnlessShort(t, defaultManager(), func(t *testing.T, s *fixture) {
		s.must(os.Remove(s.path(105)))
		before := s.names()
		w := s.writer()
		for _, status := range []string{"Running elsewhere", "Running as standby", "Running as secondary", "Replica", "Starting"} {
			s.change(func(m *fakemq.Manager) { m.Status, m.Ended = status, true })
			copied := recovery.Copy{Segment: s.id(105), Bytes: 65536}
			if _, err := w.Restore(t.Context(), copied, connect.Store{}, bytes.NewReader(make([]byte, 65536))); !errors.Is(err, connect.ErrNotHere) {
				t.Errorf("%s: %v", status, err)
			}
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("directory has %q, want %q", after, before)
		}
	})
}
