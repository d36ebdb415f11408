package run

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// errNotSaved is why a delete skips a file that its document left out.
var errNotSaved = errors.New("it was not saved")

// fileGroup stands for the files of one owner in a directory, which share their permissions.
type fileGroup struct{ directory, owner string }

func groupOf(action sdk.Action) fileGroup { return fileGroup{action.Directory, action.Owner} }

// applyOrder returns the indexes of jobs, with those for files last. Other users decide how
// long those take, and the log must not wait for them.
func applyOrder(jobs []job) []int {
	var first, last []int
	for i, j := range jobs {
		if j.isOnlyForFiles() {
			last = append(last, i)
		} else {
			first = append(first, i)
		}
	}
	return append(first, last...)
}

// documentStores returns the stores in which the jobs save documents.
func (r *runner) documentStores(jobs []job) []string {
	var names []string
	for _, j := range jobs {
		if name := r.documentStore(j); slices.Contains(j.kinds, sdk.KindSaveDocument) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func directoryOf(action sdk.Action) observe.DirectoryID {
	return observe.DirectoryID{Inode: action.Fingerprint, Path: action.Directory}
}

// saveDocument saves the files and responses of an action as one version of a document.
func (a *applier) saveDocument(ctx context.Context, action sdk.Action) sdk.Result {
	if a.undeletable[groupOf(action)] { // every run would save the same files
		return notAttempted("files in " + action.Directory + " cannot be deleted")
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(action.Timeout, archiveTimeout))
	defer cancel()
	var skipped connect.FileErrors
	document := operation.Document{Target: a.job.target, Store: a.documentStore(a.job), Name: action.Object, Keep: action.Keep}
	evidence, err := a.Env().SaveDocument(ctx, document, func(add func(sdk.File, io.Reader) error) (err error) {
		var files []sdk.File
		for _, f := range action.Files {
			if !isResponse(f) {
				files = append(files, f)
				continue
			}
			response := a.responses[f.Query]
			if err := add(sdk.File{Name: f.Name, Bytes: int64(len(response.Body)), Modified: response.At}, bytes.NewReader(response.Body)); err != nil {
				return err
			}
		}
		if len(files) > 0 {
			skipped, err = a.writer.ReadFiles(ctx, a.job.target.ManagerName(), directoryOf(action), files, add)
			a.connectionFailures.record(err)
		}
		return err
	})
	if errors.Is(err, operation.ErrNotExpired) {
		a.warnOfAction(action, err)
	} else if err != nil {
		return fileActionFailure(ctx, err)
	}
	for name := range skipped {
		a.unsaved[mq.JoinPath(action.Directory, name)] = true
	}
	result := a.fileResult(action, evidence, skipped)
	if len(skipped) < len(action.Files) {
		result.Store = document.Store
	}
	return result
}

// deleteFiles deletes the files of an action that are unchanged, and that no document has
// left out. Unlike a command, it may be interrupted: the next plan shows what remains.
func (a *applier) deleteFiles(ctx context.Context, action sdk.Action) (sdk.Result, error) {
	a.watch.Check(ctx)
	if err := a.checkLease(ctx); err != nil {
		untouched := a.record.Actions[a.actionIndex[action.ID]].Files
		for i := range untouched { // an audit would otherwise count them as possibly deleted
			untouched[i].Skipped = "the run was stopped"
		}
		return notAttempted(err), err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(action.Timeout, commandTimeout))
	defer cancel()
	var files []sdk.File
	skipped := connect.FileErrors{}
	for _, f := range action.Files {
		if a.unsaved[mq.JoinPath(action.Directory, f.Name)] {
			skipped[f.Name] = errNotSaved
		} else {
			files = append(files, f)
		}
	}
	left, err := a.writer.RemoveFiles(ctx, a.job.target.ManagerName(), directoryOf(action), files)
	if a.connectionFailures.record(err); err != nil {
		return fileActionFailure(ctx, err), nil
	}
	maps.Copy(skipped, left)
	result := a.fileResult(action, "deleted "+humanize.Count(len(action.Files)-len(skipped), "file"), skipped)
	if result.State == sdk.Failed {
		a.undeletable[groupOf(action)] = true
	}
	return result, nil
}

func fileActionFailure(ctx context.Context, err error) sdk.Result {
	if request := operation.StopRequested(ctx); request != nil {
		return resultf(sdk.Skipped, "possibly done in part: %v", request)
	}
	return resultf(sdk.Failed, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
}

// fileResult notes in the record why files were skipped. Those that the next run would skip
// again cause a warning or, if no file succeeded, a failure. An owner who makes files unreadable
// causes only a warning.
func (a *applier) fileResult(action sdk.Action, evidence string, skipped connect.FileErrors) sdk.Result {
	if len(skipped) == 0 {
		return resultf(sdk.Done, "%s", evidence)
	}
	var failures []error
	files := a.record.Actions[a.actionIndex[action.ID]].Files
	for i, f := range files {
		if err := skipped[f.Name]; err != nil {
			if files[i].Skipped = err.Error(); !errors.Is(err, connect.ErrFileChanged) && !errors.Is(err, connect.ErrFileInUse) && !errors.Is(err, errNotSaved) {
				failures = append(failures, fmt.Errorf("%s (%w)", f.Name, err))
			}
		}
	}
	if len(failures) > 0 {
		err := fmt.Errorf("%s failed, starting with %w", humanize.Count(len(failures), "file"), failures[0])
		isOwnersChoice := action.Kind == sdk.KindSaveDocument && action.Owner != ""
		if len(skipped) == len(files) && !isOwnersChoice {
			return resultf(sdk.Failed, "%v", err)
		}
		a.warnOfAction(action, err)
	}
	return resultf(sdk.Done, "%s; skipped %s", evidence, humanize.Count(len(skipped), "file"))
}

// warnOfAction reports the part that failed of an action that is otherwise done.
func (a *applier) warnOfAction(action sdk.Action, err error) {
	a.record.Findings = append(a.record.Findings, finding.ForTarget(a.job.target.Name, finding.ActionFailed, "%s %s: %v", action.Kind, action.Object, err).
		About(action.Object).WithSeverity(finding.Warning))
}
