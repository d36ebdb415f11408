package queryscope

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// directories holds paths whose links are resolved.
type directories struct {
	dataRoot string   // the directory of mqs.ini, such as /var/mqm
	dataDir  string   // the directory of qm.ini
	own      []string // each includes all that is below it
}

// hostFiles may be read wherever MQ's data is. The connection knows where mqs.ini really is.
var hostFiles = []string{"/var/mqm/mqs.ini", "/etc/opt/mqm/mqinst.ini"}

var (
	storagePool = lazyregexp.New(`^(\*SYSTEM|\*SYSBAS|[0-9]+)$`)
	// parentElement allows for Windows, which ignores the dots and blanks that end a name.
	parentElement = lazyregexp.New(`(^|[/\\])\.[. ]+([/\\]|$)`)
)

const maxPathBytes = 1024 // resolve may send a query for each element

// namedDirectories returns the directories that a query reads. It leaves out the words for which
// the connection chooses the place.
func namedDirectories(q mq.Query) []string {
	switch q.Language {
	case mq.LogDir, mq.Zeroed:
		return []string{q.Text}
	case mq.DirID:
		if q.Text != observe.DataDirectory {
			return []string{q.Text}
		}
	case mq.Heads:
		dir, _, hasProbes := strings.Cut(q.Text, observe.HeadsProbes)
		if !hasProbes {
			dir, _, _ = strings.Cut(q.Text, observe.HeadsAfter)
		}
		return []string{dir}
	case mq.Space:
		return slices.DeleteFunc(strings.Split(q.Text, mq.SpaceSeparator), func(name string) bool {
			return name == string(disk.Errors) || name == string(disk.Trace) || storagePool.MatchString(name)
		})
	case mq.File:
		if !slices.Contains(hostFiles, q.Text) {
			dir, _ := mq.SplitPath(q.Text)
			return []string{dir}
		}
	}
	return nil
}

func (s *Querier) checkPaths(ctx context.Context, q mq.Query) error {
	paths := namedDirectories(q)
	if len(paths) == 0 {
		return nil
	}
	dirs, err := s.directories(ctx)
	if errors.As(err, new(*mq.NoResponseError)) {
		return nil // a connection to z/OS or a transcript, neither of which reaches a file system
	} else if err != nil {
		return err
	}
	for _, path := range paths {
		// /proc/PID/root looks like a link to /, but leads into the container of that process.
		isAbsolute := strings.HasPrefix(path, "/") && !strings.HasPrefix(mq.CleanPath(path), "/proc/")
		if mq.IsWindowsPath(dirs.dataRoot) {
			isAbsolute = mq.IsWindowsPath(path)
		}
		if !isAbsolute || len(path) > maxPathBytes || parentElement.MatchString(path) {
			return outsideError(fmt.Sprintf(`a path must be absolute, without "..", and at most %d bytes long`, maxPathBytes))
		}
		resolved, exists, err := s.resolve(ctx, path)
		isDataRoot := s.fold(resolved) == s.fold(dirs.dataRoot)
		listsNothing := q.Language == mq.File || q.Language == mq.DirID || q.Language == mq.Space
		switch {
		case errors.As(err, new(*mq.TimeoutError)):
			return err
		case !s.isWithin(resolved, dirs.own) && (!isDataRoot || !listsNothing):
			return outsideError(fmt.Sprintf(`%s does not lead to the target's log, data, errors or trace directory, or to one in "directories" of the task`, path))
		case err != nil:
			return err
		case q.Language == mq.File && exists && !isDataRoot && s.fold(resolved) != s.fold(dirs.dataDir):
			return s.checkNotLink(ctx, q.Text)
		}
	}
	return nil
}

// checkNotLink returns an error if a file is a link. Any user can put one into MQ's errors or
// trace directory. Beside mqs.ini and qm.ini only an administrator can, so those may be links.
func (s *Querier) checkNotLink(ctx context.Context, path string) error {
	dir, name := mq.SplitPath(path)
	files, _, err := observe.ReadListing(ctx, s.agent, s.target, dir)
	if err != nil && !errors.As(err, new(*mq.NoResponseError)) {
		return err
	}
	if slices.ContainsFunc(files, func(f observe.ListedFile) bool { return strings.EqualFold(f.Name, name) && !f.Regular() }) {
		return fmt.Errorf("%s is not a regular file", path)
	}
	return nil
}

// resolve returns a path without links. The part of it that does not exist, or cannot be examined,
// stays as it is. So the result is valid even with an error.
func (s *Querier) resolve(ctx context.Context, path string) (resolved string, exists bool, err error) {
	id, err := observe.ReadDirectoryID(ctx, s.agent, s.target, path)
	if errors.As(err, new(*mq.NoResponseError)) { // a transcript
		return mq.CleanPath(path), true, nil
	}
	if id.Path != "" && err == nil {
		return id.Path, true, nil
	}
	parent, name := mq.SplitPath(mq.CleanPath(path))
	if name == "" || parent == "." || ctx.Err() != nil || errors.As(err, new(*mq.TimeoutError)) {
		return mq.CleanPath(path), false, err
	}
	resolved, _, parentErr := s.resolve(ctx, parent)
	if err == nil {
		err = parentErr
	}
	return mq.JoinPath(resolved, name), false, err
}

func (s *Querier) isWithin(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return strings.HasPrefix(s.fold(mq.JoinPath(path, "")), s.fold(mq.JoinPath(dir, "")))
	})
}

// fold returns equal text for the spellings of a path on a system that ignores case.
func (s *Querier) fold(path string) string {
	if mq.IsWindowsPath(path) || s.ignoresCase {
		return strings.ToUpper(strings.ReplaceAll(path, `\`, "/"))
	}
	return path
}

// directories finds the target's own directories when it is first called.
func (s *Querier) directories(ctx context.Context) (*directories, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own != nil {
		return s.own, nil
	}
	root, err := observe.ReadDirectoryID(ctx, s.agent, s.target, observe.DataDirectory)
	if err != nil && !errors.As(err, new(*mq.QueryError)) {
		return nil, err
	}
	root.Path = cmp.Or(root.Path, "/var/mqm") // the queue manager may still say where its log is
	dataDir := s.findDataDir(ctx, root.Path)
	paths := []string{dataDir, mq.JoinPath(dataDir, "errors"), mq.JoinPath(root.Path, "errors"), mq.JoinPath(root.Path, "trace")}
	for _, log := range s.findLogPaths(ctx, root.Path, dataDir) {
		paths = append(paths, mqini.LogDir(log), mqini.ActiveDir(log))
	}
	dirs := &directories{dataRoot: root.Path}
	for _, path := range slices.Compact(slices.Concat(paths, s.listed)) {
		// A directory that cannot be examined must not keep the plugin from the others.
		resolved, _, _ := s.resolve(ctx, path)
		dirs.own = append(dirs.own, resolved)
	}
	dirs.dataDir = dirs.own[0]
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s.own = dirs
	return dirs, nil
}

// findDataDir asks mqs.ini and then dspmqinf, and falls back on MQ's default.
func (s *Querier) findDataDir(ctx context.Context, dataRoot string) string {
	name := s.target.Name
	for _, q := range []mq.Query{
		{Language: mq.File, QueueManager: name, Text: mq.JoinPath(dataRoot, "mqs.ini")},
		{Language: mq.CTL, QueueManager: name, Text: "dspmqinf " + name},
	} {
		manager, err := mqini.FindManager(mqini.Parse(s.read(ctx, q)), name)
		if dir, ok := manager.DataDir(); ok && err == nil {
			return dir
		}
	}
	return mq.JoinPath(mq.JoinPath(dataRoot, "qmgrs"), mqini.MangledName(name))
}

// findLogPaths asks qm.ini and the queue manager, and falls back on MQ's default.
func (s *Querier) findLogPaths(ctx context.Context, dataRoot, dataDir string) []string {
	name := s.target.Name
	ini := s.read(ctx, mq.Query{Language: mq.File, QueueManager: name, Text: mq.JoinPath(dataDir, "qm.ini")})
	paths := []string{mqini.Log(mqini.Parse(ini)).Path.Value}
	status, _ := mqsc.ParseResponse(s.read(ctx, mq.Query{Language: mq.MQSC, QueueManager: name, Text: "DISPLAY QMSTATUS ALL"}))
	for _, object := range status.Objects {
		path, _ := object.Get("LOGPATH")
		paths = append(paths, path)
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return !strings.HasPrefix(path, "/") && !mq.IsWindowsPath(path) })
	if len(paths) == 0 {
		return []string{mq.JoinPath(mq.JoinPath(dataRoot, "log"), mqini.MangledName(name))}
	}
	return paths
}

// read returns nil if the query fails, because each fact has another source.
func (s *Querier) read(ctx context.Context, q mq.Query) []byte {
	response, err := s.agent.Query(ctx, q)
	if err != nil {
		return nil
	}
	return response.Body
}
