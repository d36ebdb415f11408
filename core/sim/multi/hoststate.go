package multi

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/internal/fsys"
)

// hostFile holds the host state that mqs.ini has no place for.
const hostFile = "sim-host.json"

// hostFormat is the format version of hostFile.
const hostFormat = 1

// hostState is the content of hostFile.
type hostState struct {
	Format int
	Settings
	// Root is the host's directory when its configuration files were last written.
	Root string
	// Earlier lists its previous directories, newest first.
	Earlier []string `json:",omitempty"`
	// Quiescing lists the queue managers that end when their units of work are complete.
	Quiescing []string `json:",omitempty"`
}

func parseHostState(content []byte) (hostState, error) {
	var s hostState
	if err := json.Unmarshal(content, &s); err != nil {
		return hostState{}, err
	}
	switch {
	case s.Format != hostFormat:
		return hostState{}, fmt.Errorf("unsupported format %d, expected %d", s.Format, hostFormat)
	case s.FileSystem < 0:
		return hostState{}, fmt.Errorf("invalid file system size %d", s.FileSystem)
	}
	return s, nil
}

func (h *Host) readState() error {
	content, err := fsys.ReadAll(h.disk, hostFile)
	if err == nil {
		h.state, err = parseHostState(content)
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", hostFile, err)
	}
	return nil
}

func (h *Host) saveState() error {
	content, err := json.MarshalIndent(h.state, "", " ")
	if err == nil {
		err = h.replaceFile(hostFile, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", hostFile, err)
	}
	return nil
}

// setQuiescing records whether a queue manager is quiescing.
func (h *Host) setQuiescing(name string, quiescing bool) error {
	others := slices.DeleteFunc(slices.Clone(h.state.Quiescing), func(n string) bool { return n == name })
	if quiescing {
		others = append(others, name)
	}
	if slices.Equal(others, h.state.Quiescing) {
		return nil
	}
	h.state.Quiescing = others
	return h.saveState()
}
