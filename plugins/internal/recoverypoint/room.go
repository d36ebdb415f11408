package recoverypoint

import (
	"fmt"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/observe"
)

// imageSpace is the disk space available for media images, less a reserve. A full disk
// stops the log and with it the queue manager: IBM i warns (CPF0907) and slows down at
// 90%, and on Multiplatforms the next extent cannot be formatted (AMQ6708).
type imageSpace struct {
	observe.PoolSpace
	reserve int64 // bytes that must stay free
}

// newImageSpace reserves a percentage of the total size.
func newImageSpace(space observe.PoolSpace, percent int64) imageSpace {
	return imageSpace{space, space.Size/100*percent + space.Size%100*percent/100}
}

func (r imageSpace) fits(size ImageSize) bool {
	return r.Unlimited || size.Bytes <= r.Free-r.reserve
}

func (r imageSpace) String() string {
	if r.Unlimited {
		return "the pool has no limit"
	}
	return fmt.Sprintf("%s free, of which %s is reserved", humanize.Bytes(r.Free), BytesRoundedUp(r.reserve))
}

// BytesRoundedUp is like [humanize.Bytes] but rounds up, so that a space requirement
// is never understated.
func BytesRoundedUp(n int64) string {
	if n < 1<<10 {
		return humanize.Bytes(n)
	}
	units, base := []string{"KiB", "MiB", "GiB", "TiB"}, int64(1<<10)
	for len(units) > 1 && n/base >= 1<<10 {
		units, base = units[1:], base<<10
	}
	tenths := n/base*10 + (n%base*10+base-1)/base
	return fmt.Sprintf("%d.%d %s", tenths/10, tenths%10, units[0])
}
