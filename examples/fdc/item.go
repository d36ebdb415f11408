package main

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// item describes a file as it was when the plan was made. An action carries its items as
// strings, because the action is the only input that Perform receives.
type item struct {
	dir, name string
	bytes     int64
	modified  time.Time // in UTC
}

func newItem(dir string, f observe.ListedFile) item {
	return item{dir, f.Name, f.Bytes, f.Modified.UTC()}
}

// String returns the path, size and modification time.
func (i item) String() string {
	return path.Join(i.dir, i.name) + " " + i.fingerprint()
}

// fingerprint returns the attributes that must be unchanged when the file is removed.
func (i item) fingerprint() string {
	return fmt.Sprintf("bytes=%d modified=%s", i.bytes, i.modified.Format(time.RFC3339Nano))
}

// itemPattern matches the result of item.String.
var itemPattern = regexp.MustCompile(`^(/.*) bytes=([0-9]+) modified=(\S+)$`)

// parseItem is the inverse of item.String. It accepts only the exact format.
func parseItem(text string) (item, error) {
	match := itemPattern.FindStringSubmatch(text)
	if match == nil {
		return item{}, fmt.Errorf("%q is not a path with size and time", text)
	}
	bytes, err := strconv.ParseInt(match[2], 10, 64)
	modified, timeErr := time.Parse(time.RFC3339Nano, match[3])
	if err := errors.Join(err, timeErr); err != nil {
		return item{}, fmt.Errorf("%q is not a path with size and time: %w", text, err)
	}
	i := item{path.Dir(match[1]), path.Base(match[1]), bytes, modified.UTC()}
	if i.String() != text {
		return item{}, fmt.Errorf("%q is not in canonical form", text)
	}
	return i, nil
}

// parseItems parses and validates the items of an action. One invalid item rejects them
// all, because the plan may have been modified since it was made.
func parseItems(action sdk.Action, dirs []string) ([]item, error) {
	if !slices.Contains(dirs, action.Object) {
		return nil, fmt.Errorf("%q is not a report directory of queue manager %s", action.Object, action.QueueManager)
	}
	items := make([]item, 0, len(action.Items))
	for _, text := range action.Items {
		i, err := parseItem(text)
		switch {
		case err != nil:
			return nil, err
		case i.dir != action.Object:
			return nil, fmt.Errorf("%s is not in %s", i, action.Object)
		case kindOf(i.name) == "":
			return nil, fmt.Errorf("%s is not a removable kind of file", i)
		}
		items = append(items, i)
	}
	return items, nil
}
