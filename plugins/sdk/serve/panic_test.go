package serve

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// The error for a panic names the file and line in the plugin's code, even if the panic
// is raised inside the SDK.
func TestPanicLocation(t *testing.T) {
	config, err := schema.New(schema.Schema{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var (
		nilMap map[string]int
		line   int // the line that panics
	)
	markNextLine := func() {
		_, _, line, _ = runtime.Caller(1)
		line++
	}
	for name, tt := range map[string]struct {
		do   func()
		want string
	}{
		"write to a nil map": {func() {
			markNextLine()
			nilMap["x"] = 1
		}, "panic in Plan: assignment to entry in nil map"},
		"explicit panic": {func() {
			markNextLine()
			panic("lost")
		}, "panic in Plan: lost"},
		"unknown setting": {func() {
			markNextLine()
			config.Int("percnt")
		}, `panic in Plan: setting "percnt" is read as a number but is not in the schema`},
	} {
		t.Run(name, func(t *testing.T) {
			got := panicMessage(t, func(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
				tt.do()
				return sdk.Plan{}, nil
			})
			if want := fmt.Sprintf("%s (panic_test.go:%d)", tt.want, line); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// A panic inside a library is reported at the library's line.
func TestPanicLocationInLibrary(t *testing.T) {
	got := panicMessage(t, func(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
		return sdk.Plan{}, fmt.Errorf("%s", regexp.MustCompile("(")) //nolint:staticcheck // the panic is intended
	})
	if ok, _ := filepath.Match("panic in Plan: *(regexp.go:[0-9]*)", got); !ok {
		t.Errorf("got %q, want a location in regexp.go", got)
	}
}

// panicMessage runs a plan that panics and returns the error text.
func panicMessage(t *testing.T, plan planFunc) string {
	t.Helper()
	m, err := NewInMemory(plan, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := m.Stop(10 * time.Second); err != nil {
			t.Error(err)
		}
	}()
	stream, err := m.Client.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(startMessage(&wire.Start{})); err != nil {
		t.Fatal(err)
	}
	message, err := stream.Recv()
	if err != nil || message.GetFailure().GetKind() != wire.Failure_KIND_PANIC {
		t.Fatalf("received %v, %v; want a panic failure", message, err)
	}
	return message.GetFailure().GetText()
}
