package archives_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// BenchmarkBuild uses the largest supported group: 32 members with 1000 archives in two
// copies, and 63 structures. The goal is 200 ms.
func BenchmarkBuild(b *testing.B) {
	g := zostest.Group(zostest.Size{Members: 32, Structures: 63, Archives: 1000, LogSize: 32 << 10})
	zostest.NotePageSets(&g, 20)
	b.ReportAllocs()
	for b.Loop() {
		if facts := archives.Build(&g, archives.Rules{}); len(facts.Logs) != 32 || len(facts.Blocking) != 0 {
			b.Fatal(facts.Blocking)
		}
	}
}
