package contract

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// sdk.Display has the same results on every platform and connection, although some of them
// return a rejection, or the absence of a match, as a response and others as an error.
func TestDisplay(t *testing.T) {
	testrun.Integration(t)
	const rejected = "rejected"
	common := map[string]string{
		"DISPLAY QLOCAL(NONE*)":                     "",
		"DISPLAY QLOCAL(NONE)":                      "",
		"DISPLAY QSTATUS(NONE)":                     "",
		"DISPLAY CONN(*) WHERE(APPLTAG EQ NOBODY)":  "",
		"DISPLAY QLOCAL(*) NOSUCHATTRIBUTE":         rejected,
		"DISPLAY QLOCAL(*) WHERE(NOSUCHTHING GT 0)": rejected,
	}
	single := map[string]string{"dis ql(REPORTS*) maxdepth": "QM1/REPORTS"}
	group := map[string]string{
		"dis ql(WORK*) maxdepth":                "QM01/WORK QSG1/WORK.SHARED QM02/WORK",
		"DISPLAY QLOCAL(WORK*) QSGDISP(SHARED)": "QSG1/WORK.SHARED",
		"DISPLAY QSTATUS(WORK.SHARED)":          "QM01/WORK.SHARED QM02/WORK.SHARED",
		"DISPLAY CFSTRUCT(WORK)":                "QSG1/WORK",
	}
	for _, c := range []struct {
		scenario
		asked mq.Target
		want  map[string]string
	}{
		{scenario{name: "multiplatforms", target: multiplatformsTarget, connections: []string{"sim", "ssh"},
			setup: []string{"sim|init|QM1|--platform=multiplatforms|--pages=64|--no-sync", "sim|mqsc|QM1|DEFINE QLOCAL(REPORTS)"}}, mq.Target{Name: "QM1"}, single},
		{scenario{name: "ibmi", target: "queue_manager \"QM1\" {\nplatform = \"ibmi\"", connections: []string{"sim", "ssh"},
			setup: []string{"sim|init|QM1|--threshold=256KiB|--no-sync", "sim|workload|QM1|office", "sim|advance|10m"}}, mq.Target{Name: "QM1"}, single},
		{scenario{name: "zos", target: "sharing_group \"QSG1\" {\nmembers = [\"QM01\", \"QM02\", \"QM03\"]", connections: []string{"sim", "mqweb"},
			setup: []string{
				"sim|init|QSG1|--platform=zos|--members=QM01,QM02,QM03|--log-size=256KiB|--smds-primary=2MiB|--no-sync",
				"sim|mqsc|QM01|DEFINE QLOCAL(WORK)|DEFINE CFSTRUCT(WORK) CFLEVEL(4)|DEFINE QLOCAL(WORK.SHARED) QSGDISP(SHARED) CFSTRUCT(WORK)",
				"sim|mqsc|QM02|DEFINE QLOCAL(WORK)", "sim|mqsc|QM03|DEFINE QLOCAL(WORK)|STOP QMGR",
			}}, mq.Target{Name: "QSG1", Group: true, Members: []string{"QM01", "QM02", "QM03"}}, group},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.store = directoryStore
			c.task = task("archive", "conservative", "")
			if c.name == "ibmi" {
				c.task = task("journal", "conservative", "")
			}
			sys := newSystem(t, c.scenario)
			for _, kind := range c.connections {
				reader := sys.connect(t, kind).reader(t)
				for _, cases := range []map[string]string{common, c.want} {
					for command, want := range cases {
						objects, err := sdk.Display(t.Context(), reader, c.asked, command)
						var names []string
						for _, object := range objects {
							names = append(names, object.QueueManager+"/"+object.Name)
						}
						got := strings.Join(names, " ")
						if errors.As(err, new(*mq.QueryError)) {
							got = rejected
						} else if err != nil {
							got = err.Error()
						}
						if got != want {
							t.Errorf("%s: %s: got %q (%v), want %q", kind, command, got, err, want)
						}
					}
				}
				must(t, reader.Close())
			}
		})
	}
}

// reader opens the connection that a plan uses.
func (c *client) reader(t *testing.T) connect.Reader {
	t.Helper()
	var dialer connect.Dialer
	c.WrapDialer = func(d connect.Dialer) connect.Dialer {
		dialer = d
		return d
	}
	c.plan(t)
	reader, err := dialer.Reader(t.Context())
	must(t, err)
	return reader
}
