package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// fakeHostIn returns the fake IBM MQ host that [fakemq.New] created in dir. Its directory
// names deliberately contain spaces.
func fakeHostIn(dir string) *fakemq.Host {
	return &fakemq.Host{Root: filepath.Join(dir, "var mqm"), Bin: filepath.Join(dir, "opt mqm", "bin")}
}

// LocalConnectionHCL returns the configuration block for a queue manager on h.
func LocalConnectionHCL(h *fakemq.Host, name string) string {
	return fmt.Sprintf("queue_manager %q {\n  platform = \"multiplatforms\"\n  connection \"local\" {\n    bin  = %q\n    data = %q\n  }\n}\n", name, h.Bin, h.Root)
}

// cmdMachine implements the command "machine" for the scripts in testdata. It
// creates a fake Multiplatforms queue manager in the directory "machine", with its
// configuration in mqhk.d, or changes its state:
//
//	machine create NAME MANAGEMENT FIRST CURRENT RESTART MEDIA
//	machine add NAME [JSON]             create it without a configuration; JSON sets fields of fakemq.Manager
//	machine advance NAME COUNT          write COUNT more extents (log files)
//	machine points NAME RESTART MEDIA   move the recovery points
//	machine behave COMMAND [BEHAVIOUR]  give an IBM MQ command a fault, or clear it
//	machine end|start NAME              stop or start the queue manager
//	machine elsewhere NAME STATUS       run it on another host; dspmq prints STATUS
//	machine swap EXTENT EXTENT          swap two copies in the store "vault"
//
// MANAGEMENT is the LogManagement setting. FIRST and CURRENT are the numbers of the
// oldest and newest extents. RESTART and MEDIA are the oldest extents that a restart and
// media recovery need.
func cmdMachine(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: machine SUBCOMMAND NAME [ARG]...")
	}
	dir := ts.MkAbs("machine")
	h := fakeHostIn(dir)
	intArg := func(i int) int {
		if i >= len(args) {
			ts.Fatalf("machine %s: an argument is missing", args[0])
		}
		n, err := strconv.Atoi(args[i])
		ts.Check(err)
		return n
	}
	change := func(f func(*fakemq.Manager)) { ts.Check(h.Change(args[1], f)) }
	switch args[0] {
	case "create":
		if _, err := os.Stat(dir); err != nil {
			_, err = fakemq.New(dir)
			ts.Check(err)
		}
		_, err := h.Create(fakemq.Manager{
			Name:       args[1],
			Management: args[2],
			First:      intArg(3),
			Current:    intArg(4),
			Restart:    intArg(5),
			Media:      intArg(6),
			Bytes:      16384,
		})
		ts.Check(err)
		ts.Check(os.MkdirAll(ts.MkAbs("mqhk.d"), 0o700))
		ts.Check(os.WriteFile(ts.MkAbs(filepath.Join("mqhk.d", args[1]+".hcl")), []byte(LocalConnectionHCL(h, args[1])), 0o600))
		ts.Setenv("ACTIVE", filepath.Join(h.Root, "log", args[1], "active"))
	case "add":
		if _, err := os.Stat(dir); err != nil {
			_, err = fakemq.New(dir)
			ts.Check(err)
		}
		m := fakemq.Manager{Name: args[1], First: 1, Current: 9, Restart: 8, Media: 6, Bytes: 16384}
		if len(args) > 2 {
			ts.Check(json.Unmarshal([]byte(args[2]), &m))
		}
		_, err := h.Create(m)
		ts.Check(err)
	case "advance":
		ts.Check(h.Advance(args[1], intArg(2)))
	case "points":
		change(func(m *fakemq.Manager) {
			m.Restart = intArg(2)
			m.Media = intArg(3)
		})
	case "end":
		change(func(m *fakemq.Manager) { m.Ended = true })
	case "start":
		change(func(m *fakemq.Manager) {
			m.Ended = false
			m.Status = ""
		})
	case "elsewhere":
		change(func(m *fakemq.Manager) {
			m.Ended = true
			m.Status = args[2]
		})
	case "behave":
		behaviour := "" // clears the fault
		if len(args) > 2 {
			behaviour = args[2]
		}
		ts.Check(h.SetBehaviour(args[1], fakemq.Behaviour(behaviour)))
	case "swap":
		a, b := copyPath(ts, args[1]), copyPath(ts, args[2])
		ts.Check(os.Rename(a, a+".x"))
		ts.Check(os.Rename(b, a))
		ts.Check(os.Rename(a+".x", b))
	default:
		ts.Fatalf("machine %s: unknown subcommand", args[0])
	}
}

// copyPath returns the path of the copy of one of QM1's extents in the store "vault".
func copyPath(ts *testscript.TestScript, extent string) string {
	stem := extent[:len("S0000000")] // without ".LOG"
	files, err := filepath.Glob(ts.MkAbs(filepath.Join("vault", "QM1.qm", "*"+stem+"*")))
	ts.Check(err)
	for _, name := range files {
		if filepath.Ext(name) != ".json" { // not the manifest
			return name
		}
	}
	ts.Fatalf("there is no copy of %s among %v", extent, files)
	return ""
}
