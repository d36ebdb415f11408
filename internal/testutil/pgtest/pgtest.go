// Package pgtest runs private PostgreSQL servers for tests.
package pgtest

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/mqhk/mqhk/internal/testutil/program"
)

// Password is the password in a server's URL.
const Password = "s3cr3t-pgtest"

// Server is a PostgreSQL server that listens only on a socket in a temporary directory.
type Server struct {
	// URL connects to an empty database as its owner, who is not a superuser.
	URL string

	bin, dir string
	user     *account // nil unless the test runs as root, which PostgreSQL refuses
}

type account struct{ uid, gid uint32 }

// The defaults for transactions are deliberately unsuitable for a ledger. fsync only
// matters if the operating system crashes.
const settings = `
listen_addresses = ''
unix_socket_directories = '%s'
fsync = off
shared_buffers = 32MB
synchronous_commit = off
default_transaction_isolation = 'repeatable read'
`

// Start starts a server for an integration test; see [program.Require]. The server is
// stopped and deleted when the test ends, and also if the test process dies.
func Start(tb testing.TB) *Server {
	tb.Helper()
	initdb := program.Require(tb, "initdb", "/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin")
	initdb, err := filepath.EvalSymlinks(initdb)
	must(tb, err)
	// Not TMPDIR: a socket's path must be short, and the server's user needs access.
	dir, err := os.MkdirTemp("/tmp", "mqhk-pgtest-") //nolint:usetesting // see above
	must(tb, err)
	s := &Server{bin: filepath.Dir(initdb), dir: dir}
	s.URL = "postgres://mqhk:" + Password + "@/mqhk?port=5432&host=" + url.QueryEscape(dir)
	s.user = serverAccount(tb, dir)

	// The shell cleans up when its standard input is closed.
	watchdog := s.command("/bin/sh", "-c", `trap '' INT TERM HUP; read line; "$0/pg_ctl" stop -m immediate -D "$1/data"; rm -rf "$1"`, s.bin, dir)
	var input io.Closer
	input, err = watchdog.StdinPipe()
	must(tb, err)
	must(tb, watchdog.Start())
	tb.Cleanup(func() {
		must(tb, input.Close())
		must(tb, watchdog.Wait())
	})

	s.run(tb, "initdb", "--no-sync", "--username=postgres", "--encoding=UTF8", "--locale=C")
	must(tb, os.WriteFile(filepath.Join(dir, "data", "postgresql.auto.conf"), fmt.Appendf(nil, settings, dir), 0o600))
	must(tb, os.WriteFile(filepath.Join(dir, "data", "pg_hba.conf"), []byte("local all postgres trust\nlocal all all password\n"), 0o600))
	s.Resume(tb)
	admin := "postgres://postgres@/postgres?port=5432&host=" + url.QueryEscape(dir)
	Exec(tb, admin, "CREATE ROLE mqhk LOGIN PASSWORD '"+Password+"'")
	Exec(tb, admin, "CREATE DATABASE mqhk OWNER mqhk")
	return s
}

// Crash stops the server without a checkpoint, and waits until it has ended.
func (s *Server) Crash(tb testing.TB) {
	tb.Helper()
	s.run(tb, "pg_ctl", "stop", "--mode=immediate", "--timeout=300")
}

// Resume starts a stopped server and waits until it accepts connections.
func (s *Server) Resume(tb testing.TB) {
	tb.Helper()
	s.run(tb, "pg_ctl", "start", "--timeout=300", "--log="+filepath.Join(s.dir, "log"))
}

// NewSchema creates an empty schema and returns a URL that uses it.
func (s *Server) NewSchema(tb testing.TB) string {
	tb.Helper()
	return Schema(tb, s.URL, "s"+strings.ToLower(rand.Text()))
}

// Schema creates the named schema in the database of a [Server.URL] unless it exists, and
// returns a URL that uses it.
func Schema(tb testing.TB, serverURL, name string) string {
	tb.Helper()
	Exec(tb, serverURL, "CREATE SCHEMA IF NOT EXISTS "+name)
	return serverURL + "&search_path=" + name
}

// Exec runs SQL statements on a connection of their own.
func Exec(tb testing.TB, databaseURL, statements string) {
	tb.Helper()
	ctx := context.WithoutCancel(tb.Context())
	conn, err := pgx.Connect(ctx, databaseURL)
	must(tb, err)
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, statements)
	must(tb, err)
}

func (s *Server) run(tb testing.TB, name string, args ...string) {
	tb.Helper()
	if output, err := s.command(filepath.Join(s.bin, name), args...).CombinedOutput(); err != nil {
		log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		tb.Fatalf("%s: %v\n%s%s", name, err, output, log)
	}
}

func (s *Server) command(path string, args ...string) *exec.Cmd {
	cmd := exec.Command(path, args...) //nolint:noctx // it must outlive the test's context
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "PGDATA=" + filepath.Join(s.dir, "data"), "LC_ALL=C"}
	runAs(cmd, s.user)
	return cmd
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
