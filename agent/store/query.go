package store

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"

	"github.com/mqhk/mqhk/core/recovery"
)

// manifestColumns are the columns of the response to the "STORE: manifests" query, with
// which a plugin asks which segments have been archived (docs/transcript.md).
var manifestColumns = []string{"STORE", "QUEUE_MANAGER", "LIBRARY", "SEGMENT", "OPENED", "CLOSED", "FIRST", "LAST", "BYTES", "SHA256", "VERIFIED", "INCARNATION"}

// ManifestsCSV returns the response to the "STORE: manifests" query: the copies of one
// queue manager in all stores. A copy whose content is missing or damaged is listed with
// VERIFIED=NO. Untrusted copies are left out, so that they neither count nor block deletion.
//
// If some manifests are unreadable, it returns the other rows and an error. The caller
// must report the query as failed, or an existing copy would appear to be absent.
func ManifestsCSV(ctx context.Context, stores []Store, queueManager string) ([]byte, error) {
	if queueManager == "" {
		return nil, errors.New("listing manifests: no queue manager specified")
	}
	var body bytes.Buffer
	w := csv.NewWriter(&body)
	errs := []error{w.Write(manifestColumns)}
	for _, s := range stores {
		for c, err := range s.List(ctx, queueManager) {
			if errors.Is(err, ErrUntrusted) {
				continue
			}
			if err == nil {
				err = w.Write(csvRow(c))
			}
			errs = append(errs, err)
		}
	}
	w.Flush()
	if err := errors.Join(append(errs, w.Error())...); err != nil {
		return body.Bytes(), fmt.Errorf("listing the manifests of %s: %w", queueManager, err)
	}
	return body.Bytes(), nil
}

func csvRow(c recovery.Copy) []string {
	verified := "NO"
	if c.Verified {
		verified = "YES"
	}
	return []string{
		c.Store, c.Segment.QueueManager, c.Segment.Library, c.Segment.Name, c.Opened, c.Closed, c.From, c.To,
		strconv.FormatInt(c.Bytes, 10), c.SHA256, verified, c.Incarnation,
	}
}
