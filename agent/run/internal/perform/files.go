package perform

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Reasons for which a delete leaves a file.
var (
	errNotSaved   = errors.New("it was not saved")
	errRunStopped = errors.New("the run was stopped")
)

// files saves documents, and deletes files that are not part of the log.
type files struct {
	*target
	unsaved     map[string]bool    // the paths of the files that a document has left out
	undeletable map[fileGroup]bool // of which an action could delete nothing
}

// fileGroup stands for the files of one owner in a directory, which share their permissions.
type fileGroup struct{ directory, owner string }

func groupOf(action sdk.Action) fileGroup { return fileGroup{action.Directory, action.Owner} }

func directoryOf(action sdk.Action) observe.DirectoryID {
	return observe.DirectoryID{Inode: action.Fingerprint, Path: action.Directory}
}

func newFiles(t *target) *files {
	return &files{target: t, unsaved: map[string]bool{}, undeletable: map[fileGroup]bool{}}
}

// save saves the files and responses of an action as one version of a document.
func (f *files) save(ctx context.Context, action sdk.Action, round Round) ([]Result, error) {
	return f.performOne(ctx, action, func(ctx context.Context) (Result, error) {
		return f.saveDocument(ctx, action, round), nil
	})
}

func (f *files) saveDocument(ctx context.Context, action sdk.Action, round Round) Result {
	if f.undeletable[groupOf(action)] { // every run would save the same files
		return notAttempted("files in " + action.Directory + " cannot be deleted")
	}
	callCtx, cancel := context.WithTimeout(ctx, cmp.Or(action.Timeout, archiveTimeout))
	defer cancel()
	var skipped connect.FileErrors
	document := operation.Document{Target: f.Task.Target, Store: f.DocumentStore, Name: action.Object, Keep: action.Keep, QMID: round.QMID}
	evidence, err := f.Env.SaveDocument(callCtx, document, func(add func(sdk.File, io.Reader) error) (err error) {
		var onTarget []sdk.File
		for _, file := range action.Files {
			if !guard.IsResponse(file) {
				onTarget = append(onTarget, file)
				continue
			}
			response := round.Responses[file.Query]
			described := sdk.File{Name: file.Name, Bytes: int64(len(response.Body)), Modified: response.At}
			if err := add(described, bytes.NewReader(response.Body)); err != nil {
				return err
			}
		}
		if len(onTarget) > 0 {
			skipped, err = f.writer.ReadFiles(callCtx, f.Task.Target.ManagerName(), directoryOf(action), onTarget, add)
			f.failures.record(err)
		}
		return err
	})
	if errors.Is(err, store.ErrFull) {
		err = fmt.Errorf("%w; %s", err, adviseRoom(action, round.Responses))
	}
	if err != nil && !errors.Is(err, operation.ErrNotExpired) {
		return fileFailure(ctx, err)
	}
	for name := range skipped {
		f.unsaved[mq.JoinPath(action.Directory, name)] = true
	}
	result := fileResult(action, evidence, skipped)
	if err != nil {
		result.Warnings = append([]error{err}, result.Warnings...)
	}
	if len(skipped) < len(action.Files) {
		result.Store = document.Store
	}
	return result
}

// adviseRoom says what would let a document fit in its store.
func adviseRoom(action sdk.Action, responses map[mq.Query]mq.Response) string {
	var size int64
	for _, file := range action.Files {
		size += max(file.Bytes, int64(len(responses[file.Query].Body)))
	}
	return fmt.Sprintf("the files need up to %s, so enlarge the store's file system, or see docs/guides/diagnostics.md#skipped-files", humanize.BytesUp(size))
}

// delete deletes the files of an action that are unchanged, and that no document has left out.
// Unlike a command, it may be interrupted: the next plan shows what remains.
func (f *files) delete(ctx context.Context, action sdk.Action) ([]Result, error) {
	return f.performOne(ctx, action, func(ctx context.Context) (Result, error) {
		f.Lock.Watch.Check(ctx)
		if err := f.checkLease(ctx); err != nil {
			result := notAttempted(err)
			result.SkippedFiles = connect.FileErrors{}
			for _, file := range action.Files { // an audit would otherwise count them as possibly deleted
				result.SkippedFiles[file.Name] = errRunStopped
			}
			return result, err
		}
		return f.deleteFiles(ctx, action), nil
	})
}

func (f *files) deleteFiles(ctx context.Context, action sdk.Action) Result {
	callCtx, cancel := context.WithTimeout(ctx, cmp.Or(action.Timeout, commandTimeout))
	defer cancel()
	var deletable []sdk.File
	skipped := connect.FileErrors{}
	for _, file := range action.Files {
		if f.unsaved[mq.JoinPath(action.Directory, file.Name)] {
			skipped[file.Name] = errNotSaved
		} else {
			deletable = append(deletable, file)
		}
	}
	left, err := f.writer.RemoveFiles(callCtx, f.Task.Target.ManagerName(), directoryOf(action), deletable)
	f.failures.record(err)
	if err != nil {
		return fileFailure(ctx, err)
	}
	maps.Copy(skipped, left)
	result := fileResult(action, "deleted "+humanize.Count(len(action.Files)-len(skipped), "file"), skipped)
	if result.State == sdk.Failed {
		f.undeletable[groupOf(action)] = true
	}
	return result
}

func fileFailure(ctx context.Context, err error) Result {
	if ctx.Err() != nil {
		return resultf(sdk.Skipped, "possibly done in part: %v", context.Cause(ctx))
	}
	return failure(err)
}

// fileResult returns the result of an action that may have skipped files. Those that the next run
// would skip again cause a warning or, if no file succeeded, a failure. An owner who makes files
// unreadable causes only a warning.
func fileResult(action sdk.Action, evidence string, skipped connect.FileErrors) Result {
	if len(skipped) == 0 {
		return resultf(sdk.Done, "%s", evidence)
	}
	var failures []error
	for _, file := range action.Files {
		err := skipped[file.Name]
		isTemporary := errors.Is(err, connect.ErrFileChanged) || errors.Is(err, connect.ErrFileInUse) || errors.Is(err, errNotSaved)
		if err != nil && !isTemporary {
			failures = append(failures, fmt.Errorf("%s (%w)", file.Name, err))
		}
	}
	result := resultf(sdk.Done, "%s; skipped %s", evidence, humanize.Count(len(skipped), "file"))
	if len(failures) > 0 {
		err := fmt.Errorf("%s failed, starting with %w", humanize.Count(len(failures), "file"), failures[0])
		isOwnersChoice := action.Kind == sdk.KindSaveDocument && action.Owner != ""
		if len(skipped) == len(action.Files) && !isOwnersChoice {
			result = failure(err)
		} else {
			result.Warnings = []error{err}
		}
	}
	result.SkippedFiles = skipped
	return result
}
