package simcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// BackupJobNote is the text of the notes that the nightly page set backup job adds and ends.
const BackupJobNote = "nightly backup job"

// spareArchiveDays is how much longer than its page set backups a simulated site keeps
// archive data sets, including the migrated logs and BSDS copies that mqhk never deletes.
const spareArchiveDays = 7

// addBackupJobs schedules the page set backups of the z/OS systems in e, at 01:15 each night.
func (s *AgentSimulation) addBackupJobs(e *sim.Estate) {
	now := e.Now()
	first := time.Date(now.Year(), now.Month(), now.Day(), 1, 15, 0, 0, now.Location())
	for at := first; !at.After(s.Until); at = at.AddDate(0, 0, 1) {
		for _, g := range e.Groups() {
			if spec := g.Spec; spec.PageSetBackups > 0 && at.After(now) {
				s.Jobs = append(s.Jobs, ExternalJob{At: at, Run: func(ctx context.Context) error {
					if err := s.backUpPageSets(ctx, spec); err != nil {
						fmt.Fprintf(s.App.Stderr, "The page set backup of %s failed on %s: %v\n", spec.Name, at.Format(time.DateOnly), err)
					}
					return ctx.Err() // the agent goes on, as at a real site
				}})
			}
		}
	}
}

// backUpPageSets notes and takes a backup, and discards the generations that it replaces.
func (s *AgentSimulation) backUpPageSets(ctx context.Context, spec zossim.Spec) error {
	svc := s.App.Service()
	source := service.Source{Estate: s.Estate}
	note := platform.Note{QueueManager: spec.Name, Kind: agentstate.PageSetBackup, Text: BackupJobNote}
	if _, err := svc.AddNote(ctx, source, platform.NoteRequest{Note: note}); err != nil {
		return err
	}
	notes, err := svc.Notes(ctx, source, []string{spec.Name})
	if err != nil {
		return err
	}
	kept := map[string]int{} // by member
	for _, n := range slices.Backward(notes) {
		if n.Kind != ledger.PageSetBackup || !strings.HasPrefix(n.Text, BackupJobNote) || !n.Ended.At.IsZero() {
			continue
		}
		kept[n.Target]++
		if kept[n.Target] > spec.PageSetBackups {
			if _, err := svc.EndNote(ctx, source, spec.Name, n.ID, false, "replaced"); err != nil {
				return err
			}
		}
	}
	return s.Update(ctx, func(e *sim.Estate) error {
		g := e.Group(spec.Name)
		if err := g.CopyPageSets(spec.Name); err != nil {
			return err
		}
		return expireArchives(g, e.Now().AddDate(0, 0, -spec.PageSetBackups-spareArchiveDays))
	})
}

// expireArchives deletes the archive data sets that were created before a time, as an SMS
// management class does.
func expireArchives(g *zossim.Group, before time.Time) error {
	catalog, err := g.Catalog()
	for _, entry := range catalog.NonVSAM {
		if err == nil && entry.Creation.Before(before) {
			err = g.DeleteDataSet(entry.Name)
		}
	}
	return err
}
