package zos_test

import (
	"bytes"
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/transcript"
)

// BenchmarkRead reads the largest supported group: 32 members, 63 structures and 90 days
// of history. Each sub-benchmark requests different kinds of data.
func BenchmarkRead(b *testing.B) {
	text := zostest.Transcript(zostest.Group(zostest.Size{Members: 32, Structures: 63, Days: 90, Archives: 500, LogSize: 32 << 10}), zostest.CommandServer)
	parsed, err := transcript.Parse("group.mqt", bytes.NewReader(text), nil)
	if err != nil {
		b.Fatal(err)
	}
	target := parsed.Targets()[0]
	for name, wanted := range map[string]zos.DataKinds{
		"everything": zos.Everything &^ (zos.Messages | zos.Allocations),
		"backups":    zos.Structures | zos.Backups | zos.Logs | zos.Archives | zos.BSDS,
		"datasets":   zos.Structures | zos.DataSets | zos.History,
		"bsds":       zos.BSDS,
		"catalog":    zos.Archives | zos.BSDS | zos.ArchiveCatalog,
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.ReportMetric(float64(len(text))/(1<<20), "MiB")
			for b.Loop() {
				if _, err := zos.Read(b.Context(), parsed.Player(), target, wanted); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
