package store

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/program"
)

func newKey(t *testing.T) (secret, public string) {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return identity.String(), identity.Recipient().String()
}

func withKeys(t *testing.T, identity string, recipients ...string) func(*Config) {
	t.Helper()
	keys, err := ParseKeys(identity, recipients)
	if err != nil {
		t.Fatal(err)
	}
	return func(config *Config) { config.Keys = keys }
}

func TestEncryptedConformance(t *testing.T) {
	secret, _ := newKey(t)
	encrypt := withKeys(t, secret)
	RunConformance(t, func(_ *testing.T, config *Config) { encrypt(config) })
}

func TestParseKeysErrors(t *testing.T) {
	secret, public := newKey(t)
	for _, test := range []struct {
		identity   string
		recipients []string
		want       string
	}{
		{"", []string{public}, `"encryption_recipients" requires "encryption_identity"`},
		{public, nil, `"encryption_identity" is not`},
		{secret[:len(secret)-1], nil, `"encryption_identity" is not`},
		{secret, []string{public, secret}, `element 2 of "encryption_recipients"`},
	} {
		_, err := ParseKeys(test.identity, test.recipients)
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), secret[20:40]) || strings.Contains(err.Error(), "\n") {
			t.Errorf("got %v, want one line with %s and without the key", err, test.want)
		}
	}
}

// After a rotation to a key of the other kind, old copies can be read, and no new one is made. Each
// of the two ways in the error makes the store work again.
func TestMixedKeys(t *testing.T) {
	keygen := map[string]func() (secret, public string){
		"`age-keygen -pq=false`": func() (string, string) { return newKey(t) },
		"`age-keygen -pq`": func() (string, string) {
			identity, err := age.GenerateHybridIdentity()
			if err != nil {
				t.Fatal(err)
			}
			return identity.String(), identity.Recipient().String()
		},
	}
	commands := slices.Collect(maps.Keys(keygen))
	for i, oldKind := range commands {
		newKind := commands[1-i]
		oldKey, _ := keygen[oldKind]()
		_, recovery := keygen[oldKind]()
		rotated, _ := keygen[newKind]()
		files := crashtest.New()
		old := put(t, newStoreOn(files, withKeys(t, oldKey, recovery)), extent("S0000001.LOG"), Metadata{}, []byte("old"))

		mixed := newStoreOn(files, withKeys(t, rotated+"\n"+oldKey, recovery))
		if err := mixed.Verify(t.Context(), old); err != nil {
			t.Error(err)
		}
		_, err := mixed.Put(t.Context(), extent("S0000002.LOG"), Metadata{}, strings.NewReader("new"))
		if err == nil || !strings.Contains(err.Error(), "create a key with "+oldKind) || !strings.Contains(err.Error(), "recovery key with "+newKind) {
			t.Fatalf("got %v", err)
		}

		topKey, _ := keygen[oldKind]()
		_, newRecovery := keygen[newKind]()
		for n, keys := range []func(*Config){withKeys(t, topKey+"\n"+rotated+"\n"+oldKey, recovery), withKeys(t, rotated+"\n"+oldKey, newRecovery)} {
			repaired := newStoreOn(files, keys)
			put(t, repaired, extent(fmt.Sprintf("S000001%d.LOG", n)), Metadata{}, []byte("new"))
			if err := repaired.Verify(t.Context(), old); err != nil {
				t.Error(err)
			}
		}
	}
}

// No write contains plaintext, not even to a temporary file.
func TestNoPlaintextIsWritten(t *testing.T) {
	secret, _ := newKey(t)
	content := []byte("account 4111-1111")
	for _, compress := range []bool{false, true} {
		var written []byte
		files := &corruptingFS{FS: crashtest.New(), affects: func(string) bool { return true }, corrupt: func(b []byte) []byte {
			written = append(written, b...)
			return b
		}}
		put(t, newStoreOn(files, withKeys(t, secret), withCompressionIf(compress)), extent("S0000007.LOG"), Metadata{}, content)
		if bytes.Contains(written, content) || bytes.Contains(written, []byte(secret)) {
			t.Errorf("compress=%t: the content or the key was written in plaintext", compress)
		}
		// Earlier versions reject, and never overwrite, any schema but v1.
		if !bytes.Contains(written, []byte(`"schema": "mqhk.manifest/v3"`)) {
			t.Error("the manifest of an encrypted copy does not have schema v2")
		}
	}
}

// A store stays readable when encryption is enabled and its copies are adopted, and when a new key is put first. The
// old key cannot read newer copies.
func TestKeyRotation(t *testing.T) {
	oldKey, _ := newKey(t)
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	files := crashtest.New()
	rotated := newStoreOn(files, withKeys(t, "# new\n"+hybrid.String()+"\n"+oldKey))
	copies := []recovery.Copy{
		put(t, newStoreOn(files), extent("S0000001.LOG"), Metadata{}, []byte("S0000001.LOG")),
		put(t, newStoreOn(files, withKeys(t, oldKey)), extent("S0000002.LOG"), Metadata{}, []byte("S0000002.LOG")),
		put(t, rotated, extent("S0000003.LOG"), Metadata{}, []byte("S0000003.LOG")),
	}
	must(t, rotated.Adopt(t.Context(), copies[0]))
	for _, c := range copies {
		if got, err := readCopy(rotated, c); err != nil || string(got) != c.Segment.Name {
			t.Errorf("%s: read %q, %v", c.Segment, got, err)
		}
	}
	_, err = readCopy(newStoreOn(files, withKeys(t, oldKey)), copies[2])
	assertErrorIs(t, err, ErrNoKey)
}

// A store that requires a key and has none writes no content, whoever asks. Its copies stay usable.
func TestRequiresKey(t *testing.T) {
	files := crashtest.New()
	old := put(t, newStoreOn(files), extent("S0000001.LOG"), Metadata{}, []byte("content"))
	before, err := copyFiles(files)
	must(t, err)
	repo := newStoreOn(files, func(config *Config) { config.RequiresKey = true })
	_, err = repo.Put(t.Context(), extent("S0000002.LOG"), Metadata{}, strings.NewReader("content"))
	assertErrorIs(t, err, ErrUnencrypted)
	_, err = saveDocument(t, repo, DocumentID{"configuration", "QM1", "QMID"})
	assertErrorIs(t, err, ErrUnencrypted)
	if after, _ := copyFiles(files); !slices.Equal(after, before) {
		t.Errorf("the store has the files %v, want %v", after, before)
	}
	must(t, repo.Verify(t.Context(), old))
}

// Without its key, a copy is not verified, replaced, marked as damaged or pruned, and the
// query for the copies fails, which blocks deletion.
func TestWrongOrMissingKey(t *testing.T) {
	secret, public := newKey(t)
	other, _ := newKey(t)
	for _, identity := range []string{other, ""} {
		files := crashtest.New()
		owner, repo := newStoreOn(files, withKeys(t, secret)), newStoreOn(files, withKeys(t, identity))
		c := put(t, owner, extent("S0000007.LOG"), Metadata{}, []byte("content"))
		_, putErr := repo.Put(t.Context(), extent("S0000007.LOG"), Metadata{}, strings.NewReader("content"))
		_, openErr := repo.Open(t.Context(), c)
		csv, queryErr := ManifestsResponse(t.Context(), []Store{repo}, "ORDERS")
		for _, err := range []error{putErr, openErr, queryErr, repo.Verify(t.Context(), c)} {
			if assertErrorIs(t, err, ErrNoKey); err != nil && (!strings.Contains(err.Error(), public+` to "encryption_identity"`) || strings.Contains(err.Error(), "\n")) {
				t.Errorf("%q is not one line that names the key and the setting", err)
			}
		}
		if bytes.Contains(csv, []byte("YES")) || bytes.Contains(csv, []byte("ORDERS")) != (identity == "") {
			t.Errorf("want the copy unverified, and listed only if it is trusted: %s", csv)
		}
		assertCopiesIntact(t, owner, map[string][]byte{"S0000007.LOG": []byte("content")})
		onlyCopy(t, owner)
	}
}

// With the right key, a flipped bit is damage, even in the header, where age reports it
// as a wrong key.
func TestEncryptedDamageIsDetected(t *testing.T) {
	secret, _ := newKey(t)
	repo := newStore(t, withKeys(t, secret), withCompression)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	file := globStore(t, repo, "*.age")[0]
	for i := 0; i < len(readFile(t, file)); i += 7 {
		flip := func(b []byte) []byte { b[i] ^= 1; return b }
		editFile(t, file, flip)
		_, err := readCopy(repo, c)
		assertErrorIs(t, err, ErrDamaged)
		editFile(t, file, flip)
	}
}

// The commands in docs/guides/stores.md restore a copy with the recovery key alone.
func TestRestoreWithoutMqhk(t *testing.T) { RunRestoreWithoutMqhk(t, func(*testing.T, *Config) {}) }

// RunRestoreWithoutMqhk runs the commands in docs/guides/stores.md on a store that option
// configures; see RunConformance.
func RunRestoreWithoutMqhk(t *testing.T, option func(*testing.T, *Config)) {
	t.Helper()
	for _, name := range []string{"sh", "age", "age-keygen", "zstd", "sha256sum"} {
		program.Require(t, name)
	}
	page := strings.ReplaceAll(string(readFile(t, "../../docs/guides/stores.md")), "\r\n", "\n")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1)
	blocks = slices.DeleteFunc(blocks, func(block []string) bool { return !strings.HasPrefix(strings.TrimSpace(block[1]), "age") })
	if len(blocks) != 2 {
		t.Fatalf("docs/guides/stores.md has %d sh blocks with age, want one that creates keys and one that restores", len(blocks))
	}
	dir := t.TempDir()
	run := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Stderr = dir, io.Discard
		output, err := cmd.Output()
		return string(output), err
	}
	recipient, err := run(blocks[0][1])
	if err != nil {
		t.Fatal(err)
	}
	keys := withKeys(t, string(readFile(t, filepath.Join(dir, "store.key"))), strings.TrimSpace(recipient))
	repo := newStore(t, keys, withCompression, func(config *Config) { option(t, config) })
	content := randomBytes(1, frameBytes+100)
	put(t, repo, extent("S0000041.LOG"), Metadata{}, []byte("another extent"))
	put(t, repo, extent("S0000042.LOG"), Metadata{}, content)
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(repo.path, "ORDERS.qm"))); err != nil {
		t.Fatal(err)
	}
	removeFile(t, filepath.Join(dir, "store.key"))
	if output, err := run(blocks[1][1]); err != nil || !strings.Contains(output, digestOf(content)) {
		t.Fatalf("the commands printed %q, %v; want the SHA-256", output, err)
	}
	if !bytes.Equal(readFile(t, filepath.Join(dir, "S0000042.LOG")), content) {
		t.Error("the restored extent differs")
	}
	manifests, _ := filepath.Glob(filepath.Join(dir, "*S0000042*.json"))
	editFile(t, manifests[0], replaceOnce(digestOf(content), digestOf(nil)))
	if _, err := run(blocks[1][1]); err == nil {
		t.Error("the commands accept a wrong SHA-256")
	}
}

func TestParseKeysIgnoresSpaces(t *testing.T) {
	secret, _ := newKey(t)
	if _, err := ParseKeys("  \n # a comment\r\n"+secret+" \n\t\n", nil); err != nil {
		t.Error(err)
	}
}
