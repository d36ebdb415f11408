package daemon

import (
	"testing"
	"time"
)

func TestOneSlowCheckDoesNotDelayReload(t *testing.T) {
	var timing pollTiming
	for i, check := range []struct{ cost, want time.Duration }{
		{time.Second, minPollInterval},
		{time.Microsecond, minPollInterval},
		{time.Second, minPollInterval},
		{time.Second, maxPollInterval},
		{10 * time.Millisecond, 40 * time.Second},
	} {
		if got := timing.next(check.cost); got != check.want {
			t.Errorf("check %d: the interval is %s, want %s", i, got, check.want)
		}
	}
}
