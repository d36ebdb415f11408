package multi

import (
	"fmt"
	"path"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins"
)

// Commands gives the statements of an action on a log extent, whose
// object is its full path. An archive has none: only what mqhk read, wrote and
// read back has a manifest, and without one the next plan knows of no copy and
// nothing brings the extent back.
func (Driver) Commands(action plugins.Action, _ bool, _ connect.Store) ([]plugins.Command, error) {
	if action.Kind == plugins.KindMarkArchived {
		c, err := markArchivedCommand(action.Segment)
		if err != nil {
			return nil, err
		}
		return []plugins.Command{c}, nil
	}
	if err := checkExtentPath(action); err != nil {
		return nil, err
	}
	switch action.Kind {
	case plugins.KindDelete:
		text := shellLine("rm", "--", action.Object)
		if mq.IsWindowsPath(action.Object) {
			text = "Remove-Item -LiteralPath " + shell.PowerShellString(action.Object)
		}
		return []plugins.Command{{Language: mq.CTL, QueueManager: action.QueueManager, Text: text}}, nil
	case plugins.KindArchive:
		return nil, nil
	default:
		return nil, fmt.Errorf("%s %s: there is no statement for it on %s", action.Kind, action.Object, mq.Multiplatforms)
	}
}

// checkExtentPath wants an absolute path of the segment's own file.
func checkExtentPath(action plugins.Action) error {
	kind, _, err := mq.ParseExtent(action.Segment.Name)
	full := action.Object
	if mq.IsWindowsPath(full) { // drop the drive, or one backslash of a UNC prefix
		full = strings.ReplaceAll(strings.TrimPrefix(full[1:], ":"), `\`, "/")
	}
	folder, name := path.Split(full)
	switch {
	case err != nil:
	case kind != mq.LogExtent:
		err = fmt.Errorf("%s is kept by the queue manager for reuse", action.Segment.Name)
	case name != action.Segment.Name || !path.IsAbs(full) || path.Clean(full) != full || folder == "/":
		err = fmt.Errorf("%q is no full path of %s", action.Object, action.Segment.Name)
	case !shell.Printable(action.Object):
		err = fmt.Errorf("%q holds a character that can't be shown", action.Object)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", action.Kind, err)
	}
	return nil
}

// shellLine writes a command as a shell reads it back; empty when one of its
// words can't be shown.
func shellLine(words ...string) string {
	line, _ := shell.Line(words...)
	return line
}

// RestoreCommands returns no commands, because mqhk writes the file itself. It
// fails if the extent cannot be restored from the store.
func (Driver) RestoreCommands(id recovery.SegmentID, store connect.Store) ([]plugins.Command, error) {
	if _, _, err := mq.ParseExtent(id.Name); err != nil {
		return nil, fmt.Errorf("restoring: %w", err)
	}
	if store.Kind == "external" {
		return nil, fmt.Errorf("restoring extent %s: %w", id, connect.ErrExternalStore)
	}
	return nil, nil
}

// markArchivedCommand gives what tells a queue manager that a copy of an
// extent is kept. It is for an S file: R names are refused by the queue manager
// too.
func markArchivedCommand(id recovery.SegmentID) (plugins.Command, error) {
	kind, _, err := mq.ParseExtent(id.Name)
	if err == nil && kind != mq.LogExtent {
		err = fmt.Errorf("%s is kept by the queue manager for reuse", id.Name)
	}
	if err != nil {
		return plugins.Command{}, fmt.Errorf("there is nothing to report of it: %w", err)
	}
	command := mqsc.Command{Verb: "SET", Params: []mqsc.Param{{Keyword: "LOG"}, {Keyword: "ARCHIVED", Values: []string{strings.ToUpper(id.Name)}}}}
	return plugins.Command{Language: mq.MQSC, QueueManager: id.QueueManager, Text: command.String()}, nil
}
