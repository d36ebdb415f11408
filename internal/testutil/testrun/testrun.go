// Package testrun sets the random seed and the number of repetitions of tests, caches
// their fixtures, and gives their waits a deadline.
//
// By default the seed is fixed and repetitions are few, so a commit always runs the same
// inputs. .ci/nightly sets two environment variables:
//
//	MQHK_NIGHTLY=1  run all repetitions, and take no [Shortcuts]
//	MQHK_SEED=N     use the seed N, a positive integer
//
// Importing the package also seeds rapid, the property testing library, so every package
// with property tests must import testrun. On Linux, importing it sets defaults for
// TMPDIR and GOGC that make tests faster.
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

// Size returns a benchmark's size: tiny with -short, and otherwise full. CI runs every
// benchmark with -short, to show that it still works.
func Size[T any](tiny, full T) T {
	if testing.Short() {
		return tiny
	}
	return full
}

// Sample returns all cases in the nightly run, and otherwise the first n.
func Sample[T any](n int, cases ...T) []T { return Pick(cases[:n], cases) }

// integration is set by the build tag of that name.
var integration bool

// Integration marks a test that needs a program other than Go, starts many processes, or
// simulates a long history. It runs with "go test -tags integration", in the nightly run and
// as a benchmark. Where all tests of a file are such tests, give the file that tag instead.
func Integration(tb testing.TB) {
	tb.Helper()
	if !RunsIntegration(tb) {
		tb.Skip("needs -tags integration")
	}
}

// RunsIntegration reports whether this run includes the [Integration] tests. If it does not,
// CI runs tb again with the tag, so tb should be the smallest test that depends on the answer.
func RunsIntegration(tb testing.TB) bool {
	tb.Helper()
	if integration || !Shortcuts() {
		return true
	}
	if err := recordLeftOut(tb.Name()); err != nil {
		tb.Fatal(err)
	}
	return false
}

// Slow marks a test that needs only Go, but about half a second or more. On Linux it runs with
// the [Integration] tests. Other systems have no such run, so there it always runs.
func Slow(tb testing.TB) {
	tb.Helper()
	if !RunsSlow(tb) {
		tb.Skip("needs -tags integration")
	}
}

// RunsSlow is like [RunsIntegration], for the [Slow] tests.
func RunsSlow(tb testing.TB) bool { return runtime.GOOS != "linux" || RunsIntegration(tb) }

// NightlyOnly skips a test unless this is the nightly run.
func NightlyOnly(t *testing.T, reason string) {
	t.Helper()
	if !Nightly() {
		t.Skip("nightly only: " + reason)
	}
}

// Checks sets how many inputs rapid generates in t and its subtests, unless
// -rapid.checks is given. Use it instead of a loop around rapid.Check, which
// would repeat the same inputs. The setting is global, so t must not be
// parallel; its subtests may be.
func Checks(t *testing.T, normal, nightly int) {
	t.Helper()
	n := Pick(normal, nightly)
	if testing.Short() {
		n = max(n, 5) // with -short, rapid generates only a fifth of the inputs
	}
	old := setDefault("rapid.checks", strconv.Itoa(n))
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
