package run

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
)

const (
	// watchPatience is how long an apply waits after it has started the last watch, and then again
	// for the log disks of the watches that are still running.
	watchPatience = 2 * time.Second
	// watchBeforeTimeout lets a target that hangs fail within two minutes, including one query of its tasks.
	watchBeforeTimeout = 45 * time.Second
)

// earlyWatch is the watch of one target before an apply.
type earlyWatch struct {
	target mq.Target
	done   chan struct{}

	mu       sync.Mutex
	logSpace disk.Space // set by measureWithoutManager
}

// earlyWatches has the watches by the names of their targets.
type earlyWatches map[string]*earlyWatch

// watchBeforeApply measures the log disks before a manual apply frees any of them, which shows
// how much they have grown since the last one. An agent has just done that.
//
// Suppose that QM1 and QM2 share a disk, and that QM2 is slow to answer. QM1 must not wait for it, but
// what QM1 frees must not be missing from the growth of QM2's disk. So that disk is measured
// without asking QM2. If that is slow too, the host is slow, and so is the clean-up of QM1.
func (r *runner) watchBeforeApply(ctx context.Context, jobs []job) earlyWatches {
	if !r.isApply() || r.Key != "" || !r.RecordLogSpace {
		return nil
	}
	w := watcher{r.Options}
	watches := earlyWatches{}
	slots := make(chan struct{}, maxParallelTargets) // if all of them hang, the rest must wait
	for _, j := range jobs {
		if _, hasDisk := j.driver().(platform.SpaceReader); !hasDisk || !j.mayFreeLogDisk() || watches[j.target.Name] != nil {
			continue
		}
		watch := &earlyWatch{target: j.target, done: make(chan struct{})}
		watches[j.target.Name] = watch
		request := w.watchRequest(j.target)
		request.Timeout = watchBeforeTimeout
		request.EarlierLogSpace = watch.measuredLogSpace
		slots <- struct{}{}
		go func() {
			w.watch(r.silence.Attach(ctx), request)
			close(watch.done)
			<-slots
		}()
	}
	if len(watches) < 2 {
		return watches
	}
	patience, cancel := context.WithTimeout(ctx, watchPatience)
	defer cancel()
	forEachParallel(len(watches), slices.Collect(maps.Values(watches)), func(watch *earlyWatch) {
		select {
		case <-watch.done:
		case <-patience.Done():
			r.measureWithoutManager(ctx, watch)
		}
	})
	return watches
}

func (r *runner) measureWithoutManager(ctx context.Context, watch *earlyWatch) {
	ctx, cancel := context.WithTimeout(ctx, watchPatience)
	defer cancel()
	driver, _ := drivers.For(watch.target).(platform.SpaceReader) // only such targets are watched
	// After an error, the watch has only its own measurement.
	_ = r.Observe(ctx, watch.target, func(cache *querycache.Cache) error {
		space, err := driver.LogSpace(ctx, withoutMQSC{cache.View()}, watch.target)
		watch.mu.Lock()
		defer watch.mu.Unlock()
		watch.logSpace = space
		return err
	})
}

func (w *earlyWatch) measuredLogSpace() disk.Space {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logSpace
}

// withoutMQSC makes an observer find the log through qm.ini.
type withoutMQSC struct{ mq.Querier }

func (w withoutMQSC) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.MQSC {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return w.Querier.Query(ctx, q)
}

// await returns when the target's watch has ended, if it has one. A watch ends with its context.
func (e earlyWatches) await(target string) {
	if watch := e[target]; watch != nil {
		<-watch.done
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
