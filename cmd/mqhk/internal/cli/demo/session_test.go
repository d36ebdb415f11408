package demo

import (
	"strings"
	"testing"
)

// A shell must parse the displayed command line into the same arguments.
func TestCommandLine(t *testing.T) {
	for want, args := range map[string][]string{
		"mqhk plan --config d/mqhk.d":                           {"plan", "--config", "d/mqhk.d"},
		"mqhk sim cl A 'CRTLIB LIB(X)'":                         {"sim", "cl", "A", "CRTLIB LIB(X)"},
		`mqhk sim cl A "TRANNUM('0,1')"`:                        {"sim", "cl", "A", "TRANNUM('0,1')"},
		`mqhk --dir 'it'\''s $HOME' ''`:                         {"--dir", "it's $HOME", ""},
		"mqhk a \\\n      '" + strings.Repeat("x ", 60) + "' b": {"a", strings.Repeat("x ", 60), "b"},
	} {
		if got := commandLine(args); got != want {
			t.Errorf("%q is shown as %s, want %s", args, got, want)
		}
	}
}

// Output of up to seven lines is shown in full. Longer output is cut to its first four
// and last two lines.
func TestAbridged(t *testing.T) {
	if got := abridged("1\n2\n3\n4\n5\n6\n7\n"); got != "1\n2\n3\n4\n5\n6\n7\n" {
		t.Errorf("seven lines were abridged to %q", got)
	}
	if got := abridged("1\n2\n3\n4\n5\n6\n7\n8\n"); got != "1\n2\n3\n4\n... 2 more lines ...\n7\n8\n" {
		t.Errorf("eight lines were abridged to %q, want the first four and last two", got)
	}
}
