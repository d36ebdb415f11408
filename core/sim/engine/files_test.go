package engine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

// allFiles returns the names of all files on the disk.
func (f *fixture) allFiles() []string {
	f.t.Helper()
	var all []string
	for _, dir := range []string{"log", "qm", "."} {
		names, err := f.disk.List(dir)
		f.must(err)
		for _, name := range names {
			all = append(all, strings.TrimPrefix(dir+"/"+name, "./"))
		}
	}
	return all
}

// Whether the queue manager is running, suspended, crashed or ended, message bodies are
// only in log segments, queue files (.obj) and the memory files (.obj.mem) in which
// Suspend saves messages that are not in a queue file.
func TestBodiesStayInLogAndQueueFiles(t *testing.T) {
	const secret = "the body of a message"
	f := newFixture(t, 64<<10)
	f.must(f.engine.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
	f.define("A", "B")
	f.put("A", secret)
	activeUnit, preparedUnit := f.begin(), f.begin()
	f.putInUnit(activeUnit, "A", secret)
	f.putNonPersistent(activeUnit, "B", secret)
	f.putInUnit(preparedUnit, "A", secret)
	f.must(preparedUnit.Prepare(t.Context(), []byte("xid")))
	// checkFiles checks that the body is in exactly the given files, ignoring the log.
	checkFiles := func(state string, want ...string) {
		t.Helper()
		var found []string
		for _, name := range f.allFiles() {
			b, err := f.disk.Contents(name)
			f.must(err)
			if strings.Contains(string(b), secret) && !strings.HasPrefix(name, "log/") {
				found = append(found, name)
			}
		}
		if !slices.Equal(found, want) {
			t.Errorf("%s: message body found in %q, want %q", state, found, want)
		}
	}
	f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}, Ref{"queue-manager", "QM"}))
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	checkFiles("running", "qm/queue-A.obj")
	f.must(f.engine.Suspend(t.Context()))
	checkFiles("suspended", "qm/queue-A.obj", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem")
	f.must(f.resume())
	checkFiles("resumed", "qm/queue-A.obj")
	f.crash() // the removal of the memory files was not durable yet, so they reappear
	checkFiles("crashed", "qm/queue-A.obj", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem")
	_, err = f.start()
	f.must(err)
	checkFiles("started", "qm/queue-A.obj")
	f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
	checkFiles("damaged")
	_, err = f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
	f.must(err)
	f.must(f.engine.End(t.Context()))
	checkFiles("ended", "qm/queue-A.obj")
}

// After a clean shutdown, each file is deleted in turn. Either the start succeeds and
// media recovery repairs the damage, or the start fails with an error that names the
// file. The queue manager has 4 objects and 12 messages (see newMultiSegmentFixture in
// fixture_test.go).
func TestEachFileDeleted(t *testing.T) {
	setup := func() *fixture {
		f := newMultiSegmentFixture(t)
		f.must(f.engine.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
		f.must(f.engine.Define(t.Context(), Ref{"channel", "TO.B"}, nil))
		f.must(f.engine.End(t.Context()))
		return f
	}
	startFailedWithout := map[string]bool{}
	for _, name := range setup().allFiles() {
		f := setup()
		f.must(f.disk.Remove(name))
		report, err := f.start()
		if err != nil {
			var file *FileError
			var log *LogError
			errNamesFile := errors.As(err, &file) && file.Name == name || errors.As(err, &log) && log.Segment == name
			if !errNamesFile || !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("start without %s: got %v, want a not-exist error that names the file", name, err)
			}
			startFailedWithout[name] = true
			continue
		}
		for _, ref := range report.Damaged {
			if recovered, err := f.engine.RecoverObject(t.Context(), ref); !recovered || err != nil {
				t.Errorf("without %s: RecoverObject(%s) = %v, %v; want true, nil", name, ref, recovered, err)
			}
		}
		// Recovered lists the damaged objects that the start itself repaired.
		damagedCount := len(report.Damaged) + len(report.Recovered)
		if isObjectFile := strings.HasSuffix(name, ".obj"); isObjectFile && damagedCount != 1 || !isObjectFile && damagedCount != 0 {
			t.Errorf("without %s: start report = %+v, want one damaged object only if an object file was deleted", name, report)
		}
		if n := len(f.bodies("A")) + len(f.bodies("B")); n != 12 || len(f.engine.Objects()) != 4 {
			t.Errorf("without %s: %d messages and %d objects, want 12 and 4", name, n, len(f.engine.Objects()))
		}
	}
	if len(startFailedWithout) != 2 || !startFailedWithout["qm/control"] {
		t.Errorf("start failed without %v, want only the control file and the last segment", startFailedWithout)
	}
}

// The file of a busy queue is compacted, and that of a deleted queue is removed.
func TestFilesStaySmall(t *testing.T) {
	f := newFixture(t, 1<<20)
	f.define("A", "GONE")
	f.put("GONE", "1")
	for range 40 {
		for range 4 {
			f.put("A", strings.Repeat("a", 4000))
		}
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		for range 4 {
			_, err := f.engine.Get(t.Context(), "A")
			f.must(err)
		}
	}
	f.must(f.engine.Delete(t.Context(), Ref{Queue, "GONE"}, true /* purge */))
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	file, err := f.disk.Contents("qm/queue-A.obj")
	f.must(err)
	if len(file) > 2*compactThreshold {
		t.Errorf("the file of an empty queue has %d bytes, want it compacted", len(file))
	}
	names, err := f.disk.List("qm")
	f.must(err)
	if !slices.Equal(names, []string{"control", "queue-A.obj"}) {
		t.Errorf("files = %q, want only the control file and the file of queue A", names)
	}
	f.restart()
	f.wantMessages("A")
}

// Names that differ only in case or contain path characters map to distinct, portable
// file names.
func TestFileNames(t *testing.T) {
	seen := map[string]Ref{}
	for _, ref := range []Ref{{Queue, "A"}, {Queue, "a"}, {Queue, "A/B"}, {Queue, "A%2fB"}, {Queue, "A.B"}, {"channel", "A"}, {Queue, "_"}} {
		if err := ref.validate(); err != nil {
			t.Error(err)
		}
		name := strings.ToLower(flatLayout{}.Object(ref))
		if other, ok := seen[name]; ok || strings.ContainsAny(name, "/\\") {
			t.Errorf("file name of %s collides with that of %s or has a path separator: %s", ref, other, name)
		}
		seen[name] = ref
	}
}

// newDiskFixture returns a queue manager on the real file system, with the file layout of
// Multiplatforms (see multiplatformsLayout in fixture_test.go), and its directory.
func newDiskFixture(t *testing.T) (f *fixture, root string) {
	t.Helper()
	root = t.TempDir()
	d := fsys.Dir(root)
	f = &fixture{t: t, platform: newFakePlatform(d, 256<<10)}
	f.opts = Options{Disk: d, Dir: "var/qmgrs/QM1", Files: multiplatformsLayout{}, Costs: &multiplatformsCosts, Essential: func(r Ref) bool { return r.Kind == "queue-manager" }}
	f.must(d.MkdirAll("log"))
	e, err := Create(t.Context(), f.platform, f.opts, testLogID)
	f.must(err)
	f.engine = e
	return f, filepath.Join(root, "var/qmgrs/QM1")
}

// listTree returns all files and directories under root.
func listTree(t *testing.T, root string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		name, _ := filepath.Rel(root, path)
		if name != "." {
			all = append(all, filepath.ToSlash(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// wantTree checks that root contains exactly the entries in want and the directories that
// multiplatformsLayout always has.
func (f *fixture) wantTree(root string, want ...string) {
	f.t.Helper()
	shared := multiplatformsLayout{}.Dirs()
	want = slices.Sorted(slices.Values(append(want, shared...)))
	if got := slices.Sorted(slices.Values(listTree(f.t, root))); !slices.Equal(got, want) {
		f.t.Errorf("files %q, want %q", got, want)
	}
}

// Files follow the platform's layout. Deleting an object removes its file and directory
// but leaves unknown files.
func TestFileLayout(t *testing.T) {
	f, root := newDiskFixture(t)
	f.must(f.engine.Define(t.Context(), Ref{"queue-manager", "QM1"}, nil))
	f.define("A", "B")
	f.put("A", "1")
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	all := []string{"checkpoint.fil", "queue-manager/QM1", "queues/A", "queues/A/q", "queues/B", "queues/B/q"}
	f.wantTree(root, all...)
	f.must(f.engine.Delete(t.Context(), Ref{Queue, "B"}, false /* purge */))
	// Add a file that the engine does not know.
	f.must(os.WriteFile(filepath.Join(root, "queues/A/amqalias"), nil, 0o600))
	f.put("A", "2")
	f.must(f.engine.Suspend(t.Context()))
	f.wantTree(root, append(all, "suspended", "queues/A/q.mem", "queues/A/amqalias")...)
	f.must(f.resume())
	f.wantTree(root, append(all, "queues/A/amqalias")...)
	f.wantMessages("A", "1", "2")
	f.must(f.engine.End(t.Context()))
	// The final checkpoint has removed queue B, whose paths are all[4:].
	f.wantTree(root, append(all[:4], "queues/A/amqalias")...)
	_, err = f.start()
	f.must(err)
	f.wantMessages("A", "1", "2")
	f.must(f.engine.Delete(t.Context(), Ref{Queue, "A"}, true /* purge */))
	f.must(f.engine.End(t.Context()))
	f.wantTree(root, "checkpoint.fil", "queue-manager/QM1", "queues/A", "queues/A/amqalias")
}

// If a required directory is missing, Start fails with an error that names it, and
// succeeds once it is restored.
func TestDirMissing(t *testing.T) {
	f, root := newDiskFixture(t)
	f.define("A")
	f.must(f.engine.End(t.Context()))
	for _, dir := range (multiplatformsLayout{}).Dirs() {
		movedTo := root + ".away"
		f.must(os.Rename(filepath.Join(root, dir), movedTo))
		_, err := f.start()
		var file *FileError
		if !errors.As(err, &file) || file.Name != "var/qmgrs/QM1/"+dir || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("start without %s: got %v, want a FileError that names the directory", dir, err)
		}
		f.must(os.Rename(movedTo, filepath.Join(root, dir)))
	}
	_, err := f.start()
	f.must(err)
	f.must(f.engine.End(t.Context()))
	// Lose the data and recreate the empty tree. Only the control file is required.
	control, err := os.ReadFile(filepath.Join(root, "checkpoint.fil"))
	f.must(err)
	f.must(os.RemoveAll(root))
	for _, dir := range (multiplatformsLayout{}).Dirs() {
		f.must(os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	var file *FileError
	if _, err := f.start(); !errors.As(err, &file) || !strings.HasSuffix(file.Name, "checkpoint.fil") {
		t.Errorf("start without the control file: got %v, want a FileError that names it", err)
	}
	f.must(os.WriteFile(filepath.Join(root, "checkpoint.fil"), control, 0o600))
	report, err := f.start()
	if f.must(err); !slices.Equal(report.Damaged, []Ref{{Queue, "A"}}) {
		t.Errorf("start report = %+v, want queue A damaged", report)
	}
	recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
	if !recovered || err != nil {
		t.Errorf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
	f.must(f.engine.End(t.Context()))
}

// If a crash interrupts the cleanup after a checkpoint, the next start removes the stale
// files.
func TestStartRemovesStaleFiles(t *testing.T) {
	f := newFixtureWith(t, 64<<10, func(o *Options) { o.Files = multiplatformsLayout{} })
	f.define("A", "B")
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Delete(t.Context(), Ref{Queue, "A"}, false /* purge */))
	staleFile, err := f.disk.Contents("qm/queues/A/q")
	f.must(err)
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	f.crash()
	// Bring back the file of the deleted queue A, and add a temporary file and an unknown
	// file next to that of queue B. Only the unknown file and B's file must remain.
	f.disk.Put("qm/queues/A/q", staleFile)
	f.disk.Put("qm/queues/B/q.new", []byte("torn"))
	f.disk.Put("qm/queues/B/mine", []byte("not the queue manager's"))
	_, err = f.start()
	f.must(err)
	var remaining []string
	for _, dir := range []string{"qm/queues/A", "qm/queues/B"} {
		names, err := f.disk.List(dir)
		f.must(err)
		remaining = append(remaining, names...)
	}
	if !slices.Equal(remaining, []string{"mine", "q"}) {
		t.Errorf("remaining files = %q, want mine and q", remaining)
	}
}

func TestControlFileVersionMismatch(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.must(f.engine.End(t.Context()))
	// The last byte of the magic string is the format version.
	f.modifyFile("qm/control", func(b []byte) { b[len(controlMagic)-1]-- })
	var file *FileError
	if _, err := f.start(); !errors.As(err, &file) || !strings.Contains(err.Error(), "another version") {
		t.Errorf("start: %v, want a version error", err)
	}
}

// If a queue's directory is removed at run time, puts and gets continue, the next
// checkpoint detects the damage, and media recovery recreates the directory.
func TestQueueDirRemoved(t *testing.T) {
	f, root := newDiskFixture(t)
	f.define("A", "B")
	f.put("A", "1", "2")
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(os.RemoveAll(filepath.Join(root, "queues/A")))
	m, err := f.engine.Get(t.Context(), "A")
	if f.must(err); string(m.Body) != "1" {
		t.Errorf("Get returned %q, want message 1", m.Body)
	}
	f.put("A", "3")
	f.put("B", "4")
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	a := Ref{Queue, "A"}
	if o, err := f.engine.Object(a); err != nil || !o.Damaged {
		t.Errorf("queue A after the checkpoint = %+v, %v; want it damaged", o, err)
	}
	recovered, err := f.engine.RecoverObject(t.Context(), a)
	if !recovered || err != nil {
		t.Errorf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
	f.wantMessages("A", "2", "3")
	f.must(f.engine.Verify(t.Context(), a))
	f.must(f.engine.End(t.Context()))
	_, err = f.start()
	f.must(err)
	f.wantMessages("A", "2", "3")
	f.wantMessages("B", "4")
	f.must(f.engine.End(t.Context()))
}

// Messages survive a checkpoint, a change of log segment, a crash, media recovery and a
// clean shutdown on the real file system, with and without syncs.
func TestLifecycleOnRealDisk(t *testing.T) {
	for _, noSync := range []bool{false, true} {
		ctx := t.Context()
		d := fsys.Dir(t.TempDir())
		f := &fixture{t: t, platform: newFakePlatform(d, 64<<10), opts: Options{Disk: d, Dir: "qm", NoSync: noSync}}
		f.must(d.MkdirAll("log"))
		var err error
		f.engine, err = Create(ctx, f.platform, f.opts, testLogID)
		f.must(err)
		if _, err := Create(ctx, f.platform, f.opts, testLogID); err == nil {
			t.Error("a second Create succeeded")
		}
		f.define("A")
		f.put("A", "1", "2")
		_, err = f.engine.Checkpoint(ctx)
		f.must(err)
		f.put("A", "3")
		f.must(f.engine.Rotate(ctx))
		f.must(f.engine.RecordImages(ctx, Ref{Queue, "A"}))
		if !slices.Equal(f.platform.images, []Ref{{Queue, "A"}}) || f.platform.published != f.engine.Status().RecoveryPoints {
			t.Errorf("the platform was told of images %v and recovery points %+v, want an image of A and %+v", f.platform.images, f.platform.published, f.engine.Status().RecoveryPoints)
		}
		f.must(f.engine.Damage(ctx, Ref{Queue, "A"}))
		f.must(f.engine.Crash())
		_, err = f.start()
		f.must(err)
		_, err = f.engine.RecoverObject(ctx, Ref{Queue, "A"})
		f.must(err)
		f.must(f.engine.End(ctx))
		_, err = f.start()
		f.must(err)
		f.wantMessages("A", "1", "2", "3")
		f.must(f.engine.End(ctx))
	}
}
