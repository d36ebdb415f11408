package service

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
)

// hostNameFile is in the state directory of a host that shares its ledger. That ledger knows the hosts
// only by their names, so it cannot tell a renamed host from another one.
const hostNameFile = "hostname.json"

// hostNames is the content of [hostNameFile].
type hostNames struct {
	Name    string    `json:"name"`
	Former  string    `json:"former,omitempty"`
	Renamed time.Time `json:"renamed,omitzero"` // when Name was first seen after Former
}

// readHostNames returns the names as they are now, and whether the file differs from that.
func (s *Service) readHostNames() (names hostNames, hasChanged bool) {
	if dir, err := s.findStateDir(); err == nil {
		content, _ := fsys.ReadAll(fsys.Dir(dir), hostNameFile) // there may have been no run yet
		_ = json.Unmarshal(content, &names)                     // the next run replaces a damaged file
	}
	present, _ := os.Hostname() // as in the ledger, even if that is empty
	if names.Name == present {
		return names, false
	}
	return hostNames{Name: present, Former: names.Name, Renamed: time.Now()}, true
}

// recordHostName remembers under which name this host runs its targets.
func (s *Session) recordHostName() {
	isLocal := func(t mq.Target) bool { return s.targets.connections[t.Name].hostSetting != "" }
	if !s.HasLedger() || !s.state.Ledger.IsShared() || s.state.Ledger.IsReadOnly() || !slices.ContainsFunc(s.targets.list, isLocal) {
		return
	}
	names, hasChanged := s.readHostNames()
	if !hasChanged {
		return
	}
	content, _ := json.Marshal(names) // it has only text and a time
	dir, err := s.findStateDir()
	if err == nil {
		err = fsys.Replace(fsys.Dir(dir), hostNameFile, content)
	}
	if err != nil {
		s.Log.Warn("cannot record the name of this host", "err", err)
	}
}

// whyDropped implements [fleet.Config.WhyDropped].
func (s *Session) whyDropped(watch record.Watch) string {
	conn := s.targets.connections[watch.Target]
	if conn.otherHost == nil || watch.At.IsZero() {
		return ""
	}
	names, _ := s.readHostNames()
	// A cloned host has the former name too, but its original goes on watching the target.
	ranUnderFormerName := watch.Host == names.Former && !watch.At.After(names.Renamed)
	if s.Config.Ledger.IsShared() && watch.Host != names.Name && !ranUnderFormerName {
		return ""
	}
	return fmt.Sprintf("the target ran on this host, but no longer does: its connection has host = %q, and this host is called %q", conn.hostSetting, names.Name)
}
