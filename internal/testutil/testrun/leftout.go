package testrun

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// CI runs "go test ./..." first, and then only those tests with the tag integration that the
// first run skipped or shortened. It names a file in MQHK_LEFT_OUT to learn which they are.
// Both values are read at the start, because tests change the environment and the directory.
var (
	leftOutFile   = os.Getenv("MQHK_LEFT_OUT")
	packageDir, _ = os.Getwd()
)

// recordLeftOut adds a line to the file: the argument of -run that selects the test, a space,
// and the directory of the test's package.
func recordLeftOut(test string) error {
	if leftOutFile == "" {
		return nil
	}
	file, err := os.OpenFile(leftOutFile, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	_, err = fmt.Fprintln(file, pattern, packageDir)
	return errors.Join(err, file.Close())
}
