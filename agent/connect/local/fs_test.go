package local

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// fixture is the log directory of a fake queue manager, and a file system to access it.
type fixture struct {
	t      *testing.T
	files  connect.FileSystem
	logDir string
}

// defaultManager returns a queue manager with the 31 extents S0000100.LOG to
// S0000130.LOG, of 65536 bytes each.
func defaultManager() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func filesThrough(t *testing.T, prefix []string) connect.FileSystem {
	t.Helper()
	host, err := New(Settings{Prefix: prefix}).OpenHost(t.Context(), connect.Apply)
	if err != nil {
		t.Fatal(err)
	}
	return host.Files
}

// newFixture creates the queue manager m. With a command prefix, files are accessed
// through shell commands, as in a container.
func newFixture(t *testing.T, m fakemq.Manager, prefix ...string) *fixture {
	t.Helper()
	testrun.Unix(t)
	if len(prefix) > 0 {
		testrun.Linux(t)
	}
	host, err := fakemq.New(filepath.Join(t.TempDir(), "with blanks"))
	must(t, err)
	m, err = host.Create(m)
	must(t, err)
	return &fixture{t, filesThrough(t, prefix), m.ActiveDir()}
}

// forEachFS runs test with direct file access, and through shell commands. The
// prefix "env" stands in for "docker exec": it runs the commands on this machine.
func forEachFS(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	t.Run("direct", func(t *testing.T) { test(t, newFixture(t, m)) })
	t.Run("prefix", func(t *testing.T) { test(t, newFixture(t, m, "env")) })
	for _, kind := range testrun.Pick([]string{hosttools.AIX, hosttools.BusyBox}, []string{hosttools.AIX, hosttools.BusyBox, hosttools.POSIX}) {
		t.Run(kind, func(t *testing.T) { test(t, newFixture(t, m, "env", "PATH="+hosttools.Dir(t, kind))) })
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// path returns the path of the extent with the given number.
func (fx *fixture) path(number int) string { return filepath.Join(fx.logDir, mq.ExtentName(number)) }

func (fx *fixture) openDir() connect.Dir {
	fx.t.Helper()
	dir, err := fx.files.OpenDir(fx.t.Context(), fx.logDir)
	must(fx.t, err)
	fx.t.Cleanup(func() { must(fx.t, dir.Close()) })
	return dir
}

func (fx *fixture) listExtents() []string {
	fx.t.Helper()
	names, err := fakemq.Manager{Log: filepath.Dir(fx.logDir)}.Extents()
	must(fx.t, err)
	return names
}

func errorContains(err error, parts ...string) bool {
	return err != nil && !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(err.Error(), p) })
}

// A restore whose content has the wrong length, or cannot be read, fails and leaves
// neither the extent nor a temporary file.
func TestFailedRestoreLeavesNoFile(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		must(t, os.Remove(fx.path(105)))
		before := fx.listExtents()
		errDamaged := errors.New("the copy is damaged")
		content := bytes.Repeat([]byte("x"), 65536)
		dir := fx.openDir()
		for name, test := range map[string]struct {
			size    int64
			content io.Reader
			want    string
		}{
			"content too short":     {65536, strings.NewReader("x"), "65536 bytes"},
			"content too long":      {65536, bytes.NewReader(append(content, 'x')), "65536 bytes"},
			"other extent size":     {65535, bytes.NewReader(content[1:]), "extent size"},
			"read error at the end": {65536, io.MultiReader(bytes.NewReader(content), iotest.ErrReader(errDamaged)), errDamaged.Error()},
		} {
			// The restored extent must have the size of its sibling, S0000104.LOG.
			if err := dir.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", test.size, test.content); !errorContains(err, test.want) {
				t.Errorf("%s: got error %v, want one containing %q", name, err, test.want)
			} else if errors.Is(err, errDamaged) && errorContains(err, "65536 bytes") {
				t.Errorf("%s: the error also blames the size: %v", name, err)
			}
		}
		if after := fx.listExtents(); !slices.Equal(before, after) {
			t.Errorf("files after the failed restores: %q, want %q", after, before)
		}
	})
}

// Reading an extent fails with ErrFileChanged if the file changes after it was opened. If
// the file is deleted, any error is accepted.
func TestOpenDetectsChanges(t *testing.T) {
	changes := map[string]func(string) error{
		"overwritten": func(path string) error { return os.WriteFile(path, bytes.Repeat([]byte("y"), 1<<20), 0o600) },
		"extended":    func(path string) error { return os.Truncate(path, 2<<20) },
		"truncated":   func(path string) error { return os.Truncate(path, 100) },
		"deleted":     os.Remove,
		"replaced": func(path string) error {
			info, err := os.Stat(path)
			return errors.Join(err, os.Rename(path, path+".old"), os.WriteFile(path, bytes.Repeat([]byte("x"), 1<<20), 0o600), os.Chtimes(path, time.Time{}, info.ModTime()))
		},
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			manager := defaultManager()
			manager.Bytes = 1 << 20
			forEachFS(t, manager, func(t *testing.T, fx *fixture) {
				content, err := fx.openDir().Open(t.Context(), "S0000100.LOG")
				must(t, err)
				_, err = io.ReadFull(content, make([]byte, 1000))
				must(t, err)
				must(t, change(fx.path(100)))
				_, err = io.Copy(io.Discard, content)
				if !errors.Is(err, connect.ErrFileChanged) && (name != "deleted" || err == nil) {
					t.Errorf("reading the changed file: %v, want ErrFileChanged", err)
				}
				must(t, content.Close())
			})
		})
	}
}

// Direct access and shell commands produce the same listing, even for unusual file names.
func TestList(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		modified := time.Date(2026, 5, 27, 12, 0, 0, 123456789, time.UTC)
		// perl has the time as a floating-point number, and pax in seconds.
		modified = modified.Truncate(map[string]time.Duration{hosttools.AIX: time.Second / 16, hosttools.POSIX: time.Second}[filepath.Base(t.Name())])
		must(t, os.Chtimes(fx.path(100), time.Time{}, modified))
		must(t, os.Chmod(fx.path(100), fs.ModeSetuid|fs.ModeSetgid|fs.ModeSticky|0o760))
		for _, name := range []string{"with blank", "line\nend", `quote"`, "größe", "-rf", ">>> QMGR"} {
			must(t, os.WriteFile(filepath.Join(fx.logDir, name), []byte("x"), 0o600))
		}
		must(t, os.Symlink("S0000100.LOG", filepath.Join(fx.logDir, "link")))
		body, err := fx.files.Directories().List(t.Context(), fx.logDir)
		must(t, err)
		info, err := os.Stat(fx.path(100))
		must(t, err)
		owner := ownerCache{}.lookup(info)
		lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
		if want := "S0000100.LOG 65536 " + modified.Format(time.RFC3339Nano) + " " + owner + " -rwsrwS--T"; !slices.Contains(lines, want) {
			t.Errorf("no line %q in\n%s", want, body)
		}
		if len(lines) != 31+7 { // the extents, the six files and the link
			t.Errorf("got %d lines, want 38:\n%s", len(lines), body)
		}
		for _, quoted := range []string{`"with blank" 1 `, `"line\nend" 1 `, `"quote\"" 1 `, strconv.Quote("größe") + " 1 ", `-rf 1 `, `">>> QMGR" 1 `} {
			if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, quoted) }) {
				t.Errorf("no line %q in\n%s", quoted, body)
			}
		}
		// The parent directory holds the log control file, of 3 bytes, and the directory
		// "active".
		body, err = fx.files.Directories().List(t.Context(), filepath.Dir(fx.logDir))
		if err != nil || !strings.Contains(string(body), "amqhlctl.lfh 3 ") || !strings.Contains(string(body), "\nactive ") && !strings.HasPrefix(string(body), "active ") {
			t.Errorf("listing the parent directory: %v: %s", err, body)
		}
	})
}

func TestFormatMode(t *testing.T) {
	for want, mode := range map[string]fs.FileMode{
		"-rw-rw----": 0o660, "drwxrws---": fs.ModeDir | fs.ModeSetgid | 0o770, "drwxrwsr-x": fs.ModeDir | fs.ModeSetgid | 0o775,
		"drwxrwxrwt": fs.ModeDir | fs.ModeSticky | 0o777, "-rwSr-Sr-T": fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky | 0o644,
		"lrwxrwxrwx": fs.ModeSymlink | 0o777, "prw-------": fs.ModeNamedPipe | 0o600, "crw-rw-rw-": fs.ModeDevice | fs.ModeCharDevice | 0o666,
		"brw-rw----": fs.ModeDevice | 0o660, "srwx------": fs.ModeSocket | 0o700,
	} {
		if got := connect.FormatMode(mode); got != want {
			t.Errorf("FormatMode = %s, want %s", got, want)
		}
	}
}

// As in df, blocks reserved for root count as neither used nor free. The numbers are the
// block size and the total, unused and available blocks of a real file system. df reports
// it as 52% full, although 82% of its blocks are unavailable to ordinary users.
func TestSpaceExcludesReservedBlocks(t *testing.T) {
	want := disk.Space{Size: 97793294336, Free: 47235854336}
	if size, free := fsys.UsableSpace(4096, 66053021, 53709896, 11532191); int64(size) != want.Size || int64(free) != want.Free {
		t.Errorf("direct access: got %d and %d, want %v", size, free, want)
	}
	// Put a fake df command that prints the same numbers first in PATH.
	bin := t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "df"), []byte("#!/bin/sh\necho 'Filesystem    1024-blocks      Used Available Capacity Mounted on\n/dev/mq lv 264212084 49372500 46128764      52% /var/mqm log'\n"), 0o700))
	fx := newFixture(t, defaultManager(), "env", "PATH="+bin+":"+os.Getenv("PATH"))
	if got, err := fx.files.Disks(t.Context(), fx.logDir); err != nil || got[0].Space != want || got[0].FileSystem != "/var/mqm log" {
		t.Errorf("in a container: %v, %v, want %v", got, err, want)
	}
}

func TestEachDirectoryIsMeasuredByItself(t *testing.T) {
	testrun.Unix(t)
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		loop := filepath.Join(t.TempDir(), "loop")
		must(t, os.Symlink(loop, loop))
		got, err := fx.files.Disks(t.Context(), fx.logDir+"/no *", loop, fx.logDir)
		must(t, err)
		if got[0].Error != mq.NoDirectory || got[1].Error == "" || got[1].Error == mq.NoDirectory || got[2].Size == 0 {
			t.Errorf("got %+v, want a missing directory, a failure and a size", got)
		}
	})
}

// A link in a directory that anyone can write must not turn a key stash into an FDC file.
func TestReadFileThroughLink(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		for link, want := range map[string]struct {
			file     string
			readable bool
		}{"AMQ1.0.FDC": {"key.sth", false}, "qm.ini": {"qm.ini.new", true}} {
			must(t, os.WriteFile(filepath.Join(fx.logDir, want.file), []byte("content"), 0o600))
			must(t, os.Symlink(want.file, filepath.Join(fx.logDir, link)))
			body, err := fx.files.ReadFile(t.Context(), filepath.Join(fx.logDir, link))
			if (err == nil) != want.readable || (len(body) > 0) != want.readable {
				t.Errorf("%s: read %q, error %v", link, body, err)
			}
		}
	})
}

// A missing mqhk.json means that there are no holds, so no other failure may look like it.
func TestWriteAndReadFile(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		path := filepath.Join(fx.logDir, "mqhk.json")
		if _, err := fx.files.ReadFile(t.Context(), path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("missing file: %v", err)
		}
		must(t, fx.files.WriteFile(t.Context(), path, []byte("{}")))
		if got, err := fx.files.ReadFile(t.Context(), path); string(got) != "{}" || err != nil {
			t.Errorf("read %q, %v", got, err)
		}
		must(t, os.Symlink("loop", filepath.Join(fx.logDir, "loop")))
		if _, err := fx.files.ReadFile(t.Context(), filepath.Join(fx.logDir, "loop")); err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("unreadable file: %v", err)
		}
	})
}

// ls would print the same for both times.
func TestRemoveDetectsOneSecond(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		old := time.Unix(1_500_000_000, 0)
		must(t, errors.Join(os.Chtimes(fx.path(100), old, old), os.Chtimes(fx.path(101), old, old)))
		removals := fx.removals()
		must(t, os.Chtimes(fx.path(101), old, old.Add(time.Second)))
		for i, want := range []error{nil, connect.ErrFileChanged} {
			if _, err := fx.openDir().Remove(t.Context(), removals[i]); !errors.Is(err, want) || len(fx.listExtents()) != 30 {
				t.Errorf("extent %d: got %v, want %v", i, err, want)
			}
		}
	})
}

// Of an error log above the limit, ReadFile returns the end. Any other file of that size is an error.
func TestReadFileReturnsEndOfLargeErrorLog(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		const size, end = connect.MaxOutput + 1000, "the last record\n"
		for name, isErrorLog := range map[string]bool{"AMQERR01.LOG": true, "AMQ1.0.FDC": false} {
			path := filepath.Join(fx.logDir, name)
			f, err := os.Create(path)
			must(t, err)
			_, err = f.WriteAt([]byte(end), int64(size-len(end))) // a sparse file
			must(t, errors.Join(err, f.Close()))

			body, err := fx.files.ReadFile(connect.ExpectResponse(t.Context(), mq.Query{Language: mq.File, Text: path}), path)
			omitted, content := mq.CutOmitted(body)
			switch {
			case (err == nil) != isErrorLog:
				t.Errorf("%s: got the error %v", name, err)
			case isErrorLog && (omitted == 0 || omitted+int64(len(content)) != size || !bytes.HasSuffix(content, []byte(end))):
				t.Errorf("%s: got %d bytes after %d that were omitted", name, len(content), omitted)
			}
		}
	})
}
