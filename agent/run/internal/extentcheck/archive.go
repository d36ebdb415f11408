package extentcheck

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/mqhk/mqhk/agent/ledger"
)

// ErrChanged means that an extent no longer has the checksum that mqhk has recorded.
var ErrChanged = errors.New("its content has changed since mqhk recorded its checksum")

// Expected has the checksums with which extents are compared while they are archived.
type Expected struct {
	checker Checker
	log     *Log
	sums    map[string]ledger.ExtentChecksum
}

// Expected returns the checksums of a log. log may be nil.
func (c Checker) Expected(ctx context.Context, log *Log) (*Expected, error) {
	expected := &Expected{c, log, map[string]ledger.ExtentChecksum{}}
	if log == nil {
		return expected, nil
	}
	sums, err := c.Ledger.ExtentChecksums(ctx, c.targets()...)
	for _, e := range log.extents {
		if sum, ok := sums[e.name]; ok && log.owns(sum) && !e.isChanged && !c.mayBeRewritten(ctx, log, e, sum) {
			expected.sums[e.name] = sum
		}
	}
	return expected, err
}

// Reader returns the content of an extent, which has the given size. If the extent differs from its checksum,
// the reader records that, and fails with [ErrChanged] before the last bytes, so that no copy is completed.
func (e *Expected) Reader(ctx context.Context, name string, size int64, content io.Reader) io.Reader {
	sum, ok := e.sums[name]
	if !ok {
		return content
	}
	return &comparingReader{source: content, left: size, hash: sha256.New(), compare: func(found string) error {
		if found == sum.SHA256 {
			return nil
		}
		return errors.Join(fmt.Errorf("%s: %w", name, ErrChanged), e.checker.recordChange(ctx, e.log, sum, nil))
	}}
}

type comparingReader struct {
	source  io.Reader
	left    int64
	hash    hash.Hash
	compare func(sha256 string) error
	err     error // of compare
}

func (r *comparingReader) Read(b []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.source.Read(b)
	r.hash.Write(b[:n])
	r.left -= int64(n)
	if n > 0 && r.left == 0 {
		r.err = r.compare(hex.EncodeToString(r.hash.Sum(nil)))
	}
	if r.err != nil {
		return 0, r.err
	}
	return n, err
}
