// Command prog is the executable behind the fake IBM MQ commands of package fakemq. Tests
// run it through links that are named after those commands.
package main

import (
	"fmt"
	"os"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
)

func main() {
	fakemq.Main()
	fmt.Fprintln(os.Stderr, "run this program through a link named after an IBM MQ command")
	fastexit.Exit(2)
}
