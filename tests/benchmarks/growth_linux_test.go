package benchmarks

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// withNeededCopies returns a new site whose store has count copies, all of which a media recovery needs.
func (s *benchSite) withNeededCopies(count int, storeSettings string) *benchSite {
	site := &benchSite{b: s.b, binary: s.binary}
	site.create(fakemq.Manager{Bytes: 4096, Current: count, Restart: count, ImageCode: 20}, storeSettings)
	config := filepath.Join(site.dir, "site.hcl")
	text, err := os.ReadFile(config)
	s.must(err)
	harness.WriteFile(s.b, config, strings.Replace(string(text), "limits {", "config { record_images = false }\nlimits {", 1))
	site.mqhk("run --policy unlimited")
	site.mqhk("run --policy unlimited --apply")
	return site
}

// night writes ten extents, and archives them.
func (s *benchSite) night() measurement {
	s.must(s.host.Advance("QM1", 10))
	apply := s.mqhk("run --policy unlimited --apply")
	s.requireExtents(1)
	return apply
}

// BenchmarkNightLargeStore compares a night with 10,000 needed copies in a directory, and one with 100.
func BenchmarkNightLargeStore(b *testing.B) {
	s := newBenchSite(b)
	small := s.withNeededCopies(testrun.Size(2, 100), directoryStore(filepath.Join(b.TempDir(), "vault")))
	large := s.withNeededCopies(testrun.Size(4, 100**benchPercent), directoryStore(filepath.Join(b.TempDir(), "vault")))
	s.measure(func() map[string]float64 {
		metrics := compareTimes(large.night(), small.night())
		s.peak = large.peak
		return metrics
	})
}

// BenchmarkRequestsToS3 counts the requests of a night with 1,000 needed copies, and of the restore of one extent.
func BenchmarkRequestsToS3(b *testing.B) {
	server := s3test.Start(b)
	s := newBenchSite(b).withNeededCopies(testrun.Size(4, 10**benchPercent), s3Store(b, server, "vault"))
	s.measure(func() map[string]float64 {
		server.TakeRequests()
		s.night()
		return map[string]float64{"night-requests": float64(len(server.TakeRequests()))}
	})
	s.mqhk("archive restore QM1 " + mq.ExtentName(1))
	b.ReportMetric(float64(len(server.TakeRequests())), "restore-requests")
}

// BenchmarkSameHost compares a plan of 300 queue managers on one host with one of 30.
func BenchmarkSameHost(b *testing.B) {
	s := newBenchSite(b)
	newHost := func(count int) (dir string) {
		dir = b.TempDir()
		host, err := fakemq.New(dir)
		s.must(err)
		config := "policy \"nightly\" {\n  extends = \"conservative\"\n  recovery_window = \"0s\"\n}\n"
		for i := range count {
			m, err := host.Create(fakemq.Manager{Name: fmt.Sprintf("QM%d", i), Bytes: 4096, Current: 20, Restart: 18, Media: 17})
			s.must(err)
			config += harness.LocalConnectionHCL(host, m.Name)
		}
		harness.WriteFile(b, filepath.Join(dir, "site.hcl"), config)
		return dir
	}
	plan := func(dir string) measurement {
		s.dir = dir
		return s.mqhk("plan")
	}
	small, large := newHost(testrun.Size(1, 30)), newHost(testrun.Size(2, 3**benchPercent))
	s.measure(func() map[string]float64 { return compareTimes(plan(large), plan(small)) })
}

// archiveScript does for each extent what an apply does: it compresses it, syncs the copy, reads that
// back, compares the checksums and deletes the extent.
const archiveScript = `set -e; mkdir "$0/copies"
for file in $(ls "$1" | head -n "$2"); do
  sum=$(sha256sum <"$1/$file")
  zstd -q -o "$0/copies/$file.zst" "$1/$file"
  sync "$0/copies/$file.zst" "$0/copies"
  test "$(zstd -dc "$0/copies/$file.zst" | sha256sum)" = "$sum"
  rm "$1/$file"
done`

// BenchmarkArchiveGiB compares a whole apply that archives 1 GiB without a rate limit with archiveScript.
func BenchmarkArchiveGiB(b *testing.B) {
	s, count := newBenchSite(b), testrun.Size(1, max(1, 64**benchPercent/100))
	archive := func(do func() measurement) measurement {
		s.createForArchiving(count, directoryStore(filepath.Join(b.TempDir(), "vault"))+"\nrate = \"1TiB\"")
		s.run("sync", "-f", ".")
		result := do()
		s.requireExtents(1)
		return result
	}
	s.measure(func() map[string]float64 {
		script := archive(func() measurement { return s.run("sh", "-c", archiveScript, s.dir, s.ActiveDir(), fmt.Sprint(count)) })
		return compareTimes(archive(func() measurement { return s.mqhk("run --policy unlimited --apply") }), script)
	})
}
