package fleet_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
)

func TestStallExpires(t *testing.T) {
	withSite(t, logs(nightly), func(s *site) {
		s.plan(found())
		s.watch.Stalls = []record.Stall{{Until: time.Now().Add(time.Minute)}}
		s.expect("task-failed")
		time.Sleep(2 * time.Minute)
		s.expect()
	})
}
