package cmdstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// fakeArchiveArg is the argument that makes the test binary run fakeArchive; see
// TestMain.
const fakeArchiveArg = "site-archive-for-test"

// fakeArchive is the main function of a child process that acts as an archive product,
// which keeps its copies in a directory. Its arguments are MODE DIR KEY [SHA256]. It
// exits with status 3 on failure. The modes archive, verify and restore work correctly.
// The others misbehave:
//   - half: read only the start of the input and exit with status 0
//   - noise: write a lot of output and fail
//   - wait: hang
//   - environment: print the environment and fail
//   - any other mode: do nothing and exit with status 0
func fakeArchive(args []string) int {
	mode, file := args[0], filepath.Join(args[1], args[2])
	content, err := []byte(nil), error(nil)
	switch mode {
	case "archive":
		if content, err = io.ReadAll(os.Stdin); err == nil {
			err = os.WriteFile(file, content, 0o600)
		}
	case "verify":
		if content, err = os.ReadFile(file); err == nil && digestOf(content) != args[3] {
			err = errors.New("digest mismatch")
		}
	case "restore":
		if content, err = os.ReadFile(file); err == nil {
			_, err = os.Stdout.Write(content)
		}
	case "half":
		_, err = io.ReadFull(os.Stdin, make([]byte, 10))
	case "noise":
		_, err = os.Stdout.Write(bytes.Repeat([]byte("noise "), 1<<20))
		err = errors.Join(err, errors.New("no space"))
	case "wait":
		time.Sleep(time.Hour)
	case "environment":
		err = fmt.Errorf("%q", os.Environ())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 3
	}
	return 0
}

// testConfig returns a configuration whose commands run fakeArchive in the given modes.
func testConfig(t *testing.T, dir, archive, verify, restore string, change ...func(*Config)) Config {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	config := Config{
		Name: "tsm", Path: filepath.Join(t.TempDir(), "manifests"),
		Archive: []string{binary, fakeArchiveArg, archive, dir, "{key}"},
		Verify:  []string{binary, fakeArchiveArg, verify, dir, "{key}", "{sha256}"},
		Restore: []string{binary, fakeArchiveArg, restore, dir, "{key}"},
	}
	for _, c := range change {
		c(&config)
	}
	return config
}

// newStore returns a store and the directory of its fake archive. The string arguments
// are the fakeArchive modes of the store's three commands.
func newStore(t *testing.T, archive, verify, restore string, change ...func(*Config)) (*store.Repository, string) {
	t.Helper()
	dir := t.TempDir()
	repo, err := New(testConfig(t, dir, archive, verify, restore, change...))
	if err != nil {
		t.Fatal(err)
	}
	return repo, dir
}

// A segment is archived, verified and restored through the commands. Damage in the
// archive is detected, and a second Put repairs it.
func TestPutVerifyRestore(t *testing.T) {
	s, dir := newStore(t, "archive", "verify", "restore")
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<12)
	c := put(t, s, content)
	if again := put(t, s, content); again != c || onlyCopy(t, s) != c {
		t.Errorf("second Put returned %+v, first %+v", again, c)
	}
	if err := s.Verify(t.Context(), c); err != nil {
		t.Error(err)
	}
	if got, err := readCopy(s, c); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d bytes, error %v; want the original content", len(got), err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	damaged := bytes.Clone(content)
	damaged[len(damaged)/2] ^= 1
	if err := os.WriteFile(files[0], damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = readCopy(s, c)
	assertErrorIs(t, err, store.ErrDamaged)
	assertErrorIs(t, s.Verify(t.Context(), c), store.ErrDamaged)
	if onlyCopy(t, s).Verified {
		t.Error("the damaged copy is listed as verified")
	}
	put(t, s, content)
	if !onlyCopy(t, s).Verified {
		t.Error("the copy is not listed as verified after a second Put")
	}
}

// If the archive or verify command misbehaves, Put fails with an error of limited length
// and lists no copy.
func TestCommandFailure(t *testing.T) {
	for _, test := range []struct {
		archive, verify, want string // two fakeArchive modes, and text that the error must contain
	}{
		{"half", "verify", "before reading all input"},
		{"noise", "verify", "exit status 3"},
		{"none", "verify", "damaged"}, // exits with status 0 without reading
		{"archive", "noise", "damaged"},
		{"environment", "verify", "exit status 3"},
	} {
		s, _ := newStore(t, test.archive, test.verify, "restore")
		_, err := s.Put(t.Context(), testSegment, testMetadata, bytes.NewReader(make([]byte, 4<<20)))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %.300v, want %q", test.archive, err, test.want)
		}
		if len(fmt.Sprint(err)) > 2*maxOutput+1000 {
			t.Errorf("%s: the error has %d bytes, want the command's output to be truncated", test.archive, len(err.Error()))
		}
		if copies, errs := listAll(s, ""); len(copies)+len(errs) != 0 {
			t.Errorf("%s: List returned %+v, errors %v", test.archive, copies, errs)
		}
	}
}

// The commands cannot know that their input was not the whole segment.
func TestIncompleteSegmentIsNotListed(t *testing.T) {
	for name, test := range map[string]struct {
		bytes   int64
		content io.Reader
	}{
		"too short":  {5, strings.NewReader("some")},
		"too long":   {3, strings.NewReader("some")},
		"empty":      {0, strings.NewReader("")},
		"read error": {0, io.MultiReader(strings.NewReader("some"), iotest.ErrReader(io.ErrUnexpectedEOF))},
	} {
		s, _ := newStore(t, "archive", "verify", "restore")
		meta := testMetadata
		meta.Bytes = test.bytes
		_, err := s.Put(t.Context(), testSegment, meta, test.content)
		if copies, _ := listAll(s, ""); err == nil || len(copies) > 0 {
			t.Errorf("%s: got %v and the copies %+v", name, err, copies)
		}
	}
}

// A command that hangs is stopped by the timeout or by cancellation. A timeout of the
// verify command does not count as damage.
func TestCommandTimeout(t *testing.T) {
	shortTimeout := func(config *Config) { config.Timeout = 50 * time.Millisecond }
	s, _ := newStore(t, "wait", "wait", "wait", shortTimeout)
	_, err := s.Put(t.Context(), testSegment, testMetadata, strings.NewReader("content"))
	assertErrorIs(t, err, context.DeadlineExceeded)
	b := backend{config: testConfig(t, t.TempDir(), "wait", "wait", "wait", shortTimeout)}
	err = b.Verify(t.Context(), testManifest(), false)
	if assertErrorIs(t, err, context.DeadlineExceeded); errors.Is(err, store.ErrDamaged) {
		t.Errorf("a timeout was reported as damage: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	b.config.Timeout = time.Hour
	content, err := b.Open(ctx, testManifest())
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	_, err = content.Read(make([]byte, 1))
	assertErrorIs(t, err, context.Canceled)
	if err := content.Close(); err != nil {
		t.Error(err)
	}
}

// Closing a copy before it has been read to the end stops the restore command without an
// error.
func TestCloseBeforeEOF(t *testing.T) {
	s, _ := newStore(t, "archive", "verify", "restore")
	c := put(t, s, make([]byte, 4<<20))
	content, err := s.Open(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(content, make([]byte, 10)); err != nil {
		t.Error(err)
	}
	if err := content.Close(); err != nil {
		t.Error(err)
	}
}

// A command inherits the variables that Config.Env names, but no others that might hold
// secrets.
func TestCommandEnvironment(t *testing.T) {
	t.Setenv("DB_PASSWORD", "swordfish")
	t.Setenv("DSM_DIR", "dsm")
	s, _ := newStore(t, "environment", "verify", "restore", func(s *Config) { s.Env = []string{"DSM_DIR"} })
	_, err := s.Put(t.Context(), testSegment, testMetadata, strings.NewReader("content"))
	if text := fmt.Sprint(err); strings.Contains(text, "swordfish") || !strings.Contains(text, "DSM_DIR=dsm") {
		t.Error(text)
	}
}

// Invalid command lines and configurations are rejected. Placeholders are expanded
// without a shell, and a value cannot turn an argument into an option.
func TestArguments(t *testing.T) {
	absolute := filepath.Join(t.TempDir(), "dsmc")
	for _, bad := range [][]string{nil, {"dsmc"}, {absolute, "{size}"}, {absolute, "{sha256}"}, {absolute, "a\x00b"}} {
		if validateArgs("archive", bad, archivePlaceholders) == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
	m := testManifest()
	got, err := expandArgs([]string{absolute, "--name={queue_manager}/{library}/{segment}", "-x", "{sha256}:{bytes}", "$({key})", "{opened} {closed}"}, m)
	want := []string{absolute, "--name=ORDERS/QMORDERS/AMQA000007", "-x", m.SHA256 + ":102821888", "$(ORDERS.QMORDERS.AMQA000007.20260527122000.3DD46BE6BA4BCEA7)", m.Opened + " " + m.Closed}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("expandArgs returned %q, %v", got, err)
	}
	m.Segment = "-rf"
	_, err = expandArgs([]string{absolute, "{segment}"}, m)
	assertErrorIs(t, err, store.ErrInvalidSegment)
	for _, config := range []Config{{}, {Name: "x", Path: "y"}} {
		if _, err := New(config); err == nil {
			t.Errorf("%+v was accepted", config)
		}
	}
}

func TestCopiesCannotBeRemoved(t *testing.T) {
	s, _ := newStore(t, "archive", "verify", "restore")
	c := put(t, s, []byte("content"))
	assertErrorIs(t, s.Prune(t.Context(), c, time.Now()), store.ErrRemoveUnsupported)
	if onlyCopy(t, s) != c {
		t.Error("the copy is no longer listed")
	}
	if _, ok := s.Pruner(); ok {
		t.Error("a command store has a Pruner")
	}
}

func TestDocumentsAreSavedAndNeverRemoved(t *testing.T) {
	s, _ := newStore(t, "archive", "verify", "restore")
	documents, id := s.Documents(), store.DocumentID{Name: "configuration", Target: "QM1", QMID: "1"}
	for _, text := range []string{"A", "B"} {
		m, err := documents.Save(t.Context(), "QM1", id, store.Metadata{}, func(add func(sdk.File, io.Reader) error) error {
			return add(sdk.File{Name: "qm.ini", Bytes: 1}, strings.NewReader(text))
		})
		if err == nil {
			_, err = documents.Expire(t.Context(), m, sdk.Keep{Versions: 1})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	versions, _, err := documents.Versions(t.Context(), "QM1", id)
	if err != nil || len(versions) != 2 {
		t.Fatalf("got %v, %v; want two versions", versions, err)
	}
	dir := t.TempDir()
	err = documents.Extract(t.Context(), versions[0].Copy, dir)
	if got, _ := os.ReadFile(filepath.Join(dir, "qm.ini")); err != nil || string(got) != "A" {
		t.Errorf("got %q, %v", got, err)
	}
}

type contradictingLedger struct{}

func (contradictingLedger) Record(context.Context, string, store.Manifest) error { return nil }

func (contradictingLedger) Compare(context.Context, string, []store.Manifest) ([]store.Comparison, error) {
	return []store.Comparison{store.Contradicted}, nil
}

func TestLedgerIsAsked(t *testing.T) {
	s, _ := newStore(t, "archive", "verify", "restore", func(c *Config) { c.Ledger = contradictingLedger{} })
	assertErrorIs(t, s.Verify(t.Context(), put(t, s, []byte("content"))), store.ErrAltered)
}

func TestAbnormalEnd(t *testing.T) {
	testrun.Unix(t)
	b := backend{config: Config{Timeout: time.Minute, Restore: []string{"/bin/sh", "-c", "printf x; exit 1"}}}
	m := store.Manifest{Bytes: 1, SHA256: digestOf([]byte("x"))}
	for _, command := range [][]string{{"/bin/sh", "-c", "kill -9 $$"}, {"/no/such/program"}} {
		b.config.Verify = command
		if err := b.Verify(t.Context(), m, false); err == nil || errors.Is(err, store.ErrDamaged) {
			t.Errorf("%q proves nothing, but got %v", command, err)
		}
	}
	content, err := b.Open(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	if _, err := io.ReadAll(content); err == nil {
		t.Error("the exit code of the restore was ignored")
	}
}
