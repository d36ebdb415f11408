package ledger

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// serverURLEnv is set while the tests of this package run on PostgreSQL.
const serverURLEnv = "MQHK_LEDGER_TEST_SERVER"

var serverURL = os.Getenv(serverURLEnv)

var postgreSQLRun = flag.String("postgresql.run", "", "`regexp` for the tests that TestPostgreSQL runs; default all")

// TestPostgreSQL runs all tests of this package again, with mustOpen using PostgreSQL. To
// select tests, use -run TestPostgreSQL -postgresql.run TestHolds.
func TestPostgreSQL(t *testing.T) {
	sqliteOnly(t)
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+*postgreSQLRun)
	cmd.Args = append(cmd.Args, "-test.timeout="+flag.Lookup("test.timeout").Value.String())
	// Each case of these creates a schema, and has no SQL that the other tests lack.
	cmd.Args = append(cmd.Args, "-test.skip="+testrun.Pick("HeadAfterCrash|DamagedHeadFile|CustomHeadPath|Validation|TamperedRow|SampledMetrics|SampleRetention|TamperedHead|VerifyIncrementally|ClockJump|CannotFill|SidecarContent", ""))
	cmd.Env = append(os.Environ(), serverURLEnv+"="+pgtest.Start(t).URL)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// sqliteOnly skips a test in the run on PostgreSQL.
func sqliteOnly(tb testing.TB) {
	tb.Helper()
	if serverURL != "" {
		tb.Skip("not repeated on PostgreSQL")
	}
}

// hasWAL is false with the SQLite driver of AIX.
const hasWAL = sqlitedriver.JournalMode == "WAL"

// walOnly skips a test of SQLite's write-ahead log.
func walOnly(tb testing.TB) {
	tb.Helper()
	sqliteOnly(tb)
	if !hasWAL {
		tb.Skip("the driver has no write-ahead log")
	}
}

// backendOptions adjusts options for the database under test. On PostgreSQL each dir has
// its own schema, and a fake clock is also the database's.
func backendOptions(tb testing.TB, dir string, options Options) Options {
	tb.Helper()
	if serverURL != "" {
		sum := sha256.Sum256([]byte(dir))
		options.URL = pgtest.Schema(tb, serverURL, fmt.Sprintf("s%x", sum[:8]))
		options.databaseClock = options.Clock
	}
	return options
}

// headName returns the name of the head file for the database under test.
func headName() string {
	if serverURL != "" {
		return sharedHeadFileName
	}
	return headFileName
}
