package pluginhost

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// parseStat reads a line of /proc/PID/stat whatever characters the program name contains,
// and rejects malformed lines.
func TestParseStat(t *testing.T) {
	// rest is the line after the program name: state, parent, group, session, ..., with
	// the start time 991 in field 22.
	const rest = " S 7 42 43 0 -1 4194560 1 0 0 0 1 2 0 0 20 0 1 0 991 1 1 18446744073709551615"
	want := proc{pid: 42, parent: 7, group: 42, session: 43, start: 991}
	for _, name := range []string{"sleep", "a) R 1 (b", "", "\xff\n"} {
		if got, err := parseStat([]byte("42 (" + name + ")" + rest)); err != nil || got != want {
			t.Errorf("program name %q: got %+v, %v; want %+v", name, got, err, want)
		}
	}
	for _, line := range []string{"", "42", "42 (x)", "42 (x) S 7", "x (x)" + rest, "42 )x(" + rest, "-1 (x)" + rest} {
		if got, err := parseStat([]byte(line)); err == nil {
			t.Errorf("parseStat(%q) = %+v, want an error", line, got)
		}
	}
}

func FuzzStat(f *testing.F) {
	f.Add([]byte("42 (a) b) S 7 42 43 0 -1 4194560 1 0 0 0 1 2 0 0 20 0 1 0 991 1"))
	f.Fuzz(func(t *testing.T, line []byte) {
		if p, err := parseStat(line); err == nil && (p.pid <= 0 || p.parent < 0 || p.group < 0 || p.session < 0) {
			t.Errorf("parseStat(%q) = %+v, which has an invalid ID", line, p)
		}
	})
}

// A marker is a pair of environment variables that a plugin's descendants inherit. It
// names the plugin's socket directory and its host, the mqhk process that started the
// plugin. parseMarker reads it from the NUL-separated contents of /proc/PID/environ.
func TestParseMarker(t *testing.T) {
	m := marker{dir: "/tmp/mqhk-1", host: "7.991"}
	environ := strings.Join(m.environment(), "\x00")
	for _, test := range []struct {
		environ string
		want    marker
	}{
		{"PATH=/bin\x00" + environ + "\x00", m},
		{environ + "\x00MQHK_PLUGIN_RUN=/elsewhere\x00", m},
		{"XMQHK_PLUGIN_RUN=/x\x00A=MQHK_PLUGIN_RUN=/x\x00", marker{}},
		{"", marker{}},
	} {
		if got := parseMarker([]byte(test.environ)); got != test.want {
			t.Errorf("parseMarker(%q) = %+v, want %+v", test.environ, got, test.want)
		}
	}
}

func FuzzMarker(f *testing.F) {
	f.Add([]byte("PATH=/bin\x00MQHK_PLUGIN_RUN=/tmp/mqhk-1\x00MQHK_PLUGIN_HOST=1.2\x00"))
	f.Fuzz(func(t *testing.T, environ []byte) {
		m := parseMarker(environ)
		if strings.Contains(m.dir+m.host, "\x00") {
			t.Errorf("marker %q contains a NUL byte", m)
		}
		_ = hostAlive(m.host)
	})
}

// A host ID is "PID.start time". A malformed ID counts as a running host, so that its
// plugins are never killed by mistake.
func TestHostAlive(t *testing.T) {
	self, err := readProc(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{
		hostID(): true, "": true, "x": true, "1": true,
		fmt.Sprintf("%d.%d", self.pid, self.start+1): false, // this PID with another start time
		"2147483647.1": false, // a PID that does not exist
	} {
		if got := hostAlive(id); got != want {
			t.Errorf("hostAlive(%q) = %t, want %t", id, got, want)
		}
	}
}
