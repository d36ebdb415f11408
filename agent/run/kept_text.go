package run

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
)

// Errors from reading a plan.
var (
	ErrNotAPlan = errors.New("not a saved plan")
	ErrVersion  = errors.New("the plan was saved by another version of mqhk; make a new plan")
	ErrModified = errors.New("the plan was modified after it was saved; make a new plan")
)

// maxFileSize is the size limit of a plan in bytes, about 200,000 deletes.
const maxFileSize = 128 << 20

// canonical returns the JSON, without white space, from which the ID is computed.
func (k Kept) canonical() ([]byte, error) {
	var text bytes.Buffer
	w := json.NewEncoder(&text)
	w.SetEscapeHTML(false) // for readability
	if err := w.Encode(k); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), nil
}

// digest computes the plan's ID.
func (k Kept) digest() (string, error) {
	k.ID = ""
	text, err := k.canonical()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

// Text returns the plan as it is stored in its file and in the ledger.
func (k Kept) Text() ([]byte, error) {
	canonical, err := k.canonical()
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
func parse(text []byte) (Kept, error) {
	var version struct {
		Schema string `json:"schema"`
	}
	switch err := json.Unmarshal(text, &version); {
	case err != nil:
		return Kept{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	case version.Schema == "":
		return Kept{}, fmt.Errorf("%w: the schema is missing", ErrNotAPlan)
	case version.Schema != KeptSchema:
		return Kept{}, fmt.Errorf("%w: its schema is %q, this mqhk reads %q", ErrVersion, version.Schema, KeptSchema)
	}
	var k Kept
	r := json.NewDecoder(bytes.NewReader(text))
	r.DisallowUnknownFields()
	if err := r.Decode(&k); err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	reencoded, err := k.canonical()
	if err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	if id, err := k.digest(); err != nil || id != k.ID || !bytes.Equal(reencoded, compact.Bytes()) {
		return Kept{}, ErrModified
	}
	if err := k.validate(); err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	}
	return k, nil
}
