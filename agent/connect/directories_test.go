package connect

import (
	"context"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// slowDisk needs a second for each of 200 files.
type slowDisk struct{ Directories }

func (slowDisk) Heads(_ context.Context, _, after string, yield func(string, []byte) bool) error {
	for i := range 200 {
		if name := fmt.Sprintf("AMQ%03d.0.FDC", i); name > after {
			time.Sleep(time.Second)
			if !yield(name, nil) {
				break
			}
		}
	}
	return nil
}

func (d slowDisk) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	body, err := QueryDirectory(ctx, d, q)
	return mq.Response{Body: body}, err
}

func TestHeadsOfSlowDiskComeInPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heads, err := observe.ReadHeads(t.Context(), slowDisk{}, mq.Target{}, "/errors")
		if err != nil || len(heads) != 200 {
			t.Errorf("%d heads, error %v; want 200", len(heads), err)
		}
	})
}

func TestAnySizeAndTimeCanBeListed(t *testing.T) {
	for shift := range 64 {
		n := int64(math.MaxInt64) >> shift
		for _, seconds := range []int64{n, -n} {
			line := DirEntry{Name: "a", Size: n, Modified: time.Unix(seconds, 0)}.AppendLine(nil)
			if _, err := observe.ParseListing(line); err != nil {
				t.Error(err)
			}
		}
	}
}
