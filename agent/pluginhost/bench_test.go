package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// BenchmarkStart measures launch, mutual TLS, Describe and stop of one plugin. The
// executable is hashed only once. The strings passed to fakeSource and startPlugin in
// this file select a behaviour of fakePlugin (see main_test.go).
func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		p, err := Start(b.Context(), fakeSource("nothing"), Settings{})
		if err != nil {
			b.Fatal(err)
		}
		if err := p.Stop(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkHash measures copying and hashing an executable. Every start of a third-party
// plugin has this cost; built-in plugins share one hash.
func BenchmarkHash(b *testing.B) {
	running, err := ownBinary()
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		opened, err := openBinary(executablePath(running.path), b.TempDir())
		if err != nil {
			b.Fatal(err)
		}
		opened.close()
	}
}

// BenchmarkQuery measures the round trip of one query from a plugin process.
func BenchmarkQuery(b *testing.B) {
	p := startPlugin(b, "sequential queries", Settings{})
	r := testRequest
	r.Round = b.N // the fake plugin uses this field as the number of queries to send
	queries := 0
	countingQuerier := querierFunc(func(_ context.Context, q mq.Query) (mq.Response, error) {
		queries++
		return mq.Response{Body: []byte(q.Text)}, nil
	})
	b.ResetTimer()
	if _, err := p.Plan(b.Context(), r, countingQuerier, Events{}); err != nil {
		b.Fatal(err)
	}
	if queries != b.N {
		b.Fatalf("%d queries, want %d", queries, b.N)
	}
}

// BenchmarkInventoryStream measures the transfer of a plan with 100,000 segments and
// verdicts.
func BenchmarkInventoryStream(b *testing.B) {
	p := startPlugin(b, "inventory", Settings{})
	if _, err := p.Plan(b.Context(), testRequest, echoQuerier, Events{}); err != nil { // warm up the plugin's cached plan
		b.Fatal(err)
	}
	for b.Loop() {
		plan, err := p.Plan(b.Context(), testRequest, echoQuerier, Events{})
		if err != nil || len(plan.Decision.Managers[0].Verdicts) != 100_000 {
			b.Fatal(err)
		}
	}
}

// envStartMode is the environment variable that makes the test binary start builtInCount
// plugins and print the elapsed time. Its value is the mode; see startAll.
const envStartMode = "MQHK_TEST_STARTER"

// builtInCount is the number of plugins built into mqhk.
const builtInCount = 4

// BenchmarkStartBuiltins measures starting and stopping all built-in plugins
// concurrently, as a run does, including mutual TLS and one SHA-256 of the executable.
// The test binary is about as large as mqhk.
//
// The result ("host") is compared with the go-plugin library alone ("bare"): no TLS, no
// hash, no private socket directory and no cleanup after dead hosts. The metric "ratio"
// divides the host time by the time of sequential bare starts, and "ratio-concurrent" by
// that of concurrent ones. Each time is the median of 21 interleaved samples, each taken
// in a new process.
func BenchmarkStartBuiltins(b *testing.B) {
	measure := func(mode string) time.Duration {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), envStartMode+"="+mode)
		out, err := cmd.Output()
		if err != nil {
			b.Fatalf("%s: %v: %s", mode, err, out)
		}
		nanos, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
		if err != nil {
			b.Fatalf("%s: %s", mode, out)
		}
		return time.Duration(nanos)
	}
	modes := []string{"host", "bare", "bare concurrent"}
	for b.Loop() {
		const sampleCount = 21
		samples := make(map[string][]time.Duration)
		for range sampleCount {
			for _, mode := range modes {
				samples[mode] = append(samples[mode], measure(mode))
			}
		}
		median := func(mode string) float64 {
			slices.Sort(samples[mode])
			return float64(samples[mode][sampleCount/2].Microseconds()) / 1000
		}
		b.ReportMetric(median("host"), "host-ms")
		b.ReportMetric(median("bare"), "bare-ms")
		b.ReportMetric(median("host")/median("bare"), "ratio")
		b.ReportMetric(median("host")/median("bare concurrent"), "ratio-concurrent")
	}
}

// startAll starts and stops the plugins and prints the elapsed nanoseconds. Mode "host"
// starts them concurrently through this package. Modes "bare" and "bare concurrent" use
// go-plugin directly, one at a time or concurrently.
func startAll(mode string) error {
	startOne := startBare
	if mode == "host" {
		startOne = startWithHost
	}
	failures := make([]error, builtInCount)
	var group sync.WaitGroup
	start := time.Now()
	for i := range failures {
		group.Go(func() { failures[i] = startOne() })
		if mode == "bare" {
			group.Wait()
		}
	}
	group.Wait()
	fmt.Println(time.Since(start).Nanoseconds())
	return errors.Join(failures...)
}

func startWithHost() error {
	p, err := Start(context.Background(), fakeSource("nothing"), Settings{})
	if err != nil {
		return err
	}
	return p.Stop()
}

func startBare() error {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envPlugin+"=nothing")
	client := goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig:  serve.Handshake(),
		VersionedPlugins: serve.Versions(nil),
		Cmd:              cmd,
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		Logger:           hclog.New(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard}),
	})
	defer client.Kill()
	protocol, err := client.Client()
	if err != nil {
		return err
	}
	service, err := protocol.Dispense(serve.ServiceName)
	if err != nil {
		return err
	}
	_, err = service.(wire.PluginClient).Describe(context.Background(), &wire.DescribeRequest{})
	return err
}
