package registry

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// executableFormatProblem recognizes the platform of an executable from its first bytes,
// and reports a file that is for another platform. An empty want means that the file is
// accepted.
func TestExecutableFormatProblem(t *testing.T) {
	// elfHeader returns the start of an ELF file with the given byte order (1 is
	// little-endian, 2 is big-endian) and the two bytes of the e_machine field, which
	// identifies the processor.
	elfHeader := func(order, machine string) string {
		return "\x7fELF\x02" + order + strings.Repeat("\x00", 12) + machine
	}
	for _, test := range []struct{ content, platform, want string }{
		{elfHeader("\x01", "\x3e\x00"), "linux/amd64", ""},
		{elfHeader("\x01", "\xb7\x00"), "linux/arm64", ""},
		{elfHeader("\x01", "\x15\x00"), "linux/ppc64le", ""},
		{elfHeader("\x02", "\x00\x16"), "linux/s390x", ""},
		{elfHeader("\x01", "\x3e\x00"), "aix/ppc64", "not a program for aix/ppc64: its format is linux/amd64"},
		{elfHeader("\x01", "\xf3\x00"), "linux/amd64", "ELF for EM_RISCV"},
		{"\x01\xf7 and so on, for twenty bytes", "aix/ppc64", ""},            // the magic number of XCOFF
		{"\xcf\xfa\xed\xfe and so on, for twenty bytes", "darwin/arm64", ""}, // the magic number of Mach-O
		{"MZ", "windows/amd64", ""},                                          // the magic number of Windows executables
		{"#!/bin/sh\n", "aix/ppc64", ""},
		{"hello", "aix/ppc64", "its format is unknown"},
		{"#!/bin/sh\n", "aix/ppc65", `does not run on "aix/ppc65"`},
	} {
		path := filepath.Join(t.TempDir(), "mqhk-plugin-fdc")
		if err := os.WriteFile(path, []byte(test.content), 0o600); err != nil {
			t.Fatal(err)
		}
		got := executableFormatProblem(path, test.platform)
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("content %q for %s: got problem %q, want %q", test.content, test.platform, got, test.want)
		}
	}
}
