package pluginhost

import (
	"bytes"
	"strings"
)

// These variables mark a plugin and its descendants, so that they can be found after
// their host has died. envRun holds the plugin's socket directory, which a live host
// keeps locked. envRunHost identifies the host process, in case the directory has been
// removed.
const (
	envRun     = "MQHK_PLUGIN_RUN"
	envRunHost = "MQHK_PLUGIN_HOST"
)

// marker identifies the plugin instance that a process belongs to. An empty dir means
// none.
type marker struct{ dir, host string }

func (m marker) environment() []string {
	return []string{envRun + "=" + m.dir, envRunHost + "=" + m.host}
}

// parseMarker extracts the marker from the contents of /proc/PID/environ. As in
// getenv(3), the first occurrence of a variable wins.
func parseMarker(environ []byte) (m marker) {
	for variable := range bytes.SplitSeq(environ, []byte{0}) {
		name, value, _ := strings.Cut(string(variable), "=")
		switch {
		case name == envRun && m.dir == "":
			m.dir = value
		case name == envRunHost && m.host == "":
			m.host = value
		}
	}
	return m
}
