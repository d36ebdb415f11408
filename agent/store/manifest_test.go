package store

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
)

// saveFileManifest returns the manifest of a damaged copy of a journal receiver, stored
// as an IBM i save file. Most optional fields are set.
func saveFileManifest(tb testing.TB) Manifest {
	tb.Helper()
	meta := testMetadata()
	meta.Form, meta.Origin = SaveFile, "MQSAVF/AMQA000007"
	m, err := newManifest(receiver("AMQA000007"), meta, testTime)
	if err != nil {
		tb.Fatal(err)
	}
	m.Encoding, m.Bytes, m.StoredBytes, m.SHA256 = Zstd, 102821888, 31457280, digestOf([]byte("content"))
	m.Damage = &Damage{Detected: testTime.Add(24 * time.Hour), Reason: "its SHA-256 is another"}
	return m
}

// extentManifest returns the manifest of a compressed log extent.
func extentManifest(tb testing.TB) Manifest {
	tb.Helper()
	m, err := newManifest(extent("S0000112.LOG"), Metadata{
		First: "112", Last: "112", Incarnation: "ORDERS_2026-05-01_08.00.00 2026-05-01 08.00.02 /var/mqm/log/ORDERS/active/",
		Mode: "0660", Owner: "mqm", Group: "mqm", Form: Plain, Origin: "/var/mqm/log/ORDERS/active/S0000112.LOG",
		RecoveryPoints: []RecoveryPoint{{"restart", "S0000140.LOG", "", "RECLOG"}, {"media", "S0000120.LOG", "", "MEDIALOG"}},
	}, testTime)
	if err != nil {
		tb.Fatal(err)
	}
	m.Encoding, m.Bytes, m.StoredBytes, m.SHA256 = Zstd, 16785408, 3145728, digestOf([]byte("content"))
	m.FrameBytes, m.StoredCRC32C = frameBytes, "0badc0de"
	return m
}

// The format of manifest files must not change, because existing stores have to remain
// readable.
func TestManifestGolden(t *testing.T) {
	for file, m := range map[string]Manifest{"manifest.golden": saveFileManifest(t), "extent.golden": extentManifest(t)} {
		assertGolden(t, filepath.Join("testdata", file), m)
	}
}

// assertGolden checks that m is encoded as in the golden file at path, and is parsed back
// unchanged.
func assertGolden(t *testing.T, path string, m Manifest) {
	t.Helper()
	got, err := m.encode(nil)
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(path, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Error(diff)
	}
	parsed, err := parseWithoutKeys(got)
	if diff := cmp.Diff(m, parsed); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

// parseManifest ignores an unknown field ("colour"), but detects a change to it, because
// the digest covers the field.
func TestManifestUnknownField(t *testing.T) {
	raw := `{"queue_manager":"QM1","segment":"S0000007.LOG","form":"segment","bytes":1,"sha256":"` + digestOf(nil) +
		`","stored_bytes":1,"created":"2026-05-28T02:00:00Z","colour":"green"}`
	text := `{"schema":"` + Schema + `","manifest":` + raw + `,"sha256":"` + digestOf([]byte(raw)) + `"}`
	m, err := parseWithoutKeys([]byte(text))
	if want := (recovery.SegmentID{QueueManager: "QM1", Name: "S0000007.LOG"}); err != nil || m.ID() != want {
		t.Errorf("parseManifest returned %+v, %v", m, err)
	}
	_, err = parseWithoutKeys([]byte(strings.Replace(text, "green", "greed", 1)))
	assertErrorIs(t, err, ErrBadManifest)
}

func TestInvalidManifest(t *testing.T) {
	for name, change := range map[string]func(*Manifest){
		"extent in lower case":               func(m *Manifest) { m.Segment = "s0000007.log" },
		"document stored as another":         func(m *Manifest) { m.Document, m.Incarnation = &Document{}, DocumentID{}.incarnation() },
		"document of another target":         func(m *Manifest) { m.Document, m.Segment = &Document{}, Document{}.segmentName() },
		"content outside the store":          func(m *Manifest) { m.ContentID = "/../A" },
		"too large":                          func(m *Manifest) { m.Bytes = maxContentBytes + 1 },
		"no digest":                          func(m *Manifest) { m.SHA256 = "" },
		"short digest":                       func(m *Manifest) { m.SHA256 = "6f1e" },
		"upper-case digest":                  func(m *Manifest) { m.SHA256 = strings.ToUpper(m.SHA256) },
		"no bytes":                           func(m *Manifest) { m.Bytes = 0 },
		"negative stored size":               func(m *Manifest) { m.StoredBytes = -1 },
		"unknown encoding":                   func(m *Manifest) { m.Encoding = "rot13" },
		"no form":                            func(m *Manifest) { m.Form = "" },
		"no queue manager":                   func(m *Manifest) { m.QueueManager = "" },
		"invalid time":                       func(m *Manifest) { m.Closed = "2026-13-01-00.00.00" },
		"receiver without its detach time":   func(m *Manifest) { m.Closed = "" },
		"segment name with a leading space":  func(m *Manifest) { m.Segment = " A" },
		"compression frames too large":       func(m *Manifest) { m.FrameBytes, m.StoredCRC32C = frameBytes+1, "0badc0de" },
		"frame size set without compression": func(m *Manifest) { m.FrameBytes, m.StoredCRC32C, m.Encoding = frameBytes, "0badc0de", Uncompressed },
		"frame size set without a CRC-32C":   func(m *Manifest) { m.FrameBytes = frameBytes },
	} {
		m := saveFileManifest(t)
		change(&m)
		text, err := m.encode(nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := parseWithoutKeys(text); err == nil {
			t.Errorf("%s: parseManifest accepted the invalid manifest", name)
		} else {
			assertErrorIs(t, err, ErrBadManifest)
		}
	}
}

// Any manifest that parseManifest accepts can be encoded and parsed again unchanged, and
// its content path is inside the store.
func FuzzParseManifest(f *testing.F) {
	good, err := saveFileManifest(f).encode(nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(good[:len(good)/2])
	f.Add(bytes.ReplaceAll(good, []byte("  "), nil))
	f.Add([]byte(`{"schema":"mqhk.manifest/v3","manifest":null,"sha256":""}`))
	f.Add([]byte(`{}`))
	f.Add([]byte(`[`))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := parseWithoutKeys(text)
		if err != nil {
			assertErrorIs(t, err, ErrBadManifest)
			return
		}
		again, err := m.encode(nil)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := parseWithoutKeys(again)
		if diff := cmp.Diff(m, parsed); err != nil || diff != "" {
			t.Error(err, diff)
		}
		if !filepath.IsLocal(m.contentPath()) {
			t.Errorf("content path %q is outside the store", m.contentPath())
		}
	})
}

// newManifest either rejects the metadata or returns a manifest that can be encoded and
// parsed again unchanged. FuzzParseManifest rarely tests field values, because the fuzzer
// cannot compute a manifest's digest.
func FuzzNewManifest(f *testing.F) {
	f.Add("ORDERS", "QMORDERS", "AMQA000007", "2026-05-27-12.20.00.000000", "2026-05-27-13.59.00.000000", "1", "2")
	f.Add("QM1", "", "S0000007.LOG", "", "", "", "")
	f.Add("<&>", "\u2028", "\x00", "0", "1", "\xff", "-")
	f.Fuzz(func(t *testing.T, manager, library, name, opened, closed, first, last string) {
		segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: manager, Library: library, Name: name}}
		m, err := newManifest(segment, Metadata{Opened: opened, Closed: closed, First: first, Last: last, Form: Plain}, testTime)
		if err != nil {
			assertErrorIs(t, err, ErrInvalidSegment)
			return
		}
		m.Bytes, m.SHA256 = 1, digestOf(nil)
		text, err := m.encode(nil)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := parseWithoutKeys(text)
		if diff := cmp.Diff(m, parsed); err != nil || diff != "" {
			t.Error(err, diff)
		}
		if copyIDOf(parsed.toCopy("vault", true)) != m.copyID() {
			t.Errorf("the copy of %+v has a different identity", m)
		}
	})
}

func TestLargestSegmentsFit(t *testing.T) {
	for name, size := range map[string]int64{"S0000007.LOG": 65537 << 12, "AMQA000007": 1 << 40} {
		must(t, Manifest{Segment: name, Bytes: size, StoredBytes: size + size/100, FrameBytes: frameBytes}.CheckSize(size))
	}
}
