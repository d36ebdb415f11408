package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const nobody = 65534

// programs has the test binary as abi-0/mqhk, abi-1/mqhk and newest/mqhk, where any user can run it.
var programs string

func TestMain(m *testing.M) {
	self, _ := os.Executable()
	if abi, ok := strings.CutPrefix(filepath.Base(filepath.Dir(self)), "abi-"); ok {
		sandbox.MaxLandlockABI, _ = strconv.Atoi(abi)
	}
	switch filepath.Base(os.Args[0]) {
	case "hostile":
		errEarlyConnect = send("unix", filepath.Dir(os.Args[0])+"/../stream")
		serve.Plugin(hostilePlugin{})
	case "hostile-child":
		runChild(os.Args[1])
	case "mqhk":
		pluginhost.SelfHash = func() (string, error) { return "self", nil } // hashing is slow
		harness.Main(m)
	default:
		defer func() { os.RemoveAll(programs) }()
		harness.Main(m)
	}
}

var installPrograms = sync.OnceValue(func() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	content, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mqhk-test-programs-")
	if err != nil {
		return err
	}
	programs = dir
	syscall.ForkLock.RLock() // a file that a child has open for writing cannot be run
	defer syscall.ForkLock.RUnlock()
	err = errors.Join(os.Chmod(dir, 0o755), os.WriteFile(dir+"/mqhk", content, 0o755))
	for _, name := range []string{"abi-0", "abi-1", "newest"} {
		err = errors.Join(err, os.Mkdir(dir+"/"+name, 0o755), os.Link(dir+"/mqhk", dir+"/"+name+"/mqhk"))
	}
	return err
})

// setup is how mqhk runs.
type setup struct {
	uid      int
	landlock string // a directory in programs
	sandbox  string // the setting
}

func (s setup) isOff() bool { return s.sandbox == "off" }

// newest is the setup of most sites.
var newest = setup{os.Getuid(), "newest", "required"}

// forEachSetup runs test for each user: with the sandbox off, and with both versions of Landlock.
// The second user is left to the integration tests.
func forEachSetup(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	users := []int{os.Getuid()}
	if os.Getuid() == 0 {
		users = append(users, nobody)
	}
	for _, uid := range users {
		for _, s := range []setup{{uid, "newest", "off"}, {uid, "newest", "required"}, {uid, "abi-1", "required"}} {
			t.Run(fmt.Sprintf("user %d,%s,%s", s.uid, s.landlock, s.sandbox), func(t *testing.T) {
				if s.uid != os.Getuid() {
					testrun.Integration(t)
				}
				t.Parallel()
				test(t, newSite(t, s))
			})
		}
	}
}

// site is a directory with a configuration, a plugins directory and a simulated queue manager.
type site struct {
	setup
	t      *testing.T
	dir    string
	tmp    string // mqhk's TMPDIR
	access string // further content of the plugins block
}

func newSite(t *testing.T, s setup) *site {
	t.Helper()
	if err := sandbox.Check(); err != nil {
		t.Skip(err)
	}
	must(t, installPrograms())
	dir, err := os.MkdirTemp("", "mqhk-test-") //nolint:usetesting // another user must reach it, and sockets need a short path
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	st := &site{setup: s, t: t, dir: dir, tmp: dir + "/tmp"}
	must(t, errors.Join(os.Mkdir(st.tmp, 0o700), os.Mkdir(dir+"/plugins", 0o755), os.Mkdir(dir+"/home", 0o700)))
	st.giveAway(dir)
	st.mustRun("sim", "init", "QM1", "--platform", "multiplatforms", "--configure", "--no-sync")
	return st
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// giveAway makes the site's user the owner of a tree.
func (s *site) giveAway(dir string) {
	must(s.t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, s.uid, -1))
	}))
}

func (s *site) write(name, content string, mode fs.FileMode) string {
	path := filepath.Join(s.dir, name)
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must(s.t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), mode), os.Chown(path, s.uid, -1)))
	return path
}

func (s *site) mqhk() string { return filepath.Join(programs, s.landlock, "mqhk") }

// command returns a command of the site's user.
func (s *site) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + s.dir + "/home/bin:/usr/bin:/bin", "HOME=" + s.dir + "/home", "TMPDIR=" + s.tmp, "CANARY=canary"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if s.uid != os.Getuid() {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(s.uid), Gid: nobody}
	}
	return cmd
}

// run runs mqhk, and returns its exit code and its output on one line.
func (s *site) run(args ...string) (int, string) {
	cmd := s.command(s.mqhk(), args...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), strings.Join(strings.Fields(string(output)), " ")
}

func (s *site) mustRun(args ...string) string {
	s.t.Helper()
	code, output := s.run(args...)
	if code != 0 {
		s.t.Fatalf("mqhk %s: exit code %d: %s", args, code, output)
	}
	return output
}

func (s *site) configure(plugin, config string) {
	s.write("mqhk.d/own.hcl", fmt.Sprintf(`
plugins {
  directory = "../plugins"
  sandbox   = %q
  %s
}
policy "own" {
  task %q "attack" {
    targets = ["*/*"]
    config { %s }
  }
}`, s.sandbox, s.access, plugin, config), 0o600)
}

// useScript makes a script the site's only task.
func (s *site) useScript(text string) {
	s.write("plugins/check", text, 0o755)
	s.configure("script", `command = ["check"]`)
}

// usePlugin makes the hostile plugin the site's only task. mqhk copies and hashes the file at each
// start, so it is a script that runs the test binary.
func (s *site) usePlugin(orders string) {
	for _, name := range []string{"hostile", "hostile-child"} {
		_ = os.Symlink(s.mqhk(), s.dir+"/plugins/"+name) // it may exist
	}
	s.write("plugins/mqhk-plugin-hostile", "#!/bin/sh\nexec "+s.dir+"/plugins/hostile\n", 0o755)
	s.configure("hostile", fmt.Sprintf("orders = %q", orders))
	if _, err := os.Stat(s.dir + "/mqhk.d/plugins.lock.hcl"); err != nil {
		s.mustRun("plugin", "lock", "hostile")
	}
}

// plan makes a dry run, and checks that it leaves no temporary file.
func (s *site) plan(flags ...string) string {
	s.t.Helper()
	_, output := s.run(append([]string{"plan", "--policy", "own"}, flags...)...)
	if left, _ := filepath.Glob(s.tmp + "/mqhk-*"); len(left) > 0 {
		s.t.Errorf("the run has left %s", left)
	}
	return output
}

func (s *site) want(output string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			s.t.Errorf("the output lacks %q: %s", text, output)
		}
	}
}
