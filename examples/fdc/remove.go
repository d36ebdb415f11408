package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/mqhk/mqhk/plugins/sdk"
)

var errChanged = errors.New("changed since the plan")

// remove removes the planned files (see [item]) from dir and reports the outcome for
// each. A file that has changed since the plan is skipped, and then the action fails. A
// file that no longer exists counts as done.
func remove(ctx context.Context, dir string, items []item) sdk.Result {
	root, err := openDir(dir)
	if err != nil {
		return sdk.Result{State: sdk.Failed, Evidence: "nothing was removed: " + err.Error()}
	}
	defer func() { _ = root.Close() }() // no data is written through it
	var results outcomes
	for _, i := range items {
		err := ctx.Err()
		if err == nil {
			err = removeItem(root, i)
		}
		results.add(i, err)
	}
	return results.result()
}

// openDir opens dir, which must not itself be a symbolic link. Later renames cannot
// redirect the returned root. Parent directories may be links, as /var/mqm often is.
func openDir(dir string) (*os.Root, error) {
	info, err := os.Lstat(dir)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	opened, err := root.Stat(".")
	if err == nil && (!info.IsDir() || !os.SameFile(info, opened)) {
		err = fmt.Errorf("%s is a link, or was replaced: %w", dir, errChanged)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// removeItem unlinks a file if it is still the planned file: a regular file with one hard
// link, and with the planned size and modification time. The size and the time, to the
// nanosecond, identify the file even if the plan was made through a container in which
// the paths are different.
func removeItem(root *os.Root, i item) error {
	info, err := root.Lstat(i.name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%w: not a regular file (%s)", errChanged, info.Mode())
	}
	current := item{i.dir, i.name, info.Size(), info.ModTime().UTC()}
	if current.fingerprint() != i.fingerprint() {
		return fmt.Errorf("%w: now %s", errChanged, current.fingerprint())
	}
	links, err := linkCount(info)
	switch {
	case err != nil:
		return err
	case links != 1:
		return fmt.Errorf("%w: it has %d hard links", errChanged, links)
	}
	return root.Remove(i.name)
}

// outcomes collects the names of an action's items by outcome.
type outcomes struct{ removed, absent, skipped []string }

func (o *outcomes) add(i item, err error) {
	switch {
	case err == nil:
		o.removed = append(o.removed, i.name)
	case errors.Is(err, fs.ErrNotExist):
		o.absent = append(o.absent, i.name)
	default:
		o.skipped = append(o.skipped, fmt.Sprintf("%s (%v)", i.name, err))
	}
}

// result summarizes the outcomes as the action's result.
func (o *outcomes) result() sdk.Result {
	var parts []string
	for _, group := range []struct {
		label string
		names []string
	}{{"skipped", o.skipped}, {"removed", o.removed}, {"already absent", o.absent}} {
		if len(group.names) > 0 {
			parts = append(parts, fmt.Sprintf("%d %s: %s", len(group.names), group.label, strings.Join(group.names, ", ")))
		}
	}
	state := sdk.Done
	if len(o.skipped) > 0 {
		state = sdk.Failed
	}
	return sdk.Result{State: state, Evidence: strings.Join(parts, "; ")}
}
