package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
)

func findGroup(e *sim.Estate, target string) (*zossim.Group, error) {
	switch g := e.Group(target); {
	case g == nil:
		return nil, fmt.Errorf("%w: %s is not a z/OS queue manager or queue-sharing group of the estate; mqhk sim status lists them", sim.ErrUsage, target)
	case g.Spec.Name != target:
		return nil, fmt.Errorf("%w: %s is a member of %s, which can only be recovered as a whole; name the group", sim.ErrUsage, target, g.Spec.Name)
	default:
		return g, nil
	}
}

// newInput returns the runbook's input without the members' data sets.
func newInput(spec zossim.Spec, method runbook.Method) runbook.Input {
	in := runbook.Input{Method: method, BackupMember: spec.BackupMember}
	for _, name := range spec.QueueManagers() {
		in.Members = append(in.Members, runbook.Member{Name: name})
	}
	if spec.IsGroup() {
		in.Group = spec.Name
		in.GroupMembers = spec.QueueManagers()
		in.DB2Group = zossim.DB2DataSharingGroup
		in.DB2Subsystem = zossim.DB2Subsystem
	}
	return in
}

// Ship runs the runbook's steps for the primary site, which write a recovery set to dir.
// The clock advances, and the workloads run, until the structure backups have ended.
func Ship(ctx context.Context, e *sim.Estate, target string, method runbook.Method, dir string) ([]StepResult, error) {
	g, err := findGroup(e, target)
	if err != nil {
		return nil, err
	}
	if err := requireEmpty(dir); err != nil {
		return nil, err
	}
	method = cmp.Or(method, runbook.Logs)
	steps, err := runbook.Preparation(newInput(g.Spec, method))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sim.ErrUsage, err)
	}
	ship := func() error {
		if err := errors.Join(os.MkdirAll(dir, 0o700), g.Connect(target).Force(ctx)); err != nil {
			return err
		}
		return g.Ship(fsys.NoSync(fsys.Dir(dir)), zossim.Method(method))
	}
	o := operator{estate: e, group: g, manual: map[string]func() error{
		"copy-page-sets": func() error { return g.CopyPageSets(target) },
		"backup-structures": func() (err error) {
			for err == nil && g.BackupRunning() {
				_, err = e.Advance(ctx, time.Minute, nil) // backups end at a tick, once a minute
			}
			return err
		},
		"copy-strbackup": g.CopyDB2,
	}}
	shipStep := map[runbook.Method]string{runbook.Logs: "ship", runbook.FastCopy: "copy-volumes", runbook.Mirror: "mirror-volumes"}[method]
	o.manual[shipStep] = ship
	results, err := o.run(ctx, steps)
	if err != nil && slices.ContainsFunc(results, func(r StepResult) bool { return r.ID == "suspend-logging" }) {
		for _, member := range g.Spec.QueueManagers() {
			_, _ = g.MQSC(member, "RESUME QMGR LOG") // fails for a member that is down
		}
	}
	return results, err
}
