package s3store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/mqhk/mqhk/agent/store"
)

// A conditional write replaces an object only if it still has the ETag that the writer has seen.
// HTTP wants that ETag in quotes. Ceph's gateway and DigitalOcean Spaces refuse every write with
// quotes, but compare an ETag without them (github.com/block/buzz/issues/3002). Another server may
// ignore such a malformed condition, so the quotes are left out only after a probe.

// conditionSupport is what a probe has shown about a server.
type conditionSupport int

const (
	notProbed conditionSupport = iota
	comparesQuoted
	comparesUnquoted
	ignoresConditions // or responds with 501
)

// condition is that of one write. The zero value is none.
type condition struct {
	isNew      bool // the object must not exist
	etag       string
	isUnquoted bool
}

func (c condition) setHeader(header http.Header) {
	switch {
	case c.isNew:
		header.Set("If-None-Match", "*")
	case c.isUnquoted:
		header.Set("If-Match", c.etag)
	case c.etag != "":
		header.Set("If-Match", `"`+c.etag+`"`)
	}
}

// writeHeaders adds the headers for a condition and for SSE-KMS. The client has no other way to
// sign a header of the caller's choice, and its own If-Match always has quotes.
type writeHeaders struct {
	condition condition
	kmsKey    string
}

func (writeHeaders) Type() encrypt.Type { return encrypt.KMS }

func (h writeHeaders) Marshal(header http.Header) {
	h.condition.setHeader(header)
	if h.kmsKey != "" {
		header.Set(encrypt.SseGenericHeader, "aws:kms")
		header.Set(encrypt.SseKmsKeyID, h.kmsKey)
	}
}

func (b *bucket) writeOptions(c condition) minio.PutObjectOptions {
	return minio.PutObjectOptions{
		ServerSideEncryption: writeHeaders{c, b.config.KMSKey},
		DisableContentSha256: true, // disables the aws-chunked encoding, which some servers mishandle
	}
}

func (b *bucket) PutIf(ctx context.Context, key, version string, data []byte) error {
	ctx, cancel := withRetryLimit(ctx)
	defer cancel()
	fullKey := b.config.Prefix + key
	wanted := condition{isNew: version == "", etag: version, isUnquoted: b.knownSupport() == comparesUnquoted}
	err := b.put(ctx, fullKey, data, wanted)
	if hasStatus(err, http.StatusPreconditionFailed) && !wanted.isNew && !wanted.isUnquoted {
		support, probeErr := b.supportOnce(ctx)
		if probeErr != nil {
			return probeErr
		}
		if support == comparesUnquoted {
			wanted.isUnquoted = true
			err = b.put(ctx, fullKey, data, wanted)
		}
	}
	switch code := minio.ToErrorResponse(err).Code; {
	case hasStatus(err, http.StatusNotImplemented): // only the ledger's lease excludes other writers
		err = b.put(ctx, fullKey, data, condition{})
	case hasStatus(err, http.StatusPreconditionFailed), code == "ConditionalRequestConflict", code == minio.NoSuchKey:
		return fmt.Errorf("%s has changed: %w", key, store.ErrBusy)
	}
	return b.explain(ctx, err)
}

func hasStatus(err error, status int) bool { return minio.ToErrorResponse(err).StatusCode == status }

func (b *bucket) knownSupport() conditionSupport {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.support
}

// supportOnce probes the server, unless that has been done.
func (b *bucket) supportOnce(ctx context.Context) (conditionSupport, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.support != notProbed {
		return b.support, nil
	}
	key := newProbeKey()
	support, err := b.probe(ctx, key)
	_ = b.Delete(context.WithoutCancel(ctx), key) // a probe that is left does no harm
	b.support = support
	return support, err
}

// newProbeKey returns a key beside the directories of the queue managers, where mqhk ignores it.
func newProbeKey() string { return "mqhk-probe-" + rand.Text() }

// probe creates an object, and finds out how the server handles conditions on replacing it.
func (b *bucket) probe(ctx context.Context, key string) (conditionSupport, error) {
	const wrongETag = "00000000000000000000000000000000"
	content := []byte("mqhk has tested conditional writes with this object. You can delete it.\n")
	// isAccepted writes the object. An error means that the condition was not the obstacle.
	isAccepted := func(c condition) (bool, error) {
		err := b.put(ctx, b.config.Prefix+key, content, c)
		if hasStatus(err, http.StatusPreconditionFailed) {
			return false, nil
		}
		if hasStatus(err, http.StatusNotImplemented) {
			return true, nil
		}
		return err == nil, b.explain(ctx, err)
	}
	if err := b.put(ctx, b.config.Prefix+key, content, condition{}); err != nil {
		return notProbed, fmt.Errorf("writing the object %s: %w", key, b.explain(ctx, err))
	}
	for _, isUnquoted := range []bool{false, true} {
		etag, err := b.listedETag(ctx, key) // with SSE-KMS, each write changes it
		if err != nil {
			return notProbed, err
		}
		acceptsRight, err := isAccepted(condition{etag: etag, isUnquoted: isUnquoted})
		if err != nil {
			return notProbed, err
		}
		if !acceptsRight {
			continue
		}
		acceptsWrong, err := isAccepted(condition{etag: wrongETag, isUnquoted: isUnquoted})
		switch {
		case err != nil:
			return notProbed, err
		case !acceptsWrong && isUnquoted:
			return comparesUnquoted, nil
		case !acceptsWrong:
			return comparesQuoted, nil
		case !isUnquoted:
			return ignoresConditions, nil
		}
	}
	return notProbed, fmt.Errorf("%s refuses a conditional write (If-Match) although the ETag is right, so mqhk can neither prune copies "+
		"nor record their verification; update the server, or use another store", b.Location())
}

func (b *bucket) listedETag(ctx context.Context, key string) (string, error) {
	for object, err := range b.List(ctx, key, "") {
		if err != nil || object.Key == key {
			return object.Version, err
		}
	}
	return "", fmt.Errorf("%s does not list an object that it has just stored; mqhk needs a server whose listings are up to date", b.Location())
}

// TestWrite implements [store.Remote].
func (s *Store) TestWrite(ctx context.Context) (hasConditions bool, err error) {
	b := s.bucket
	key := newProbeKey()
	probeCtx, cancel := withRetryLimit(ctx)
	defer cancel()
	support, err := b.probe(probeCtx, key)
	if err == nil {
		err = b.discard(ctx, key) // with SSE-KMS, reading needs a permission of its own
	}
	deleteErr := b.Delete(context.WithoutCancel(ctx), key)
	if err != nil {
		return false, err
	}
	if deleteErr != nil {
		return false, fmt.Errorf("deleting the object %s: %w", key, deleteErr)
	}
	return support != ignoresConditions, nil
}

// discard reads a small object.
func (b *bucket) discard(ctx context.Context, key string) error {
	body, err := b.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("reading the object %s: %w", key, err)
	}
	_, err = io.Copy(io.Discard, io.LimitReader(body, maxReplyBytes))
	return errors.Join(err, body.Close())
}
