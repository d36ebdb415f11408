package main

import (
	"errors"
	"strings"
	"testing"
)

// These are messages of govulncheck -format json. scanConfig starts a scan, and the osv
// messages describe two vulnerabilities (OSV is the format of the vulnerability
// database). The others are findings. In those for gRPC, the vulnerable code is only in a
// required module, only in an imported package, or called. In those for the standard
// library, it is called, with or without a fix available.
const (
	scanConfig   = `{"config":{"protocol_version":"v1.0.0","go_version":"go1.26.8","db":"file:///db"}}`
	osvStdlib    = `{"osv":{"id":"GO-2026-6809","summary":"Distrust compromised intermediates"}}`
	osvGRPC      = `{"osv":{"id":"GO-2026-4762","summary":"Authorization bypass in grpc"}}`
	grpcRequired = `{"finding":{"osv":"GO-2026-4762","fixed_version":"v1.79.3","trace":[{"module":"google.golang.org/grpc","version":"v1.61.0"}]}}`
	grpcImported = `{"finding":{"osv":"GO-2026-4762","fixed_version":"v1.79.3","trace":[{"module":"google.golang.org/grpc","version":"v1.61.0","package":"google.golang.org/grpc"}]}}`
	grpcCalled   = `{"finding":{"osv":"GO-2026-4762","fixed_version":"v1.79.3","trace":[
		{"module":"google.golang.org/grpc","version":"v1.61.0","package":"google.golang.org/grpc","function":"Serve","receiver":"*Server"},
		{"module":"github.com/mqhk/mqhk","package":"github.com/mqhk/mqhk/plugins/sdk/serve","function":"Serve","position":{"filename":"plugins/sdk/serve/serve.go","line":40}}]}}`
	stdlibCalled = `{"finding":{"osv":"GO-2026-6809","fixed_version":"v1.26.10","trace":[
		{"module":"stdlib","version":"v1.26.8","package":"crypto/x509","function":"Verify","receiver":"*Certificate"},
		{"module":"github.com/mqhk/mqhk","package":"github.com/mqhk/mqhk/agent/pluginhost","function":"dial","receiver":"process"}]}}`
	stdlibCalledNoFix = `{"finding":{"osv":"GO-2026-6809","trace":[
		{"module":"stdlib","version":"v1.26.8","package":"crypto/x509","function":"Verify"},
		{"module":"github.com/mqhk/mqhk","package":"m","function":"f"}]}}`
)

func TestEvaluate(t *testing.T) {
	cases := []struct {
		name   string
		stream []string
		failed bool
		want   string // substring of the output
	}{
		{"no findings", []string{scanConfig}, false, "vulnerabilities reached: 0 "},
		{"code that is only required or imported passes", []string{scanConfig, osvGRPC, grpcRequired, grpcImported}, false, "vulnerabilities reached: 0 "},
		{"a called vulnerability in a module fails", []string{scanConfig, osvGRPC, grpcRequired, grpcCalled, grpcCalled}, true,
			"FAIL GO-2026-4762: Authorization bypass in grpc\n     google.golang.org/grpc v1.61.0: fixed in v1.79.3\n" +
				"     reached from github.com/mqhk/mqhk/plugins/sdk/serve.Serve (plugins/sdk/serve/serve.go:40)\n" +
				"vulnerabilities reached: 1 (1 to fix here, 0"},
		{"a standard library vulnerability with a fix is only listed", []string{scanConfig, osvStdlib, stdlibCalled}, false,
			"note GO-2026-6809: Distrust compromised intermediates\n     stdlib v1.26.8: fixed in v1.26.10\n" +
				"     reached from github.com/mqhk/mqhk/agent/pluginhost.process.dial\n"},
		{"module and standard library are counted separately", []string{scanConfig, osvStdlib, osvGRPC, stdlibCalled, grpcCalled}, true, "vulnerabilities reached: 2 (1 to fix here, 1"},
		{"a standard library vulnerability without a fix fails", []string{scanConfig, osvStdlib, stdlibCalledNoFix}, true, "no fixed version"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			failed, err := evaluate(strings.NewReader(strings.Join(c.stream, "\n")), &out)
			if err != nil {
				t.Fatal(err)
			}
			if failed != c.failed || !strings.Contains(out.String(), c.want) {
				t.Errorf("failed %v, want %v; output:\n%s\nwant substring:\n%s", failed, c.failed, out.String(), c.want)
			}
		})
	}
}

func TestEvaluateRejectsOtherInput(t *testing.T) {
	for _, text := range []string{"", osvStdlib} {
		if _, err := evaluate(strings.NewReader(text), &strings.Builder{}); !errors.Is(err, errNoScan) {
			t.Errorf("%q gave %v, want %v", text, err, errNoScan)
		}
	}
	for _, text := range []string{scanConfig + "{", "govulncheck: no such directory"} {
		if failed, err := evaluate(strings.NewReader(text), &strings.Builder{}); err == nil || failed {
			t.Errorf("%q gave %v, %v, want an error", text, failed, err)
		}
	}
}
