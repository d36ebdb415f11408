package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Names in an estate's directory, and the format of its state file.
const (
	stateFile     = "estate.json"
	workloadsFile = "workloads.json"
	lockFile      = "lock"
	systemsDir    = "systems"
	stateFormat   = "mqhk.estate/v2"
)

// state is the content of estate.json.
type state struct {
	Format string `json:"format"`
	// Zone is the time zone of all systems, as Area/City.
	Zone string `json:"zone"`
	// Now is the estate's time.
	Now time.Time `json:"now"`
	// Until is the end of the time step in progress; see advance.go. The systems may have
	// written data with times up to Until, so after a crash the clock restarts there.
	Until time.Time `json:"until"`
	// NoSync disables all syncs.
	NoSync bool `json:"no_sync,omitempty"`
	// Variants is empty unless a test has created the estate.
	Variants variant.Set `json:"variants,omitempty"`
	// Jobs counts the jobs started with [Estate.NewJobAs].
	Jobs    int           `json:"jobs"`
	Systems []systemState `json:"systems"`
}

// systemState is the entry of one system in estate.json.
type systemState struct {
	Name     string      `json:"name"`
	Platform mq.Platform `json:"platform"`
	// Offset is how far the system's clock has been set forward or back.
	Offset time.Duration `json:"offset_ns,omitempty"`
	// Tracing is set while an MQ trace runs.
	Tracing bool `json:"tracing,omitempty"`
}

func loadState(d fsys.FS) (state, error) {
	var s state
	content, err := fsys.ReadAll(d, stateFile)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(content, &s); err != nil {
		return s, fmt.Errorf("%s: %w", stateFile, err)
	}
	if s.Format != stateFormat {
		return s, fmt.Errorf("%s: format %q is not supported; this version reads %q, so remove the estate or choose another directory",
			stateFile, s.Format, stateFormat)
	}
	if err := s.validate(); err != nil {
		return s, fmt.Errorf("%s: %w", stateFile, err)
	}
	if s.Until.After(s.Now) {
		s.Now = s.Until
	}
	return s, nil
}

// The range of simulated time. Logs store times as 64-bit nanoseconds, and the systems
// use four-digit years.
var (
	earliestTime = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	latestTime   = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
)

func checkTime(t time.Time) error {
	if t.Before(earliestTime) || !t.Before(latestTime) {
		return fmt.Errorf("%w: the time must be between %s and %s, not %s",
			ErrUsage, earliestTime.Format(time.DateOnly), latestTime.Format(time.DateOnly), t.Format(time.DateTime))
	}
	return nil
}

// loadZone loads a time zone given as Area/City or UTC.
func loadZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return nil, fmt.Errorf("%w: unknown time zone %q", ErrUsage, name)
	}
	return zone, nil
}

// checkSystemName validates a system name, which is also a directory name. IBM i's rules
// apply to all platforms because they are the strictest.
func checkSystemName(name string) error { return ibmisim.CheckSystemName(name) }

// validate checks a state that may have been edited by hand.
func (s *state) validate() error {
	if _, err := loadZone(s.Zone); err != nil {
		return err
	}
	if s.Jobs < 0 {
		return fmt.Errorf("negative job count %d", s.Jobs)
	}
	seen := map[string]bool{}
	for _, system := range s.Systems {
		if err := checkSystemName(system.Name); err != nil {
			return err
		}
		if _, ok := platformDrivers()[system.Platform]; !ok || seen[system.Name] {
			return fmt.Errorf("system %s: duplicate name or unknown platform %q", system.Name, system.Platform)
		}
		seen[system.Name] = true
		if err := checkTime(s.Now.Add(system.Offset)); err != nil {
			return fmt.Errorf("system %s: %w", system.Name, err)
		}
	}
	return errors.Join(checkTime(s.Now), checkTime(s.Until))
}

// writeJSON atomically replaces a file of the estate.
func (e *Estate) writeJSON(name string, value any) error {
	content, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	if e.state.NoSync {
		return fsys.ReplaceNoSync(e.disk, name, append(content, '\n'))
	}
	return fsys.Replace(e.disk, name, append(content, '\n'))
}

func (e *Estate) saveState() error { return e.writeJSON(stateFile, &e.state) }

// loadWorkloads reads the state of each queue manager's workload. A missing file means
// that there are none.
func loadWorkloads(d fsys.FS) (map[string]*workload.State, error) {
	all := map[string]*workload.State{}
	content, err := fsys.ReadAll(d, workloadsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", workloadsFile, err)
	}
	if all == nil || slices.Contains(slices.Collect(maps.Values(all)), nil) {
		return nil, fmt.Errorf("%s: unexpected null instead of a workload", workloadsFile)
	}
	return all, nil
}

func (e *Estate) saveWorkloads() error { return e.writeJSON(workloadsFile, e.workloads) }
