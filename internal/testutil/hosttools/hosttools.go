// Package hosttools imitates the shell and tools of hosts that have no GNU coreutils.
// docs/development/evidence.md lists the sources for AIX.
package hosttools

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
)

// The kinds of host.
const (
	POSIX   = "posix" // ksh93, the utilities and options of POSIX.1-2017, and a sync without operands
	AIX     = "aix"   // the same, with perl and head -c
	BusyBox = "busybox"
)

// options holds the options that each tool accepts, in the notation of getopts.
var options = map[string]string{
	"cat": "u", "chmod": "R", "chown": "hHLPR", "date": "u", "dd": "", "df": "kPt", "find": "HL", "head": "n:", "id": "Ggnru",
	"ln": "fs", "ls": "ACFHLRSacdfgilmnopqrstux1", "mv": "fi", "pax": "dwx:", "printf": "", "rm": "fiRr", "sed": "ne:f:",
	"sleep": "", "sync": "", "tr": "cCds", "wc": "clmw",
}

// differences holds the commands that run before the real tool, $real.
var differences = map[string]string{
	"date":  `case $* in *%[sN:]*) reject;; *%z*) for a; do shift; case $a in *%z*) a=${a%%%z*}%Z${a#*%z};; esac; set -- "$@" "$a"; done;; esac`,
	"dd":    `for a; do case ${a%%=*} in if|of|bs|skip|seek|count) ;; *) reject;; esac; done`,
	"df":    `test "$1" = -Pk || reject`,
	"find":  `for a; do case $a in -exec) break;; -name|-prune|-print|-type|-links|-size|-mtime|-[0-9]*) ;; -*) reject;; esac; done`,
	"ls":    `for a; do :; done; test -e "$a" || test -h "$a" || { echo "ls: 0653-341 The file $a does not exist." >&2; exec 2>/dev/null; }`,
	"sleep": `case $1 in *[!0-9]*) reject;; esac`,
	"sync":  `test $# = 0 || reject; exit 0`, // flushing every file system would slow other tests
	"wc":    `printf '%8d\n' "$($real "$@")"; exit`,
}

const wrapper = `#!/bin/sh
real=%s
reject() { echo "${0##*/}: Not a recognized flag" >&2; exit 2; }
while getopts :%s option; do test "$option" != '?' || reject; done
%s
export POSIXLY_CORRECT=1
exec $real "$@"
`

// Dir returns a directory with sh and the tools of a kind of host, to be used as its whole PATH.
func Dir(tb testing.TB, kind string) string {
	tb.Helper()
	dir := tb.TempDir()
	must := func(err error) {
		if err != nil {
			tb.Fatal(err)
		}
	}
	link := func(target, name string) { must(os.Symlink(program.Require(tb, target), filepath.Join(dir, name))) }
	if kind == BusyBox {
		for name := range strings.FieldsSeq("cat chmod chown date dd df find gzip head id ln ls mv readlink rm sed sh sha256sum sleep stat sync timeout tr wc") {
			link("busybox", name)
		}
		return dir
	}
	link("ksh", "sh")
	if kind == AIX {
		link("perl", "perl")
	}
	for name, accepted := range options {
		if kind == AIX && name == "head" {
			accepted += "c:"
		}
		script := fmt.Appendf(nil, wrapper, program.Require(tb, name), accepted, differences[name])
		must(os.WriteFile(filepath.Join(dir, name), script, 0o700)) //nolint:gosec // a program
	}
	return dir
}

// SSH returns the options of a server that has only the tools in dir and the MQ commands in bin.
func SSH(dir, bin string) sshtest.Options {
	const script = `PATH='%s:%s' SSH_ORIGINAL_COMMAND="exec sh ${SSH_ORIGINAL_COMMAND#"exec '/bin/sh'"}"`
	return sshtest.Options{Shell: filepath.Join(dir, "sh"), LoginScript: fmt.Sprintf(script, dir, bin)}
}
