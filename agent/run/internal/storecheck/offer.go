package storecheck

import (
	"context"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Offer returns a checker for the store to which "mqhk plan --need" offers to move so many bytes of log.
// That is the task's own store, or else a declared one. If no declared store is usable and has room,
// it is one whose obstacles an operator can remove. Its name is empty if there is none.
func (c Checker) Offer(ctx context.Context, logPath string, bytes int64) Checker {
	if c.Task.Store != "" {
		return c
	}
	offer := c
	for _, name := range slices.Sorted(maps.Keys(c.Stores)) {
		candidate := c
		candidate.Task.Store = name
		if candidate.IsExternal() {
			continue
		}
		if len(candidate.Obstacles(ctx, logPath)) == 0 && len(candidate.RoomFindings(ctx, sdk.Plan{}, 1, bytes)) == 0 {
			return candidate
		}
		if offer.Task.Store == "" {
			offer = candidate
		}
	}
	return offer
}

// Obstacles says why moving log to the task's store would fail or free no space, however much room it has.
func (c Checker) Obstacles(ctx context.Context, logPath string) []string {
	name := c.Task.Store
	switch {
	case c.IsExternal():
		return []string{"store " + name + " is external: the site must save them first"}
	case !c.Task.Allow.Has(policies.Capability{Kind: policies.AllowArchive}):
		return []string{`the task's allow list lacks "archive"`}
	}
	var obstacles []string
	for _, f := range c.Findings(ctx, logPath) {
		text := f.Text(c.Task.Target.Name)
		if f.Code == finding.StoreSameFilesystem {
			text = "store " + name + " is on the file system of the log, so its copies would take the space; move it to another disk"
		}
		obstacles = append(obstacles, text)
	}
	if err := c.CheckWritable(ctx); err != nil && len(obstacles) == 0 {
		obstacles = append(obstacles, "store "+name+" is not writable: "+err.Error()+"; give mqhk's user a directory of its own there")
	}
	if backend := c.Backends[name]; backend != nil && len(obstacles) == 0 {
		if err := checkListing(ctx, backend, c.Task.Target.ManagerName()); err != nil {
			obstacles = append(obstacles, "store "+name+" cannot be read: "+err.Error())
		}
	}
	return obstacles
}

// CheckWritable returns an error if the task has a directory store to which this user cannot write.
// That is no finding of an ordinary plan, which another user than the agent's may make.
func (c Checker) CheckWritable(ctx context.Context) error {
	local, ok := c.Backends[c.Task.Store].(store.Local)
	if !ok {
		return nil
	}
	return stall.Do(ctx, "checking store "+c.Task.Store, func(context.Context) error { return fsys.CheckWritable(local.Path()) })
}

// checkListing begins to list a store. The plan has not read a store that no task uses.
func checkListing(ctx context.Context, backend store.Store, queueManager string) error {
	return stall.Do(ctx, "listing store "+backend.Name(), func(ctx context.Context) error {
		for _, err := range backend.List(ctx, queueManager) {
			return err
		}
		return nil
	})
}
