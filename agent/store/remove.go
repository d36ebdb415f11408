package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
)

// removedSuffix is the file name suffix of a tombstone. A tombstone is the renamed
// manifest of a copy that is being removed. It shows, even after a crash, that the copy's
// content still has to be removed.
const removedSuffix = ".removed"

func (i identity) tombstonePath() string {
	return queueManagerDir(i.segment.QueueManager) + "/" + i.stem() + removedSuffix
}

// Remove durably removes a copy. The caller must ensure that no recovery needs it; see
// [PlanPrune].
//
// The manifest is first renamed to a tombstone. If the removal is then interrupted, the
// copy is no longer listed, and the next process that writes to the directory completes
// the removal. Remove returns ErrNotFound if the copy is gone or has different content.
// If the manifest is unreadable, nothing is removed.
func (r *Repository) Remove(ctx context.Context, cp recovery.Copy) error {
	if err := r.remove(ctx, cp); err != nil {
		return fmt.Errorf("store %s: removing %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

func (r *Repository) remove(ctx context.Context, cp recovery.Copy) (err error) {
	if !r.backend.CanRemove() {
		return ErrRemoveUnsupported
	}
	id := identityOf(cp)
	if _, err := r.manifestOf(cp); err != nil { // check first, because locking creates the directory
		return err
	}
	release, err := r.lockSegment(ctx, id)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	if _, err := r.manifestOf(cp); err != nil { // the copy may have been replaced meanwhile
		return err
	}
	dir := queueManagerDir(id.segment.QueueManager)
	if err := r.files.Rename(id.manifestPath(), id.tombstonePath()); err != nil {
		return err
	}
	if err := r.files.SyncDir(dir); err != nil {
		return err
	}
	return finishRemoval(r.files, dir, id.stem())
}

// finishRemoval removes the content of a copy and then its tombstone. stem is the common
// prefix of the copy's file names.
func finishRemoval(files fsys.FS, dir, stem string) error {
	tombstone := dir + "/" + stem + removedSuffix
	if err := removeSegmentFiles(files, dir, stem, tombstone); err != nil {
		return err
	}
	if err := removeIfExists(files, tombstone); err != nil {
		return err
	}
	return files.SyncDir(dir)
}

// resumeInterruptedRemovals completes the removal of each copy that has a tombstone among
// names, the files in dir. If the segment has been archived again since, only the
// tombstone is removed. No other goroutine or process may write to dir meanwhile.
func resumeInterruptedRemovals(files fsys.FS, dir string, names []string) error {
	for _, name := range names {
		stem, isTombstone := strings.CutSuffix(name, removedSuffix)
		if !isTombstone {
			continue
		}
		hasManifest, err := fileExists(files, dir+"/"+stem+manifestSuffix)
		switch {
		case err != nil:
			return err
		case hasManifest:
			err = removeIfExists(files, dir+"/"+name)
		default:
			err = finishRemoval(files, dir, stem)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func fileExists(files fsys.FS, name string) (bool, error) {
	f, err := files.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, f.Close()
}
