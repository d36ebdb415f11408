package benchmarks

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These benchmarks report the median of the ratios of their rounds, and the peak memory of
// the largest process and of all processes. docs/development/performance.md has the commands.

var benchPercent = flag.Int("percent", 100, "size of the delete, store and restore benchmarks, in percent")

// benchSite is a host with the queue manager QM1, on which mqhk runs as a process.
type benchSite struct {
	fakemq.Manager
	host        *fakemq.Host
	b           *testing.B
	dir, binary string
	peak        memoryUsage
}

func newBenchSite(b *testing.B) *benchSite {
	b.Helper()
	return &benchSite{b: b, binary: buildMqhk(b)}
}

// create starts again with a new host. storeSettings is the body of a store block, or empty.
func (s *benchSite) create(m fakemq.Manager, storeSettings string) {
	s.dir, m.Name = s.b.TempDir(), "QM1"
	host, err := fakemq.New(s.dir)
	s.must(err)
	s.host = host
	s.Manager, err = host.Create(m)
	s.must(err)
	task, block := `strategy = "conservative"`, ""
	if storeSettings != "" {
		task, block = "strategy = \"fast-startup\"\nstore = \"vault\"", "store \"vault\" {\n"+storeSettings+"\n}\n"
	}
	s.must(os.WriteFile(filepath.Join(s.dir, "site.hcl"), []byte(block+unlimitedExtentPolicy(task)+harness.LocalConnectionHCL(host, "QM1")), 0o600))
}

func directoryStore(path string) string {
	return fmt.Sprintf("kind = \"directory\"\nsame_filesystem = true\npath = %q", path)
}

func s3Store(b *testing.B, server *s3test.Server, prefix string) string {
	b.Helper()
	b.Setenv("ACCESS_KEY", s3test.AccessKey)
	b.Setenv("SECRET_KEY", s3test.SecretKey)
	return fmt.Sprintf(`kind = "s3"
		endpoint = %q
		allow_http = true
		encryption = "none"
		bucket = %q
		prefix = %q
		access_key = env("ACCESS_KEY")
		secret_key = env("SECRET_KEY")`, server.Endpoint, s3test.Bucket, prefix)
}

type measurement struct {
	wall, cpu float64 // seconds
	output    string
}

func (s *benchSite) run(name string, args ...string) measurement {
	var output bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, &output, &output
	start := time.Now()
	s.must(cmd.Start())
	if name == s.binary {
		defer watchMemory(cmd.Process.Pid, 100*time.Millisecond, &s.peak)()
	}
	if err := cmd.Wait(); err != nil {
		s.b.Fatalf("%s: %v\n%.3000s", cmd, err, &output)
	}
	return measurement{time.Since(start).Seconds(), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), output.String()}
}

func (s *benchSite) mqhk(line string) measurement {
	return s.run(s.binary, strings.Fields(line+" --config site.hcl --state state")...)
}

func (s *benchSite) requireExtents(want int) {
	names, err := s.Extents()
	if err != nil || len(names) != want {
		s.b.Fatalf("the log has %d extents (error: %v), want %d", len(names), err, want)
	}
}

// measure calls round once for each iteration, and reports the medians of its metrics.
func (s *benchSite) measure(round func() map[string]float64) {
	all := map[string][]float64{}
	s.peak = memoryUsage{}
	for s.b.Loop() {
		for unit, value := range round() {
			all[unit] = append(all[unit], value)
		}
	}
	for unit, values := range all {
		s.b.ReportMetric(percentile(values, 50), unit)
	}
	s.b.ReportMetric(float64(s.peak.process)/1e6, "process-MB")
	s.b.ReportMetric(float64(s.peak.all)/1e6, "all-MB")
	s.b.ReportMetric(0, "ns/op")
}

func compareTimes(subject, baseline measurement) map[string]float64 {
	return map[string]float64{
		"ratio": subject.wall / baseline.wall, "mqhk-s": subject.wall, "mqhk-cpu-s": subject.cpu, "baseline-s": baseline.wall, "baseline-cpu-s": baseline.cpu,
	}
}

// BenchmarkDeleteHundredThousand compares a whole apply with find -delete on equal files.
func BenchmarkDeleteHundredThousand(b *testing.B) {
	s, count := newBenchSite(b), testrun.Size(20, 1000**benchPercent)
	s.measure(func() map[string]float64 {
		s.create(fakemq.Manager{Bytes: extentBytes, First: count, Current: count + 3, Restart: count, Media: count}, "")
		files := b.TempDir()
		createExtents(b, s.ActiveDir(), count)
		createExtents(b, files, count)
		s.mqhk("run --policy unlimited") // the first run on a target is a dry run
		s.run("sync", "-f", ".")
		find := s.run("find", files, "-name", "S*.LOG", "-delete")
		s.run("sync", "-f", ".")
		apply := s.mqhk("run --policy unlimited --apply --log-level info --log-format json")
		s.requireExtents(4)
		metrics := compareTimes(apply, find)
		metrics["actions-s"] = actionsDuration(b, apply.output, count).Seconds()
		return metrics
	})
}

// BenchmarkDeleteThreeHundred compares a whole apply with find -delete on extents that are not
// sparse, and counts the runmqsc processes.
func BenchmarkDeleteThreeHundred(b *testing.B) {
	s, count := newBenchSite(b), testrun.Size(2, 3**benchPercent)
	content := bytes.Repeat([]byte{1}, extentBytes)
	fill := func(dir string) {
		for n := range count {
			s.must(os.WriteFile(filepath.Join(dir, mq.ExtentName(n)), content, 0o660))
		}
		s.run("sync", "-f", ".")
	}
	s.measure(func() map[string]float64 {
		s.create(fakemq.Manager{Bytes: extentBytes, First: count, Current: count + 3, Restart: count, Media: count}, "")
		files := b.TempDir()
		fill(files)
		find := s.run("find", files, "-name", "S*.LOG", "-delete")
		fill(s.ActiveDir())
		s.mqhk("run --policy unlimited") // the first run on a target is a dry run
		before := countRunmqsc(b, s.host)
		apply := s.mqhk("run --policy unlimited --apply")
		s.requireExtents(4)
		metrics := compareTimes(apply, find)
		metrics["runmqsc"] = float64(countRunmqsc(b, s.host) - before)
		return metrics
	})
}

// BenchmarkRestoreGiB compares a whole restore of 64 extents with zstd -d, sha256sum and sync.
// "drill-ratio" is for a restore to another directory.
func BenchmarkRestoreGiB(b *testing.B) {
	s, count, vault := newBenchSite(b), testrun.Size(1, max(1, 64**benchPercent/100)), filepath.Join(b.TempDir(), "vault")
	s.createForArchiving(count, directoryStore(vault))
	s.mqhk("run --policy unlimited --apply")
	s.measure(func() map[string]float64 {
		s.requireExtents(1)
		s.run("sh", "-c", "mkdir out && sync -f .")
		script := s.run("sh", "-c", `zstd -qd "$0"/QM1.qm/*.zst --output-dir-flat out && sha256sum out/* && sync out/* out`, vault)
		s.run("sh", "-c", "rm -r out && sync -f .")
		drill := s.mqhk("archive restore QM1 --needed --to out")
		s.run("sh", "-c", "rm out/S*.LOG && rmdir out && sync -f .")
		restore := s.mqhk("archive restore QM1 --needed")
		s.requireExtents(count + 1)
		for n := range count {
			s.must(os.Remove(filepath.Join(s.ActiveDir(), mq.ExtentName(n))))
		}
		metrics := compareTimes(restore, script)
		metrics["drill-ratio"] = drill.wall / script.wall
		return metrics
	})
}

// BenchmarkVerifyGiB compares a whole apply that takes the checksums of 64 extents with sha256sum.
// The store only lifts the limit on the rate.
func BenchmarkVerifyGiB(b *testing.B) {
	s, count := newBenchSite(b), testrun.Size(1, max(1, 64**benchPercent/100))
	s.measure(func() map[string]float64 {
		s.createForArchiving(count, directoryStore(filepath.Join(b.TempDir(), "vault"))+"\nrate = \"1024GiB\"")
		s.run("sed", "-i", `s/"fast-startup"/"conservative"\nconfig { record_images = false }/`, "site.hcl")
		s.run("sync", "-f", ".")
		script := s.run("sh", "-c", `sha256sum "$0"/S*.LOG`, s.ActiveDir())
		apply := s.mqhk("run --policy unlimited --apply")
		// The apply must have read the oldest extent, which comes last.
		s.run("sh", "-c", `printf x 1<>"$1" && "$0" run --policy unlimited --apply --config site.hcl --state state | grep -c segment-damaged`,
			s.binary, filepath.Join(s.ActiveDir(), mq.ExtentName(0)))
		return compareTimes(apply, script)
	})
}

// createForArchiving starts again with a log of which an apply archives and deletes count extents.
func (s *benchSite) createForArchiving(count int, storeSettings string) {
	s.create(fakemq.Manager{Bytes: extentBytes, Current: count, Restart: count}, storeSettings)
	rng := rand.New(rand.NewPCG(1, 2))
	var content []byte
	for len(content) < extentBytes+count {
		content = fmt.Appendf(content, "<order id=\"%016x\"><account>%d</account><amount>%d</amount></order>", rng.Uint64(), rng.IntN(1e6), rng.IntN(1e4))
	}
	for n := range count {
		s.must(os.WriteFile(filepath.Join(s.ActiveDir(), mq.ExtentName(n)), content[n:n+extentBytes], 0o660))
	}
	s.mqhk("run --policy unlimited")
}

// BenchmarkArchiveRate measures whether a whole apply that archives 1 GiB reaches the store's
// rate. Each ratio compares the apply with the slower of two times: that of the same apply without
// a limit, and the time that the rate allows.
//
// "default-ratio" is for the default rate. "spare-ratio" is for a rate that is a quarter higher than
// this machine reaches, so that the limit should not matter.
func BenchmarkArchiveRate(b *testing.B) {
	s, count := newBenchSite(b), testrun.Size(1, max(1, 64**benchPercent/100))
	total := float64(count * extentBytes)
	archive := func(rate float64) (seconds float64) {
		vault := filepath.Join(b.TempDir(), "vault")
		s.createForArchiving(count, fmt.Sprintf("%s\nrate = \"%.0fKiB\"", directoryStore(vault), rate/1024))
		s.run("sync", "-f", ".")
		apply := s.mqhk("run --policy unlimited --apply")
		s.requireExtents(1)
		return apply.wall
	}
	s.measure(func() map[string]float64 {
		unlimited := archive(1 << 40)
		metrics := map[string]float64{"unlimited-s": unlimited}
		for name, rate := range map[string]float64{"default": 100 << 20, "spare": 1.25 * total / unlimited} {
			limited := archive(rate)
			metrics[name+"-s"] = limited
			metrics[name+"-ratio"] = limited / max(unlimited, total/rate)
		}
		return metrics
	})
}

// BenchmarkPlanLargeStore compares plans with 100,000 and with 100 copies in the store, of
// which a recovery needs the same 50.
func BenchmarkPlanLargeStore(b *testing.B) {
	const current, needed = 200_000, 50
	s, server := newBenchSite(b), s3test.Start(b)
	dirs := map[string]string{}
	for size, count := range map[string]int{"small": 100, "large": testrun.Size(110, 1000**benchPercent)} {
		path := filepath.Join(server.Dir, size)
		s.must(os.MkdirAll(filepath.Join(path, "QM1.qm"), 0o700))
		repo, err := store.NewRepository(store.Config{Name: "vault", Bucket: fileBucket{dir: path}})
		for n := current - count; n < current && err == nil; n++ {
			segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(n)}}
			_, err = repo.Put(b.Context(), segment, store.Metadata{Incarnation: "qmid=QM1_2026-05-01_08.00.00"}, strings.NewReader("log"))
		}
		s.must(err)
		for kind, settings := range map[string]string{"directory": directoryStore(path), "s3": s3Store(b, server, size)} {
			// The first run on a target reads every manifest, so it gets an empty store.
			s.create(fakemq.Manager{First: current - needed, Current: current, Restart: current, Media: current - needed}, settings)
			s.must(os.Rename(path, path+".later"))
			s.mqhk("run --policy unlimited")
			s.must(os.Rename(path+".later", path))
			s.run("find", s.ActiveDir(), "-name", "S01*", "-delete")
			dirs[size+" "+kind] = s.dir
		}
	}
	plan := func(site string) (cpu, requests float64) {
		s.dir = dirs[site]
		server.TakeRequests()
		m := s.mqhk("plan --policy unlimited --format json")
		if got := strings.Count(m.output, `"verdict": "archived"`); got != needed {
			b.Fatalf("%s: the plan found %d copies, want %d\n%.3000s", site, got, needed, m.output)
		}
		return m.cpu, float64(len(server.TakeRequests()))
	}
	s.measure(func() map[string]float64 {
		smallCPU, _ := plan("small directory")
		largeCPU, _ := plan("large directory")
		_, smallRequests := plan("small s3")
		_, largeRequests := plan("large s3")
		return map[string]float64{"cpu-ratio": largeCPU / smallCPU, "cpu-s": largeCPU, "request-ratio": largeRequests / smallRequests, "requests": largeRequests}
	})
}

// fileBucket fills an empty store without waiting for the disk.
type fileBucket struct {
	store.Bucket
	dir string
}

func (fileBucket) List(context.Context, string, string) iter.Seq2[store.Object, error] {
	return func(func(store.Object, error) bool) {}
}

func (f fileBucket) Get(_ context.Context, key string) (store.Download, error) {
	data, err := os.ReadFile(filepath.Join(f.dir, key))
	return store.Download{ReadCloser: io.NopCloser(bytes.NewReader(data)), Size: int64(len(data))}, err
}

func (f fileBucket) PutIf(_ context.Context, key, _ string, data []byte) error {
	return os.WriteFile(filepath.Join(f.dir, key), data, 0o600)
}

func (f fileBucket) Upload(ctx context.Context, key, _ string, _ int64, write func(io.Writer) error) error {
	var data bytes.Buffer
	if err := write(&data); err != nil {
		return err
	}
	return f.PutIf(ctx, key, "", data.Bytes())
}

func (s *benchSite) must(err error) {
	s.b.Helper()
	if err != nil {
		s.b.Fatal(err)
	}
}
