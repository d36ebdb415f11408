package simulator

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// multiEstate is an estate with one Multiplatforms queue manager, QM1.
type multiEstate struct {
	t   *testing.T
	dir string
}

// newMultiEstate creates QM1 with small extents and a queue Q that holds one message.
func newMultiEstate(t *testing.T, initFlags ...string) multiEstate {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the simulated files need Unix permissions")
	}
	e := multiEstate{t, filepath.Join(t.TempDir(), "estate")}
	e.must(append([]string{"init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "20", "--no-sync"}, initFlags...)...)
	e.must("mqsc", "QM1", "DEFINE QLOCAL(Q)")
	e.must("fault", "QM1", "end-unit", harness.UnitNumber(e.must("fault", "QM1", "open-unit", "Q")), "commit")
	return e
}

// run runs "mqhk sim" and returns its standard output and error, and its exit status.
func (e multiEstate) run(args ...string) (stdout, stderr string, status int) {
	var out, errOut strings.Builder
	status = harness.Execute(append([]string{"sim", "--estate", e.dir}, args...), &out, &errOut)
	return out.String(), errOut.String(), status
}

// must runs "mqhk sim", which must succeed, and returns its output.
func (e multiEstate) must(args ...string) string {
	e.t.Helper()
	return harness.Run(e.t, append([]string{"sim", "--estate", e.dir}, args...)...)
}

// fill runs a workload that writes about four extents an hour.
func (e multiEstate) fill(duration string) {
	e.t.Helper()
	e.must("workload", "QM1", "documents")
	e.must("advance", duration)
	e.must("workload", "QM1", "stop")
}

// path returns the real path of a file below the system's /var/mqm.
func (e multiEstate) path(name string) string {
	return filepath.Join(e.dir, "systems", "SYS1", "var", "mqm", name)
}

// extent returns the extent that an attribute of DISPLAY QMSTATUS names.
func (e multiEstate) extent(attribute string) string {
	e.t.Helper()
	return regexp.MustCompile(`S\d{7}\.LOG`).FindString(e.must("mqsc", "QM1", "DISPLAY QMSTATUS "+attribute))
}

// The published recovery points are exact: a restart needs every extent from RECLOG to
// CURRLOG, media recovery every extent from MEDIALOG to CURRLOG, and neither needs any
// other.
func TestEachExtentRemoved(t *testing.T) {
	t.Parallel()
	e := newMultiEstate(t)
	e.fill("1h")
	// The image of Q must be in the oldest extent that has a current image. If the images
	// cross into another extent, the next ones fit into that.
	e.must("mqsc", "QM1", "CLEAR QLOCAL(DOCS.IN)", "CLEAR QLOCAL(DOCS.REVIEW)")
	for range 2 {
		if e.must("control", "--", "rcdmqimg", "-m", "QM1", "-t", "all", "*"); e.extent("MEDIALOG") == e.extent("CURRLOG") {
			break
		}
	}
	e.fill("1h")
	e.must("control", "--", "endmqm", "-i", "QM1") // moves the restart point, but not the image of Q
	e.must("control", "--", "strmqm", "QM1")
	e.must("fault", "QM1", "open-unit", "Q", "prepared") // holds the restart point
	e.fill("1h")
	media, restart, current := e.extent("MEDIALOG"), e.extent("RECLOG"), e.extent("CURRLOG")
	if media <= "S0000000.LOG" || restart <= media || current <= restart {
		t.Fatalf("MEDIALOG is %s, RECLOG %s and CURRLOG %s; want them to differ, with an extent before them", media, restart, current)
	}
	want := e.must("messages", "QM1")
	files, err := filepath.Glob(e.path("log/QM1/active/S*.LOG"))
	saved := t.TempDir()
	if err := errors.Join(err, os.CopyFS(saved, os.DirFS(e.dir))); err != nil || len(files) < 4 {
		t.Fatalf("found %d extents, error %v", len(files), err)
	}

	for _, recovery := range []struct {
		name, oldest, message string
		failures              [][]string
		command               []string
	}{
		{"restart", restart, "AMQ7017", [][]string{{"crash"}}, []string{"strmqm", "QM1"}},
		{"media recovery", media, "AMQ6767", [][]string{{"damage", "Q"}, {"damage", "DOCS.IN"}, {"damage", "DOCS.REVIEW"}},
			[]string{"rcrmqobj", "-m", "QM1", "-t", "qlocal", "*"}},
	} {
		for _, file := range files {
			extent := filepath.Base(file)
			if extent > current { // allocated, but not in use yet
				continue
			}
			if err := errors.Join(os.RemoveAll(e.dir), os.CopyFS(e.dir, os.DirFS(saved))); err != nil {
				t.Fatal(err)
			}
			for _, failure := range recovery.failures {
				e.must(append([]string{"fault", "QM1"}, failure...)...)
			}
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
			_, stderr, status := e.run(append([]string{"control", "--"}, recovery.command...)...)
			switch needed := extent >= recovery.oldest; {
			case needed != (status != 0):
				t.Errorf("%s needs %s to %s; without %s, its exit status is %d\n%s", recovery.name, recovery.oldest, current, extent, status, stderr)
			case !needed:
				if got := e.must("messages", "QM1"); got != want {
					t.Errorf("after %s without %s, the messages are\n%swant\n%s", recovery.name, extent, got, want)
				}
			// Without its current extent, a queue manager may end before it looks for an image.
			case extent != current && !strings.Contains(stderr, recovery.message):
				t.Errorf("%s without %s: want %s, got %s", recovery.name, extent, recovery.message, stderr)
			}
		}
	}
}
