package workload

import (
	"testing"
	"time"
)

// berlin returns a time zone with daylight saving time. In 2026, March 29 has 23 hours
// and October 25 has 25.
func berlin(tb testing.TB) *time.Location {
	tb.Helper()
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		tb.Skip("time zone data is unavailable:", err)
	}
	return zone
}

func mustProfile(tb testing.TB, name string) Profile {
	tb.Helper()
	p, err := BundledProfile(name)
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// mustRun runs the workload s on m until the given time and returns its report.
func mustRun(tb testing.TB, s *State, m *fakeManager, until time.Time) Report {
	tb.Helper()
	r, err := s.Run(tb.Context(), m, until, m.setClock)
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

// monday is the default start time of test workloads.
var monday = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

// eventfulProfile returns a small profile in which every kind of work is frequent:
// backouts, long and in-doubt units of work, bursts, and puts outside a unit of work.
func eventfulProfile(tb testing.TB) Profile {
	tb.Helper()
	profile := mustProfile(tb, "office")
	profile.Messages = Messages{Persistent: 3000, NonPersistent: 1000}
	profile.NoSyncpoint, profile.Backouts = 0.1, 0.1
	profile.Queues = append(profile.Queues, Queue{Name: "ARCHIVE", Share: 1, MeanWait: Duration(time.Hour), MinDepth: 700})
	profile.Long = LongUnits{PerDay: 40, MeanDuration: Duration(30 * time.Minute), InDoubt: 0.5, MeanInDoubt: Duration(2 * time.Hour)}
	profile.Bursts = Bursts{PerDay: 10, Factor: 5, MeanDuration: Duration(10 * time.Minute)}
	return profile
}
