// Command prog is the stand-in commands as a program of their own.
package main

import (
	"fmt"
	"os"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
)

func main() {
	fakemq.Main()
	fmt.Fprintln(os.Stderr, "this program stands in for a command of IBM MQ, under its name")
	fastexit.With(2)
}
