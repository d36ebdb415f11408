package ledger

import "testing"

func TestLocationsInOlderLedger(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	_, err := l.db.Exec("DROP TABLE log_location")
	must(t, err)
	_, err = l.LogLocation(t.Context(), "QM1")
	must(t, err)
	must(t, l.RecordLogLocation(t.Context(), LogLocation{Target: "QM1", RealPath: "/old"}))
	must(t, l.RecordLogLocation(t.Context(), LogLocation{Target: "QM1", RealPath: "/new", AcceptedBy: "ann"}))
	for path, want := range map[string]int{"/old": 0, "/new": 1} {
		found, err := l.LogLocationsAt(t.Context(), path)
		if err != nil || len(found) != want {
			t.Errorf("%s: got %v, %v", path, found, err)
		}
	}
}
