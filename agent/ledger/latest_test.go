package ledger

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestFollowingFinishedRuns(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	var seqs []int64 // the end of the audit log after each run
	for i, failure := range []string{"", "no connection", "", "no connection", ""} {
		rec := testRecord(fmt.Sprint(i), newClock().Now())
		rec.Targets[0].Error = failure
		addRun(t, l, rec)
		seq, err := l.LastSeq(t.Context())
		must(t, err)
		seqs = append(seqs, seq)
	}
	ids := func(seqs []int64, err error) string {
		must(t, err)
		var ids []string
		for _, seq := range seqs {
			rec, err := l.RunAt(t.Context(), seq)
			must(t, err)
			ids = append(ids, rec.Run.ID)
		}
		return strings.Join(ids, " ")
	}
	if got := ids(l.LatestRuns(t.Context())); got != "3 4" {
		t.Errorf("LatestRuns: got %s, want the last success and the last failure", got)
	}
	if got := ids(l.RunsBetween(t.Context(), seqs[0], seqs[3])); got != "1 2 3" {
		t.Errorf("RunsBetween: got %s", got)
	}
	for _, seq := range []int64{1, seqs[4] + 1} {
		if _, err := l.RunAt(t.Context(), seq); !errors.Is(err, ErrNoRun) {
			t.Errorf("row %d: got %v, want ErrNoRun", seq, err)
		}
	}
}
