package multidriver

import (
	"fmt"
	"path"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Commands returns the commands with which an operator can perform an action on an extent
// by hand; action.Object is the extent's absolute path. It returns none for an archive
// action: only a copy that mqhk wrote and verified has a manifest, and a copy without a
// manifest cannot be found or restored.
func (Driver) Commands(action sdk.Action, _ /* unsaved */ bool, _ connect.Store) ([]sdk.Command, error) {
	if action.Kind == sdk.KindMarkArchived {
		c, err := markArchivedCommand(action.Segment)
		if err != nil {
			return nil, err
		}
		return []sdk.Command{c}, nil
	}
	if err := checkExtentPath(action); err != nil {
		return nil, err
	}
	switch action.Kind {
	case sdk.KindDelete:
		text := shellLine("rm", "--", action.Object)
		if mq.IsWindowsPath(action.Object) {
			text = "Remove-Item -LiteralPath " + shell.PowerShellString(action.Object)
		}
		return []sdk.Command{{Language: mq.CTL, QueueManager: action.QueueManager, Text: text}}, nil
	case sdk.KindArchive:
		return nil, nil
	default:
		return nil, fmt.Errorf("%s %s: %s has no command for this action", action.Kind, action.Object, mq.Multiplatforms)
	}
}

// checkExtentPath requires the action's object to be the absolute path of its segment.
func checkExtentPath(action sdk.Action) error {
	kind, _, err := mq.ParseExtent(action.Segment.Name)
	absolute := action.Object
	if mq.IsWindowsPath(absolute) { // C:\log becomes /log, and \\host\log becomes /host/log
		absolute = strings.ReplaceAll(strings.TrimPrefix(absolute[1:], ":"), `\`, "/")
	}
	dir, name := path.Split(absolute)
	switch {
	case err != nil: // the segment's name is not that of an extent
	case kind != mq.LogExtent:
		err = fmt.Errorf("%s is kept by the queue manager for reuse", action.Segment.Name)
	case name != action.Segment.Name || !path.IsAbs(absolute) || path.Clean(absolute) != absolute || dir == "/":
		err = fmt.Errorf("%q is not an absolute path to %s", action.Object, action.Segment.Name)
	case !shell.Printable(action.Object):
		err = fmt.Errorf("%q contains an unprintable character", action.Object)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", action.Kind, err)
	}
	return nil
}

// shellLine returns a quoted command line, or "" if an argument is unprintable.
func shellLine(args ...string) string {
	line, _ := shell.Line(args...)
	return line
}

// RestoreCommands returns no commands, because mqhk writes the file itself. It
// fails if the extent cannot be restored from the store.
func (Driver) RestoreCommands(id recovery.SegmentID, store connect.Store) ([]sdk.Command, error) {
	if _, _, err := mq.ParseExtent(id.Name); err != nil {
		return nil, fmt.Errorf("restoring: %w", err)
	}
	if storekind.Of(store.Kind).IsExternal {
		return nil, fmt.Errorf("restoring extent %s: %w", id, connect.ErrExternalStore)
	}
	return nil, nil
}

// markArchivedCommand returns SET LOG ARCHIVED for a log extent (Snnnnnnn.LOG).
func markArchivedCommand(id recovery.SegmentID) (sdk.Command, error) {
	if _, err := closedExtentNumber(id.Name, logStatus{}); err != nil { // validates only the name
		return sdk.Command{}, fmt.Errorf("cannot mark it as archived: %w", err)
	}
	command := mqsc.Command{Verb: "SET", Params: []mqsc.Param{{Keyword: "LOG"}, {Keyword: "ARCHIVED", Values: []string{strings.ToUpper(id.Name)}}}}
	return sdk.Command{Language: mq.MQSC, QueueManager: id.QueueManager, Text: command.String()}, nil
}

// CheckScope returns an error unless the command acts only on the target. An MQSC command
// is always accepted, because it acts on the queue manager that receives it. A control
// command (language CTL) acts on the one named by -m, or else on the machine's default
// queue manager, so it must name the target.
func (Driver) CheckScope(target mq.Target, _ string, c sdk.Command) error {
	if c.Language != mq.CTL {
		return nil
	}
	return checkControlScope(target.ManagerName(), c.Text)
}

// checkControlScope requires a control command, such as rcdmqimg, to have exactly one -m
// option, written as "-m NAME". If there were several, the last would apply. The form
// -mNAME is rejected.
func checkControlScope(queueManager, text string) error {
	args, err := classify.ControlArgs(text)
	if err != nil {
		return err
	}
	targetOptions := 0
	hasOtherOption := false
	for i, arg := range args {
		switch {
		case !strings.HasPrefix(arg, "-m"):
		case arg == "-m" && i+1 < len(args) && args[i+1] == queueManager:
			targetOptions++
		default:
			hasOtherOption = true
		}
	}
	if targetOptions != 1 || hasOtherOption {
		return fmt.Errorf("%s must name only queue manager %s, as -m %s", args[0], queueManager, queueManager)
	}
	return nil
}
