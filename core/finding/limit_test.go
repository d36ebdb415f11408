package finding

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

func TestLimitKeepsWhatBlocksDeletion(t *testing.T) {
	blocking := New(ResponseInvalid, "%s", strings.Repeat("x", 1<<20))
	kept := Limit(append(slices.Repeat([]Finding{blocking.NonBlocking()}, 2*MaxPerCode), blocking))
	if last := kept[len(kept)-1]; len(kept) != MaxPerCode+1 || !last.BlocksDeletion || len(last.Message) > mq.MaxMessage {
		t.Errorf("%d findings; the last has %d bytes, and blocks: %t", len(kept), len(last.Message), last.BlocksDeletion)
	}
}
