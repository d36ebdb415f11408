package run

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Action is the saved form of a [plugins.Action].
type KeptAction struct {
	ID           string       `json:"id"`
	QueueManager string       `json:"queue_manager"`
	Kind         plugins.Kind `json:"kind"`
	Command      KeptCommand  `json:"command,omitzero"`
	Object       string       `json:"object"`
	Items        []string     `json:"items"`
	Segment      KeptSegment  `json:"segment,omitzero"`
	Fingerprint  string       `json:"fingerprint,omitempty"`
	Store        string       `json:"store,omitempty"`
	After        []string     `json:"after"`
	Within       KeptSpan     `json:"within,omitzero"` // timeout; zero means the default
	Reason       string       `json:"reason"`
	// Unsaved is set if the segment is deleted without ever having been saved.
	Unsaved bool `json:"unsaved,omitempty"`
}

// Command is the saved form of a [plugins.Command].
type KeptCommand struct {
	Language     mq.Language `json:"language"`
	QueueManager string      `json:"queue_manager"`
	Text         string      `json:"text"`
}

// Segment is the saved form of a [recovery.SegmentID].
type KeptSegment struct {
	QueueManager string `json:"queue_manager"`
	Library      string `json:"library,omitempty"`
	Name         string `json:"name"`
}

// Duration is a duration that is saved as text, such as "2m0s".
type KeptSpan time.Duration

// MarshalText writes the duration with its units.
func (s KeptSpan) MarshalText() ([]byte, error) { return []byte(time.Duration(s).String()), nil }

// UnmarshalText reads a duration with its units.
func (s *KeptSpan) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("within: %w", err)
	}
	*s = KeptSpan(d)
	return nil
}

func newAction(a plugins.Action, unsaved bool) KeptAction {
	return KeptAction{
		ID: a.ID, QueueManager: a.QueueManager, Kind: a.Kind, Command: KeptCommand(a.Command),
		Object: a.Object, Items: append([]string{}, a.Items...), Segment: KeptSegment(a.Segment),
		Fingerprint: a.Fingerprint, Store: a.Store, After: append([]string{}, a.After...),
		Within: KeptSpan(a.Within), Reason: a.Reason, Unsaved: unsaved,
	}
}

// Planned returns the action as the plugin planned it.
func (a KeptAction) Planned() plugins.Action {
	return plugins.Action{
		ID: a.ID, QueueManager: a.QueueManager, Kind: a.Kind, Command: plugins.Command(a.Command),
		Object: a.Object, Items: append([]string(nil), a.Items...), Segment: recovery.SegmentID(a.Segment),
		Fingerprint: a.Fingerprint, Store: a.Store, After: append([]string(nil), a.After...),
		Within: time.Duration(a.Within), Reason: a.Reason,
	}
}

func (a KeptAction) hasSegment() bool {
	return a.Kind == plugins.KindArchive || a.Kind == plugins.KindMarkArchived || a.Kind == plugins.KindDelete
}
