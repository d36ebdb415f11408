//go:build !aix

package harness

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"modernc.org/sqlite"

	"github.com/mqhk/mqhk/agent/ledger"
)

// cmdLedgerFaults implements the script command "[!] ledgerfaults [-tables] PATTERN mqhk ARG...".
// It runs a command once without a fault, and once for each of its ledger queries and
// transactions, which then fails. With the cheaper -tables, each table is unreadable in turn.
//
// PATTERN must match the result of every run or, with "!", of none. A result is the standard
// output, a line "exit STATUS", and lines such as "removed PATH", "changed PATH" and
// "created PATH". Each run's changes are undone.
func cmdLedgerFaults(ts *testscript.TestScript, neg bool, args []string) {
	byTable := len(args) > 0 && args[0] == "-tables"
	if byTable {
		args = args[1:]
	}
	if len(args) < 3 || args[1] != "mqhk" {
		ts.Fatalf("usage: ledgerfaults [-tables] PATTERN mqhk ARG...")
	}
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	defer enterScript(ts)()
	defer activeFault.Store(nil)
	saved := saveFiles(ts)
	try := func(fault *ledgerFault) {
		fault.tables = map[string]bool{}
		activeFault.Store(fault)
		var result, log bytes.Buffer
		status := Execute(args[2:], &result, &log)
		fmt.Fprintf(&result, "exit %d\n%s", status, saved.restore(ts))
		if pattern.Match(result.Bytes()) == neg {
			ts.Fatalf("with a fault in call %d or table %q:\n%s%s", fault.call, fault.table, &log, &result)
		}
	}
	healthy := &ledgerFault{}
	try(healthy)
	if healthy.calls == 0 {
		ts.Fatalf("the command does not use the ledger")
	}
	if byTable {
		for _, table := range slices.Sorted(maps.Keys(healthy.tables)) {
			try(&ledgerFault{table: table})
		}
		return
	}
	for n := range healthy.calls {
		try(&ledgerFault{call: n + 1})
	}
}

// ledgerFault makes one call or one table fail, and records those that a command uses.
type ledgerFault struct {
	call  int // counted from 1
	table string

	mu     sync.Mutex
	calls  int
	tables map[string]bool
}

var activeFault atomic.Pointer[ledgerFault]

func init() {
	sqlite.RegisterConnectionHook(func(conn sqlite.ExecQuerierContext, name string) error {
		fault := activeFault.Load()
		registerer, ok := conn.(sqlite.AuthorizerRegisterer)
		if fault == nil || !ok || !strings.Contains(name, ledger.FileName) {
			return nil
		}
		return registerer.RegisterAuthorizer(fault.newAuthorizer())
	})
}

// newAuthorizer returns the function that SQLite asks while it compiles a connection's statements.
func (f *ledgerFault) newAuthorizer() sqlite.AuthorizerFn {
	inTransaction := false
	return func(action sqlite.AuthorizerActionCode, object, _, _, _ string) sqlite.AuthorizerReturnCode {
		f.mu.Lock()
		defer f.mu.Unlock()
		if action == sqlite.AuthRead {
			f.tables[object] = true
			if object == f.table {
				return sqlite.AuthorizerDeny
			}
		}
		if !inTransaction && (action == sqlite.AuthSelect || action == sqlite.AuthTransaction) {
			f.calls++
			if f.calls == f.call {
				return sqlite.AuthorizerDeny
			}
		}
		if action == sqlite.AuthTransaction {
			inTransaction = object == "BEGIN"
		}
		return sqlite.AuthorizerOK
	}
}

type savedFile struct {
	fs.FileInfo
	content []byte
}

// savedFiles holds the regular files below the current directory, by path.
type savedFiles map[string]savedFile

func listFiles(ts *testscript.TestScript) map[string]fs.FileInfo {
	files := map[string]fs.FileInfo{}
	ts.Check(filepath.Walk(".", func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			files[filepath.ToSlash(path)] = info
		}
		return err
	}))
	return files
}

func saveFiles(ts *testscript.TestScript) savedFiles {
	saved := savedFiles{}
	for path, info := range listFiles(ts) {
		saved[path] = savedFile{info, []byte(ts.ReadFile(path))}
	}
	return saved
}

// restore undoes the changes since the files were saved, and returns a line for each.
func (saved savedFiles) restore(ts *testscript.TestScript) string {
	var changes []string
	current := listFiles(ts)
	for path, file := range saved {
		info, exists := current[path]
		delete(current, path)
		switch {
		case !exists:
			changes = append(changes, "removed "+path)
		case info.Size() != file.Size() || !info.ModTime().Equal(file.ModTime()):
			changes = append(changes, "changed "+path)
		case !strings.HasPrefix(info.Name(), "ledger."): // that may change twice in one tick of the clock
			continue
		}
		ts.Check(os.WriteFile(path, file.content, file.Mode()))
		ts.Check(os.Chtimes(path, time.Time{}, file.ModTime()))
	}
	for path := range current {
		changes = append(changes, "created "+path)
		ts.Check(os.Remove(path))
	}
	slices.Sort(changes)
	return strings.Join(changes, "\n")
}
