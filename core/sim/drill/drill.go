// Package drill practises the recovery of a simulated z/OS queue manager or queue-sharing
// group at an alternative site.
//
// A drill builds the second site from a recovery set and nothing else. It prints the
// archived bootstrap data sets (BSDS) there, builds a runbook from the prints, and runs
// the runbook's jobs and console commands as they are written. A temporary copy of the
// primary site is used only to create the set, and afterwards to find out what was lost.
package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// workloadDuration is how long the workload runs between the shipment and the loss of the site.
const workloadDuration = 10 * time.Minute

// Options describe a drill.
type Options struct {
	Estate string         // directory of the primary site, which is only read
	Target string         // name of the group or stand-alone queue manager
	Method runbook.Method // default: that of Set, or else runbook.Logs
	Set    string         // directory that [Ship] wrote; if empty, the drill creates a set
	// Keep names an empty or new directory that receives the set, the prints, the jobs, and
	// two estates: "recovered", and "practice", on which no step has run.
	Keep string
}

// Report is the result of a drill. After a failure it is incomplete.
type Report struct {
	Target string         `json:"target"`
	Method runbook.Method `json:"method"`
	Steps  []StepResult   `json:"steps,omitempty"`

	RecoveryPoint runbook.Point `json:"recovery_point,omitzero"`
	PrimaryLostAt time.Time     `json:"primary_lost_at,omitzero"`

	Queues       []Queue `json:"queues,omitempty"`
	UnitsInDoubt int     `json:"units_in_doubt"`
	// NotCompared says why the two sites could not be compared. Queues then has only the
	// counts Recovered and InDoubt.
	NotCompared string `json:"not_compared,omitempty"`
}

// drill is the state of a running drill.
type drill struct {
	Options
	report   Report
	shipment zossim.Shipment
	// The estates are nil until they are opened.
	primary, site *sim.Estate
}

// Run performs a drill. It returns an error if a step fails or if the recovered messages
// are not the expected ones. An error in the options wraps [sim.ErrUsage].
func Run(ctx context.Context, opts Options) (Report, error) {
	temp, err := os.MkdirTemp("", "mqhk-drill-")
	if err != nil {
		return Report{}, err
	}
	defer os.RemoveAll(temp)
	d := &drill{Options: opts, report: Report{Target: opts.Target}}
	err = d.run(ctx, temp)
	if d.primary != nil {
		d.primary.Abandon()
	}
	if d.site != nil {
		err = errors.Join(err, d.site.Close(ctx))
	}
	return d.report, err
}

func (d *drill) run(ctx context.Context, temp string) error {
	dir := cmp.Or(d.Keep, temp)
	if err := requireEmpty(dir); err != nil {
		return err
	}
	if err := d.copyPrimary(ctx, filepath.Join(temp, "primary")); err != nil {
		return err
	}
	if d.Set == "" {
		d.Set = filepath.Join(dir, "set")
		if err := d.shipAndRunWorkload(ctx); err != nil {
			return err
		}
	}
	if err := d.readSet(); err != nil {
		return err
	}
	site, err := d.createSite(ctx, filepath.Join(dir, "recovered"))
	if err != nil {
		return err
	}
	d.site = site
	if d.Keep != "" {
		practice, err := d.createSite(ctx, filepath.Join(dir, "practice"))
		if err != nil {
			return err
		}
		if err := practice.Close(ctx); err != nil {
			return err
		}
	}
	book, err := d.buildRunbook(ctx)
	if err != nil {
		return err
	}
	return d.runRecovery(ctx, book)
}

func requireEmpty(dir string) error {
	if entries, err := os.ReadDir(dir); len(entries) > 0 || err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %s is not an empty directory; name a new one", sim.ErrUsage, dir)
	}
	return nil
}

func (d *drill) copyPrimary(ctx context.Context, dir string) error {
	original, err := sim.OpenReadOnly(ctx, d.Estate)
	if err != nil {
		return err
	}
	_, err = findGroup(original, d.Target)
	if err == nil {
		err = original.CopySystem(d.Target, dir)
	}
	if err := errors.Join(err, original.Close(ctx)); err != nil {
		return err
	}
	d.primary, err = sim.Open(ctx, dir)
	return err
}

func (d *drill) shipAndRunWorkload(ctx context.Context) error {
	before, after := time.Duration(0), workloadDuration
	if d.Method == runbook.Mirror { // a mirror is current until the site is lost
		before, after = after, before
	}
	if _, err := d.primary.Advance(ctx, before, nil); err != nil {
		return err
	}
	steps, err := Ship(ctx, d.primary, d.Target, d.Method, d.Set)
	d.report.Steps = steps // after an error, they show which step failed
	if err != nil {
		return err
	}
	_, err = d.primary.Advance(ctx, after, nil)
	return err
}

// readSet checks that the recovery set fits the options.
func (d *drill) readSet() (err error) {
	d.shipment, err = zossim.ReadShipment(fsys.Dir(d.Set))
	method := runbook.Method(d.shipment.Method)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %s is not a recovery set: %w; create one with mqhk sim ship", sim.ErrUsage, d.Set, err)
	case d.shipment.Spec.Name != d.Target:
		return fmt.Errorf("%w: %s is a recovery set of %s; name one of %s", sim.ErrUsage, d.Set, d.shipment.Spec.Name, d.Target)
	case d.Method != "" && d.Method != method:
		return fmt.Errorf("%w: the recovery set in %s is for the method %s; leave out the method", sim.ErrUsage, d.Set, method)
	}
	d.report.Method = method
	d.report.PrimaryLostAt = d.primary.Now()
	return nil
}

// createSite creates an estate from the recovery set. The coupling facility of a group has
// structures from an earlier exercise, so that the runbook has to delete them.
func (d *drill) createSite(ctx context.Context, dir string) (*sim.Estate, error) {
	start := slices.MaxFunc([]time.Time{d.primary.Now(), d.shipment.At}, time.Time.Compare).Add(time.Second)
	e, err := sim.Create(ctx, dir, sim.Settings{Zone: d.primary.Now().Location().String(), Start: start, NoSync: true})
	if err != nil {
		return nil, err
	}
	g, err := e.AddSite(ctx, fsys.ReadOnly(fsys.Dir(d.Set)))
	if err == nil && g.Spec.IsGroup() {
		err = leaveOldStructures(g)
	}
	if err != nil {
		e.Abandon()
		return nil, fmt.Errorf("creating the alternative site from %s: %w", d.Set, err)
	}
	return e, nil
}

func leaveOldStructures(g *zossim.Group) error {
	db2, err := g.DB2Copy()
	if err != nil {
		return err
	}
	var names []string
	for _, s := range db2.Structures {
		names = append(names, s.Name)
	}
	return g.LeaveOldStructures(names...)
}

// runRecovery runs the steps for the alternative site, and compares the two sites.
func (d *drill) runRecovery(ctx context.Context, book runbook.Runbook) error {
	d.report.RecoveryPoint = book.RecoveryPoint
	if book.Method != runbook.Logs {
		d.report.RecoveryPoint.At = d.shipment.At
	}
	g := d.site.Group(d.Target)
	o := operator{estate: d.site, group: g, manual: map[string]func() error{
		"restore-db2":       g.RestoreDB2,
		"restore-strbackup": g.RestoreBackupTable,
	}}
	results, err := o.run(ctx, slices.DeleteFunc(slices.Clone(book.Steps), func(s runbook.Step) bool { return s.Primary }))
	d.report.Steps = append(d.report.Steps, results...)
	if err != nil {
		return err
	}
	return d.compare()
}

// keepFile writes a file to a subdirectory of d.Keep, if that is set.
func (d *drill) keepFile(subdir, name, content string) error {
	if d.Keep == "" {
		return nil
	}
	dir := filepath.Join(d.Keep, subdir)
	return errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
}
