package service

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/storekind"
)

// measureTimeout keeps a hung store from delaying the watch of a log.
const measureTimeout = 10 * time.Second

// localDisks measures the directories of the stores that a target's tasks name, and the state
// directory. All of the site's policies count, so that a run of one ends no alarm of another.
func (s *Session) localDisks(ctx context.Context, target mq.Target) disk.List {
	if s.IsTranscript(target) {
		return nil
	}
	var names []string
	for _, task := range tasksOn(target, slices.Concat(s.wholeSession().Policies, SitePolicies(s.Config))...) {
		names = append(names, task.Store)
	}
	var disks disk.List
	if s.Config.IsPartial {
		names, disks = s.storesOfLastWatch(ctx, target)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		local, ok := s.state.Stores[name].(storeDirectory)
		if !ok {
			continue
		}
		switch kind := storekind.Of(s.storeInfos[name].Kind); {
		case kind.CopiesInPath:
			d := measureStore(ctx, local).As(disk.Store(name))
			if pruner, ok := s.state.Stores[name].Pruner(); ok {
				d.GracePeriod = humanize.Duration(pruner.GracePeriod())
			}
			disks = append(disks, d)
		case kind.HasPath:
			disks = append(disks, measureStore(ctx, local).As(disk.Manifests(name)))
		}
	}
	// Agents that share a ledger take turns to watch a target, and each has its own state directory.
	if l := s.state.Ledger; l != nil && !l.IsShared() {
		disks = append(disks, s.stateDisk())
	}
	return disks
}

// storesOfLastWatch returns the stores that a target has used, for a session without policies. Those
// that cannot be read keep their last measurement, because the alarm of a disk would end without one.
func (s *Session) storesOfLastWatch(ctx context.Context, target mq.Target) (readable []string, unreadable disk.List) {
	last, _ := s.state.Ledger.Watch(ctx, target.Name) // the watch reads it again, and reports the error
	for _, d := range last.Disks {
		for _, role := range d.Roles {
			name, isOfStore := role.StoreName()
			if s.state.Stores[name] != nil {
				readable = append(readable, name)
			} else if isOfStore {
				unreadable = append(unreadable, d.As(role))
			}
		}
	}
	return readable, unreadable
}

type storeDirectory interface {
	Path() string
	Space(ctx context.Context) (disk.Disk, error)
}

func measureStore(ctx context.Context, local storeDirectory) disk.Disk {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	d, err := local.Space(ctx)
	if err != nil {
		d.Error = err.Error()
	}
	d.Name = local.Path()
	return d
}

func (s *Session) stateDisk() disk.Disk {
	dir, _ := s.findStateDir()                                                         // opening the ledger reports the error
	d, _ := localdisk.Measure(fsys.NearestExisting(filepath.Join(dir, LedgerDirName))) // d has the error
	d.Name = dir
	return d.As(disk.State)
}
