package planfile

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrExists means that writing a plan would overwrite a file.
var ErrExists = errors.New("the file already exists")

// Read reads a plan from a file. The error wraps [ErrNotAPlan], [ErrVersion],
// [ErrModified] or a file system error.
func Read(path string) (Plan, error) {
	f, err := os.Open(path)
	if err != nil {
		return Plan{}, fmt.Errorf("reading the plan: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err = cmp.Or(err, f.Close()); err != nil {
		return Plan{}, fmt.Errorf("reading the plan in %s: %w", path, err)
	}
	if len(text) > maxFileSize {
		return Plan{}, fmt.Errorf("reading the plan in %s: %w: it is larger than %d bytes", path, ErrNotAPlan, maxFileSize)
	}
	p, err := parse(text)
	if err != nil {
		return Plan{}, fmt.Errorf("reading the plan in %s: %w", path, err)
	}
	return p, nil
}

// Write writes a plan to a new file that only its owner can access, and returns when the
// file is durable. After a crash the file is complete or absent; a temporary file
// NAME.*.new may remain and can be removed. An existing file is left unchanged, and the
// error wraps [ErrExists].
func Write(path string, p Plan) error {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("writing the plan to %s: %w", path, err)
	}
	dir := filepath.Dir(absolute)
	if err := writeFile(osDir{fsys.Dir(dir), dir}, filepath.Base(absolute), p); err != nil {
		return fmt.Errorf("writing the plan to %s: %w", path, err)
	}
	return nil
}

// linkFS is a file system with hard links. Link fails with fs.ErrExist if the new name is
// taken.
type linkFS interface {
	fsys.FS
	Link(from, to string) error
}

// osDir implements linkFS for a directory of the operating system.
type osDir struct {
	fsys.FS
	path string
}

// Link creates a hard link. Unlike a rename, a link cannot replace a file that another
// process has created meanwhile.
func (d osDir) Link(from, to string) error {
	return os.Link(filepath.Join(d.path, from), filepath.Join(d.path, to))
}

// writeFile writes the plan to a temporary file, syncs it, and links it to its final
// name.
func writeFile(files linkFS, name string, p Plan) error {
	text, err := p.Text()
	if err != nil {
		return err
	}
	tmp := name + "." + rand.Text() + fsys.TempSuffix
	f, err := files.Create(tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = files.Link(tmp, name)
	}
	if errors.Is(err, fs.ErrExist) {
		err = ErrExists
	}
	if err := errors.Join(err, files.Remove(tmp)); err != nil {
		return err
	}
	return files.SyncDir(".")
}

// Errors from reading a plan.
var (
	ErrNotAPlan = errors.New("not a saved plan")
	ErrVersion  = errors.New("the plan was saved by another version of mqhk; make a new plan")
	ErrModified = errors.New("the plan was modified after it was saved; make a new plan")
)

// maxFileSize is the size limit of a plan in bytes. It allows about 200,000 delete
// actions.
const maxFileSize = 128 << 20

// canonical returns the plan as JSON without white space.
func (p Plan) canonical() ([]byte, error) {
	var text bytes.Buffer
	w := json.NewEncoder(&text)
	w.SetEscapeHTML(false) // for readability
	if err := w.Encode(p); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), nil
}

// digest computes the plan's ID: the SHA-256 hash of its canonical JSON with an empty ID.
func (p Plan) digest() (string, error) {
	p.ID = ""
	text, err := p.canonical()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

// Text returns the plan as it is stored in its file and in the ledger.
func (p Plan) Text() ([]byte, error) {
	canonical, err := p.canonical()
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := json.Indent(&text, canonical, "", "  "); err != nil {
		return nil, err
	}
	text.WriteByte('\n')
	if text.Len() > maxFileSize {
		return nil, fmt.Errorf("the plan has %d bytes, more than the limit of %d", text.Len(), maxFileSize)
	}
	return text.Bytes(), nil
}

// parse decodes a plan. It rejects any modification other than white space, including
// those that the JSON decoder ignores, such as a duplicate key.
func parse(text []byte) (Plan, error) {
	var version struct {
		Schema string `json:"schema"`
	}
	switch err := json.Unmarshal(text, &version); {
	case err != nil:
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	case version.Schema == "":
		return Plan{}, fmt.Errorf("%w: the schema is missing", ErrNotAPlan)
	case version.Schema != Schema:
		return Plan{}, fmt.Errorf("%w: its schema is %q, this mqhk reads %q", ErrVersion, version.Schema, Schema)
	}
	var p Plan
	r := json.NewDecoder(bytes.NewReader(text))
	r.DisallowUnknownFields()
	if err := r.Decode(&p); err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	reencoded, err := p.canonical()
	if err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	// The ID detects changed values. Comparing the text with the re-encoded plan detects
	// the changes that the decoder ignores.
	if id, err := p.digest(); err != nil || id != p.ID || !bytes.Equal(reencoded, compact.Bytes()) {
		return Plan{}, ErrModified
	}
	if err := p.validate(); err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	return p, nil
}
