package alarms

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const mqmDir = "estate/systems/SYS1/var/mqm/"

var diskRoles = []struct{ name, dir string }{
	{"log", mqmDir + "log"}, {"data", mqmDir + "qmgrs"}, {"errors", mqmDir + "errors"}, {"trace", mqmDir + "trace"},
	{"store vault", "vault"}, {"state", "state"},
}

// However the roles are spread over file systems, each of those has one entry and, while it is
// full, one finding. All have the same size, so their figures do not tell them apart.
func TestDiskLayouts(t *testing.T) {
	testrun.Integration(t)
	for n := range testrun.Pick(3, 40) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			random := testrun.Rand(n)
			layout := []int{0, 1, 2, 3, 4, 5}
			for i := range layout {
				if n > 0 {
					layout[i] = random.IntN(2 + n%3)
				}
			}
			s, roles := newSiteOnDisks(t, "plan", layout)
			s.do("run")
			s.wantDisks(roles, 0)

			dirs := slices.Sorted(maps.Keys(roles))
			random.Shuffle(len(dirs), func(i, j int) { dirs[i], dirs[j] = dirs[j], dirs[i] })
			for i, dir := range dirs {
				s.fill(dir)
				s.do("? sim advance 5m --agent")
				s.wantDisks(roles, i+1)
			}
			for _, command := range []string{"? plan", "? run"} {
				if out := s.do(command + " --verbose"); strings.Count(out, " disk-filling: QM1: ") != len(dirs) {
					t.Errorf("%s does not report %d disks: %s", command, len(dirs), out)
				}
			}
			s.wantDisks(roles, len(dirs))
			for _, dir := range dirs {
				s.check(os.Remove(filepath.Join(dir, "filler")))
			}
			s.do("sim advance 5m --agent")
			s.wantDisks(roles, 0)
		})
	}
}

func TestFullTraceDiskStartsDiagnostics(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	s, _ := newSiteOnDisks(t, "apply", []int{0, 0, 0, 1, 2, 2})
	trace := s.path(mqmDir + "trace")
	count := func() int {
		files, err := filepath.Glob(trace + "/*.TRC")
		s.check(err)
		return len(files)
	}
	s.do("sim fault QM1 old-diagnostics; sim fault QM1 trace on; sim fault QM1 trace off; ? run; ? sim advance 5m --agent")
	before := count()
	s.fill(s.path("disk1"))
	out := s.do("? sim advance 30m --agent")
	if before != 4 || count() != 1 || !strings.Contains(out, "(triggered)  apply  1 ") {
		t.Errorf("%d of %d files are left, want one run that leaves only the new one: %s", count(), before, out)
	}

	// A failed measurement ends no alarm. A directory that does not exist needs no room.
	s.check(syscall.Unmount(trace, syscall.MNT_DETACH))
	s.check(os.RemoveAll(trace))
	s.check(os.Symlink(trace, trace))
	const watch = "? sim advance 5m --agent; ? status"
	if out := s.do(watch); !strings.Contains(out, "disk-filling") {
		t.Errorf("the alarm has ended: %s", out)
	}
	s.check(os.Remove(trace))
	if out := s.do(watch); strings.Contains(out, "disk-filling") || strings.Contains(out, "no-evidence") {
		t.Errorf("the alarm remains: %s", out)
	}
	s.check(os.Symlink(trace, trace))
	if out := s.do(watch); !strings.Contains(out, "cannot be read (trace)") {
		t.Errorf("the failure is not reported: %s", out)
	}
}

func TestLogDiskWithoutInodes(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	s, _ := newSiteOnDisks(t, "plan", []int{0, 1, 1, 1, 1, 1})
	remount := func(flags uintptr, options string) {
		// A file that is open for writing keeps a disk from becoming read-only. A process that another
		// test has just forked holds the open files of this test until it starts its program.
		testrun.Until(t, "the disk is not busy", func() bool {
			err := syscall.Mount("", s.path("disk0"), "", syscall.MS_REMOUNT|flags, options)
			if errors.Is(err, syscall.EBUSY) {
				return false
			}
			s.check(err)
			return true
		})
	}
	want := func(alarm string) {
		t.Helper()
		out := s.do("? sim advance 5m --agent; ? status")
		if strings.Contains(out, "CRITICAL disk-filling") != (alarm != "") || !strings.Contains(out, alarm) {
			t.Fatalf("want the alarm %q: %s", alarm, out)
		}
	}
	s.do("sim workload QM1 stop; run")
	total, free := fsys.Inodes(s.path("disk0"))
	remount(0, fmt.Sprint("nr_inodes=", total-free))
	want("inodes free")
	remount(0, "nr_inodes=10000")
	want("")

	// A read-only disk is no alarm where the queue manager is not active.
	s.do("sim control -- endmqm -i QM1")
	remount(syscall.MS_RDONLY, "")
	want("")
}

// newSiteOnDisks puts each of diskRoles on the file system with the number that layout has for
// it. It also returns the roles by mount point.
func newSiteOnDisks(t *testing.T, mode string, layout []int) (*site, map[string][]string) {
	s := newSite(t)
	s.write("config/policy.hcl", fmt.Sprintf(`
store "vault" {
  kind            = "directory"
  path            = %q
  same_filesystem = true
}
policy "site" {
  extends = "fast-startup"
  mode    = %q

  recovery_window = "0s"
}`, s.path("vault"), mode))
	s.do("sim init QM1 --platform multiplatforms --pages 64 --no-sync --configure")
	roles := map[string][]string{}
	for i, role := range diskRoles {
		dir := s.path(fmt.Sprint("disk", layout[i]))
		if roles[dir] == nil {
			s.check(os.Mkdir(dir, 0o700))
			s.mount("tmpfs", dir, 0)
		}
		roles[dir] = append(roles[dir], role.name)
		s.check(os.MkdirAll(s.path(role.dir), 0o700))
		moved := filepath.Join(dir, role.name)
		s.check(exec.CommandContext(t.Context(), "cp", "-pR", s.path(role.dir), moved).Run())
		s.mount(moved, s.path(role.dir), syscall.MS_BIND)
	}
	return s, roles
}

func (s *site) mount(source, dir string, flags uintptr) {
	err := syscall.Mount(source, dir, "tmpfs", flags, "size=24m,mode=0700")
	if errors.Is(err, os.ErrPermission) {
		s.Skip("cannot mount file systems here: ", err)
	}
	s.check(err)
	s.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // the test may have done so
}

// fill leaves a tenth of a file system free.
func (s *site) fill(dir string) {
	var stat syscall.Statfs_t
	s.check(syscall.Statfs(dir, &stat))
	s.check(os.WriteFile(filepath.Join(dir, "filler"), make([]byte, (stat.Bavail-stat.Blocks/10)*uint64(stat.Bsize)), 0o600))
}

func (s *site) wantDisks(roles map[string][]string, wantFull int) {
	s.Helper()
	var status struct {
		Findings []finding.Finding
		Targets  []struct {
			Disks    disk.List
			Findings []finding.Finding
		}
	}
	s.check(json.Unmarshal([]byte(s.do("? status --format json")), &status))
	target := status.Targets[0]
	findings := slices.Concat(status.Findings, target.Findings)
	if len(findings) != wantFull || len(target.Disks) != len(roles) {
		s.Fatalf("got %+v, want the disks %v, of which %d are full", status, roles, wantFull)
	}
	for dir, names := range roles {
		d := target.Disks.Of(disk.Role(names[0]))
		_, err := os.Stat(filepath.Join(dir, "filler"))
		isReported := len(finding.Select(findings, []finding.Subject{d.Subject()})) > 0
		if d.RoleNames() != strings.Join(names, ", ") || isReported != (err == nil) {
			s.Errorf("for %v, got %+v and the findings %v", names, d, findings)
		}
	}
}
