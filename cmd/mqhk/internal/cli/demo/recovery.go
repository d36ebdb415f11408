package demo

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/humanize"
)

// damagedQueue is never left empty by the workload.
const damagedQueue = "ARCHIVE"

// drill is a failure of one system and the description of its recovery.
type drill struct {
	target, title string
	failure       simcmd.Failure
	needsRestore  string // the IBM message ID with which the first attempt must fail, if any
	steps         []string
}

// drills returns one drill per system.
func drills() []drill {
	return []drill{
		{ibmiManager, "(IBM i): queue " + damagedQueue + " is damaged", simcmd.Damage(mq.IBMi, ibmiManager, damagedQueue), "",
			[]string{"RCRMQMOBJ re-creates it from the receivers that were kept"}},
		{linuxManager, "(Linux): queue " + damagedQueue + " is damaged", simcmd.Damage(mq.Multiplatforms, linuxManager, damagedQueue), "AMQ6767",
			[]string{"rcrmqobj fails with AMQ6767: the policy moved older extents to the store", "mqhk archive restore brings them back", "rcrmqobj re-creates the queue"}},
		{demoGroup, "(z/OS): structure " + demoStructure + " fails and loses its shared queues", simcmd.FailStructure(demoGroup, demoBackupMember, demoStructure), "",
			[]string{"RECOVER CFSTRUCT rebuilds it from the last backup and the logs of all members"}},
	}
}

// recoverSystems causes a failure on each system, recovers, and compares the messages.
func (s *session) recoverSystems(ctx context.Context) error {
	if err := s.Print(heading("2. Each system fails and is recovered")); err != nil {
		return err
	}
	for i, d := range drills() {
		// A blank line separates the drills.
		if err := s.Print(strings.Repeat("\n", min(i, 1)) + "  " + d.target + " " + d.title + "\n"); err != nil {
			return err
		}
		if err := s.runDrill(ctx, d); err != nil {
			return fmt.Errorf("recovering %s: %w", d.target, err)
		}
	}
	return nil
}

// runDrill causes the failure, recovers and verifies that no message was lost.
func (s *session) runDrill(ctx context.Context, d drill) error {
	result, err := d.failure.Run(ctx, s.silentApp(), s.estate)
	switch {
	case err != nil:
		return err
	case result.Err != nil:
		return result.Err
	case d.needsRestore == "" && result.FirstErr != nil:
		return fmt.Errorf("the recovery needed a restore: %w", result.FirstErr)
	case !strings.Contains(fmt.Sprint(result.FirstErr), d.needsRestore):
		return fmt.Errorf("the first attempt did not fail with %s", d.needsRestore)
	}
	var after simcmd.Snapshot
	err = simcmd.Update(ctx, s.App, s.estate, func(e *sim.Estate) (err error) {
		after, err = simcmd.TakeSnapshot(e, d.target)
		return err
	})
	if err != nil {
		return err
	}
	if diffs := simcmd.Differences(result.Before, after); len(diffs) > 0 {
		return fmt.Errorf("the messages differ after the recovery:\n  %s", strings.Join(diffs, "\n  "))
	}
	return s.Print(fmt.Sprintf("    %s\n    Verified: all %s persistent messages are back, with the same order and content\n",
		strings.Join(d.steps, "\n    "), humanize.Comma(result.Before.MessageCount())))
}
