package contract

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/relay"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var mqhkRelay = relay.Relay{Run: func(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return mqhktest.Execute(args, stdin, stdout, stderr)
}}

// TestMain lets the test binary act as mqhk, for built-in plugins and simulated commands.
func TestMain(m *testing.M) {
	pluginhost.SelfHash = func() (string, error) { return fmt.Sprintf("%064d", 0), nil } // hashing is slow
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-test.") {
		fastexit.Exit(mqhktest.Execute(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	}
	defer mqhkRelay.Remove()
	m.Run()
}

// system is a simulated target in the state that a scenario describes.
type system struct {
	scenario
	// dir holds everything that a run changes: the estate, the store and the ledger. An estate
	// contains absolute paths, so reset copies template to the same place.
	dir, template string
}

func newSystem(t *testing.T, s scenario) *system {
	t.Helper()
	root := t.TempDir()
	sys := &system{scenario: s, dir: filepath.Join(root, "system"), template: filepath.Join(root, "template")}
	must(t, os.MkdirAll(sys.path("vault"), 0o700))
	direct := sys.connect(t, "sim")
	for _, line := range s.setup {
		args := append(strings.Split(line, "|"), "--config", direct.ConfigPath, "--state", direct.StateDir)
		if args[0] == "sim" {
			args = append(args, "--estate", sys.path("estate"))
		}
		if args[0] == "note" {
			harness.RunNote(t, args...)
			continue
		}
		mqhk(t, args...)
	}
	_, err := direct.Run(t.Context(), service.RunRequest{}) // the first run on a target never applies
	must(t, err)
	must(t, exec.CommandContext(t.Context(), "cp", "-a", sys.dir, sys.template).Run())
	return sys
}

func (s *system) path(name string) string { return filepath.Join(s.dir, name) }

func (s *system) reset(t *testing.T) {
	t.Helper()
	must(t, os.RemoveAll(s.dir))
	must(t, exec.CommandContext(t.Context(), "cp", "-a", s.template, s.dir).Run())
}

// client is a service that reaches a system through one kind of connection.
type client struct {
	*service.Service
	proxy *netproxy.Proxy   // nil unless the connection is remote
	https *servetest.Server // nil unless the connection is mqweb
	// isBusy reports whether the server is still executing a command.
	isBusy func() bool
}

// connect starts the server for a kind of connection, and writes the configuration.
func (s *system) connect(t *testing.T, kind string) *client {
	t.Helper()
	config := t.TempDir()
	c := &client{
		Service: &service.Service{ConfigPath: config, StateDir: s.path("state"), Builtins: mqhktest.Builtins(), Log: slog.New(slog.DiscardHandler)},
		isBusy:  func() bool { return false },
	}
	var block string
	switch kind, tools, _ := strings.Cut(kind, " "); kind {
	case "sim":
		block = fmt.Sprintf("connection \"sim\" {\nestate = %q\n}\n", s.path("estate"))
	case "local":
		block = fmt.Sprintf("connection \"local\" {\nbin = %q\ndata = %q\n}\n", s.writeCommands(t), s.dataDir())
	case "prefix": // tools is a directory
		block = fmt.Sprintf("connection \"local\" {\nprefix = [\"env\", %q]\ndata = %q\n}\n", "PATH="+tools+":"+s.writeCommands(t), s.dataDir())
	case "ssh": // tools is empty or a kind of host
		block = s.startSSH(t, c, tools)
	case "remote-prefix":
		block = s.startRemotePrefix(t, c)
	default:
		block = s.startHTTPS(t, c, kind)
	}
	site := fmt.Sprintf("%s\nzone = \"UTC\"\n%s}\nstore \"vault\" {\npath = %q\nsame_filesystem = true\n%s\n}\npolicy \"contract\" {\nmode = \"apply\"\nrecovery_window = \"0s\"\n%s\n}\n", s.target, block, s.path("vault"), s.store, s.task)
	must(t, os.WriteFile(filepath.Join(config, "site.hcl"), []byte(site), 0o600))
	return c
}

func (s *system) dataDir() string { return s.path("estate/systems/SYS1/var/mqm") }

// writeCommands returns a directory with the programs of the simulated host.
func (s *system) writeCommands(t *testing.T) string {
	t.Helper()
	bin := filepath.Join(t.TempDir(), "bin")
	args := []string{"sim", "commands", bin, "--estate", s.path("estate")}
	if program, ok := mqhkRelay.Program(t); ok {
		args = append(args, "--program", program)
	}
	mqhk(t, args...)
	return bin
}

func (s *system) startSSH(t *testing.T, c *client, tools string) (block string) {
	t.Helper()
	options, settings := sshtest.Options{Path: s.writeCommands(t)}, fmt.Sprintf("data = %q", s.dataDir())
	if strings.Contains(s.target, "ibmi") {
		options.SFTP, settings = filepath.Join(options.Path, "sftp-server"), ""
	}
	if tools != "" {
		options = hosttools.SSH(hosttools.Dir(t, tools), options.Path)
	}
	return sshtest.Block(c.serve(t, options), settings)
}

// startRemotePrefix uses OpenSSH's client as a prefix that, like kubectl, can lose its connection.
func (s *system) startRemotePrefix(t *testing.T, c *client) (block string) {
	t.Helper()
	const script = `quote="'\''"
for word do line="$line '${word//\'/"$quote"}'"; done
exec %q -F none -o BatchMode=yes -o ControlMaster=auto -o ControlPersist=60 -S %q -o UserKnownHostsFile=%q -i %q -p %d %s@%s "exec $line"`
	dir, err := os.MkdirTemp("", "") //nolint:usetesting // the path of a socket must be short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	e := c.serve(t, sshtest.Options{Path: s.writeCommands(t)})
	prefix := fmt.Sprintf(script, program.Require(t, "ssh"), filepath.Join(dir, "socket"), e.KnownHosts, e.KeyFile, e.Port, e.User, e.Host)
	must(t, os.WriteFile(filepath.Join(dir, "prefix"), []byte(prefix), 0o600))
	return fmt.Sprintf("connection \"local\" {\nprefix = [\"bash\", %q]\ndata = %q\n}\n", filepath.Join(dir, "prefix"), s.dataDir())
}

// serve starts sshd behind the client's proxy.
func (c *client) serve(t *testing.T, options sshtest.Options) ssh.Endpoint {
	t.Helper()
	sshd := sshtest.Start(t, options)
	c.proxy = netproxy.Start(t, sshd.Addr(), 0)
	c.isBusy = func() bool {
		_, open := sshd.Connections()
		return open > 0 || anyProcessMentions(sshd.Dir)
	}
	return sshd.Via(c.proxy.Port())
}

// anyProcessMentions reports whether text occurs in the environment of a process. The
// commands of sshd have its directory as HOME, and continue after a disconnect.
func anyProcessMentions(text string) bool {
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	return slices.ContainsFunc(files, func(file string) bool {
		environment, _ := os.ReadFile(file) // the process may have ended
		return bytes.Contains(environment, []byte(text))
	})
}

// startHTTPS serves the kinds "mqweb", "mqweb-ltpa" and "mqweb+zosmf".
func (s *system) startHTTPS(t *testing.T, c *client, kind string) (block string) {
	t.Helper()
	c.https = servetest.Start(t, s.path("estate"), func(o *server.Options) { o.BackupDelay = 100 * time.Millisecond })
	c.proxy = netproxy.Start(t, strings.TrimPrefix(c.https.URL, "https://"), 0)
	direct := c.https.Client(t)
	c.isBusy = func() bool {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.https.URL+"/zosmf/restjobs/jobs?owner=*", nil)
		must(t, err)
		request.SetBasicAuth(c.https.User, c.https.Password)
		request.Header.Set("X-CSRF-ZOSMF-HEADER", "true")
		response, err := direct.Do(request)
		must(t, err)
		defer response.Body.Close()
		jobs, err := io.ReadAll(response.Body)
		must(t, err)
		busy := bytes.Contains(jobs, []byte(`"INPUT"`)) || bytes.Contains(jobs, []byte(`"ACTIVE"`))
		c.https.Update(t, func(e *sim.Estate) error { busy = busy || e.BackupRunning(); return nil })
		return busy
	}
	login := fmt.Sprintf("url = \"https://%s\"\nuser = %q\npassword = file(%q)\nca_file = %q\n", c.proxy.Addr(), c.https.User, c.https.PasswordFile, c.https.CAFile)
	switch kind {
	case "mqweb-ltpa":
		login += "auth = \"ltpa\"\n"
	case "mqweb+zosmf":
		block = "connection \"zosmf\" {\n" + login + "bsds = [\"MQ.*.BSDS01\"]\n}\n"
	}
	return "connection \"mqweb\" {\n" + login + "}\n" + block
}

// disconnect closes the client's connections and waits until the server is idle.
func (c *client) disconnect(t *testing.T) {
	t.Helper()
	if c.proxy != nil {
		c.proxy.Cut()
		c.proxy.RefuseAfterCut(false)
	}
	testrun.Until(t, "the server is idle", func() bool { return !c.isBusy() })
}

func (c *client) plan(t *testing.T) record.Target {
	t.Helper()
	rec, err := c.Plan(t.Context(), service.PlanRequest{})
	must(t, err)
	return rec.Targets[0]
}

// apply runs the policy. wrap may be nil.
func (c *client) apply(t *testing.T, wrap func(connect.Dialer) connect.Dialer) record.Record {
	t.Helper()
	// Advance the run's clock instead of waiting between polls for the outcome of a command.
	var skipped atomic.Int64
	s := *c.Service
	s.WrapDialer = wrap
	s.Now = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
	s.After = func(d time.Duration) <-chan time.Time {
		// The steps grow, because a command that was cut off stays pending for an hour.
		skipped.Add(max(int64(d), skipped.Load()/4))
		return time.After(50 * time.Millisecond)
	}
	rec, err := s.Run(t.Context(), service.RunRequest{Apply: true})
	must(t, err)
	return rec
}

// state describes a system and its store without using a remote connection.
type state struct {
	Segments  map[string]string // the state of each segment that is on the system
	Copies    []string          // the segments that have an intact copy
	Remaining []string          // the actions of a new plan
	Readiness record.Readiness
	BackedUp  []string // the structures that have a backup
}

func (s *system) observe(t *testing.T) state {
	t.Helper()
	direct := s.connect(t, "sim")
	plan := direct.plan(t)
	if plan.Error != "" {
		t.Fatal(plan.Error)
	}
	observed := state{Segments: map[string]string{}, Remaining: describeActions(plan), Readiness: plan.Recovery.Readiness}
	for _, segment := range plan.Segments {
		if segment.State != "absent" {
			observed.Segments[segment.Name] = segment.State
		}
	}
	for _, object := range plan.Objects {
		if _, ok := object.Attributes["backup_age_seconds"]; ok && object.Kind == "structure" {
			observed.BackedUp = append(observed.BackedUp, object.Name)
		}
	}
	if strings.HasPrefix(s.target, "sharing_group") {
		s.addBSDSCopies(t, observed.Segments)
	} else {
		list, err := direct.VerifyCopies(t.Context(), service.CopyFilter{})
		if must(t, err); list.Damaged || list.Incomplete {
			t.Fatalf("the store is damaged: %+v", list)
		}
		for _, copied := range list.Copies {
			observed.Copies = append(observed.Copies, copied.Segment)
		}
	}
	return observed
}

// addBSDSCopies reads the simulator's catalog, because a plan leaves out the copies of the BSDS
// that stay with their logs.
func (s *system) addBSDSCopies(t *testing.T, segments map[string]string) {
	t.Helper()
	estate, err := sim.Open(t.Context(), s.path("estate"))
	must(t, err)
	defer func() { must(t, estate.Close(t.Context())) }()
	catalog, err := estate.Group("QSG1").Catalog()
	must(t, err)
	for _, entry := range catalog.NonVSAM {
		if name, ok := bsds.ParseArchiveName(entry.Name); ok && name.IsBSDSCopy {
			segments[entry.Name] = "catalogued"
		}
	}
}

func describeActions(target record.Target) (actions []string) {
	for _, a := range target.Actions {
		actions = append(actions, strings.Join([]string{string(a.Kind), a.Object, a.QueueManager, a.Command}, " | "))
	}
	return actions
}

func describeRun(rec record.Record) string {
	target := rec.Targets[0]
	text := fmt.Sprintln(rec.Run.Outcome, target.Error, target.Findings)
	for _, a := range target.Actions {
		text += fmt.Sprintln(a.Kind, a.Object, a.Outcome, a.Evidence)
	}
	return text
}

func mqhk(t *testing.T, args ...string) {
	t.Helper()
	var out bytes.Buffer
	if code := mqhktest.Execute(args, nil, &out, &out); code != 0 {
		t.Fatalf("mqhk %s: exit status %d\n%s", strings.Join(args, " "), code, &out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
