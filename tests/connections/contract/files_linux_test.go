package contract

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/pase"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/agent/platform/ibmidriver"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim/ffst"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var fileTarget = mq.Target{Name: "QM1"}

// fileHost is a connection, and the errors directory that it reaches.
type fileHost struct {
	*testing.T
	reader connect.Reader
	writer connect.Writer
	isSFTP bool   // which shows neither inodes nor hard links
	isSlow bool   // which starts several processes for each file
	dir    string // on this machine
	id     observe.DirectoryID
}

// minimalPath returns a directory with only a shell, as sh, and some of coreutils.
func minimalPath(t *testing.T, shell string) string {
	bin := t.TempDir()
	must(t, os.Symlink(program.Require(t, shell), filepath.Join(bin, "sh")))
	for name := range strings.FieldsSeq("cat dd env find head ls printf rm sed sleep stat timeout tr") {
		path, err := exec.LookPath(name)
		must(t, err)
		must(t, os.Symlink(path, filepath.Join(bin, name)))
	}
	return bin
}

func dialFiles(t *testing.T, kind string) (dialer connect.Dialer, dataDir string) {
	s := &system{dir: t.TempDir()}
	platform, variant, _ := strings.Cut(kind, " ")
	mqhk(t, "sim", "init", "QM1", "--platform", platform, "--no-sync", "--estate", s.path("estate"))
	simulator, ifs := simconn.NewEstates().Transport(s.path("estate"), "QM1"), s.path("estate/systems/SYS1/QIBM/UserData/mqm")
	client := func(o sshtest.Options) *ssh.Client {
		return new(ssh.Pool).Client(ssh.Settings{Endpoint: sshtest.Start(t, o).Endpoint})
	}
	var transport connect.HostTransport = simulator
	switch {
	case kind == "ibmi sim":
		return ibmidriver.Dial(simulator), ifs
	case kind == "ibmi sftp":
		bin := s.writeCommands(t)
		return ibmidriver.Dial(pase.New(client(sshtest.Options{Path: bin, SFTP: bin + "/sftp-server"}), 0)), ifs
	case kind == "ibmi openssh-sftp":
		return ibmidriver.Dial(pase.New(client(sshtest.Options{Path: s.writeCommands(t)}), 0)), ifs
	case variant == "local":
		transport = local.New(local.Settings{DataRoot: s.dataDir()})
	case variant == "ssh":
		transport = client(sshtest.Options{}).Host(ssh.HostSettings{DataRoot: s.dataDir()})
	case strings.HasPrefix(variant, "ssh "):
		transport = client(hosttools.SSH(hosttools.Dir(t, variant[len("ssh "):]), s.dir)).Host(ssh.HostSettings{DataRoot: s.dataDir()})
	case variant != "sim":
		transport = local.New(local.Settings{DataRoot: s.dataDir(), Prefix: []string{"env", "PATH=" + minimalPath(t, variant)}})
	}
	return multidriver.Dial(transport), s.dataDir()
}

func TestFileContract(t *testing.T) {
	testrun.Integration(t)
	for _, kind := range append([]string{
		"multiplatforms sim", "multiplatforms local", "multiplatforms bash", "multiplatforms ssh", "multiplatforms ssh aix",
		"ibmi sim", "ibmi sftp", "ibmi openssh-sftp",
	}, testrun.Pick(nil, []string{"multiplatforms ksh", "multiplatforms mksh", "multiplatforms ssh busybox", "multiplatforms ssh posix"})...) {
		t.Run(kind, func(t *testing.T) {
			dialer, dataDir := dialFiles(t, kind)
			gate := connect.NewGate(connect.Apply, map[string]connect.Dialer{"QM1": dialer})
			writer, err := gate.Writer(t.Context(), fileTarget, nil)
			must(t, err)
			defer writer.Close()
			reader, err := gate.Reader(t.Context(), fileTarget)
			must(t, err)
			defer reader.Close()
			h := fileHost{T: t, reader: reader, writer: writer, isSFTP: strings.HasSuffix(kind, "sftp"), isSlow: strings.HasSuffix(kind, "posix"), dir: dataDir + "/errors"}
			data := dataDir
			if kind != "ibmi openssh-sftp" { // this machine has no /QIBM
				data = h.identify(observe.DataDirectory).Path
			}
			for name, want := range map[string]string{"/errors": data + "/errors", "/errors/../trace": data + "/trace", "/no/such": ""} {
				if got := h.identify(data + name).Path; got != want {
					t.Fatalf("%s is %q, want %q", data+name, got, want)
				}
			}
			for _, test := range []struct {
				name string
				run  func(fileHost)
			}{
				{"hostile entries", fileHost.testHostileEntries},
				{"replaced directory", fileHost.testReplacedDirectory},
				{"changes during a read", fileHost.testChangesDuringRead},
				{"many records", fileHost.testManyRecords},
				{"many files", fileHost.testManyFiles},
			} {
				t.Run(test.name, func(t *testing.T) {
					must(t, errors.Join(os.RemoveAll(h.dir), os.RemoveAll(h.dir+".old"), os.Mkdir(h.dir, 0o700)))
					h.T = t
					h.id = h.identify(data + "/errors")
					test.run(h)
				})
			}
		})
	}
}

func (h fileHost) identify(path string) observe.DirectoryID {
	id, err := observe.ReadDirectoryID(h.Context(), h.reader, fileTarget, path)
	must(h.T, err)
	return id
}

func (h fileHost) write(name, content string) sdk.File {
	path, modified := h.dir+"/"+name, time.Unix(1_700_000_000, 0)
	must(h.T, errors.Join(os.WriteFile(path, []byte(content), 0o600), os.Chtimes(path, modified, modified)))
	return sdk.File{Name: name, Bytes: int64(len(content)), Modified: modified}
}

func (h fileHost) names() (names []string) {
	entries, err := os.ReadDir(h.dir)
	must(h.T, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func (h fileHost) equal(what string, got, want any) {
	h.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		h.Errorf("%s (-want +got):\n%.2000s", what, diff)
	}
}

func (h fileHost) read(files []sdk.File) (map[string]string, connect.FileErrors) {
	contents := map[string]string{}
	skipped, err := h.writer.ReadFiles(h.Context(), "QM1", h.id, files, func(f sdk.File, r io.Reader) error {
		content, err := io.ReadAll(r)
		contents[f.Name] = string(content)
		return err
	})
	must(h.T, err)
	return contents, skipped
}

// checkRefused checks that nothing is read or deleted.
func (h fileHost) checkRefused(ctx context.Context, queueManager string, want error, files ...sdk.File) {
	h.Helper()
	before := h.names()
	_, readErr := h.writer.ReadFiles(ctx, queueManager, h.id, files, func(f sdk.File, _ io.Reader) error {
		h.Errorf("%q was read", f.Name)
		return nil
	})
	_, err := h.writer.RemoveFiles(ctx, queueManager, h.id, files)
	if !errors.Is(readErr, want) || !errors.Is(err, want) {
		h.Errorf("%v: reading: %v; deleting: %v; want %v", files, readErr, err, want)
	}
	h.equal("files", h.names(), before)
}

func (h fileHost) testHostileEntries() {
	const framing = "x\n==> AMQ9.0.FDC <==\n==> ./AMQ9.0.FDC <==\nAMQ9.0.FDC \"x\"\nmore\n; ;\n\x00\xff\n==> ./end"
	good := map[string]string{
		"AMQ1.0.FDC": "| Probe Id    :- XC1 |\n\nbody", "AMQ2.0.FDC": framing, "AMQ3.0.FDC": "",
		"AMQ4.0.FDC": strings.Repeat("x", 600_000), "a+=,@%!-.TRC": "trace", "end": "end",
		"AMQ4.1.FDC": "\x60\x60\x60\x60\x15\x4f\x40\x40\xc1\x25", // EBCDIC
	}
	for name, content := range good {
		h.write(name, content)
	}
	hostile := []string{"AMQ\n.FDC", "AMQ'\".FDC", "-rf", "AMQ\xff.FDC", "AMQ*.FDC", "AMQ end .FDC", "AMQ$(rm end);?\\.FDC", "../secret"}
	for _, name := range hostile {
		h.checkRefused(h.Context(), "QM1", connect.ErrNotSent, h.write("end", "end"), h.write(name, "secret"))
	}
	h.write("gone", "1")
	h.write("grown", "1")
	h.write("touched", "1")
	must(h.T, errors.Join(os.Symlink("../secret", h.dir+"/AMQ5.0.FDC"), os.Symlink("end", h.dir+"/AMQ5.1.FDC"),
		syscall.Mkfifo(h.dir+"/AMQ6.0.FDC", 0o600), os.Mkdir(h.dir+"/AMQ7.0.FDC", 0o700)))
	if !h.isSFTP {
		must(h.T, os.Link(h.dir+"/../secret", h.dir+"/AMQ8.0.FDC"))
	}
	for _, language := range []mq.Language{mq.LogDir, mq.DirID, mq.Heads} {
		if _, err := h.reader.Query(h.Context(), mq.Query{Language: language, QueueManager: "QM1", Text: h.id.Path + "/AMQ6.0.FDC"}); !errors.As(err, new(*mq.QueryError)) {
			h.Errorf("%s of a named pipe: %v", language, err)
		}
	}

	heads, err := observe.ReadHeads(h.Context(), h.reader, fileTarget, h.id.Path)
	must(h.T, err)
	h.equal("heads", heads, map[string]string{
		"AMQ1.0.FDC": "| Probe Id :- XC1 |\n", "AMQ2.0.FDC": framing, "AMQ3.0.FDC": "", "AMQ4.0.FDC": strings.Repeat("x", observe.HeadBytes),
		"AMQ4.1.FDC": "----\n| A\n",
	})

	probes, err := h.probes("AMQ2.0.FDC", "AMQ4.0.FDC", "AMQ5.0.FDC", "AMQ6.0.FDC", "AMQ7.0.FDC", "AMQ9.0.FDC")
	must(h.T, err)
	h.equal("probes", probes, map[string][]fdc.Probe{"AMQ2.0.FDC": nil, "AMQ4.0.FDC": nil})
	for _, name := range hostile {
		if _, err := h.probes(name); err == nil {
			h.Errorf("the probes of %q were read", name)
		}
	}

	listed, now, err := observe.ReadListing(h.Context(), h.reader, fileTarget, h.id.Path)
	must(h.T, err)
	h.equal("the time is unknown", now.IsZero(), false)
	h.equal("the owner is unknown", listed[0].Owner == "", false)
	var files []sdk.File
	isRegular := map[string]bool{}
	for _, f := range listed {
		if isRegular[f.Name] = f.Regular(); !slices.Contains(hostile, f.Name) {
			files = append(files, sdk.File{Name: f.Name, Bytes: f.Bytes, Modified: f.Modified})
		}
	}
	h.equal("listing", slices.Sorted(maps.Keys(isRegular)), h.names())
	h.equal("a link is listed as a file", isRegular["AMQ5.0.FDC"], false)

	ended, cancel := context.WithCancel(h.Context())
	cancel()
	h.checkRefused(ended, "QM1", context.Canceled, files...)
	h.checkRefused(h.Context(), "QM2", connect.ErrOtherTarget, files...)

	h.write("grown", "12")
	must(h.T, errors.Join(os.Remove(h.dir+"/gone"), os.Chtimes(h.dir+"/touched", time.Now(), time.Now())))
	isGood := func(name string) bool { _, ok := good[name]; return ok }
	remaining := slices.DeleteFunc(h.names(), isGood)
	contents, unread := h.read(files)
	h.equal("contents", contents, good)
	left, err := h.writer.RemoveFiles(h.Context(), "QM1", h.id, files)
	must(h.T, err)
	h.equal("remaining files", h.names(), remaining)
	for _, f := range files {
		want := connect.ErrFileChanged
		if isGood(f.Name) {
			want = nil
		}
		if !errors.Is(unread[f.Name], want) || !errors.Is(left[f.Name], want) {
			h.Errorf("%s: reading: %v; deleting: %v; want %v", f.Name, unread[f.Name], left[f.Name], want)
		}
	}
}

func (h fileHost) replaceWithLink(dir string) {
	must(h.T, errors.Join(os.Rename(dir, dir+".old"), os.Symlink(filepath.Base(dir)+".old", dir)))
}

func (h fileHost) testReplacedDirectory() {
	file := h.write("AMQ1.0.FDC", "x")
	for _, dir := range []string{h.dir, filepath.Dir(h.dir)} {
		h.replaceWithLink(dir)
		h.checkRefused(h.Context(), "QM1", connect.ErrDirChanged, file)
		if heads, err := observe.ReadHeads(h.Context(), h.reader, fileTarget, h.id.Path); err == nil {
			h.Errorf("HEADS followed a link: %v", heads)
		}
		if probes, err := h.probes("AMQ1.0.FDC"); err == nil {
			h.Errorf("HEADS followed a link: %v", probes)
		}
		h.equal("DIRID resolves the link", strings.Contains(h.identify(h.id.Path).Path, ".old"), true)
		must(h.T, errors.Join(os.Remove(dir), os.Rename(dir+".old", dir)))
	}
	if !h.isSFTP {
		must(h.T, errors.Join(os.Rename(h.dir, h.dir+".old"), os.Mkdir(h.dir, 0o700)))
		h.checkRefused(h.Context(), "QM1", connect.ErrDirChanged, h.write(file.Name, "x"))
	}
}

func (h fileHost) testChangesDuringRead() {
	const size = 4 << 20 // more than a connection buffers
	for i, test := range []struct {
		change func()
		want   error
	}{
		{func() { must(h.T, os.Truncate(h.dir+"/trace", size-1)) }, connect.ErrFileChanged},
		{func() { must(h.T, os.Truncate(h.dir+"/trace", size+1)) }, connect.ErrFileChanged},
		{func() { must(h.T, os.Chtimes(h.dir+"/trace", time.Now(), time.Now())) }, connect.ErrFileChanged},
		{func() { h.replaceWithLink(h.dir) }, connect.ErrDirChanged},
	} {
		files := []sdk.File{h.write("trace", strings.Repeat("x", size))}
		_, err := h.writer.ReadFiles(h.Context(), "QM1", h.id, files, func(sdk.File, io.Reader) error { test.change(); return nil })
		if !errors.Is(err, test.want) {
			h.Errorf("change %d: got %v, want %v", i, err, test.want)
		}
	}
}

func (h fileHost) probes(names ...string) (map[string][]fdc.Probe, error) {
	var files []observe.ListedFile
	for _, name := range names {
		files = append(files, observe.ListedFile{Name: name})
	}
	probes, _, err := observe.ReadProbes(h.Context(), h.reader, fileTarget, h.id.Path, files)
	return probes, err
}

func (h fileHost) testManyRecords() {
	start := time.Unix(1_600_000_000, 0).UTC()
	record := func(id string, at time.Time) string {
		return ffst.Record{ID: id, Component: "abcOpen", ErrorCode: "STOP", Time: at}.String()
	}
	header := func(id string) fdc.Header {
		return fdc.Header{Probe: id, Component: "abcOpen", ErrorCode: "STOP", Time: start}
	}
	last := start.Add(time.Hour)
	want := map[string][]fdc.Probe{}
	for _, body := range []string{"", "\x00", "x", "\xff\n", "-} xcsFunction rc=OK\n", "| Probe Id :- ZZ999999 |\n"} {
		for _, style := range [][]string{nil, {"\n", "\r\n"}, {"UTC Time     ", "UTC Time/Zone", "\n|", "\n |"}} {
			name := fmt.Sprintf("AMQ%d.0.FDC", len(want))
			text := record("AA000001", start) + strings.Repeat(body, testrun.Pick(70_000, 1_100_000)/(len(body)+1)) + record("AA000001", last) + record("BB000001", start)
			h.write(name, strings.NewReplacer(style...).Replace(text)+"cut")
			want[name] = []fdc.Probe{{Header: header("AA000001"), Last: last, Records: 2}, {Header: header("BB000001"), Last: start, Records: 1}}
		}
	}
	if h.isSFTP {
		text, err := charmap.CodePage037.NewEncoder().String(strings.ReplaceAll(strings.Repeat(record("AA000001", start), 50), "\n", "\u0085"))
		must(h.T, err)
		want[h.write("AMQ0.1.FDC", text).Name] = []fdc.Probe{{Header: header("AA000001"), Last: start, Records: 50}}
	}
	got, err := h.probes(slices.Collect(maps.Keys(want))...)
	must(h.T, err)
	h.equal("probes", got, want)
}

// The nightly number needs several pages of heads, and several commands to read and delete.
func (h fileHost) testManyFiles() {
	var files []sdk.File
	want := map[string]string{}
	count := 260
	if testrun.Nightly() && !h.isSlow {
		count = 50_000
	}
	for i := range count {
		name := fmt.Sprintf("AMQ%d.0.FDC", i)
		want[name] = strings.Repeat(name, 130)
		files = append(files, h.write(name, want[name]))
	}
	heads, err := observe.ReadHeads(h.Context(), h.reader, fileTarget, h.id.Path)
	must(h.T, err)
	h.equal("all heads are right", maps.Equal(heads, want), true)
	last := slices.Sorted(maps.Keys(want))[len(want)-2:]
	heads, err = observe.ReadHeads(h.Context(), h.reader, fileTarget, h.id.Path+observe.HeadsAfter+last[0])
	must(h.T, err)
	h.equal("last page", slices.Collect(maps.Keys(heads)), last[1:])
	heads, err = observe.ReadHeads(h.Context(), h.reader, fileTarget, h.id.Path+observe.HeadsAfter+last[0]+".FDC")
	must(h.T, err)
	h.equal("page after a file that is gone", slices.Collect(maps.Keys(heads)), last[1:])

	some := files[:min(len(files), 2500)]
	contents, _ := h.read(some)
	for _, f := range some {
		h.equal(f.Name, contents[f.Name], want[f.Name])
	}
	left, err := h.writer.RemoveFiles(h.Context(), "QM1", h.id, files[1:])
	must(h.T, err)
	h.equal("skipped files", len(left), 0)
	h.equal("remaining files", h.names(), []string{files[0].Name})
}

// fakeRemoveHost returns a host with a prefix and 260 files, on which rm is a script.
func fakeRemoveHost(t *testing.T, script string) (h fileHost, files []sdk.File) {
	bin := t.TempDir()
	must(t, os.WriteFile(bin+"/rm", []byte("#!/bin/sh\n"+script), 0o700))
	dialer := multidriver.Dial(local.New(local.Settings{Prefix: []string{"env", "PATH=" + bin + ":" + os.Getenv("PATH")}}))
	reader, readerErr := dialer.Reader(t.Context())
	writer, err := dialer.Writer(t.Context())
	must(t, errors.Join(readerErr, err))
	h = fileHost{T: t, reader: reader, writer: writer, dir: t.TempDir()}
	h.id = h.identify(h.dir)
	for i := range 260 {
		files = append(files, h.write(fmt.Sprint("f", i), ""))
	}
	return h, files
}

func TestFileDeletesInShell(t *testing.T) {
	testrun.Integration(t)
	for _, test := range []struct {
		name, rm, err      string
		skipped, remaining int
	}{
		{"directory replaced", `mv "$PWD" "$PWD.old"; cp -a "$PWD.old" "$PWD"; /bin/rm "$@"`, "was replaced", 0, 260},
		{"shell killed", `kill -HUP $PPID`, "hangup", 0, 260},
		{"first of each batch refused", `echo "rm: $3: Operation not permitted" >&2; shift 3; /bin/rm "$@"; exit 1`, "<nil>", 2, 2},
		{"slow disk", `test $3 != f0 || sleep 1.2; /bin/rm "$@"`, "<nil>", 0, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			h, files := fakeRemoveHost(t, test.rm)
			skipped, err := h.writer.RemoveFiles(t.Context(), "QM1", h.id, files)
			if !strings.Contains(fmt.Sprint(err), test.err) || len(skipped) != test.skipped || len(h.names()) != test.remaining {
				t.Errorf("error %v, %d skipped, %d remaining; want %+v", err, len(skipped), len(h.names()), test)
			}
			for name, err := range skipped {
				h.equal("reason", err.Error(), name+": Operation not permitted")
			}
		})
	}
}

func TestListingIgnoresOnlyVanishedFiles(t *testing.T) {
	testrun.Integration(t)
	stat, err := exec.LookPath("stat")
	must(t, err)
	for ending, wantErr := range map[string]bool{
		"exit 1": false,
		"echo 'stat: ./b: Input/output error' >&2; exit 1": true,
		"exit 137": true,
	} {
		bin := t.TempDir()
		script := fmt.Sprintf("#!/bin/sh\n%s \"$@\" ./vanished\n%s\n", stat, ending)
		must(t, os.WriteFile(bin+"/stat", []byte(script), 0o700))
		shell := local.New(local.Settings{Prefix: []string{"env", "PATH=" + bin + ":" + os.Getenv("PATH")}})
		listing, err := shellfs.New(shell).Directories().List(t.Context(), bin)
		if (err != nil) != wantErr || !wantErr && !strings.HasPrefix(string(listing), "stat ") {
			t.Errorf("%s: listing %q, error %v", ending, listing, err)
		}
	}
}

// A prefix such as kubectl can lose output and still succeed.
func TestFileOutputCutShort(t *testing.T) {
	testrun.Integration(t)
	h, _ := fakeRemoveHost(t, "")
	files := []sdk.File{h.write("AMQ1.0.FDC", "x")}
	prefix := []string{"env", "PATH=" + minimalPath(t, "sh"), "sh", "-c", `"$@" | head -c -3`, "sh"}
	dirs := shellfs.New(local.New(local.Settings{Prefix: prefix})).Directories()
	_, idErr := dirs.Identify(t.Context(), h.id.Path)
	headsErr := dirs.Heads(t.Context(), h.id.Path, "", func(string, []byte) bool { return true })
	probesErr := dirs.Probes(t.Context(), h.id.Path, []string{"AMQ1.0.FDC"}, func(string, []fdc.Probe) error { return nil })
	_, readErr := dirs.ReadFiles(t.Context(), h.id, files, func(sdk.File, io.Reader) error { return nil })
	_, removeErr := dirs.RemoveFiles(t.Context(), h.id, files)
	for i, err := range []error{idErr, headsErr, probesErr, readErr, removeErr} {
		if !strings.Contains(fmt.Sprint(err), "incomplete") {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
