package observe

import (
	"testing"

	"github.com/mqhk/mqhk/core/disk"
)

// ParseSpace must return either plausible sizes, or an error with a zero result.
func FuzzParseSpace(f *testing.F) {
	for _, body := range []string{"size 64000000\nfree 1000\n", "size *NOMAX\nfree *NOMAX\n", "free 1 bytes\nsize 9223372036854775807\n", "size 1\nsize 1\n", ""} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		space, err := ParseSpace(body)
		if space.Size < 0 || space.Free < 0 || space.Free > space.Size || err != nil && space != (disk.Space{}) {
			t.Errorf("ParseSpace(%q) = %+v, %v; want plausible sizes or only an error", body, space, err)
		}
	})
}
