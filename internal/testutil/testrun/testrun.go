// Package testrun selects the level of the tests, sets their random seed, caches their fixtures,
// and gives their waits a deadline.
//
// There are three levels, and each includes the one before it:
//
//	go test ./...                     the tests that are quick and need only Go
//	MQHK_INTEGRATION=1 go test ./...  also the [Integration] tests, as in CI
//	MQHK_NIGHTLY=1 go test ./...      also the [NightlyOnly] tests, all repetitions, and no [Shortcuts]
//
// The seed is fixed, so a commit always runs the same inputs. MQHK_SEED=N chooses the seed N, a
// positive integer.
//
// Importing the package also seeds rapid, the property testing library, so every package
// with property tests must import testrun. Importing it hides from mqhk how full the disks of
// this machine are. On Linux, it also sets defaults for TMPDIR and GOGC that make tests faster.
package testrun

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// init seeds rapid. This package does not import rapid, whose initialization would slow
// down every helper process of a test, so either package may be initialized first. If
// rapid is initialized later, it reads the environment variable. If it was initialized
// earlier, its flag exists and is set here.
func init() {
	value := strconv.FormatUint(seed(), 10)
	_ = os.Setenv("RAPID_SEED", value)
	if flag.Lookup("rapid.seed") != nil {
		setDefault("rapid.seed", value)
	}
}

func seed() uint64 {
	text := cmp.Or(os.Getenv("MQHK_SEED"), "1")
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 { // rapid replaces 0 with a random seed
		panic(fmt.Sprintf("MQHK_SEED=%q is not a positive integer", text))
	}
	return n
}

// Rand returns a random number generator with the seed of this run. Each value of stream
// gives a different sequence.
func Rand(stream int) *rand.Rand { return rand.New(rand.NewPCG(seed(), uint64(stream))) }

// Nightly reports whether this is the nightly run.
func Nightly() bool { return os.Getenv("MQHK_NIGHTLY") != "" }

// Shortcuts reports whether tests may save time by differing from a real installation, as
// by running a command in their own process. Benchmarks and the nightly run may not.
func Shortcuts() bool {
	isBench := func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") }
	return !Nightly() && !slices.ContainsFunc(os.Args, isBench)
}

// Pick returns nightly in the nightly run and normal otherwise.
func Pick[T any](normal, nightly T) T {
	if Nightly() {
		return nightly
	}
	return normal
}

// Size returns the size of a benchmark, which is normally full. The nightly run measures nothing.
// It only shows that every benchmark still works, so it gets the tiny size.
func Size[T any](tiny, full T) T { return Pick(full, tiny) }

// Sample returns all cases in the nightly run, and otherwise the first n.
func Sample[T any](n int, cases ...T) []T { return Pick(cases[:n], cases) }

// Integration skips a test in a plain "go test". It marks a test that needs a program other than
// Go, or takes about half a second or more. A benchmark is never skipped.
func Integration(tb testing.TB) {
	tb.Helper()
	if !RunsIntegration() {
		tb.Skip("needs MQHK_INTEGRATION=1")
	}
}

// RunsIntegration reports whether this run includes the [Integration] tests. It is for a test
// that only does less without them.
func RunsIntegration() bool { return os.Getenv("MQHK_INTEGRATION") != "" || !Shortcuts() }

// NightlyOnly skips a test unless this is the nightly run.
func NightlyOnly(t *testing.T, reason string) {
	t.Helper()
	if !Nightly() {
		t.Skip("needs MQHK_NIGHTLY=1: " + reason)
	}
}

// Checks sets how many inputs rapid generates in t and its subtests, unless
// -rapid.checks is given. Use it instead of a loop around rapid.Check, which
// would repeat the same inputs. The setting is global, so t must not be
// parallel; its subtests may be.
func Checks(t *testing.T, normal, nightly int) {
	t.Helper()
	old := setDefault("rapid.checks", strconv.Itoa(Pick(normal, nightly)))
	t.Cleanup(func() { setDefault("rapid.checks", old) })
}

// setDefault sets a flag unless the flag was given on the command line. It returns the
// previous value.
func setDefault(name, value string) string {
	f := flag.Lookup(name)
	given := false
	old := f.Value.String()
	flag.Visit(func(other *flag.Flag) { given = given || other == f })
	if !given {
		if err := f.Value.Set(value); err != nil {
			panic(err)
		}
	}
	return old
}

// IgnoreUserDirectories keeps the developer's own configuration and ledger from the
// commands that a test runs.
func IgnoreUserDirectories() {
	_ = os.Unsetenv("MQHK_CONFIG") // fails only for an invalid name
	_ = os.Unsetenv("MQHK_STATE")
}

// Unix skips a test on Windows. It is for tests that need a shell, symbolic links, signals
// or file modes.
func Unix(tb testing.TB) {
	if runtime.GOOS == "windows" {
		tb.Helper()
		tb.Skip("needs Unix")
	}
}

// Linux skips a test on other systems. It is for tests that run mqhk's scripts for an MQ
// host on this machine. They are not written for the tools of macOS.
func Linux(tb testing.TB) {
	if runtime.GOOS != "linux" {
		tb.Helper()
		tb.Skip("needs the tools of Linux")
	}
}
