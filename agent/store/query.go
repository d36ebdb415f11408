package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// ManifestsResponse returns the response to the "STORE: manifests" query: the copies of one
// queue manager in all stores. A copy whose content is missing or damaged is listed as
// not verified. Untrusted copies are left out, so that they neither count nor block deletion.
//
// If some manifests are unreadable, it returns the other rows and an error. The caller
// must report the query as failed, or an existing copy would appear to be absent.
func ManifestsResponse(ctx context.Context, stores []Store, queueManager string) ([]byte, error) {
	if queueManager == "" {
		return nil, errors.New("listing manifests: no queue manager specified")
	}
	var errs []error
	body := agentstate.EncodeCopies(func(yield func(recovery.Copy) bool) {
		for _, s := range stores {
			for c, err := range s.List(ctx, queueManager) {
				switch {
				case errors.Is(err, ErrUntrusted):
				case err != nil:
					errs = append(errs, err)
				case !yield(c):
					return
				}
			}
		}
	})
	if err := errors.Join(errs...); err != nil {
		return body, fmt.Errorf("listing the manifests of %s: %w", queueManager, err)
	}
	return body, nil
}
