package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// protectedTree matches the files that identify the data or log directory of any queue
// manager. Queue files can have any name, so nothing below such a directory is permitted.
var protectedTree = lazyregexp.New(`(?i)^(qm\.ini|amqalchk\.fil|amqhlctl\.lfh)$`)

// protectedPath matches IBM i libraries, and the directories of a store.
var protectedPath = lazyregexp.New(`(?i)/QSYS\.LIB(/|$)|\.(qm|docs)$`)

// windowsVolume matches a drive or a share, which may itself belong to a queue manager.
var windowsVolume = lazyregexp.New(`^([A-Za-z]:|\\\\[^\\]+\\[^\\]+)$`)

// fileScope says where a job may delete and save files.
type fileScope struct {
	directories []sdk.Directory
	inodes      map[string]string // of the directories, by path
	dataDir     string            // MQ's
	observed    time.Time
	findings    []finding.Finding
	refused     []finding.Finding // these block the plan
}

// prepareFiles returns the request for a plugin that works on files, and where it may do that.
func (r *runner) prepareFiles(ctx context.Context, j job, cache *querycache.Cache) (request sdk.Request, files fileScope, err error) {
	request = j.request
	if j.guarded().IsOnlyForFiles() {
		request.Store = r.documentStore(j)
	}
	if r.Ledger != nil {
		request.PreviousRun, err = r.Ledger.LastObserved(ctx, j.target.Name, j.task.Plugin)
		if err != nil {
			return request, files, err
		}
	}
	usesDirectories := slices.Contains(j.kinds, sdk.KindDeleteFile) || len(j.task.Directories) > 0
	if usesDirectories && j.traits().HasFiles && (!j.target.IsTranscript || j.task.UsesTranscripts) {
		files, err = r.readFileScope(ctx, j, cache)
		request.Directories = files.directories
	}
	return request, files, err
}

func (r *runner) readFileScope(ctx context.Context, j job, cache *querycache.Cache) (fileScope, error) {
	view := cache.View()
	data, err := observe.ReadDirectoryID(ctx, view, j.target, observe.DataDirectory)
	if j.target.IsTranscript && errors.As(err, new(*mq.NoResponseError)) {
		f := finding.ForTarget(j.target.Name, finding.CheckSkipped, "task %s has no directories, because the transcript has none", j.name())
		return fileScope{findings: []finding.Finding{f.WithRemedy("Record one with `mqhk target record --policy %s`.", j.policy.Name)}}, nil
	}
	if err == nil && data.Path == "" {
		err = errors.New(`MQ's data directory does not exist; mount it, or correct "data" in the connection block`)
	}
	if err != nil {
		return fileScope{}, &operation.ConnectionError{Err: err}
	}
	files := fileScope{dataDir: data.Path, observed: view.Newest(), inodes: map[string]string{}}
	if owner := r.fileOwner(j); owner != j.target.Name {
		f := finding.ForTarget(j.target.Name, finding.DeletionSkipped, "the files of this host are handled with %s", owner)
		files.findings = append(files.findings, f)
		return files, nil
	}
	for _, kind := range []sdk.DirectoryKind{sdk.ErrorsDirectory, sdk.TraceDirectory} {
		files.add(ctx, j, cache, sdk.Directory{Kind: kind, Path: mq.JoinPath(data.Path, string(kind))})
	}
	for _, path := range j.task.Directories {
		files.add(ctx, j, cache, sdk.Directory{Kind: sdk.ListedDirectory, Path: mq.CleanPath(path)})
	}
	return files, ctx.Err()
}

// add permits a directory, or adds a finding that says why it cannot be used.
func (files *fileScope) add(ctx context.Context, j job, cache *querycache.Cache, dir sdk.Directory) {
	warn := func(remedy, format string, args ...any) {
		files.findings = append(files.findings, finding.ForTarget(j.target.Name, finding.NotChecked, format, args...).About(dir.Path).WithRemedy("%s", remedy))
	}
	// offer adds an edit of the task's directories to the last warning.
	offer := func(directories []string) {
		last := &files.findings[len(files.findings)-1]
		*last = last.WithEdit(finding.Set("directories", directories))
	}
	others := slices.DeleteFunc(slices.Clone(j.task.Directories), func(listed string) bool { return mq.IsSamePath(listed, dir.Path) })
	isListed := dir.Kind == sdk.ListedDirectory
	id, err := observe.ReadDirectoryID(ctx, cache.View(), j.target, dir.Path)
	if mq.IsSamePath(dir.Path, id.Path) {
		dir.Path = id.Path
	}
	switch _, isKnown := files.inodes[dir.Path]; {
	case isKnown:
		return
	case errors.As(err, new(*mq.TimeoutError)):
		warn("Check that its file system is mounted and responds.", "directory %s was skipped: %v", dir.Path, err)
		return
	case err != nil:
		warn("Give the connection's user access to the directory.", "directory %s was skipped: %v", dir.Path, err)
		return
	case id.Path == "":
		if isListed {
			warn("Mount or create it. If this target has no such directory, make the edit below.", "directory %s does not exist", dir.Path)
			offer(others)
		}
		return
	case id.Path != dir.Path:
		if !slices.ContainsFunc(j.task.Directories, func(listed string) bool { return mq.IsSamePath(listed, id.Path) }) {
			warn("If that link is intended, and mqhk may delete old files there, list the real path with the edit below.",
				"directory %s was skipped, because a symbolic link leads to %s", dir.Path, id.Path)
			offer(append(others, id.Path))
		}
		return
	case isListed:
		if err := checkListedDirectory(ctx, cache, j.target, dir.Path); err != nil {
			files.refused = append(files.refused, finding.ForTarget(j.target.Name, finding.ActionRefused, "task %s lists the directory %s, but %v",
				j.name(), dir.Path, err).
				About(dir.Path).WithRemedy("Take it out of the list with the edit below.").WithEdit(finding.Set("directories", others)))
			return
		}
	}
	files.inodes[dir.Path] = id.Inode
	files.directories = append(files.directories, dir)
}

// checkListedDirectory returns an error if a directory may hold a log, queues or their copies.
// The errors directory of a queue manager does not.
func checkListedDirectory(ctx context.Context, cache *querycache.Cache, target mq.Target, dir string) error {
	if protectedPath.MatchString(dir) || !shell.Printable(dir) {
		return errors.New("it is a library or part of a store, or has an unprintable name")
	}
	if _, name := mq.SplitPath(dir); name == string(sdk.ErrorsDirectory) {
		return nil
	}
	for ; dir != "/" && dir != "."; dir, _ = mq.SplitPath(dir) {
		isVolume := windowsVolume.MatchString(dir)
		if isVolume {
			dir += `\` // D: alone is the working directory on that drive
		}
		files, _, err := observe.ReadListing(ctx, cache.View(), target, dir)
		if err != nil {
			return fmt.Errorf("mqhk cannot rule out that %s belongs to a queue manager: %w", dir, err)
		}
		for _, f := range files {
			if protectedTree.MatchString(f.Name) {
				return fmt.Errorf("%s belongs to a queue manager: it contains %s", dir, f.Name)
			}
		}
		if isVolume {
			break
		}
	}
	return nil
}
