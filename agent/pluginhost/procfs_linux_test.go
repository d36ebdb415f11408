package pluginhost

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestParseStat(t *testing.T) {
	const rest = " S 7 42 43 0 -1 4194560 1 0 0 0 1 2 0 0 20 0 1 0 991 1 1 18446744073709551615"
	want := proc{pid: 42, parent: 7, group: 42, session: 43, start: 991}
	for _, name := range []string{"sleep", "a) R 1 (b", "", "\xff\n"} {
		if got, err := parseStat([]byte("42 (" + name + ")" + rest)); err != nil || got != want {
			t.Errorf("%q: %+v, %v", name, got, err)
		}
	}
	for _, line := range []string{"", "42", "42 (x)", "42 (x) S 7", "x (x)" + rest, "42 )x(" + rest, "-1 (x)" + rest} {
		if got, err := parseStat([]byte(line)); err == nil {
			t.Errorf("parseStat(%q) = %+v", line, got)
		}
	}
}

func FuzzStat(f *testing.F) {
	f.Add([]byte("42 (a) b) S 7 42 43 0 -1 4194560 1 0 0 0 1 2 0 0 20 0 1 0 991 1"))
	f.Fuzz(func(t *testing.T, line []byte) {
		if p, err := parseStat(line); err == nil && (p.pid <= 0 || p.parent < 0 || p.group < 0 || p.session < 0) {
			t.Errorf("parseStat(%q) = %+v", line, p)
		}
	})
}

// A marker is a pair of environment variables that a plugin's descendants inherit. It
// names their socket directory and their host.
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
			t.Errorf("%q: %+v", test.environ, got)
		}
	}
}

func FuzzMarker(f *testing.F) {
	f.Add([]byte("PATH=/bin\x00MQHK_PLUGIN_RUN=/tmp/mqhk-1\x00MQHK_PLUGIN_HOST=1.2\x00"))
	f.Fuzz(func(t *testing.T, environ []byte) {
		m := parseMarker(environ)
		if strings.Contains(m.dir+m.host, "\x00") {
			t.Errorf("%q", m)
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
		fmt.Sprintf("%d.%d", self.pid, self.start+1): false,
		"2147483647.1": false,
	} {
		if got := hostAlive(id); got != want {
			t.Errorf("hostAlive(%q) = %t", id, got)
		}
	}
}
