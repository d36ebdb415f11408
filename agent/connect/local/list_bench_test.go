package local

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// BenchmarkList lists 100,000 extents, directly and through shell commands. One iteration
// is enough: use -benchtime 1x.
func BenchmarkList(b *testing.B) {
	const count = 100_000
	dir := b.TempDir()
	for i := range count {
		if err := os.WriteFile(filepath.Join(dir, mq.ExtentName(i)), nil, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	for name, prefix := range map[string][]string{"this machine": nil, "prefix": {"env"}} {
		b.Run(name, func(b *testing.B) {
			transport := New(Settings{Prefix: prefix})
			for b.Loop() {
				body, err := transport.files().List(b.Context(), dir)
				if lines := bytes.Count(body, []byte("\n")); err != nil || lines != count {
					b.Fatal(lines, err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/count, "µs/extent")
		})
	}
}
