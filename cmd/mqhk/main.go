// Command mqhk does the nightly housekeeping of IBM MQ queue managers. It never
// deletes a log that a recovery still needs.
package main

import (
	"os"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// release is the version number. Release builds set it with -ldflags "-X
// main.release=1.2.3".
var release = ""

func main() {
	cliutil.LimitMemory()
	build := cliutil.Build{Release: release, Builtins: builtin.Plugins(cliutil.Version(release)), Package: service.SystemPackage()}
	os.Exit(cli.Execute(build, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
