package qmgr

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The names of a queue manager's library and directory are derived from its own name.
func TestLibraryAndDirectory(t *testing.T) {
	for _, c := range []struct{ name, library, directory string }{
		{"TEST", "QMTEST", "TEST"},
		{"saturn.queue.manager", "QMSATURN.Q", "saturn!queue!manager"},
		{"pluto.queue.manager", "QMPLUTO.QU", "pluto!queue!manager"},
		{"a/b%c", "QMA_B_C", "a&b%c"},
	} {
		neverTaken := func(string) bool { return false }
		if got := libraryFor(c.name, neverTaken); got != c.library {
			t.Errorf("library of %s: %s, want %s", c.name, got, c.library)
		}
		if got := directoryFor(c.name, neverTaken); got != c.directory {
			t.Errorf("directory of %s: %s, want %s", c.name, got, c.directory)
		}
	}
}

// If the derived library or directory name is in use, a numeric suffix makes it unique.
func TestTakenNames(t *testing.T) {
	taken := map[string]bool{"QMSATURN.Q": true, "QMSATURN.1": true, "QMTEST": true, "TEST": true, "TEST.000": true}
	isTaken := func(name string) bool { return taken[name] }
	for got, want := range map[string]string{
		libraryFor("saturn.queue", isTaken): "QMSATURN.2",
		libraryFor("TEST", isTaken):         "QMTEST1",
		directoryFor("TEST", isTaken):       "TEST.001",
	} {
		if got != want {
			t.Errorf("derived name = %s, want %s", got, want)
		}
	}
}

// Derived library names are unique, at most 10 characters long and contain only valid
// characters.
func TestLibraryNamesValid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		taken := map[string]bool{}
		for range rapid.IntRange(1, 30).Draw(t, "managers") {
			name := rapid.StringMatching(`[A-Za-z0-9./_%]{1,48}`).Draw(t, "name")
			if err := checkName(name); err != nil {
				t.Fatal(err)
			}
			library := libraryFor(name, func(l string) bool { return taken[l] })
			if taken[library] || len(library) > 10 || strings.Trim(library, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._") != "" {
				t.Fatalf("library name %q for queue manager %q is taken or invalid", library, name)
			}
			taken[library] = true
		}
	})
}

func TestInvalidNames(t *testing.T) {
	for _, name := range []string{"", "A B", "A!", "\u00c4", strings.Repeat("A", 49)} {
		if err := checkName(name); err == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}

// A job name has the form NNNNNN/USER/NAME, where NNNNNN is a six-digit job number and
// NAME is derived from the application name. The second argument of qualifiedJobName is
// the number of the application's unit of work, or 0 for the queue manager's own job.
func TestJobNames(t *testing.T) {
	m := &Manager{spec: Spec{Name: "TEST"}}
	for application, want := range map[string]string{
		"payroll run": "PAYROLL_RU", "": "QMQJOB", "1.x": "X", "ORDERS": "ORDERS",
	} {
		if got := m.qualifiedJobName(application, 7); !strings.HasSuffix(got, "/QUSER/"+want) || got[6] != '/' {
			t.Errorf("job of %q: %s", application, got)
		}
	}
	if got := m.qualifiedJobName(checkpointProgram, 0); !strings.HasSuffix(got, "/QMQM/AMQALMPX") || got != m.qualifiedJobName(checkpointProgram, 0) {
		t.Errorf("job of the queue manager: %s", got)
	}
}
