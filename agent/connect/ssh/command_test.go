package ssh

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Every installed login shell passes the arguments to the program unchanged.
func FuzzCommandLine(f *testing.F) {
	f.Add("", "plain")
	f.Add("it's \"$HOME\" `id` $(id) *", `\`)
	f.Add("a\nb\n", "\n'; echo injected\n")
	f.Add("!! !$ \\! ~ {a,b} #", "-n \t\r\xff\xe6\x97")
	f.Add("nul\x00", marker+"\n")
	testrun.Unix(f) // Windows quotes the arguments of a shell differently
	var shells []string
	for _, name := range []string{"sh", "bash", "ksh", "tcsh"} {
		if path, err := exec.LookPath(name); err == nil {
			shells = append(shells, path)
		}
	}
	if len(shells) == 0 {
		f.Skip("needs a shell")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		line, err := commandLine("", []string{"printf", `%s\0`, a, b})
		if (err != nil) != strings.Contains(a+b, "\x00") {
			t.Fatalf("got error %v", err)
		}
		if err != nil || len(line) > 100_000 { // Linux limits an argument to 128 KiB
			return
		}
		for _, shell := range shells {
			got, err := exec.Command(shell, "-c", line).Output()
			if want := marker + "\n" + a + "\x00" + b + "\x00"; string(got) != want || err != nil {
				t.Errorf("%s -c %q: got %q, %v, want %q", shell, line, got, err, want)
			}
		}
	})
}

// The marker is found wherever the output is split into packets.
func TestAfterMarker(t *testing.T) {
	want := "first\n" + marker + "\nsecond"
	output := []byte(strings.Repeat("-", 2000) + marker + "\n" + want)
	for i := range output {
		var got bytes.Buffer
		w := &afterMarker{w: &got}
		w.Write(output[:i])
		w.Write(output[i:])
		if got.String() != want {
			t.Fatalf("split at %d: got %q", i, got.String())
		}
	}
}
