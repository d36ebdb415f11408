package connections

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// podmanSite has a simulated queue manager whose commands run in a container. The container needs
// no image: it gets /usr of this machine, and the estate as its volume.
type podmanSite struct {
	t   *testing.T
	dir string
}

func (s podmanSite) path(name string) string { return filepath.Join(s.dir, name) }

// podman returns a command line that uses nothing of this machine's own containers.
func (s podmanSite) podman(args ...string) []string {
	return slices.Concat([]string{
		"podman", "--root", s.path("podman/root"), "--runroot", s.path("podman/run"), "--tmpdir", s.path("podman/tmp"),
		"--runtime", "runc", "--cgroup-manager", "cgroupfs", "--storage-driver", "vfs", "--events-backend", "none",
	}, args)
}

func (s podmanSite) try(args ...string) error {
	argv := s.podman(args...)
	if output, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("podman %s: %w: %s", args[0], err, output)
	}
	return nil
}

func (s podmanSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s podmanSite) start() error {
	self, err := os.Executable()
	s.must(err)
	root := s.t.TempDir()
	for _, name := range []string{"bin", "sbin", "lib", "lib64"} {
		s.must(os.Symlink("usr/"+name, filepath.Join(root, name)))
	}
	s.must(os.Mkdir(filepath.Join(root, "etc"), 0o700))
	harness.WriteFile(s.t, filepath.Join(root, "etc", "group"), "mqm:x:0:\n")
	s.t.Cleanup(func() {
		_ = s.try("rm", "--force", "--time", "0", "qm1") // it may not exist
		testrun.Until(s.t, "podman has cleaned up", s.isIdle)
	})
	return s.try("run", "--detach", "--name", "qm1", "--network", "none", "--ulimit", "nofile=1024:1024", "--ulimit", "nproc=1024:1024",
		"--volume", "/usr:/usr:ro", "--volume", self+":"+self+":ro", "--volume", s.path("mq")+":"+s.path("mq"),
		"--env", "PATH=/usr/bin:"+s.path("mq/bin"), "--env", "MQ_OVERRIDE_DATA_PATH="+s.path("mq/estate/systems/SYS1/var/mqm"),
		"--rootfs", root, "sleep", "1800")
}

// isIdle reports whether the processes that podman leaves in the background have ended.
func (s podmanSite) isIdle() bool {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	return !slices.ContainsFunc(files, func(file string) bool {
		argv, _ := os.ReadFile(file) // the process may have ended
		return strings.Contains(string(argv), s.path("podman"))
	})
}

func (s podmanSite) sim(args ...string) {
	harness.Run(s.t, append([]string{"sim", "--estate", s.path("mq/estate")}, args...)...)
}

// configure writes the configuration. Its prefix counts the calls.
func (s podmanSite) configure(execFlags ...string) {
	count := []string{"sh", "-c", `echo >>"$0"; exec "$@"`, s.path("calls")}
	var words []string
	for _, word := range slices.Concat(count, s.podman("exec"), execFlags, []string{"qm1"}) {
		words = append(words, fmt.Sprintf("%q", word))
	}
	harness.WriteFile(s.t, s.path("site.hcl"), fmt.Sprintf(`
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" { prefix = [%s] }
}
store "vault" {
  kind            = "directory"
  path            = "vault"
  same_filesystem = true
}
policy "nightly" {
  mode = "apply"

  recovery_window = "0s"
  task "archive" "extents" {
    targets  = ["*/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"
    config { record_images = false }
  }
}
`, strings.Join(words, ", ")))
}

// expect runs mqhk, and checks its exit status and its output, which it gets as one line.
func (s podmanSite) expect(command string, status int, pattern string) string {
	s.t.Helper()
	harness.WriteFile(s.t, s.path("calls"), "")
	var output strings.Builder
	var log strings.Builder
	start := time.Now()
	got := harness.Execute(append(strings.Fields(command), "--config", s.path("site.hcl"), "--state", s.path("state")), &output, &log)
	calls, err := os.ReadFile(s.path("calls"))
	s.must(err)
	s.t.Logf("mqhk %s: %d calls in %s", command, len(calls), time.Since(start).Round(time.Second/10))
	text := strings.Join(strings.Fields(output.String()), " ")
	if got != status || !regexp.MustCompile(pattern).MatchString(text) {
		s.t.Fatalf("mqhk %s: want exit status %d and %q, got %d:\n%s%s", command, status, pattern, got, &output, &log)
	}
	return text
}

func TestPodman(t *testing.T) {
	testrun.NightlyOnly(t, "needs podman")
	s := podmanSite{t, t.TempDir()}
	s.must(os.Mkdir(s.path("mq"), 0o700))
	if err := s.start(); err != nil {
		t.Skipf("containers cannot start here: %v", err)
	}
	s.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync")
	s.sim("workload", "QM1", "office")
	s.sim("advance", "2h")
	s.sim("commands", s.path("mq/bin"), "--program", harness.WriteMqhkWrapper(t, s.path("mq")))

	s.configure()
	s.expect("target check", 1, "add -i")
	s.configure("-i", "-t")
	s.expect("target check", 1, "remove -t")
	s.configure("-i")
	s.expect("target check", 0, "checks passed")
	s.expect("run", 0, "would")
	s.expect("run --apply", 0, "archived.*deleted.*QM1 is ok")

	// The log for the recovery comes back from the store, through standard input.
	s.sim("fault", "QM1", "damage", "REPORTS")
	recoverQueue := []string{"exec", "qm1", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "REPORTS"}
	if s.try(recoverQueue...) == nil {
		t.Fatal("the recovery needs no restore")
	}
	s.expect("archive restore QM1 --for media", 0, "^done .* from store vault")
	s.must(s.try(recoverQueue...))
	holds := s.expect("hold list --format json", 0, "restored")
	s.expect("hold lift "+regexp.MustCompile(`"id": (\d+)`).FindStringSubmatch(holds)[1], 0, "")

	s.must(s.try("rm", "--force", "--time", "0", "qm1"))
	report := s.expect("run --apply", 1, "task-failed: QM1: connection failed.*no such container")
	if strings.Count(report, "* ") != 1 {
		t.Errorf("want one finding: %s", report)
	}

	// Another container has the same volume. It needs no "target accept".
	s.must(s.start())
	s.must(s.try("exec", "qm1", "rcdmqimg", "-m", "QM1", "-t", "all", "*"))
	s.sim("advance", "30m")
	s.expect("run --apply", 0, "deleted.*QM1 is ok")
	s.expect("status --fail-on warning", 0, "QM1 ok")
}
