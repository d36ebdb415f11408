package policies

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
)

const (
	testHash = "615d58b0995dde7791cef922a0b29f7bc0b56322a9df5e315afb657467d806b3"
	// a valid lock file with comments; the lock file lists the allowed third-party
	// plugins
	validLock = "testdata/lock/valid/plugins.lock.hcl"
)

// Every error in a lock file is reported on its line, and a file with any error allows no
// plugins. See fixture_test.go for expectedErrors.
func TestReadLockErrors(t *testing.T) {
	path := "testdata/lock/invalid/plugins.lock.hcl"
	lock, err := ReadLock(path)
	var diags Diagnostics
	if !errors.As(err, &diags) {
		t.Fatalf("ReadLock returned %v, want diagnostics", err)
	}
	checkErrors(t, expectedErrors(t, path), diags)
	if len(lock.Plugins) > 0 {
		t.Errorf("invalid lock file allows %v", lock.Names())
	}
}

func TestReadLock(t *testing.T) {
	lock, err := ReadLock(validLock)
	if err != nil {
		t.Fatal(err)
	}
	want := []LockedPlugin{
		{Name: "dlq", Version: "2.1.0", Protocol: 1, SHA256: map[string]string{
			"linux/amd64": testHash, "windows/amd64": testHash[32:] + testHash[:32],
		}},
		{Name: "fdc", Version: "1.0.0", Protocol: 1, SHA256: map[string]string{"aix/ppc64": testHash}},
	}
	if diff := cmp.Diff(want, lock.Plugins, cmpopts.IgnoreFields(LockedPlugin{}, "At")); diff != "" {
		t.Error(diff)
	}
}

// A missing lock file is an empty lock, but an unreadable one is an error.
func TestReadLockWithoutFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, LockName)
	if lock, err := ReadLock(file); err != nil || len(lock.Plugins) > 0 {
		t.Errorf("missing file: got %v, %v; want an empty lock", lock, err)
	}
	if err := os.Symlink("nowhere", file); err != nil {
		t.Skip(err)
	}
	if _, err := ReadLock(file); !errors.As(err, new(Diagnostics)) {
		t.Errorf("dangling symlink: got %v, want diagnostics", err)
	}
	if _, err := ReadLock(dir); !errors.As(err, new(Diagnostics)) {
		t.Errorf("directory: got %v, want diagnostics", err)
	}
}

// A lock file truncated at any point never yields an entry that differs from the full
// file's.
func TestLockTruncated(t *testing.T) {
	text, err := os.ReadFile(validLock)
	if err != nil {
		t.Fatal(err)
	}
	full, err := ParseLock(LockName, text)
	if err != nil {
		t.Fatal(err)
	}
	for n := range text {
		truncated, err := ParseLock(LockName, text[:n])
		if err != nil {
			continue
		}
		for _, p := range truncated.Plugins {
			if w, ok := full.Find(p.Name); !ok || !p.Equal(w) {
				t.Errorf("truncated to %d bytes, the file allows %v", n, p)
			}
		}
	}
}

// Lock.With adds or updates a plugin and preserves the rest of the file. The expected
// strings that begin with # are comments in the validLock file.
func TestLockWith(t *testing.T) {
	lock, err := ReadLock(validLock)
	if err != nil {
		t.Fatal(err)
	}
	otherHash := strings.Repeat("0f", 32)
	for _, test := range []struct {
		name             string
		plugin           LockedPlugin
		want, wantAbsent []string
	}{
		{"a new plugin is added", LockedPlugin{Name: "new", Version: "0.1", Protocol: 1, SHA256: map[string]string{"linux/arm64": otherHash}},
			[]string{"# Ours.", "# reviewed: case 4711", "# the one with", "# built by CI", "# .exe", "# By hand.", "\n\nplugin \"new\" {\n"}, nil},
		{"one hash is replaced", LockedPlugin{Name: "dlq", Version: "2.1.0", Protocol: 1, SHA256: map[string]string{
			"linux/amd64": otherHash, "windows/amd64": testHash[32:] + testHash[:32]}},
			[]string{"# reviewed: case 4711", "# the one with", "# built by CI", "# .exe", "# By hand.", `sha256 = "` + otherHash + `"`}, nil},
		{"a platform is added", LockedPlugin{Name: "fdc", Version: "1.0.0", Protocol: 1, SHA256: map[string]string{
			"aix/ppc64": testHash, "linux/amd64": otherHash}},
			[]string{"# By hand.", `file "aix/ppc64"`, `file "linux/amd64"`}, nil},
		{"a new version drops the old platforms", LockedPlugin{Name: "dlq", Version: "3.0.0", Protocol: 1, SHA256: map[string]string{"linux/amd64": otherHash}},
			[]string{"# reviewed: case 4711", "# By hand.", `version  = "3.0.0"`}, []string{"windows/amd64", "2.1.0"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			text, err := lock.With(test.plugin)
			if err != nil {
				t.Fatal(err)
			}
			for _, part := range test.want {
				if !bytes.Contains(text, []byte(part)) {
					t.Errorf("missing %q:\n%s", part, text)
				}
			}
			for _, part := range test.wantAbsent {
				if bytes.Contains(text, []byte(part)) {
					t.Errorf("unexpected %q:\n%s", part, text)
				}
			}
		})
	}
}

func TestLockWithRejectsInvalidEntries(t *testing.T) {
	for _, p := range []LockedPlugin{
		{Name: "../x", Version: "1", Protocol: 1, SHA256: map[string]string{"linux/amd64": testHash}},
		{Name: "x", Version: "1\n}", Protocol: 1, SHA256: map[string]string{"linux/amd64": testHash}},
		{Name: "x", Version: "1", SHA256: map[string]string{"linux/amd64": testHash}},
		{Name: "x", Version: "1", Protocol: 1, SHA256: map[string]string{"linux/amd64": "short"}},
		{Name: "x", Version: "1", Protocol: 1, SHA256: map[string]string{`linux/amd64" {`: testHash}},
		{Name: "x", Version: "1", Protocol: 1},
	} {
		if text, err := (Lock{File: LockName}).With(p); err == nil {
			t.Errorf("%v was written:\n%s", p, text)
		}
	}
}

// After any sequence of updates, the file holds the latest entry for each plugin.
func TestLockWithMany(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"a", "fdc", "dlq", "x-y_1"})
		platform := rapid.SampledFrom([]string{"linux/amd64", "aix/ppc64", "windows/amd64"})
		hash := rapid.StringMatching(`[0-9a-f]{64}`)
		version := rapid.StringMatching(`[!-~]{1,20}`)
		lock := Lock{File: LockName}
		want := map[string]LockedPlugin{}
		for range rapid.IntRange(1, 8).Draw(t, "changes") {
			p := LockedPlugin{Name: name.Draw(t, "name"), Version: version.Draw(t, "version"), Protocol: 1,
				SHA256: rapid.MapOfN(platform, hash, 1, 3).Draw(t, "hashes")}
			text, err := lock.With(p)
			if err != nil {
				t.Fatal(err)
			}
			if lock, err = ParseLock(LockName, text); err != nil {
				t.Fatal(err)
			}
			want[p.Name] = p
		}
		for _, w := range want {
			if p, ok := lock.Find(w.Name); !ok || !p.Equal(w) {
				t.Errorf("got %v, want %v", p, w)
			}
		}
		if len(lock.Plugins) != len(want) {
			t.Errorf("lock has plugins %v", lock.Names())
		}
	})
}

// No input makes the parser or writer panic, and an added plugin can be read back.
func FuzzLock(f *testing.F) {
	for _, file := range []string{validLock, "testdata/lock/invalid/plugins.lock.hcl"} {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte("plugin \"a\" {}"))
	f.Add([]byte("# no line end"))
	p := LockedPlugin{Name: "fdc", Version: "1.0.0", Protocol: 1, SHA256: map[string]string{"linux/amd64": testHash}}
	f.Fuzz(func(t *testing.T, text []byte) {
		lock, err := ParseLock(LockName, text)
		if err != nil {
			return
		}
		written, err := lock.With(p)
		if err != nil {
			return // rejected; nothing was written
		}
		again, err := ParseLock(LockName, written)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := again.Find("fdc"); !ok || !got.Equal(p) {
			t.Errorf("the added plugin was read back as %v", got)
		}
	})
}
