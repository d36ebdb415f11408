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

// files returns the names of all files on the disk.
func (s *fixture) files() []string {
	s.t.Helper()
	var all []string
	for _, dir := range []string{"log", "qm", "."} {
		names, err := s.disk.List(dir)
		s.must(err)
		for _, name := range names {
			all = append(all, strings.TrimPrefix(dir+"/"+name, "./"))
		}
	}
	return all
}

// In every state, only log segments, queue files and memory files contain message bodies.
func TestBodiesStayInLogAndQueueFiles(t *testing.T) {
	const secret = "the body of a message"
	s := newFixture(t, 64<<10)
	s.must(s.e.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
	s.define("A", "B")
	s.put("A", secret)
	open, u := s.begin(), s.begin()
	s.unitPut(open, "A", secret)
	s.putNonPersistent(open, "B", secret)
	s.unitPut(u, "A", secret)
	s.must(u.Prepare(t.Context(), []byte("xid")))
	checkFiles := func(state string, want ...string) {
		t.Helper()
		var found []string
		for _, name := range s.files() {
			b, err := s.disk.Contents(name)
			s.must(err)
			if strings.Contains(string(b), secret) && !strings.HasPrefix(name, "log/") {
				found = append(found, name)
			}
		}
		if !slices.Equal(found, want) {
			t.Errorf("%s: found in %q, want %q", state, found, want)
		}
	}
	s.must(s.e.Image(t.Context(), Ref{Queue, "A"}, Ref{"queue-manager", "QM"}))
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	checkFiles("running", "qm/queue-A.obj")
	s.must(s.e.Suspend(t.Context()))
	checkFiles("suspended", "qm/queue-A.obj", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem")
	s.must(s.resume())
	checkFiles("resumed", "qm/queue-A.obj")
	s.crash() // before anything has made the removal durable
	checkFiles("crashed", "qm/queue-A.obj", "qm/queue-A.obj.mem", "qm/queue-B.obj.mem")
	_, err = s.start()
	s.must(err)
	checkFiles("started", "qm/queue-A.obj")
	s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
	checkFiles("damaged")
	_, err = s.e.Rebuild(t.Context(), Ref{Queue, "A"})
	s.must(err)
	s.must(s.e.End(t.Context()))
	checkFiles("ended", "qm/queue-A.obj")
}

// After a clean shutdown, each file is deleted in turn. Either the start succeeds and
// media recovery repairs the damage, or the error names the file.
func TestEachFileDeleted(t *testing.T) {
	setup := func() *fixture {
		s := newMultiSegmentFixture(t)
		s.must(s.e.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
		s.must(s.e.Define(t.Context(), Ref{"channel", "TO.B"}, nil))
		s.must(s.e.End(t.Context()))
		return s
	}
	refused := map[string]bool{}
	for _, name := range setup().files() {
		s := setup()
		s.must(s.disk.Remove(name))
		report, err := s.start()
		if err != nil {
			var file *FileError
			var log *LogError
			named := errors.As(err, &file) && file.Name == name || errors.As(err, &log) && log.Segment == name
			if !named || !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("without %s: %v", name, err)
			}
			refused[name] = true
			continue
		}
		for _, ref := range report.Damaged {
			if recovered, err := s.e.Rebuild(t.Context(), ref); !recovered || err != nil {
				t.Errorf("without %s: %s: recovered %v, %v", name, ref, recovered, err)
			}
		}
		lost := len(report.Damaged) + len(report.Rebuilt)
		if want := strings.HasSuffix(name, ".obj"); want && lost != 1 || !want && lost != 0 {
			t.Errorf("without %s: %+v", name, report)
		}
		if n := len(s.bodies("A")) + len(s.bodies("B")); n != 12 || len(s.e.Objects()) != 4 {
			t.Errorf("without %s: %d messages, %d objects", name, n, len(s.e.Objects()))
		}
	}
	if len(refused) != 2 || !refused["qm/control"] {
		t.Errorf("refused without %v: the control file and the last segment are needed", refused)
	}
}

// The file of a busy queue is compacted, and that of a deleted queue is removed.
func TestFilesStaySmall(t *testing.T) {
	s := newFixture(t, 1<<20)
	s.define("A", "GONE")
	s.put("GONE", "1")
	for range 40 {
		for range 4 {
			s.put("A", strings.Repeat("a", 4000))
		}
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		for range 4 {
			_, err := s.e.Get(t.Context(), "A")
			s.must(err)
		}
	}
	s.must(s.e.Delete(t.Context(), Ref{Queue, "GONE"}, true))
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	file, err := s.disk.Contents("qm/queue-A.obj")
	s.must(err)
	if len(file) > 2*compactThreshold {
		t.Errorf("the file of an empty queue has %d bytes", len(file))
	}
	names, err := s.disk.List("qm")
	s.must(err)
	if !slices.Equal(names, []string{"control", "queue-A.obj"}) {
		t.Errorf("files %q", names)
	}
	s.restart()
	s.wantMessages("A")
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
			t.Errorf("%s and %s: %s", ref, other, name)
		}
		seen[name] = ref
	}
}

// newDiskFixture returns a queue manager with multiLayout on the real file system.
func newDiskFixture(t *testing.T) (s *fixture, root string) {
	t.Helper()
	root = t.TempDir()
	d := fsys.At(root)
	s = &fixture{t: t, platform: newFakePlatform(d, 256<<10)}
	s.opts = Options{Disk: d, Folder: "var/qmgrs/QM1", Files: multiLayout{}, Costs: &multiCosts, Essential: func(r Ref) bool { return r.Kind == "queue-manager" }}
	s.must(d.MkdirAll("log"))
	e, err := Create(t.Context(), s.platform, s.opts, testID)
	s.must(err)
	s.e = e
	return s, filepath.Join(root, "var/qmgrs/QM1")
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

func (s *fixture) wantTree(root string, want ...string) {
	s.t.Helper()
	shared := multiLayout{}.Folders()
	want = slices.Sorted(slices.Values(append(want, shared...)))
	if got := slices.Sorted(slices.Values(listTree(s.t, root))); !slices.Equal(got, want) {
		s.t.Errorf("files %q, want %q", got, want)
	}
}

// Files follow the platform's layout. Deleting an object removes its file and directory
// but leaves unknown files.
func TestFileLayout(t *testing.T) {
	s, root := newDiskFixture(t)
	s.must(s.e.Define(t.Context(), Ref{"queue-manager", "QM1"}, nil))
	s.define("A", "B")
	s.put("A", "1")
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	all := []string{"checkpoint.fil", "queue-manager/QM1", "queues/A", "queues/A/q", "queues/B", "queues/B/q"}
	s.wantTree(root, all...)
	s.must(s.e.Delete(t.Context(), Ref{Queue, "B"}, false))
	s.must(os.WriteFile(filepath.Join(root, "queues/A/amqalias"), nil, 0o600))
	s.put("A", "2")
	s.must(s.e.Suspend(t.Context()))
	s.wantTree(root, append(all, "suspended", "queues/A/q.mem", "queues/A/amqalias")...)
	s.must(s.resume())
	s.wantTree(root, append(all, "queues/A/amqalias")...)
	s.wantMessages("A", "1", "2")
	s.must(s.e.End(t.Context()))
	s.wantTree(root, append(all[:4], "queues/A/amqalias")...)
	_, err = s.start()
	s.must(err)
	s.wantMessages("A", "1", "2")
	s.must(s.e.Delete(t.Context(), Ref{Queue, "A"}, true))
	s.must(s.e.End(t.Context()))
	s.wantTree(root, "checkpoint.fil", "queue-manager/QM1", "queues/A", "queues/A/amqalias")
}

// Start names a missing required directory and succeeds once it is restored.
func TestDirMissing(t *testing.T) {
	s, root := newDiskFixture(t)
	s.define("A")
	s.must(s.e.End(t.Context()))
	for _, dir := range (multiLayout{}).Folders() {
		movedTo := root + ".away"
		s.must(os.Rename(filepath.Join(root, dir), movedTo))
		_, err := s.start()
		var file *FileError
		if !errors.As(err, &file) || file.Name != "var/qmgrs/QM1/"+dir || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("without %s: %v", dir, err)
		}
		s.must(os.Rename(movedTo, filepath.Join(root, dir)))
	}
	_, err := s.start()
	s.must(err)
	s.must(s.e.End(t.Context()))
	// Lose the data and recreate the empty tree. Only the control file is required.
	control, err := os.ReadFile(filepath.Join(root, "checkpoint.fil"))
	s.must(err)
	s.must(os.RemoveAll(root))
	for _, dir := range (multiLayout{}).Folders() {
		s.must(os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	var file *FileError
	if _, err := s.start(); !errors.As(err, &file) || !strings.HasSuffix(file.Name, "checkpoint.fil") {
		t.Errorf("without the control file: %v", err)
	}
	s.must(os.WriteFile(filepath.Join(root, "checkpoint.fil"), control, 0o600))
	report, err := s.start()
	if s.must(err); !slices.Equal(report.Damaged, []Ref{{Queue, "A"}}) {
		t.Errorf("%+v", report)
	}
	recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, "A"})
	if !recovered || err != nil {
		t.Errorf("recovered %v, %v", recovered, err)
	}
	s.must(s.e.End(t.Context()))
}

// If a crash interrupts the cleanup after a checkpoint, the next start removes the stale
// files.
func TestStartRemovesStaleFiles(t *testing.T) {
	s := newFixtureWith(t, 64<<10, func(o *Options) { o.Files = multiLayout{} })
	s.define("A", "B")
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(s.e.Delete(t.Context(), Ref{Queue, "A"}, false))
	staleFile, err := s.disk.Contents("qm/queues/A/q")
	s.must(err)
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	s.crash()
	s.disk.Put("qm/queues/A/q", staleFile)
	s.disk.Put("qm/queues/B/q.new", []byte("torn"))
	s.disk.Put("qm/queues/B/mine", []byte("not the queue manager's"))
	_, err = s.start()
	s.must(err)
	var remaining []string
	for _, dir := range []string{"qm/queues/A", "qm/queues/B"} {
		names, err := s.disk.List(dir)
		s.must(err)
		remaining = append(remaining, names...)
	}
	if !slices.Equal(remaining, []string{"mine", "q"}) {
		t.Errorf("left: %q", remaining)
	}
}

func TestControlFileVersionMismatch(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.must(s.e.End(t.Context()))
	s.modifyFile("qm/control", func(b []byte) { b[len(controlMagic)-1]-- })
	var file *FileError
	if _, err := s.start(); !errors.As(err, &file) || !strings.Contains(err.Error(), "another version") {
		t.Errorf("%v", err)
	}
}

// If a queue's directory is removed at run time, puts and gets continue, the next
// checkpoint detects the damage, and media recovery recreates the directory.
func TestQueueDirRemoved(t *testing.T) {
	s, root := newDiskFixture(t)
	s.define("A", "B")
	s.put("A", "1", "2")
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(os.RemoveAll(filepath.Join(root, "queues/A")))
	m, err := s.e.Get(t.Context(), "A")
	if s.must(err); string(m.Body) != "1" {
		t.Errorf("got %q", m.Body)
	}
	s.put("A", "3")
	s.put("B", "4")
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	a := Ref{Queue, "A"}
	if o, err := s.e.Object(a); err != nil || !o.Damaged {
		t.Errorf("%+v, %v", o, err)
	}
	recovered, err := s.e.Rebuild(t.Context(), a)
	if !recovered || err != nil {
		t.Errorf("recovered %v, %v", recovered, err)
	}
	s.wantMessages("A", "2", "3")
	s.must(s.e.Verify(t.Context(), a))
	s.must(s.e.End(t.Context()))
	_, err = s.start()
	s.must(err)
	s.wantMessages("A", "2", "3")
	s.wantMessages("B", "4")
	s.must(s.e.End(t.Context()))
}
