package multi

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
)

// The output of dmpmqcfg is an MQSC script. It reproduces the configuration on another
// queue manager, and changes nothing when run on the original queue manager. The flags
// -x, -t and -n select objects, and invalid flag values are rejected.
func TestConfigurationRoundTrip(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	host.mustRun("crtmqm", "-lf", "64", "QM2")
	host.mustRun("strmqm", "QM2")
	host.mqsc(
		"ALTER QMGR DESCR('it''s ours') DEADQ(DEAD) IMGSCHED(AUTO) IMGINTVL(OFF)", "ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(77)",
		"DEFINE QLOCAL(USUAL)", "DEFINE QLOCAL(DEEP) MAXDEPTH(5000) DESCR('a, (b) + -') IMGRCOVQ(NO) NOSHARE",
		"DEFINE QALIAS('lower.case') TARGET(DEEP)", "DEFINE QREMOTE(R) RNAME(X) RQMNAME(QM9) XMITQ(DEEP)", "DEFINE QMODEL(MODEL) DEFTYPE(PERMDYN)",
		"DEFINE PROCESS(P) APPLICID('/bin/x y')", "DEFINE NAMELIST(N) NAMES(A,B)", "DEFINE NAMELIST(EMPTY)",
		"DEFINE CHANNEL(C1) CHLTYPE(SDR) CONNAME('h(1414),i(1415)') XMITQ(DEEP)", "DEFINE CHANNEL(C2) CHLTYPE(CLNTCONN) CONNAME('h(1414)')",
		"DEFINE LISTENER(L) TRPTYPE(TCP) PORT(1415)", "DEFINE SERVICE(S) STARTCMD('/bin/true')", "DEFINE TOPIC(T) TOPICSTR('a/b')",
		"DEFINE AUTHINFO(AI) AUTHTYPE(OCSP) OCSPURL('http://h')",
	)
	for _, flags := range [][]string{nil, {"-a"}, {"-a", "-o", "1line"}} {
		script := host.mustRun(append([]string{"dmpmqcfg", "-m", "QM1"}, flags...)...)
		for statement, err := range mqsc.Script([]byte(script)) {
			if err != nil {
				t.Fatalf("%v: line %d: %v\n%s", flags, statement.Line, err, script)
			}
		}
		before := host.definitions("QM1")
		for _, name := range []string{"QM1", "QM2"} {
			if result := host.run(script, "runmqsc", "-e", name); result.Code != 0 {
				t.Fatalf("script of dmpmqcfg %v failed on %s with exit code %d\n%s", flags, name, result.Code, result.Out)
			}
			if got := host.definitions(name); !slices.Equal(before, got) {
				t.Errorf("%v: %s differs:\n%s", flags, name, diffLines(before, got))
			}
		}
	}
	for _, flags := range [][]string{{"-x", "nothing"}, {"-x", "queue"}, {"-t", "nonsense"}, {"-t", "syncfile"}, {"-o", "xml"}, {"-c"}} {
		host.mustFail(exitBadArguments, "", append([]string{"dmpmqcfg", "-m", "QM1"}, flags...)...)
	}
	if out := host.mustRun("dmpmqcfg", "-m", "QM1", "-x", "authrec", "-a"); strings.Contains(out, "DEFINE") || strings.Contains(out, "ALTER") {
		t.Errorf("-x authrec printed definitions:\n%s", out)
	}
	if out := host.mustRun("dmpmqcfg", "-m", "QM1", "-t", "clntconn", "-n", "C*"); !strings.Contains(out, "CLNTCONN") || strings.Contains(out, "SVRCONN") {
		t.Errorf("want only client-connection channels, got:\n%s", out)
	}
	if out := host.mustRun("dmpmqcfg", "-m", "QM1", "-x", "object", "-t", "queue", "-n", "DE*"); !strings.Contains(out, "QLOCAL('DEEP')") || strings.Contains(out, "USUAL") || strings.Contains(out, "CHANNEL") {
		t.Errorf("want only queues named DE*, got:\n%s", out)
	}
}

// definitions returns one line for each object of a queue manager, with its attributes.
// It omits what differs between queue managers: their names, IDs and timestamps.
func (host *testHost) definitions(name string) []string {
	host.Helper()
	var all []string
	host.withHost(func(h *Host) {
		for _, o := range h.Manager(name).Objects() {
			text := o.Ref.String()
			if o.Ref.Name == name {
				text = "the queue manager"
			}
			var attributes []string
			for k, v := range o.Attributes {
				switch k {
				case "QMID", "CRDATE", "CRTIME", "ALTDATE", "ALTTIME":
				default:
					attributes = append(attributes, k+"="+v)
				}
			}
			slices.Sort(attributes)
			if o.Ref.Name != "Q" { // newRunningHost defines Q only on QM1
				all = append(all, text+" "+strings.Join(attributes, " "))
			}
		}
	})
	slices.Sort(all)
	return all
}

func diffLines(a, b []string) string {
	var out []string
	for _, line := range a {
		if !slices.Contains(b, line) {
			out = append(out, "- "+line)
		}
	}
	for _, line := range b {
		if !slices.Contains(a, line) {
			out = append(out, "+ "+line)
		}
	}
	return strings.Join(out, "\n")
}

// runmqsc -v only checks the syntax, -e suppresses the echo of commands, and -f reads a
// file on the host. runmqsc does not run with an unsupported flag, or with a stopped
// (AMQ8146) or unknown (AMQ8118) queue manager.
func TestRunmqscFlags(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	script := "DEFINE QLOCAL(NEW)\nDISPLAY QLOCAL(Q) CURDEPTH\nend\n"
	result := host.run(script, "runmqsc", "-v", "QM1")
	if result.Code != 0 {
		t.Errorf("-v: want success, got exit code %d, stdout:\n%s", result.Code, result.Out)
	}
	if result := host.run("DISPLAY QLOCAL(NEW)\n", "runmqsc", "QM1"); !bytes.Contains(result.Out, []byte("AMQ8147")) || result.Code != runmqsc.ExitSomeFailed {
		t.Errorf("-v defined the queue: %d\n%s", result.Code, result.Out)
	}
	result = host.run(script, "runmqsc", "-e", "QM1")
	if result.Code != 0 || bytes.Contains(result.Out, []byte("1 : ")) || !bytes.Contains(result.Out, []byte("CURDEPTH(1)")) {
		t.Errorf("-e: want the queue depth and no echo, got exit code %d\n%s", result.Code, result.Out)
	}
	host.must(os.WriteFile(filepath.Join(host.root, "script.mqsc"), []byte("DEFINE QLOCAL(FROMFILE)\n"), 0o600))
	host.mustRun("runmqsc", "-f", host.root+"/script.mqsc", "QM1")
	host.mqsc("DISPLAY QLOCAL(FROMFILE)")
	for _, flags := range [][]string{{"-n"}, {"-c"}, {"-w", "5"}, {"-u", "me"}, {"-m", "OTHER"}, {"-f", "/etc/passwd"}} {
		if result := host.run("", append(append([]string{"runmqsc"}, flags...), "QM1")...); result.Code != runmqsc.ExitNotRun || len(result.Err) == 0 {
			t.Errorf("%v: exit code %d, stderr %s; want ExitNotRun and a message", flags, result.Code, result.Err)
		}
	}
	host.mustRun("endmqm", "-i", "QM1")
	if result := host.run(script, "runmqsc", "QM1"); result.Code != runmqsc.ExitNotRun || !bytes.Contains(result.Out, []byte("AMQ8146E")) {
		t.Errorf("stopped queue manager: want AMQ8146E, got exit code %d, stdout:\n%s", result.Code, result.Out)
	}
	if result := host.run(script, "runmqsc", "NONE"); result.Code != runmqsc.ExitNotRun || !bytes.Contains(result.Out, []byte("AMQ8118E")) {
		t.Errorf("unknown queue manager: want AMQ8118E, got exit code %d, stdout:\n%s", result.Code, result.Out)
	}
}
