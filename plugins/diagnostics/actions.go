package diagnostics

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// maxRunFiles limits the files that one run deletes in a directory. The plan, the ledger
	// and the report each list them all.
	maxRunFiles   = 50_000
	maxBatchBytes = 256 << 20 // of one saved version, unless a single file is larger
)

// byOwner returns the files of each owner, beginning with the owner who has the fewest.
func byOwner(files []*file) [][]*file {
	groups := map[string][]*file{}
	for _, f := range files {
		groups[f.owner] = append(groups[f.owner], f)
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b []*file) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a[0].owner, b[0].owner))
	})
}

// selectForRun returns the expired files that fit in the limits of one run, and skips the rest.
// The owners take turns, so that one cannot use up the limits. Each begins with the oldest
// file, on which tasks with different ages agree.
func (p *planner) selectForRun(d *directory, expired []*file) (selected []*file) {
	limit := int64(math.MaxInt64)
	if p.Store != "" {
		limit = p.Config.Int("save_limit")
	}
	// used is the part of the limits that the owner needs for this file and all older ones.
	type turn struct {
		*file
		used float64
	}
	var turns []turn
	for _, files := range byOwner(expired) {
		slices.SortStableFunc(files, compareModified)
		used := 0.0
		for _, f := range files {
			if f.bytes > limit {
				d.skip(f.name, tooLargeToSave)
				continue
			}
			used += max(1.0/maxRunFiles, float64(f.bytes)/float64(limit))
			turns = append(turns, turn{f, used})
		}
	}
	slices.SortStableFunc(turns, func(a, b turn) int { return cmp.Compare(a.used, b.used) })
	remaining := limit
	for _, t := range turns {
		if len(selected) == maxRunFiles || t.bytes > remaining {
			d.skip(t.name, postponed)
			continue
		}
		remaining -= t.bytes
		selected = append(selected, t.file)
	}
	return selected
}

// planDelete gives each saved batch its own delete, so that a store that fills up does not
// keep the files that it already has on the target. A batch has one owner, because a file that
// changes while it is read fails its batch.
func (p *planner) planDelete(dir string, files []*file, reason string) {
	if len(files) == 0 {
		return
	}
	remove := sdk.Action{Kind: sdk.KindDeleteFile, Object: dir, Directory: dir, Reason: reason}
	if p.Store == "" {
		remove.Files = actionFiles(files)
		p.addAction(remove)
		return
	}
	save := sdk.Action{Kind: sdk.KindSaveDocument, Object: Name, Directory: dir, Reason: reason, Keep: sdk.Keep{For: year}}
	for _, rest := range byOwner(files) {
		save.Owner = rest[0].owner
		remove.Owner = save.Owner
		for len(rest) > 0 {
			save.Files = actionFiles(firstBatch(rest))
			remove.Files = save.Files
			remove.DependsOn = []string{p.addAction(save)}
			p.addAction(remove)
			rest = rest[len(save.Files):]
		}
	}
}

func actionFiles(files []*file) []sdk.File {
	list := make([]sdk.File, len(files))
	for i, f := range files {
		list[i] = sdk.File{Name: f.name, Bytes: f.bytes, Modified: f.modified}
	}
	return list
}

func (p *planner) addAction(action sdk.Action) (id string) {
	action.ID = fmt.Sprintf("%s-%d", action.Kind, len(p.Actions)+1)
	action.QueueManager = p.Target.Name
	p.Actions = append(p.Actions, action)
	return action.ID
}

func firstBatch(files []*file) []*file {
	var bytes int64
	for i, f := range files {
		bytes += f.bytes
		if i == sdk.MaxDocumentFiles || i > 0 && bytes > maxBatchBytes {
			return files[:i]
		}
	}
	return files
}
