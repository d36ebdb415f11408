package store

import (
	"context"
	"io"
	"iter"
	"strings"
	"testing"
	"time"
)

// coldBucket has all content in an archive class. Reading it fails with refusal, unless that is nil.
type coldBucket struct {
	Bucket
	refusal error
}

func (b *coldBucket) Get(ctx context.Context, key string) (Download, error) {
	if b.refusal != nil && !strings.HasSuffix(key, manifestSuffix) {
		return Download{}, b.refusal
	}
	return b.Bucket.Get(ctx, key)
}

func (b *coldBucket) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for object, err := range b.Bucket.List(ctx, prefix, after) {
			object.MayBeOffline = !strings.HasSuffix(object.Key, manifestSuffix)
			if !yield(object, err) {
				return
			}
		}
	}
}

// An agent keeps its stores. It must notice a retrieval and its expiry, which change no listing.
func TestOfflineCopyIsTriedAgain(t *testing.T) {
	bucket := &coldBucket{Bucket: newMemoryBucket()}
	storage := newBucketStorage(bucket)
	s := newRepository(Config{Name: "vault", Bucket: bucket}, storage)
	id := put(t, s, extent("S0000001.LOG"), Metadata{}, []byte("content")).Segment
	for _, refusal := range []error{ErrOffline, nil, io.ErrUnexpectedEOF, nil, ErrOffline} {
		bucket.refusal = refusal
		storage.offline.since = storage.offline.since.Add(-5 * time.Minute)
		listed := 0
		for c, err := range s.List(t.Context(), id.QueueManager) {
			listed++
			if err != nil || c.Offline != (refusal != nil) {
				t.Errorf("with the refusal %v: got %+v, %v", refusal, c, err)
			}
		}
		if listed != 1 {
			t.Fatalf("listed %d copies, want 1", listed)
		}
	}
}
