package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// codeDirIsLink reports a directory that is skipped because it is a symbolic link.
const codeDirIsLink finding.Code = "fdc-directory-is-a-link"

const (
	// filesPerAction is the most files that one action removes. It keeps the list of
	// files in an action's result readable without flooding the ledger with actions.
	filesPerAction = 200
	actionTimeout  = 5 * time.Minute
)

// planner builds the plan for one target.
type planner struct {
	queueManager   string
	rule           rule
	host           sdk.Host
	result         sdk.Plan
	parentListings map[string][]observe.ListedFile // cached listings of parent directories
}

func newPlanner(queueManager string, r rule, host sdk.Host) *planner {
	return &planner{queueManager: queueManager, rule: r, host: host, parentListings: make(map[string][]observe.ListedFile)}
}

// plan returns the plan for the errors and trace directories of the queue manager; see
// [reportDirs].
func (p *planner) plan(ctx context.Context) (sdk.Plan, error) {
	dirs, err := reportDirs(ctx, p.host, p.queueManager)
	if noResponse := new(mq.NoResponseError); errors.As(err, &noResponse) {
		p.addFinding(finding.New(finding.NoResponse, "%s: %v", p.queueManager, noResponse))
		return p.result, nil
	}
	if err != nil {
		return sdk.Plan{}, err
	}
	for _, dir := range dirs {
		p.host.Progress(dir)
		if err := p.planDir(ctx, dir); err != nil {
			return sdk.Plan{}, err
		}
	}
	return p.result, nil
}

func (p *planner) addFinding(f finding.Finding) { p.result.Findings = append(p.result.Findings, f) }

// planDir adds the files of one directory to the plan. A directory that is a symbolic
// link or cannot be listed is skipped with a finding. planDir fails only if ctx ends.
func (p *planner) planDir(ctx context.Context, dir string) error {
	if p.isLink(ctx, dir) {
		p.addFinding(finding.Finding{Severity: finding.Warning, Code: codeDirIsLink,
			Message: fmt.Sprintf("%s: %s is a symbolic link; no files are removed from it", p.queueManager, dir)})
		return ctx.Err()
	}
	files, listedAt, err := p.list(ctx, dir)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		p.addFinding(finding.New(finding.NotChecked, "%s: %v", p.queueManager, err))
		return nil
	}
	p.addFiles(dir, files, p.rule.decide(files, listedAt))
	return nil
}

// list returns the files in a directory and the time of the listing by the target's
// clock.
func (p *planner) list(ctx context.Context, dir string) ([]observe.ListedFile, time.Time, error) {
	query := mq.Query{Language: mq.LogDir, QueueManager: p.queueManager, Text: dir}
	response, err := p.host.Query(ctx, query)
	if err != nil {
		return nil, time.Time{}, err
	}
	files, err := observe.ParseListing(response.Body)
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("%s: %w", query, err)
	}
	return files, response.At, nil
}

// isLink reports whether dir is a symbolic link. It returns false if the parent directory
// cannot be listed. That is safe, because [openDir] checks again before anything is
// removed.
func (p *planner) isLink(ctx context.Context, dir string) bool {
	parent := path.Dir(dir)
	files, listed := p.parentListings[parent]
	if !listed {
		var err error
		if files, _, err = p.list(ctx, parent); err != nil {
			p.host.Log().Debug("cannot list the parent directory", "directory", parent, "err", err)
		}
		p.parentListings[parent] = files
	}
	// Mode is as ls -l prints it, where a symbolic link starts with "l".
	return slices.ContainsFunc(files, func(f observe.ListedFile) bool {
		return f.Name == path.Base(dir) && f.Mode != "" && f.Mode[0] == 'l'
	})
}

// addFiles adds each file and its verdict to the plan, and adds actions that remove the
// eligible files, oldest first.
func (p *planner) addFiles(dir string, files []observe.ListedFile, decisions []decision) {
	var eligible []decision
	var bytes int64
	for _, file := range decisions {
		verdict := "keep"
		if file.eligible {
			verdict = "delete"
			eligible = append(eligible, file)
			bytes += file.Bytes
		}
		p.result.Objects = append(p.result.Objects, sdk.Object{
			Kind: "file", Name: path.Join(dir, file.Name), Owner: file.Owner, Verdict: verdict, Reason: file.reason,
			Attributes: map[string]string{"bytes": strconv.FormatInt(file.Bytes, 10), "kind": file.kind},
		})
	}
	p.host.Log().Info("directory listed", "directory", dir, "files", len(files), "matched", len(decisions), "eligible", len(eligible), "bytes", bytes)
	slices.Reverse(eligible) // decisions are sorted newest first
	for batch := range slices.Chunk(eligible, filesPerAction) {
		p.result.Actions = append(p.result.Actions, p.newAction(dir, batch))
	}
}

// newAction returns an action that removes files from dir.
func (p *planner) newAction(dir string, files []decision) sdk.Action {
	action := sdk.Action{
		ID:           fmt.Sprintf("remove-%d", len(p.result.Actions)+1),
		QueueManager: p.queueManager,
		Kind:         sdk.KindCustom,
		Object:       dir,
		Timeout:      actionTimeout,
	}
	var bytes int64
	for _, f := range files {
		action.Items = append(action.Items, newItem(dir, f.ListedFile).String())
		bytes += f.Bytes
	}
	action.Reason = fmt.Sprintf("%s, %s, not modified for at least %s; the newest %d of each kind are kept",
		formatCount(len(files), "file"), formatCount(bytes, "byte"), formatAge(p.rule.minAge), p.rule.keepNewest)
	return action
}
