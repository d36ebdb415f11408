package serve

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
)

// maxStack is the number of bytes kept of a panic's stack trace.
const maxStack = 8 << 10

// maxFrames is the number of stack frames that panicLocation examines.
const maxFrames = 64

func currentStack() []byte {
	buffer := make([]byte, maxStack)
	return buffer[:runtime.Stack(buffer, false)]
}

// sdkPackages are skipped when locating a panic, so that the reported location is in the
// plugin author's code. For example, a panic in a schema.Value getter is attributed to
// the caller of the getter.
var sdkPackages = []string{"runtime", "github.com/mqhk/mqhk/plugins/sdk/serve", "github.com/mqhk/mqhk/plugins/sdk/schema"}

// panicLocation returns " (file:line)" for the plugin code that panicked, or "" if the
// stack has no such frame. Call it from the deferred function that recovers.
func panicLocation() string {
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	for pastPanic := false; ; {
		frame, more := frames.Next()
		switch {
		case frame.Function == "runtime.gopanic":
			pastPanic = true
		case !pastPanic: // still in the deferred function, which runs above the panic
		case strings.HasSuffix(frame.Function, "(*server).runCall"): // runCall calls the plugin, so no plugin frame follows
			return ""
		case !isSDKFrame(frame):
			return fmt.Sprintf(" (%s:%d)", filepath.Base(frame.File), frame.Line)
		}
		if !more {
			return ""
		}
	}
}

func isSDKFrame(frame runtime.Frame) bool {
	for _, name := range sdkPackages {
		if rest, ok := strings.CutPrefix(frame.Function, name); ok && (rest == "" || rest[0] == '.' || rest[0] == '/') {
			return !strings.HasSuffix(frame.File, "_test.go") // this package's tests define plugins
		}
	}
	return false
}
