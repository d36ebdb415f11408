package store

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// A store has one directory per queue manager. In that directory, each copy has a
// manifest file and a content file. Their names share a prefix, called the stem (see
// [copyID.stem]).
const (
	dirSuffix      = ".qm"
	documentSuffix = ".docs" // replaces dirSuffix for a queue manager's documents
	manifestSuffix = ".json"
	tempSuffix     = ".part" // suffix of a file that is still being written
	lockFileName   = "lock"
	// pendingDir is the subdirectory for markers, which name the segments whose files are
	// being changed.
	pendingDir = "pending"
)

func isQueueManagerDir(name string) bool {
	return strings.HasSuffix(name, dirSuffix) || strings.HasSuffix(name, documentSuffix)
}

func markerPath(dir, stem string) string { return dir + "/" + pendingDir + "/" + stem }

// isStem reports whether name has the four fields of a stem. A shorter name must not be
// taken for a marker, because it is a prefix of the files of many copies.
func isStem(name string) bool { return strings.Count(name, ".") == 3 }

// copyID identifies a segment uniquely. The segment's name is not enough, because the
// names of journal receivers (IBM i) and log extents (Multiplatforms) are reused.
//
// Receivers are distinguished by the times at which they were attached to and detached
// from the journal (opened and closed). These are truncated to seconds, the precision of
// attach times. Extents have no times, so they are distinguished by their first and last
// log entry. Both are also distinguished by the incarnation of their log, because another
// queue manager of the same name has segments with the same names and numbers.
type copyID struct {
	segment                  recovery.SegmentID
	opened, closed           mq.Timestamp
	first, last, incarnation string
	isDocument               bool
}

func (m Manifest) copyID() copyID {
	id := newCopyID(m.ID(), m.Opened, m.Closed, m.First, m.Last, m.Incarnation)
	id.isDocument = m.Document != nil
	return id
}

// Key returns a name that is unique to the segment and safe to use as a file name.
func (m Manifest) Key() string { return encodeName(m.QueueManager) + "." + m.copyID().stem() }

// Path returns where the manifest is in its store.
func (m Manifest) Path() string { return m.copyID().manifestPath() }

func copyIDOf(c recovery.Copy) copyID {
	return newCopyID(c.Segment, c.Opened, c.Closed, c.From, c.To, c.Incarnation)
}

// newCopyID returns the copyID of a segment. It treats an invalid time as zero. No
// manifest has an invalid time, so a lookup with such a copyID finds nothing.
func newCopyID(id recovery.SegmentID, opened, closed, first, last, incarnation string) copyID {
	openedAt, _ := mq.ParseTimestamp(opened)
	closedAt, _ := mq.ParseTimestamp(closed)
	result := copyID{segment: id, opened: openedAt.WholeSeconds(), closed: closedAt.WholeSeconds(), incarnation: incarnation}
	if openedAt.IsZero() {
		result.first = first
		result.last = last
	}
	return result
}

// dir returns the name of the directory that has the copy.
func (i copyID) dir() string { return encodeName(i.segment.QueueManager) + suffixOfDir(i.isDocument) }

func suffixOfDir(hasDocuments bool) string {
	if hasDocuments {
		return documentSuffix
	}
	return dirSuffix
}

// stem returns the common prefix of a copy's file names: LIBRARY.SEGMENT.OPENED.DIGEST,
// where DIGEST is a hash of the whole copyID. An example is
// QMORDERS.AMQA000008.20260527135900.6F1E2A3B4C5D6E7F.
func (i copyID) stem() string {
	// A missing time is written like an empty name; see encodeName.
	opened := "="
	if !i.opened.IsZero() {
		opened = i.opened.Format("20060102150405")
	}
	parts := []string{i.segment.QueueManager, i.segment.Library, i.segment.Name, i.opened.String(), i.closed.String(), i.first, i.last}
	if i.incarnation != "" { // omitted if empty, to preserve the names of older copies
		parts = append(parts, i.incarnation)
	}
	text := strings.Join(parts, "\x00")
	return strings.Join([]string{encodeName(i.segment.Library), encodeName(i.segment.Name), opened, shortDigest(text)}, ".")
}

func (i copyID) manifestPath() string {
	return i.dir() + "/" + i.stem() + manifestSuffix
}

// filePrefix returns the common prefix of the paths of a segment's files.
func (i copyID) filePrefix() string {
	return i.dir() + "/" + i.stem() + "."
}

// contentPath returns the path of the content file. The name includes the digest or a
// random ID, so that a crash can never pair a manifest with different content.
func (m Manifest) contentPath() string {
	id := m.ContentID
	if id == "" {
		id = strings.ToUpper(m.SHA256[:16])
	}
	path := m.copyID().filePrefix() + id + "." + string(m.Form)
	if m.Encoding == Zstd {
		path += ".zst"
	}
	if m.encrypted() {
		path += ".age"
	}
	return path
}

// shortDigest returns the first 64 bits of a SHA-256 in upper-case hex, enough to
// distinguish segments of the same name.
func shortDigest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return strings.ToUpper(hex.EncodeToString(sum[:8]))
}

// maxNameLen is the maximum length of a name in bytes. MQ names have at most 48 bytes and
// z/OS data set names at most 44.
const maxNameLen = 255

// maxIncarnationLen is the maximum length of an incarnation in bytes. It exceeds
// maxNameLen because an incarnation includes the log path, which has up to 1024 bytes
// (DISPLAY QMSTATUS LOGPATH).
const maxIncarnationLen = 4096

// These limits let three encoded names, a date and two digests fit in a 255-byte file
// name.
const (
	maxEncodedLen = 64
	maxPrefixLen  = 36 // a longer name is cut to this, and a digest is appended
)

const upperHex = "0123456789ABCDEF"

// encodeName encodes a name for use in a file name. Different names remain different even
// on file systems that fold case or normalize Unicode:
//
//	A-Z 0-9 _   unchanged
//	+X          the lower-case letter x
//	=XX         any other byte, in hex
//	=           the empty name
//	P@DIGEST    a long name with prefix P
//
// The result is never a Windows device name. It contains no dot, and no ~, which Windows
// uses in short names.
func encodeName(name string) string {
	if name == "" {
		return "="
	}
	var encoded strings.Builder
	prefixLen := 0
	for i := range len(name) {
		encoded.WriteString(encodeByte(name[i], i == 0 && isDeviceName(name)))
		if encoded.Len() <= maxPrefixLen {
			prefixLen = encoded.Len()
		}
	}
	if encoded.Len() <= maxEncodedLen {
		return encoded.String()
	}
	sum := sha256.Sum256([]byte(name))
	digest := base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:16])
	return encoded.String()[:prefixLen] + "@" + digest
}

// encodeByte encodes one byte for encodeName. With forceEscape, even an upper-case letter
// or a digit is written in hex.
func encodeByte(c byte, forceEscape bool) string {
	switch {
	case !forceEscape && (c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '_'):
		return string(rune(c))
	case c >= 'a' && c <= 'z':
		return "+" + string(rune(c-'a'+'A'))
	default:
		return "=" + upperHex[c>>4:c>>4+1] + upperHex[c&15:c&15+1]
	}
}

// isDeviceName reports whether Windows reserves name for a device, with any extension
// (Microsoft, "Naming Files, Paths, and Namespaces"). Lower-case names need no check
// because they are always escaped.
func isDeviceName(name string) bool {
	switch name {
	case "CON", "PRN", "AUX", "NUL":
		return true
	}
	return len(name) == 4 && (name[:3] == "COM" || name[:3] == "LPT") && name[3] >= '0' && name[3] <= '9'
}

// checkName rejects names that no platform produces or that a manifest cannot represent
// exactly.
func checkName(field, name string) error { return checkText(field, name, maxNameLen) }

// checkText is checkName with a different length limit. field names the value in errors.
func checkText(field, name string, maxLen int) error {
	switch {
	case len(name) > maxLen:
		return fmt.Errorf("%w: %s has %d bytes, more than %d", ErrInvalidSegment, field, len(name), maxLen)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("%w: %s %q contains invalid characters", ErrInvalidSegment, field, name)
	case name != strings.TrimSpace(name):
		return fmt.Errorf("%w: %s %q begins or ends with white space", ErrInvalidSegment, field, name)
	}
	return nil
}
