package selftest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// workspace is a new directory on the host that holds one queue manager and copies of its files.
// The test copies, renames and removes directories only there.
type workspace struct {
	host *host
	dir  string
	id   observe.DirectoryID // when it was created
}

const (
	// liveDir is the entry of the workspace that has the files which MQ uses.
	liveDir = "live"
	// workspaceMode gives the group mqm the access that crtmqm requires. The group is inherited
	// from MQ's data directory.
	workspaceMode = "2770"
)

// fileTools are the programs that a workspace runs.
var fileTools = []string{"cp", "mkdir", "mv", "rm", "rmdir"}

// createWorkspace creates the workspace of a queue manager in MQ's data directory. Unlike /tmp,
// that directory is on a file system that suits MQ, and other users cannot write to it.
//
// mkdir fails if anything has the name, also a symbolic link. So the test never takes over a
// directory, and may later remove all that the workspace contains.
func createWorkspace(ctx context.Context, h *host, queueManager string) (*workspace, error) {
	if !strings.HasPrefix(h.dataRoot, "/") {
		return nil, errors.New("MQ's data directory is unknown")
	}
	dir := mq.JoinPath(h.dataRoot, "selftest-"+queueManager)
	if _, err := h.runFrom(ctx, "", "", "mkdir", "-m", workspaceMode, dir); err != nil {
		return nil, err
	}
	id, err := h.session.Files.Directories().Identify(context.WithoutCancel(ctx), dir)
	if err != nil {
		_, _ = h.runFrom(context.WithoutCancel(ctx), "", "", "rmdir", dir) // it is empty, so a failure does no harm
		return nil, err
	}
	return &workspace{host: h, dir: dir, id: id}, nil
}

func (w *workspace) path(name string) string { return mq.JoinPath(w.dir, name) }

// dataParent and logParent return the directories for crtmqm -md and -ld.
func (w *workspace) dataParent() string { return w.path(liveDir + "/data") }
func (w *workspace) logParent() string  { return w.path(liveDir + "/log") }

// parents returns the directories that must exist before crtmqm, outermost first.
func (w *workspace) parents() []string {
	return []string{w.path(liveDir), w.dataParent(), w.logParent()}
}

// run runs one of the fileTools, unless the workspace has been replaced, for example by a link.
func (w *workspace) run(ctx context.Context, program string, args ...string) error {
	id, err := w.host.session.Files.Directories().Identify(ctx, w.dir)
	if err != nil {
		return err
	}
	if id != w.id {
		return fmt.Errorf("%s is no longer the directory that the test has created", w.dir)
	}
	_, err = w.host.runFrom(ctx, "", "", program, args...)
	return err
}

// requireLive returns an error unless a directory is in liveDir, also after following links.
func (w *workspace) requireLive(ctx context.Context, dir string) error {
	id, err := w.host.session.Files.Directories().Identify(ctx, dir)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(id.Path, mq.JoinPath(w.id.Path, liveDir)+"/") {
		return fmt.Errorf("the queue manager uses %s, which is outside the test's directory %s", id.Path, w.dir)
	}
	return nil
}

// copy copies a file or a directory with its owners and modes. It neither follows symbolic links
// nor reads from named pipes.
func (w *workspace) copy(ctx context.Context, from, to string) error {
	return w.run(ctx, "cp", "-pRP", from, to)
}

// replaceLive renames liveDir to keepAs, which must not exist, and replacement to liveDir.
func (w *workspace) replaceLive(ctx context.Context, replacement, keepAs string) error {
	if err := w.run(ctx, "mv", w.path(liveDir), w.path(keepAs)); err != nil {
		return err
	}
	if err := w.run(ctx, "mv", w.path(replacement), w.path(liveDir)); err != nil {
		return errors.Join(err, w.run(ctx, "mv", w.path(keepAs), w.path(liveDir)))
	}
	return nil
}

// remove removes the workspace with all that it contains.
func (w *workspace) remove(ctx context.Context) error {
	return w.requireGone(ctx, w.run(ctx, "rm", "-rf", w.dir))
}

// removeIfUnused removes the workspace only if it has no files.
func (w *workspace) removeIfUnused(ctx context.Context) error {
	return w.requireGone(ctx, w.run(ctx, "rmdir", w.logParent(), w.dataParent(), w.path(liveDir), w.dir))
}

// requireGone returns nil if the workspace does not exist, whatever the error of its removal was.
func (w *workspace) requireGone(ctx context.Context, removeErr error) error {
	_, err := w.host.session.Files.Directories().Identify(ctx, w.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(removeErr, fmt.Errorf("the directory %s is left; remove it if dspmq shows no queue manager of the test", w.dir))
}
