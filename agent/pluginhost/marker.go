package pluginhost

import (
	"bytes"
	"strings"
)

// These environment variables form the marker that a plugin and its descendants inherit,
// by which they can be found and killed after their host (the mqhk process that started
// the plugin) has died. envMarkerDir holds the plugin's socket directory, which a live
// host keeps locked. envMarkerHost identifies the host process, in case the directory has
// been removed.
const (
	envMarkerDir  = "MQHK_PLUGIN_RUN"
	envMarkerHost = "MQHK_PLUGIN_HOST"
)

// marker identifies the plugin instance that a process belongs to. dir is empty if the
// process belongs to no plugin.
type marker struct{ dir, host string }

// environment returns the marker as NAME=VALUE variables.
func (m marker) environment() []string {
	return []string{envMarkerDir + "=" + m.dir, envMarkerHost + "=" + m.host}
}

// parseMarker extracts the marker from the contents of /proc/PID/environ. As in
// getenv(3), the first occurrence of a variable wins.
func parseMarker(environ []byte) (m marker) {
	for variable := range bytes.SplitSeq(environ, []byte{0}) {
		name, value, _ := strings.Cut(string(variable), "=")
		switch {
		case name == envMarkerDir && m.dir == "":
			m.dir = value
		case name == envMarkerHost && m.host == "":
			m.host = value
		}
	}
	return m
}
