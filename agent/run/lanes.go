package run

import (
	"slices"
	"sync"
)

// Concurrency limits of a run.
const (
	// maxParallelTargets is the number of targets processed at the same time.
	maxParallelTargets = 8
	// maxParallelPlugins is the number of plugins that plan for one target at the same
	// time. Each holds its own copy of the observed data, which is large for a
	// queue-sharing group.
	maxParallelPlugins = 3
)

// jobGroup holds the indexes of jobs that run sequentially.
type jobGroup []int

// groupByPlugin groups the jobs of one target by plugin. The tasks of a plugin share its
// process, its single restart and its timeout budget. If they ran in parallel, one could
// fail because of another, and which ones ran would be random.
func (o Order) groupByPlugin(jobs []job) []jobGroup {
	var all []jobGroup
	for i, j := range jobs {
		n := slices.IndexFunc(all, func(l jobGroup) bool { return o.InTurn || jobs[l[0]].task.Plugin == j.task.Plugin })
		if n < 0 {
			n, all = len(all), append(all, nil)
		}
		all[n] = append(all[n], i)
	}
	return all
}

// forEachParallel calls do for each item in order, with at most limit calls at a time,
// and waits for all of them.
func forEachParallel[T any](limit int, items []T, do func(T)) {
	slots := make(chan struct{}, limit)
	var wg sync.WaitGroup
	for _, item := range items {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			do(item)
		})
	}
	wg.Wait()
}
