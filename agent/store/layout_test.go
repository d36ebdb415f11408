package store

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

// Names are encoded for use in file names in the notation described at encodeName: "+X"
// is a lower-case letter and "=XX" is a byte in hex. Windows device names such as NUL
// have their first letter escaped.
func TestEncodeName(t *testing.T) {
	for name, want := range map[string]string{
		"ORDERS": "ORDERS", "qm1": "+Q+M1", "Qm_1": "Q+M_1", "": "=", ".": "=2E", "..": "=2E=2E", "../../etc": "=2E=2E=2F=2E=2E=2F+E+T+C",
		"A/B": "A=2FB", `A\B`: "A=5CB", "A.LOG": "A=2ELOG", "NUL": "=4EUL", "COM1": "=43OM1", "LPT9": "=4CPT9", "COM10": "COM10", "NULL": "NULL",
		"nul": "+N+U+L", "A B": "A=20B", "$#@": "=24=23=40", "=4EUL": "=3D4EUL", "+Q": "=2BQ", "-rf": "=2D+R+F", "A:B": "A=3AB", "Ä": "=C3=84",
	} {
		if got := encodeName(name); got != want {
			t.Errorf("encodeName(%q) = %q, want %q", name, got, want)
		}
	}
	long := encodeName(strings.Repeat("a", 255))
	if len(long) > maxEncodedLen || long == encodeName(strings.Repeat("a", 254)) {
		t.Errorf("a long name is encoded as %q, which is too long or not unique", long)
	}
}

var safeName = regexp.MustCompile(`^[A-Z0-9_+=@]{1,64}$`)

// Any name is encoded to a safe file name, and different names remain different on a file
// system that ignores case.
func FuzzEncodeName(f *testing.F) {
	for _, seed := range [][2]string{{"QM1", "qm1"}, {"..", "=2E=2E"}, {"NUL", "=4EUL"}, {"A\x00", "A"}, {strings.Repeat(".", 255), strings.Repeat(".", 254)}} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		for _, name := range []string{a, b} {
			encoded := encodeName(name)
			if !safeName.MatchString(encoded) || isDeviceName(encoded) {
				t.Errorf("encodeName(%q) = %q is unsafe", name, encoded)
			}
			if len(name) < 20 && decodeName(encoded) != name {
				t.Errorf("%q encodes to %q, which decodes to %q", name, encoded, decodeName(encoded))
			}
		}
		if a != b && strings.EqualFold(encodeName(a), encodeName(b)) {
			t.Errorf("%q and %q both encode to %q", a, b, encodeName(a))
		}
	})
}

// decodeName is the inverse of encodeName for names that are not truncated.
func decodeName(encoded string) string {
	var name strings.Builder
	for i := 0; i < len(encoded) && encoded != "="; i++ {
		switch encoded[i] {
		case '+':
			i++
			name.WriteByte(encoded[i] - 'A' + 'a')
		case '=':
			name.WriteByte(byte(strings.IndexByte(upperHex, encoded[i+1])<<4 | strings.IndexByte(upperHex, encoded[i+2])))
			i += 2
		default:
			name.WriteByte(encoded[i])
		}
	}
	return name.String()
}

// The paths of a copy's files are inside the store, whatever the names of its queue
// manager, library and segment.
func FuzzPaths(f *testing.F) {
	f.Add("ORDERS", "QMORDERS", "AMQA000007")
	f.Add("..", "/", "NUL")
	f.Add(strings.Repeat("x", 255), strings.Repeat("/", 255), strings.Repeat("Z", 255))
	f.Fuzz(func(t *testing.T, manager, library, name string) {
		m := Manifest{QueueManager: manager, Library: library, Segment: name, Form: Plain, Encoding: Zstd, SHA256: digestOf(nil)}
		for _, path := range []string{m.contentPath(), m.copyID().manifestPath()} {
			if !filepath.IsLocal(path) || strings.Count(path, "/") != 1 || len(filepath.Base(path)) > 240 {
				t.Errorf("%+v has the path %q", m.ID(), path)
			}
		}
	})
}

// Segments whose names are dangerous as file names (path traversal, Windows devices,
// names that differ only in case or Unicode normalization) are stored separately and
// inside the store.
func TestHostileNames(t *testing.T) {
	repo := newStore(t)
	names := []string{"..", "../../x", "/", "NUL", "nul", "con.txt", "A.", "A", "a", ".", "~", "%", strings.Repeat("N", 255), strings.Repeat("n", 255), "x\u0308", "\u1e8d"}
	for _, name := range names {
		segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: name, Library: name, Name: name}}
		c := put(t, repo, segment, testMetadata(), []byte(name))
		if got, err := readCopy(repo, c); string(got) != name || err != nil {
			t.Errorf("segment %q: read %q, error %v; want its name as the content", name, got, err)
		}
		if copies, errs := listAll(repo, name); len(copies) != 1 || copies[0].Segment != segment.ID || len(errs) != 0 {
			t.Errorf("queue manager %q: List returned %+v, errors %v; want its one copy", name, copies, errs)
		}
	}
	if copies, errs := listAll(repo, ""); len(copies) != len(names) || len(errs) != 0 {
		t.Errorf("List returned %d copies, want %d; errors %v", len(copies), len(names), errs)
	}
	if suiteOption != nil {
		return // the stores may share a parent directory
	}
	if outside, err := filepath.Glob(filepath.Join(filepath.Dir(repo.path), "*")); err != nil || len(outside) != 1 {
		t.Errorf("files outside the store: %v, %v", outside, err)
	}
}
