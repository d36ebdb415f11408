package demo

import (
	"context"
	"fmt"
	"strings"

	simcli "github.com/mqhk/mqhk/cmd/mqhk/internal/cli/sim"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/humanize"
)

// takeSnapshot reads every message of a queue manager or queue-sharing group.
func (s *session) takeSnapshot(ctx context.Context, manager string) (snap simcli.Snapshot, err error) {
	err = s.updateEstate(ctx, func(e *sim.Estate) (err error) {
		snap, err = simcli.TakeSnapshot(e, manager)
		return err
	})
	return snap, err
}

// verifyRecovery returns an error unless a queue manager or group has exactly the
// messages and in-doubt units of work of the snapshot before. recovery names the recovery
// in the error, such as "the restart".
func (s *session) verifyRecovery(ctx context.Context, manager string, before simcli.Snapshot, recovery string) error {
	after, err := s.takeSnapshot(ctx, manager)
	if err != nil {
		return err
	}
	if diffs := simcli.Differences(before, after); len(diffs) > 0 {
		return fmt.Errorf("%s restored %d of %d committed persistent messages:\n  %s", recovery, after.MessageCount(), before.MessageCount(), strings.Join(diffs, "\n  "))
	}
	return nil
}

// verifyAndPrint calls verifyRecovery and prints the result. failure and recovery name
// the two events in the text, such as "the crash" and "the restart".
func (s *session) verifyAndPrint(ctx context.Context, manager string, before simcli.Snapshot, failure, recovery string) error {
	if err := s.verifyRecovery(ctx, manager, before, recovery); err != nil {
		return err
	}
	return s.explain("Committed persistent messages before %s: %s; after %s: %s, all "+
		"identical.\nCompared the order, put time and content of each message on %s.",
		failure, humanize.Comma(before.MessageCount()), recovery, humanize.Comma(before.MessageCount()), formatCount(before.QueueCount(), "queue"))
}
