package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/agent/internal/jsonlimit"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Schema is the manifest format version. Fields may be added, but not renamed or
// removed.
const Schema = "mqhk.manifest/v3"

// errSchema reports a manifest written by another version of mqhk. Such a manifest is
// never overwritten.
var errSchema = errors.New("another version of mqhk wrote it")

// Encoding is the compression format of a copy.
type Encoding string

// Encodings of a copy. A manifest's Bytes and SHA256 always describe the uncompressed
// content, so `zstd -dc FILE | sha256sum` verifies a copy without mqhk.
const (
	Uncompressed Encoding = ""
	Zstd         Encoding = "zstd"
)

// Manifest describes one archived copy of a log segment: which segment it holds and how
// to verify it. It is stored as a JSON file, and the copy itself is called the content.
// Compressed content may be split into frames, which are chunks that zstd compresses
// independently. The fields without a comment are explained at [Metadata].
type Manifest struct {
	QueueManager   string          `json:"queue_manager"`
	Library        string          `json:"library,omitempty"`
	Segment        string          `json:"segment"`
	Opened         string          `json:"opened,omitempty"`
	Closed         string          `json:"closed,omitempty"`
	First          string          `json:"first,omitempty"`
	Last           string          `json:"last,omitempty"`
	Incarnation    string          `json:"incarnation,omitempty"`
	Mode           string          `json:"mode,omitempty"`
	Owner          string          `json:"owner,omitempty"`
	Group          string          `json:"group,omitempty"`
	Form           Form            `json:"form"`
	Encoding       Encoding        `json:"encoding,omitempty"`
	Bytes          int64           `json:"bytes"`                   // size of the uncompressed content
	SHA256         string          `json:"sha256"`                  // digest of the uncompressed content
	StoredBytes    int64           `json:"stored_bytes"`            // size of the content file; 0 if another product holds the content
	FrameBytes     int64           `json:"frame_bytes,omitempty"`   // uncompressed size of each zstd frame; 0 if there are no frames
	StoredCRC32C   string          `json:"stored_crc32c,omitempty"` // checksum of the frames and the seek table, before any encryption
	ContentID      string          `json:"content_id,omitempty"`    // replaces the digest in the name of the content file
	Recipients     []string        `json:"recipients,omitempty"`    // public keys to which the content is encrypted; empty if it is not
	Origin         string          `json:"origin,omitempty"`
	RecoveryPoints []RecoveryPoint `json:"recovery_points,omitempty"`
	Run            string          `json:"run,omitempty"`
	Created        time.Time       `json:"created"`            // by the agent's clock
	Verified       time.Time       `json:"verified,omitzero"`  // when an apply last read the content; see [Repository.SetVerified]
	Marked         time.Time       `json:"marked,omitzero"`    // when a prune marked the copy for deletion; zero if it is not marked
	Damage         *Damage         `json:"damage,omitempty"`   // nil unless the last verification failed
	Document       *Document       `json:"document,omitempty"` // nil for a segment
}

// Damage records that a copy failed verification.
type Damage struct {
	Detected time.Time `json:"detected"`
	Reason   string    `json:"reason"`
}

// envelope is the format of a manifest file. SHA256 is the digest of the compacted
// manifest JSON. It detects damage, and covers fields added by later versions. HMAC
// covers the same bytes, and so binds the checksum of the content to the segment.
type envelope struct {
	Schema    string          `json:"schema"`
	Manifest  json.RawMessage `json:"manifest"`
	SHA256    string          `json:"sha256"`
	HMAC      string          `json:"hmac,omitempty"`
	HMACKeyID string          `json:"hmac_key_id,omitempty"`
}

// ID returns the ID of the segment.
func (m Manifest) ID() recovery.SegmentID {
	return recovery.SegmentID{QueueManager: m.QueueManager, Library: m.Library, Name: m.Segment}
}

func (m Manifest) encrypted() bool { return len(m.Recipients) > 0 }

// withContentOf returns m with the fields that describe the content file of other.
func (m Manifest) withContentOf(other Manifest) Manifest {
	m.Bytes = other.Bytes
	m.SHA256 = other.SHA256
	m.StoredBytes = other.StoredBytes
	m.StoredCRC32C = other.StoredCRC32C
	m.Encoding = other.Encoding
	m.FrameBytes = other.FrameBytes
	m.Form = other.Form
	m.ContentID = other.ContentID
	m.Recipients = other.Recipients
	return m
}

// toCopy converts m to the [recovery.Copy] of the named store. A copy with recorded
// damage never counts as verified.
func (m Manifest) toCopy(store string, verified bool) recovery.Copy {
	return recovery.Copy{
		Segment: m.ID(), Store: store, Opened: m.Opened, Closed: m.Closed, From: m.First, To: m.Last,
		Bytes: m.Bytes, SHA256: m.SHA256, Incarnation: m.Incarnation, Verified: verified && m.Damage == nil,
	}
}

// newManifest returns a manifest with the fields that are known before the content is
// read.
func newManifest(segment recovery.Segment, meta Metadata, now time.Time) (Manifest, error) {
	m := Manifest{
		QueueManager: segment.ID.QueueManager, Library: segment.ID.Library, Segment: segment.ID.Name,
		Opened: meta.Opened, Closed: meta.Closed, First: meta.First, Last: meta.Last,
		Incarnation: meta.Incarnation, Mode: meta.Mode, Owner: meta.Owner, Group: meta.Group,
		Form: meta.Form, Origin: meta.Origin, RecoveryPoints: meta.RecoveryPoints, Run: meta.Run, Created: now.UTC().Round(0),
		Verified: meta.Time.UTC(),
	}
	switch {
	case segment.State == recovery.Current:
		return m, fmt.Errorf("%w: it is still being written", ErrInvalidSegment)
	case segment.State == recovery.Reuse:
		return m, fmt.Errorf("%w: it is awaiting reuse and contains no log records", ErrInvalidSegment)
	// A segment with neither a library nor times is not an IBM i receiver, so it must be
	// an extent.
	case m.Library == "" && m.Opened == "" && m.Closed == "" && !extentName.MatchString(m.Segment):
		return m, fmt.Errorf("%w: %q is not a log extent name (Snnnnnnn.LOG)", ErrInvalidSegment, m.Segment)
	}
	return m, m.validateMetadata()
}

// extentName matches the file names of log extents that can contain log records, such as
// S0000042.LOG. It excludes extents awaiting reuse, whose names begin with R, and other
// files such as the log control file.
var extentName = lazyregexp.New(`^S[0-9]{7}\.LOG$`)

// validateMetadata rejects a segment that cannot be stored or looked up again. It also
// rejects an IBM i journal receiver that has an attach time (Opened) but no detach time
// (Closed), because the receiver may still be in use and its copy would be incomplete.
func (m Manifest) validateMetadata() error {
	for _, err := range []error{
		checkName("queue manager", m.QueueManager),
		checkName("library", m.Library),
		checkName("segment", m.Segment),
		checkName("first entry", m.First),
		checkName("last entry", m.Last),
		checkText("incarnation", m.Incarnation, maxIncarnationLen),
		checkName("mode", m.Mode),
		checkName("owner", m.Owner),
		checkName("group", m.Group),
	} {
		if err != nil {
			return err
		}
	}
	opened, errOpened := mq.ParseTimestamp(m.Opened)
	closed, errClosed := mq.ParseTimestamp(m.Closed)
	switch {
	case m.QueueManager == "" || m.Segment == "":
		return fmt.Errorf("%w: the segment or queue manager name is empty", ErrInvalidSegment)
	case errOpened != nil || errClosed != nil:
		return fmt.Errorf("%w: attach or detach time: %w", ErrInvalidSegment, errors.Join(errOpened, errClosed))
	case opened.IsZero() != closed.IsZero():
		return fmt.Errorf("%w: the attach or detach time is missing: %q to %q", ErrInvalidSegment, m.Opened, m.Closed)
	case m.Form != Plain && m.Form != SaveFile && (m.Form != Tar || m.Document == nil):
		return fmt.Errorf("%w: form %q is not %s or %s", ErrInvalidSegment, m.Form, Plain, SaveFile)
	}
	return nil
}

var crc32cPattern = lazyregexp.New(`^[0-9a-f]{8}$`)

var contentIDPattern = lazyregexp.New(`^[0-9A-Z]{0,32}$`)

// validate checks that m describes a complete copy.
func (m Manifest) validate() error {
	digest, err := hex.DecodeString(m.SHA256)
	_, _, extentErr := mq.ParseExtent(m.Segment)
	switch {
	case extentErr == nil && !extentName.MatchString(m.Segment): // the ledger would not know it
		return fmt.Errorf("invalid spelling of the extent %q", m.Segment)
	case err != nil || len(digest) != sha256.Size || m.SHA256 != strings.ToLower(m.SHA256):
		return fmt.Errorf("invalid SHA-256 %q: want lower-case hex digits", m.SHA256)
	case m.Encoding != Uncompressed && m.Encoding != Zstd:
		return fmt.Errorf("unknown encoding %q", m.Encoding)
	case m.FrameBytes < 0 || m.FrameBytes > frameBytes || m.FrameBytes > 0 && m.Encoding != Zstd:
		return fmt.Errorf("unsupported frame size %d for encoding %q", m.FrameBytes, m.Encoding)
	case m.FrameBytes > 0 && !crc32cPattern.MatchString(m.StoredCRC32C):
		return fmt.Errorf("invalid CRC-32C %q: want lower-case hex digits", m.StoredCRC32C)
	case !contentIDPattern.MatchString(m.ContentID):
		return fmt.Errorf("invalid content ID %q", m.ContentID)
	case m.Document != nil && (m.Segment != m.Document.segmentName() || m.Incarnation != m.Document.incarnation()):
		return fmt.Errorf("the document %q is stored as another", m.Document)
	}
	if err := m.checkSizes(); err != nil {
		return err
	}
	return m.validateMetadata()
}

// encode returns the contents of the manifest file, with an HMAC unless keys is nil.
func (m Manifest) encode(keys *Keys) ([]byte, error) {
	raw, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("writing the manifest of %s: %w", m.ID(), err)
	}
	file := envelope{Schema: Schema, Manifest: raw, SHA256: digestOf(raw)}
	if keys != nil {
		key := keys.macKeyFor(m)
		file.HMACKeyID = key.id
		file.HMAC = key.sum(raw)
	}
	text, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("writing the manifest of %s: %w", m.ID(), err)
	}
	return append(text, '\n'), nil
}

// parseManifest parses and validates a manifest file, and checks its HMAC. Errors wrap ErrBadManifest.
func parseManifest(text []byte, keys *Keys) (checkedManifest, error) {
	damaged := func(reason string) (checkedManifest, error) {
		return checkedManifest{}, fmt.Errorf("%w: it is damaged: %s", ErrBadManifest, shorten(reason))
	}
	var file envelope
	if err := json.Unmarshal(text, &file); err != nil {
		return damaged(err.Error())
	}
	if file.Schema != Schema {
		return checkedManifest{}, fmt.Errorf("%w: %w (schema %.40q, not %s); restore with that version, and archive to a new store",
			ErrBadManifest, errSchema, file.Schema, Schema)
	}
	var raw bytes.Buffer
	if err := json.Compact(&raw, file.Manifest); err != nil {
		return damaged(err.Error())
	}
	file.Manifest = raw.Bytes()
	switch {
	case digestOf(file.Manifest) != file.SHA256:
		return damaged("checksum mismatch")
	case !utf8.Valid(file.Manifest): // each invalid byte would decode to three
		return damaged("invalid UTF-8")
	}
	var m Manifest
	if err := jsonlimit.Unmarshal(file.Manifest, &m, maxManifestElements); err != nil {
		return damaged(err.Error())
	}
	if err := m.validate(); err != nil {
		return damaged(err.Error())
	}
	return checkedManifest{Manifest: m, mac: keys.checkMAC(file)}, nil
}

func digestOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// CheckSize returns ErrInvalidSegment if the content is empty or too large, or if want is positive and
// differs from m.Bytes.
func (m Manifest) CheckSize(want int64) error {
	switch {
	case m.Bytes == 0:
		return fmt.Errorf("%w: it is empty", ErrInvalidSegment)
	case want > 0 && m.Bytes != want:
		return fmt.Errorf("%w: read %d bytes, expected %d", ErrInvalidSegment, m.Bytes, want)
	}
	if err := m.checkSizes(); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidSegment, err)
	}
	return nil
}
