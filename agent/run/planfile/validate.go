package planfile

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// validate returns an error if the plan could not be applied exactly or compared with the
// target's state.
func (p Plan) validate() error {
	switch {
	case p.Created.IsZero():
		return errors.New("the creation time is missing")
	case len(p.Tasks) == 0:
		return errors.New("it has no tasks")
	}
	seen := make(map[[3]string]bool, len(p.Tasks))
	for _, t := range p.Tasks {
		key := [3]string{t.Policy, t.Task, t.Target}
		if seen[key] {
			return fmt.Errorf("%s is listed twice", t)
		}
		seen[key] = true
		if err := t.validate(); err != nil {
			return fmt.Errorf("%s: %w", t, err)
		}
	}
	return nil
}

func (t Task) validate() error {
	for field, value := range map[string]string{
		"target": t.Target, "platform": t.Platform, "policy": t.Policy, "policy's digest": t.PolicyDigest,
		"task": t.Task, "plugin": t.Plugin.Name, "plugin's SHA-256": t.Plugin.SHA256,
	} {
		if value == "" {
			return fmt.Errorf("the %s is missing", field)
		}
	}
	managers := make(map[string]bool, len(t.Managers))
	for _, m := range t.Managers {
		if m.Name == "" || managers[m.Name] {
			return fmt.Errorf("queue manager name %q is empty or duplicated", m.Name)
		}
		managers[m.Name] = true
		if err := m.validate(); err != nil {
			return fmt.Errorf("queue manager %s: %w", m.Name, err)
		}
	}
	return t.validateActions(managers)
}

// validate checks that each recovery point identifies exactly one segment.
func (m QueueManager) validate() error {
	for _, point := range m.Points {
		if point.Position >= len(m.Segments) {
			return fmt.Errorf("the %s point is beyond the newest segment", point.Kind)
		}
	}
	listed := make(map[string]bool, len(m.Segments))
	for _, name := range m.Segments {
		if name != "" && listed[name] {
			return fmt.Errorf("segment %s is listed twice", name)
		}
		listed[name] = true
	}
	return nil
}

// validateActions checks the task's actions. managers holds the names of the queue
// managers whose state the task has saved.
func (t Task) validateActions(managers map[string]bool) error {
	ids := make(map[string]bool, len(t.Actions))
	for _, a := range t.Actions {
		if a.ID == "" || ids[a.ID] {
			return fmt.Errorf("action ID %q is empty or duplicated", a.ID)
		}
		ids[a.ID] = true
	}
	for _, a := range t.Actions {
		for _, dependency := range a.DependsOn {
			if !ids[dependency] {
				return fmt.Errorf("action %s depends on %q, which is not in the plan", a.ID, dependency)
			}
		}
		if err := a.validate(managers); err != nil {
			return fmt.Errorf("action %s: %w", a.ID, err)
		}
	}
	return nil
}

func (a Action) validate(managers map[string]bool) error {
	switch a.Kind {
	case sdk.KindCommand, sdk.KindAlert, sdk.KindCustom:
		return nil
	case sdk.KindArchive, sdk.KindMarkArchived, sdk.KindDelete:
	default:
		return fmt.Errorf("unknown kind %q", a.Kind)
	}
	switch {
	case a.Segment.Name == "":
		return errors.New("the segment name is missing")
	case a.Fingerprint == "":
		return fmt.Errorf("%s has no fingerprint", a.Segment.Name)
	case !managers[a.Segment.QueueManager]:
		return fmt.Errorf("the plan has no state for %s, the queue manager of %s", a.Segment.QueueManager, a.Segment.Name)
	}
	return nil
}
