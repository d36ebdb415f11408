package rehearse

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/progress"
)

// trial is the rehearsal of one policy.
type trial struct {
	*scenario
	// app has only the policy and the plugins from the user's configuration. Its target,
	// stores and ledger are in dir.
	app    *cliutil.App
	dir    string
	meter  *progress.Meter
	result *policyResult
	disk   []int64 // the peak of each night so far; the last night is the current one
}

// errRecoveryFailed ends a trial early, because its system is no longer usable.
var errRecoveryFailed = errors.New("a recovery failed")

func (t *trial) estateDir() string { return filepath.Join(t.dir, "estate") }

func (t *trial) update(ctx context.Context, update func(*sim.Estate) error) error {
	return simcmd.Update(ctx, t.app, t.estateDir(), update)
}

func (t *trial) run(ctx context.Context) error {
	t.result.Recoveries = []recoveryResult{}
	t.result.Findings = []finding.Code{}
	if err := t.create(ctx); err != nil {
		return err
	}
	simulation := simcmd.AgentSimulation{App: t.app, Estate: t.estateDir(), Until: startTime.Add(time.Duration(t.Nights) * day), Jobs: t.jobs(), OnRun: t.onRun}
	simulation.SkipWatches = true // the simulated disk is unlimited
	if err := simulation.Run(ctx); err != nil && !errors.Is(err, errRecoveryFailed) {
		return err
	}
	return t.finish(ctx)
}

// create creates the estate and a configuration with its target and the policy's stores.
func (t *trial) create(ctx context.Context) error {
	e, err := sim.Create(ctx, t.estateDir(), sim.Settings{Zone: "UTC", Start: startTime, NoSync: true})
	if err != nil {
		return err
	}
	if err := errors.Join(t.createEstate(ctx, e), e.Close(ctx)); err != nil {
		return err
	}
	config := models[t.Platform].block + "\nzone = \"UTC\"\nconnection \"sim\" {\nestate = \"estate\"\n}\n}\n"
	for i, name := range storeNames(t.app.Override.Policy) {
		config += fmt.Sprintf("store %q {\nkind = \"directory\"\npath = \"store%d\"\nlibrary = %q\nrate = \"1TiB\"\n}\n",
			name, i, storeLibrary)
		if err := acl.Mkdir(filepath.Join(t.dir, fmt.Sprint("store", i))); err != nil {
			return err
		}
	}
	t.app.ConfigPath = filepath.Join(t.dir, "site.hcl")
	t.app.StateDir = filepath.Join(t.dir, "state")
	return os.WriteFile(t.app.ConfigPath, []byte(config), 0o600)
}

// jobs returns the site's own jobs, the measurements and the failures.
func (t *trial) jobs() []simcmd.ExternalJob {
	var jobs []simcmd.ExternalJob
	t.disk = []int64{0}
	for n := range t.Nights {
		begin := startTime.Add(time.Duration(n) * day)
		if model := models[t.Platform]; n%model.jobNights == 0 {
			jobs = append(jobs, simcmd.ExternalJob{At: begin.Add(19 * time.Hour), Run: func(ctx context.Context) error { return model.job(ctx, t) }})
		}
		jobs = append(jobs, simcmd.ExternalJob{At: begin.Add(day), KeepOpen: true, Run: func(context.Context) error {
			t.meter.Add(int64(day))
			err := t.measureDisk(0)
			if n+1 < t.Nights {
				t.disk = append(t.disk, 0)
			}
			return err
		}})
	}
	for _, f := range t.failures() {
		jobs = append(jobs, simcmd.ExternalJob{At: f.at, Run: func(ctx context.Context) error { return t.injectFailure(ctx, f) }})
		if f.Name == simcmd.CrashName {
			jobs = append(jobs, simcmd.ExternalJob{At: f.at.Add(-day), Run: t.openUnit})
		}
	}
	slices.SortStableFunc(jobs, func(a, b simcmd.ExternalJob) int { return a.At.Compare(b.At) })
	return jobs
}

// openUnit leaves a unit of work open, so that the next restart needs older log.
func (t *trial) openUnit(ctx context.Context) error {
	return t.update(ctx, func(e *sim.Estate) error {
		manager := targetName
		if t.Platform == mq.ZOS {
			manager = member1
		}
		_, err := e.InjectFault(ctx, manager, "open-unit", busyQueue)
		return err
	})
}

// measureDisk updates the peak of the current night. The log only grows between deletions, so
// a peak is either at the end of the night or just before a run that freed space.
func (t *trial) measureDisk(justFreed int64) error {
	size, err := t.sizeOf(models[t.Platform].logFiles)
	if err == nil && t.Platform == mq.ZOS { // a run does not report migrated logs as freed
		before := t.result.ArchiveBytes
		t.result.ArchiveBytes, err = t.sizeOf(migratedFiles)
		justFreed += max(t.result.ArchiveBytes-before, 0)
	}
	last := len(t.disk) - 1
	t.disk[last] = max(t.disk[last], size+justFreed)
	return err
}

// sizeOf returns the size of the estate's files whose paths within the estate match.
func (t *trial) sizeOf(pattern *regexp.Regexp) (size int64, err error) {
	err = fs.WalkDir(os.DirFS(t.estateDir()), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !pattern.MatchString(name) {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	return size, err
}

func (t *trial) onRun(_ daemon.ScheduledRun, rec record.Record) error {
	r := t.result
	r.Runs++
	if failure := simcmd.RunFailure(rec); failure != "" {
		r.FailedRuns++
		if r.RunError == "" {
			r.RunError = failure
		}
	}
	for _, target := range rec.Targets {
		r.measureWindow(rec, target)
		for _, f := range target.Findings {
			if f.Severity == finding.Critical && f.Code != finding.FirstRun && !slices.Contains(r.Findings, f.Code) {
				r.Findings = append(r.Findings, f.Code)
			}
		}
	}
	summary := history.CountActions(rec)
	r.SegmentsDeleted += summary.DeletedSegments()
	if summary.BytesFreed > 0 || summary.Archived > 0 {
		return t.measureDisk(summary.BytesFreed)
	}
	return nil
}

// injectFailure injects a failure and records its recovery.
func (t *trial) injectFailure(ctx context.Context, f scheduledFailure) error {
	outcome, err := f.Run(ctx, t.app, t.estateDir())
	if err != nil {
		return fmt.Errorf("%s in night %d: %w", f.Name, f.night, err)
	}
	r := t.result
	recovery := recoveryResult{Night: f.night, Failure: f.Name, LogReadBytes: outcome.LogRead, SegmentsRestored: outcome.Restored}
	// The workload's count still includes the messages that were lost earlier.
	recovery.MessagesLost = max(simcmd.Lost(outcome.Before, outcome.After)-r.MessagesLost, 0)
	r.LogReadBytes += recovery.LogReadBytes
	r.SegmentsRestored += recovery.SegmentsRestored
	r.MessagesLost += recovery.MessagesLost
	if outcome.Restored > 0 {
		r.Restores++
	}
	if outcome.Err != nil {
		recovery.Error = outcome.Err.Error()
		r.Stopped = true
	}
	r.Recoveries = append(r.Recoveries, recovery)
	if err := t.measureDisk(0); err != nil {
		return err
	}
	if outcome.Err != nil {
		return errRecoveryFailed
	}
	return nil
}

// finish measures the stores and compares the queues with the workload's count once more.
func (t *trial) finish(ctx context.Context) error {
	r := t.result
	r.DiskBytes = t.disk
	r.PeakDiskBytes = slices.Max(t.disk)
	filled := t.disk[min(r.fillingNights(), len(t.disk)-1):]
	sorted := slices.Sorted(slices.Values(filled))
	r.TypicalDiskBytes = sorted[len(sorted)/2]
	list, err := t.app.Service().ListCopies(ctx, service.CopyFilter{})
	if err != nil {
		return err
	}
	for _, c := range list.Copies {
		r.ArchiveBytes += c.Bytes
	}
	return t.update(ctx, func(e *sim.Estate) error {
		r.Messages, _ = e.Workload(targetName).Counts()
		if r.Stopped {
			return nil
		}
		if group := e.Group(targetName); group != nil {
			for _, m := range group.Status().Members {
				r.LogWrittenBytes += int64(m.LogBytes)
			}
		} else if qmgr := e.Engine(targetName); qmgr != nil {
			r.LogWrittenBytes = int64(qmgr.Status().End.LSN)
		}
		final, err := simcmd.TakeSnapshot(e, targetName)
		r.MessagesLost = max(r.MessagesLost, simcmd.Lost(final, final))
		return err
	})
}
