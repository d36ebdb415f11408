package harness

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/agent/store"
)

// cmdForge implements the script command "forge PATTERN [encrypted]", which replaces the copy
// whose manifest matches with one of the same size, that is not authenticated. It is plain,
// or encrypted to the public keys in the manifest.
func cmdForge(ts *testscript.TestScript, _ bool, args []string) {
	paths, _ := filepath.Glob(ts.MkAbs(args[0]) + ".json")
	if len(paths) != 1 {
		ts.Fatalf("%d manifests match", len(paths))
	}
	var file struct{ Manifest store.Manifest }
	ts.Check(json.Unmarshal([]byte(ts.ReadFile(paths[0])), &file))
	m := file.Manifest
	var header bytes.Buffer // makes it a valid document too
	ts.Check(tar.NewWriter(&header).WriteHeader(&tar.Header{Name: "FORGED"}))
	content := make([]byte, m.Bytes)
	copy(content, header.Bytes())
	m.SHA256 = fmt.Sprintf("%x", sha256.Sum256(content))
	m.StoredBytes = m.Bytes
	m.Encoding = store.Uncompressed
	m.FrameBytes = 0
	name := strings.TrimSuffix(paths[0], "json") + "FORGED." + string(m.Form)
	if slices.Contains(args, "encrypted") {
		name += ".age"
		content = encrypt(ts, content, m.Recipients)
		m.StoredBytes = int64(len(content))
	} else {
		m.Recipients = nil
	}
	m.ContentID = "FORGED"
	raw, err := json.Marshal(m)
	ts.Check(err)
	ts.Check(os.WriteFile(name, content, 0o600))
	ts.Check(os.WriteFile(paths[0], fmt.Appendf(nil, `{"schema":%q,"manifest":%s,"sha256":"%x"}`, store.Schema, raw, sha256.Sum256(raw)), 0o600))
}

func encrypt(ts *testscript.TestScript, content []byte, publicKeys []string) []byte {
	recipients, err := age.ParseRecipients(strings.NewReader(strings.Join(publicKeys, "\n")))
	ts.Check(err)
	var encrypted bytes.Buffer
	w, err := age.Encrypt(&encrypted, recipients...)
	ts.Check(err)
	_, err = w.Write(content)
	ts.Check(err)
	ts.Check(w.Close())
	return encrypted.Bytes()
}
