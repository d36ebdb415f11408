package restore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ErrBadDirectory means that [Export] must not write to the directory.
var ErrBadDirectory = errors.New("name another directory with --to")

// Export writes copies to dir, a directory on this machine, as for a drill on a spare host. It selects
// them as [Run] does, but only reads the target, and only with Options.Needed. It takes no lease and
// places no hold, so Options.Gate should be in plan mode.
//
// A file gets its name only when it is complete and verified, and never replaces another.
func Export(ctx context.Context, opts Options, dir string, dryRun bool) ([]Result, error) {
	if drivers.TraitsOf(opts.Target.Platform).Migrates {
		return nil, fmt.Errorf("restoring the log of %s: %w", opts.Target, connect.ErrNoStores)
	}
	ctx, _ = stall.Track(ctx)
	r := &restorer{Options: opts, exportDir: dir}
	defer r.warnings.Log(ctx, r.Log)
	snap, wanted, results, err := r.selectSegments(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkExportDir(ctx, snap); err != nil {
		return nil, err
	}

	planned := make([]Result, len(wanted))
	var total int64
	for i, seg := range wanted {
		planned[i] = r.planExport(ctx, seg)
		if planned[i].State == sdk.Planned {
			total += planned[i].Copy.Bytes
		}
	}
	if err := checkLocalRoom(dir, total); err != nil {
		return nil, err
	}
	if !dryRun {
		if err := makeExportDir(dir); err != nil {
			return nil, err
		}
		err = r.exportAll(ctx, wanted, planned, total)
	}
	results = append(results, planned...)
	if err == nil {
		addUsableSince(snap, results)
	}
	return results, err
}

// unobserved stands in for the snapshot of a target that is not asked. It has no segments, and any
// copy may belong to its log.
func (r *restorer) unobserved() snapshot.Snapshot {
	observed := platform.Snapshot{Inventories: []recovery.Inventory{{QueueManager: r.Target.ManagerName()}}}
	if !drivers.TraitsOf(r.Target.Platform).UsesSaveFiles {
		observed.Directory = r.exportDir
	}
	snap := snapshot.New(observed)
	snap.Incarnations = anyLog{drivers.For(r.Target)}
	return snap
}

// anyLog takes the empty incarnation for that of any log, whatever its timelines.
type anyLog struct{ platform.IncarnationComparer }

func (c anyLog) SameLog(a, b, segment string) recovery.Match {
	if a == "" {
		return recovery.Unknown
	}
	return c.IncarnationComparer.SameLog(a, b, segment)
}

// checkOneLog refuses extents of several logs, which no recovery could read together. wanted is newest first.
func checkOneLog(wanted []storedSegment, snap snapshot.Snapshot) error {
	for _, seg := range wanted {
		newest, c := wanted[0].copies[0], seg.copies[0]
		if !seg.byChecksum && snap.Incarnations.SameLog(newest.Incarnation, c.Incarnation, c.Segment.Name) == recovery.Different {
			return fmt.Errorf("%s: %w than %s; select the copies of one log as FIRST@CHECKSUM..LAST (see mqhk archive list --format json)",
				c.Segment, ErrOtherLog, newest.Segment)
		}
	}
	return nil
}

// checkExportDir refuses a file, and the log directory of a target.
func (r *restorer) checkExportDir(ctx context.Context, snap snapshot.Snapshot) error {
	dir := r.exportDir
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%q is not a directory; %w", dir, ErrBadDirectory)
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	id, err := local.FS{}.Directories().Identify(ctx, absolute)
	if err == nil && id.Path != "" && (id == snap.RealDirectory || r.isKnownLogDirectory(ctx, id)) {
		return fmt.Errorf("%q is the log directory of a queue manager; omit --to to restore the log there, or %w", dir, ErrBadDirectory)
	}
	return nil
}

// isKnownLogDirectory reports whether a run has found the log of any target in the directory.
func (r *restorer) isKnownLogDirectory(ctx context.Context, id observe.DirectoryID) bool {
	if r.Ledger == nil {
		return false
	}
	locations, _ := r.Ledger.LogLocationsAt(ctx, id.Path) // a restore does not depend on the ledger
	return slices.ContainsFunc(locations, func(l ledger.LogLocation) bool { return l.Inode == id.Inode })
}

// checkLocalRoom leaves the reserve of a shared disk, because a queue manager may use that disk too.
func checkLocalRoom(dir string, bytes int64) error {
	d, err := localdisk.Measure(fsys.NearestExisting(dir))
	if err != nil || bytes == 0 {
		return nil //nolint:nilerr // an unknown amount of free space does not prevent a drill
	}
	if reserve := store.SharedReserve(d.Space); bytes > d.Free-reserve {
		return fmt.Errorf("nothing is written: the files need %s, but the disk of %q has %s free, of which mqhk leaves %s; use a larger disk",
			humanize.Bytes(bytes), dir, humanize.Bytes(d.Free), humanize.Bytes(reserve))
	}
	return nil
}

// makeExportDir creates a private directory, because the log contains messages.
func makeExportDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o700); err != nil {
		return err
	}
	if err := acl.Mkdir(dir); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// planExport returns the file for a segment, or why it is not written.
func (r *restorer) planExport(ctx context.Context, seg storedSegment) Result {
	name := seg.id().Name
	if drivers.TraitsOf(r.Target.Platform).UsesSaveFiles {
		name += ".savf"
	}
	result := Result{Segment: seg.id(), Copy: seg.copies[0], State: sdk.Failed}
	if name != filepath.Base(name) || !filepath.IsLocal(name) { // the name comes from a manifest
		result.Evidence = "its name cannot be that of a file"
		return result
	}
	result.Path = filepath.Join(r.exportDir, name)
	sum, err := fileChecksum(ctx, result.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		result.State = sdk.Planned
	case err != nil:
		result.Evidence = err.Error()
	case slices.ContainsFunc(seg.copies, func(c recovery.Copy) bool { return c.SHA256 == sum }):
		result.State = sdk.Skipped
		result.Evidence = "already in the directory and identical to the copy"
		result.IsInPlace = true
	default:
		result.Evidence = "the directory has a different file with this name; move it away, or use an empty directory"
	}
	return result
}

// fileChecksum returns the SHA-256 of a regular file, and "" for anything else that has the name.
func fileChecksum(ctx context.Context, path string) (string, error) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return "", err
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, connect.ContextReader(ctx, f))
	return hex.EncodeToString(hash.Sum(nil)), err
}

// exportAll writes the planned files, and updates their results. It goes on after a failure, because
// the files do not depend on each other. It returns an error only if ctx is canceled.
func (r *restorer) exportAll(ctx context.Context, wanted []storedSegment, results []Result, totalBytes int64) error {
	r.meter = r.ShowProgress.Start("restoring "+r.Target.Name, totalBytes, progress.Bytes)
	defer r.meter.Finish()
	for i := range results {
		result := &results[i]
		switch {
		case result.State != sdk.Planned:
		case ctx.Err() != nil:
			result.State = sdk.Skipped
			result.Evidence = "not attempted"
		default:
			result.Copy, result.State, result.Evidence = r.fromAnyStore(wanted[i], func(c recovery.Copy, item *progress.Item) (bool, error) {
				return r.readCopy(ctx, c, item, func(content io.Reader) error { return writeNewFile(result.Path, connect.ContextReader(ctx, content)) })
			})
		}
	}
	return context.Cause(ctx)
}

// writeNewFile creates a file durably, unless its name is taken. After a failure, no file has that name.
func writeNewFile(path string, content io.Reader) error {
	dir, name := filepath.Split(path)
	temporary := dir + connect.TempName(name) + "." + rand.Text()
	f, err := acl.Create(temporary, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(temporary)
	_, err = io.Copy(f, content)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}

	// Unlike a rename, a link replaces nothing. But not every file system has links.
	if err := os.Link(temporary, path); err != nil {
		if _, statErr := os.Lstat(path); !errors.Is(statErr, fs.ErrNotExist) {
			return err
		}
		if err := os.Rename(temporary, path); err != nil {
			return err
		}
	}
	_ = fsys.Dir(filepath.Dir(path)).SyncDir(".") // not every file system can; a lost name only needs another restore
	return nil
}
