package cli

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// A range of copies ends at a gap and at each different problem.
func TestCopyRanges(t *testing.T) {
	var list storeadmin.CopyList
	for n, problem := range []string{"", "", "gap", "", "damaged", "damaged", "unreadable"} {
		name := fmt.Sprintf("S%07d.LOG", n)
		c := storeadmin.Copy{Store: "vault", QueueManager: "QM1", Segment: name, Created: time.Date(2026, 1, 5, 5, n, 0, 0, time.UTC), Bytes: 1024}
		if problem != "" {
			c.Problem = name + " is " + problem
			c.Cause = store.CauseOf("vault", map[string]error{"damaged": store.ErrDamaged, "unreadable": syscall.EIO}[problem])
		}
		if problem != "gap" {
			list.Copies = append(list.Copies, c)
		}
		list.Problems = append(list.Problems, name+": bad manifest")
	}
	const want = `PROBLEM: S0000000.LOG: bad manifest
  and 6 more like it (--verbose lists them); the last: S0000006.LOG: bad manifest
NOT VERIFIED: S0000004.LOG..S0000005.LOG of QM1 in store vault: first of 2: S0000004.LOG is damaged
NOT VERIFIED: S0000006.LOG of QM1 in store vault: S0000006.LOG is unreadable
STORE  QUEUE MANAGER  SEGMENT                     COPIES  CREATED (UTC)         SIZE     STATE
vault  QM1            S0000000.LOG..S0000001.LOG  2       2026-01-05T05:01:00Z  2.0 KiB  verified
vault  QM1            S0000003.LOG                1       2026-01-05T05:03:00Z  1.0 KiB  verified
vault  QM1            S0000004.LOG..S0000005.LOG  2       2026-01-05T05:05:00Z  2.0 KiB  NOT VERIFIED
vault  QM1            S0000006.LOG                1       2026-01-05T05:06:00Z  1.0 KiB  NOT VERIFIED
6 copies, 6.0 KiB, 3 of them verified
`
	var out cliutil.Text
	if writeCopies(&out, list, false /* verbose */); out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}
