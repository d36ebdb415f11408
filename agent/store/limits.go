package store

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Limits on one manifest and its content.
const (
	maxManifestBytes    = 1 << 20
	maxManifestElements = 4 * sdk.MaxDocumentFiles
	maxErrorLen         = 600
	maxContentBytes     = 2 << 40 // a journal receiver has at most 1 TB
	maxExtentBytes      = 1 << 30 // MQ allows 65,535 pages of 4 KiB
	maxFrames           = maxContentBytes / frameBytes
)

// Limits on the listing of one directory.
const (
	maxNames         = 250_000 // a copy has two
	maxNameBytes     = 32 << 20
	maxListErrors    = 100
	maxListingTime   = 30 * time.Minute
	listBatch        = 128      // manifests that are fetched, and compared with the ledger, at a time
	parallelBatches  = 4        // batches that are read at the same time
	maxPrefetchBytes = 64 << 10 // a larger manifest is read alone
	// Manifests without a valid HMAC may together exceed the usual size by maxExcessBytes.
	usualManifestBytes = 2 << 10
	maxExcessBytes     = 32 << 20
	// maxMarkers is how many interrupted writes one writer cleans up. Each costs a listing.
	maxMarkers = 32
)

const removeForeignAdvice = "move out what mqhk did not write or no recovery needs; see docs/guides/stores.md#limits"

var (
	// ErrTooManyFiles reports that a directory of a store cannot be listed in bounded memory.
	ErrTooManyFiles = errors.New("the directory has too many files; " + removeForeignAdvice)
	errTooManyLarge = fmt.Errorf("%w: the directory has too many large manifests; %s", ErrBadManifest, removeForeignAdvice)
)

// nameCounter limits the names of one listing.
type nameCounter struct{ names, bytes int }

func (c *nameCounter) add(size int) error {
	c.names++
	c.bytes += size
	if c.names > maxNames || c.bytes > maxNameBytes {
		return ErrTooManyFiles
	}
	return nil
}

// excessBytes estimates by how much m, parsed from text, needs more memory than is usual.
func excessBytes(text []byte, m Manifest) int {
	const stringSize = 16
	values := 4*cap(m.RecoveryPoints) + cap(m.Recipients)
	if m.Document != nil {
		values += cap(m.Document.Files)
	}
	return max(0, len(text)+values*stringSize-usualManifestBytes)
}

// checkSizes rejects sizes that would make a reader of the content use unbounded memory or time.
func (m Manifest) checkSizes() error {
	const headerBytes = 4 << 20 // of age and zstd
	limit := int64(maxContentBytes)
	if extentName.MatchString(m.Segment) {
		limit = maxExtentBytes
	}
	switch {
	case m.Bytes <= 0 || m.Bytes > limit || m.StoredBytes < 0 || m.StoredBytes > m.Bytes+m.Bytes/8+headerBytes:
		return fmt.Errorf("invalid size: %d bytes, stored as %d", m.Bytes, m.StoredBytes)
	case m.FrameBytes > 0 && m.Bytes/m.FrameBytes > maxFrames:
		return fmt.Errorf("invalid size: %d bytes in frames of %d", m.Bytes, m.FrameBytes)
	}
	return nil
}

// shorten limits text that may quote what a store contains.
func shorten(text string) string { return plaintext.Truncate(text, maxErrorLen) }
