// Command mqhk does the nightly housekeeping of IBM MQ queue managers. It never
// deletes a log that a recovery still needs.
package main

import (
	"os"

	"github.com/mqhk/mqhk/internal/cli"
)

// release is set by release builds: -ldflags "-X main.release=1.2.3".
var release = ""

func main() {
	cli.Release = release
	os.Exit(cli.Main())
}
