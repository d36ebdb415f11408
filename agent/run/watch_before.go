package run

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/disk"
)

const (
	// watchPatience is how long an apply waits after it has started the last watch. Suppose that QM1
	// and QM2 share a disk on a slow host, where a watch takes ten seconds. QM2 is still measured
	// before QM1 frees the disk, because QM1 waits for its own watch and then observes its log twice.
	watchPatience = 2 * time.Second
	// watchBeforeTimeout lets a target that hangs fail within two minutes, including one query of its tasks.
	watchBeforeTimeout = 45 * time.Second
)

// earlyWatches has a channel for each target that is watched before an apply. It is closed when the watch has ended.
type earlyWatches map[string]chan struct{}

// watchBeforeApply measures the log disks before a manual apply frees any of them, which shows
// how much they have grown since the last one. An agent has just done that. Targets may share a
// disk, so it waits for all of them, but not for one that hangs. Only if all its slots hang does
// the rest wait for them.
func (r *runner) watchBeforeApply(ctx context.Context, jobs []job) earlyWatches {
	if !r.isApply() || r.Key != "" || !r.RecordLogSpace {
		return nil
	}
	w := watcher{r.Options}
	watches := earlyWatches{}
	slots := make(chan struct{}, maxParallelTargets)
	var running sync.WaitGroup
	for _, j := range jobs {
		if _, hasDisk := j.driver().(platform.SpaceReader); !hasDisk || !j.mayFreeLogDisk() || watches[j.target.Name] != nil {
			continue
		}
		request := w.watchRequest(j.target)
		request.Timeout = watchBeforeTimeout
		done := make(chan struct{})
		watches[j.target.Name] = done
		slots <- struct{}{}
		running.Go(func() {
			w.watch(r.silence.Attach(ctx), request)
			close(done)
			<-slots
		})
	}
	allDone := make(chan struct{})
	go func() {
		running.Wait()
		close(allDone)
	}()
	select {
	case <-allDone:
	case <-time.After(watchPatience):
	}
	return watches
}

// await returns when the target's watch has ended, if it has one. A watch ends with its context.
func (e earlyWatches) await(target string) {
	if done := e[target]; done != nil {
		<-done
	}
}

func (j job) mayFreeLogDisk() bool { return j.mayApply() && j.task.UsesStrategy() }

// diskUseBeforeApply returns the bytes in use on the log disk at the last watch, if one of the jobs
// of a target may free that disk. The value is only for charts, and 0 if it is unknown.
func (r *runner) diskUseBeforeApply(ctx context.Context, jobs []job) int64 {
	if !r.isApply() || !r.RecordLogSpace || !slices.ContainsFunc(jobs, job.mayFreeLogDisk) {
		return 0
	}
	return r.LastWatch(ctx, jobs[0].target.Name).Disks.Of(disk.Log).Used()
}
