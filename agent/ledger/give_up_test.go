package ledger

import (
	"errors"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// A run that has planned with a give-up must not delete if an operator has ended it meanwhile.
func TestGiveUpTakenBackDuringARun(t *testing.T) {
	at := time.Date(2026, 3, 10, 2, 0, 0, 0, time.UTC)
	promise := recovery.Promise{Seconds: 3600, At: at}
	for name, seen := range map[string]recovery.GiveUp{
		"point":   {Before: at, Points: map[string]recovery.BackupPoint{"QM1": {At: at, Segment: "S0000006.LOG"}}},
		"promise": {Before: at, Passes: []recovery.Promise{promise}},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			l := mustOpen(t, stateDir(t), Options{})
			giveUp := func() Note {
				notes, err := l.AddGiveUps(ctx, []Note{{At: at, GiveUp: &GiveUpEntry{GiveUp: seen, Targets: []string{"QM1"}}}})
				must(t, err)
				return notes[0]
			}
			apply := func() error {
				keep := func(promises []recovery.Promise) []recovery.Promise { return promises }
				_, err := l.RenewPromises(ctx, Renewal{Targets: []string{"QM1"}, SeenGiveUp: seen, Renew: keep, ActsOnGiveUps: true})
				return err
			}

			must(t, l.EndNote(ctx, "QM1", giveUp().ID, "mqm", ""))
			if err := apply(); !errors.Is(err, ErrGiveUpTakenBack) {
				t.Errorf("an apply got %v", err)
			}
			if err := l.CompleteGiveUps(ctx, "QM1", seen, "run", "mqm"); !errors.Is(err, ErrGiveUpTakenBack) {
				t.Errorf("a prune got %v", err)
			}

			giveUp()
			must(t, apply())
			must(t, apply()) // it is now final
		})
	}
}
