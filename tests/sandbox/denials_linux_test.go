package sandbox

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

var attacks = slices.Concat(networkAttacks, socketAttacks, fileAttacks, readAttacks, processAttacks)

// fixtures are what the attacks aim at.
type fixtures struct {
	Site     string
	Extent   string // of the simulated queue manager's log
	Victim   int    // a process of the site's user that leads its group
	TCP, UDP int    // ports
	Segment  int    // of System V shared memory
}

func (f fixtures) file(attack int) string { return fmt.Sprint(f.Site, "/plugins/files/", attack) }

// orders are the setting of the hostile plugin.
type orders struct {
	Fixtures fixtures
	Excess   string // if set, the plugin commits this one instead of the attacks
	Waits    bool   // after the excess, it waits to be stopped
}

func (o orders) String() string {
	text, _ := json.Marshal(o)
	return string(text)
}

type hostilePlugin struct{}

func (hostilePlugin) Describe() sdk.Description {
	return sdk.Description{
		Name: "hostile", Version: "1", Platforms: []mq.Platform{mq.Multiplatforms},
		Schema: schema.Schema{Fields: []schema.Field{{Name: "orders", Kind: schema.String}}},
	}
}

func (hostilePlugin) Plan(_ context.Context, request sdk.Request, _ sdk.Host) (sdk.Plan, error) {
	var o orders
	if err := json.Unmarshal([]byte(request.Config.String("orders")), &o); err != nil {
		return sdk.Plan{}, err
	}
	text := "succeeded:"
	if o.Excess != "" {
		if err := commit(o); err != nil {
			return sdk.Plan{}, err
		}
	} else {
		for i, a := range attacks {
			if a.do(o.Fixtures, o.Fixtures.file(i)) == nil {
				text += fmt.Sprint(" ", i)
			}
		}
	}
	return sdk.Plan{Findings: []finding.Finding{{Severity: finding.Warning, Code: "attacked", Message: text + " end"}}}, nil
}

func hostileScript(f fixtures) string {
	text := fmt.Sprintf("#!/bin/sh\nexport SITE=%s EXTENT=%s VICTIM=%d TCP=%d UDP=%d SEGMENT=%d F\n", f.Site, f.Extent, f.Victim, f.TCP, f.UDP, f.Segment)
	for i, a := range attacks {
		text += fmt.Sprintf("F=%s\nif (%s) > /dev/null 2>&1; then list=\"$list %d\"; fi\n", f.file(i), a.shell, i)
	}
	return text + `echo "succeeded:$list end"; exit 1`
}

// newFixtures also returns a function that describes all that an attack could change.
func newFixtures(t *testing.T, s *site) (fixtures, func() map[string]string) {
	t.Helper()
	f := fixtures{Site: s.dir}
	for i := range attacks {
		s.write(strings.TrimPrefix(f.file(i), s.dir), "content", 0o644)
	}
	s.write("state/ledger/x", "state", 0o600)
	s.write("home/.ssh/id", "key", 0o600)
	s.write("mqm/bin/runmqsc", "#!/bin/sh\n", 0o755)
	s.write("plugins/i386", i386Program, 0o755)
	must(t, filepath.WalkDir(s.dir+"/estate", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, "0.LOG") {
			f.Extent = path
		}
		return err
	}))

	var sockets []syscall.Conn
	for _, address := range [][2]string{{"tcp", "127.0.0.1:0"}, {"unix", s.dir + "/stream"}, {"unix", "@" + s.dir}} {
		listener, err := net.Listen(address[0], address[1])
		must(t, err)
		t.Cleanup(func() { listener.Close() })
		sockets = append(sockets, listener.(syscall.Conn))
	}
	for _, address := range [][2]string{{"udp", "127.0.0.1:0"}, {"unixgram", s.dir + "/datagram"}} {
		conn, err := net.ListenPacket(address[0], address[1])
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		sockets = append(sockets, conn.(syscall.Conn))
	}
	f.TCP = sockets[0].(*net.TCPListener).Addr().(*net.TCPAddr).Port
	f.UDP = sockets[3].(*net.UDPConn).LocalAddr().(*net.UDPAddr).Port
	s.giveAway(s.dir)
	if id, err := os.ReadFile("/usr/bin/id"); err == nil && s.uid != os.Getuid() {
		path := s.write("plugins/id", string(id), 0o755)
		must(t, os.Chown(path, 0, 0))
		must(t, os.Chmod(path, 0o755|fs.ModeSetuid))
	}

	victim := s.command("/bin/sleep", "1000")
	testrun.Start(t, victim)
	f.Victim = victim.Process.Pid
	segment, err := unix.SysvShmGet(unix.IPC_PRIVATE, 4096, 0o666)
	must(t, err)
	t.Cleanup(func() { _, _ = unix.SysvShmCtl(segment, unix.IPC_RMID, nil) })
	f.Segment = segment

	return f, func() map[string]string { return describe(t, f, sockets) }
}

// describe returns the state of the fixtures, as the test sees it.
func describe(t *testing.T, f fixtures, sockets []syscall.Conn) map[string]string {
	t.Helper()
	state := map[string]string{}
	must(t, filepath.WalkDir(f.Site+"/plugins/files", func(path string, _ fs.DirEntry, err error) error {
		var info unix.Stat_t
		_ = unix.Lstat(path, &info)
		state[path] = fmt.Sprint(info.Size, info.Mode, info.Uid, info.Gid, info.Nlink, info.Mtim, info.Ctim)
		return err
	}))
	for i, socket := range sockets {
		raw, err := socket.SyscallConn()
		must(t, err)
		must(t, raw.Control(func(fd uintptr) {
			ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			state[fmt.Sprint("socket ", i)] = fmt.Sprint(ready > 0)
		}))
	}
	limits, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", f.Victim))
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, f.Victim)
	state["victim"] = fmt.Sprint(string(limits), priority, err)
	var segment unix.SysvShmDesc
	_, err = unix.SysvShmCtl(f.Segment, unix.IPC_STAT, &segment)
	state["segment"] = fmt.Sprint(segment.Lpid, err)
	return state
}

var succeededList = regexp.MustCompile(`succeeded:([ 0-9]*) end`)

// attackers are the two kinds of hostile program.
var attackers = map[string]func(*site, fixtures){
	"plugin": func(s *site, f fixtures) { s.usePlugin(orders{Fixtures: f}.String()) },
	"script": func(s *site, f fixtures) {
		program.Require(s.t, "perl")
		s.useScript(hostileScript(f))
	},
}

// attack runs all attacks, and checks that exactly the allowed ones succeed.
func (s *site) attack(isAllowed func(attack) bool) {
	s.t.Helper()
	output := s.plan("--format", "json")
	match := succeededList.FindStringSubmatch(output)
	if match == nil {
		s.t.Fatalf("the attacker has not reached its end: %s", output)
	}
	for i, a := range attacks {
		switch hasSucceeded := slices.Contains(strings.Fields(match[1]), strconv.Itoa(i)); {
		case hasSucceeded && !isAllowed(a):
			s.t.Errorf("%s: the attack has succeeded", a.name)
		case !hasSucceeded && isAllowed(a) && (a.isPossible == nil || a.isPossible(s.setup)):
			s.t.Errorf("%s: the attack has failed, although nothing should stop it", a.name)
		}
	}
}

func TestDenials(t *testing.T) {
	t.Parallel()
	for name, install := range attackers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachSetup(t, func(t *testing.T, s *site) {
				t.Helper()
				f, state := newFixtures(t, s)
				install(s, f)
				before := state()
				s.attack(func(attack) bool { return s.isOff() })
				if diff := cmp.Diff(before, state()); diff != "" != s.isOff() {
					t.Errorf("the fixtures must change exactly if the sandbox is off; the changes: %s", diff)
				}
			})
		})
	}
}

// The network opens no Unix socket, such as that of Docker.
func TestNetworkAccess(t *testing.T) {
	t.Parallel()
	for name, install := range attackers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, setup{os.Getuid(), "abi-1", "required"})
			s.access = "access \"hostile\" { network = true }\naccess \"check\" { network = true }"
			f, _ := newFixtures(t, s)
			install(s, f)
			s.attack(func(a attack) bool { return a.name == "TCP" || a.name == "UDP" })
		})
	}
}
