package ledger

import "testing"

func TestLastVerification(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	must(t, l.RecordVerifications(t.Context(), []Verification{
		{Store: "vault", Target: "QM1", Intact: 1},
		{Store: "vault", Target: "QM1", Intact: 2},
		{Store: "other", Target: "QM1", Intact: 3},
		{Store: "vault", Target: "QM2", Intact: 4},
	}))
	if v, err := l.LastVerification(t.Context(), "vault", "QM1"); v == nil || v.Intact != 2 {
		t.Errorf("got %+v, %v; want the second", v, err)
	}
}
