package multi

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
)

// allowedQueryCommands lists the programs that a query may run. None of them prints
// message bodies.
var allowedQueryCommands = []string{"dspmq", "dspmqver", "dspmqinf", "dspmqinst", "dspmqtrn", "dspmqfls", "id"}

var qmnamePattern = regexp.MustCompile(`\bQMNAME\(([^)]*)\)`)

// runControl runs a read-only control command. A nonzero exit code is a
// [*connect.ExitError].
func (s *session) runControl(ctx context.Context, queueManager, text string) ([]byte, error) {
	args, err := classify.ControlWords(text)
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(args[0])
	if !slices.Contains(allowedQueryCommands, name) {
		return nil, errUnsupportedQuery
	}
	result, err := s.host.Exec.Run(ctx, append([]string{name}, args[1:]...), nil)
	switch {
	case err != nil:
		return nil, err
	case result.ExitCode != 0:
		return nil, connect.NewExitError(result)
	case name == "dspmq" && slices.Contains(args, queueManager):
		return result.Stdout, checkQMNames(result.Stdout, queueManager)
	}
	return result.Stdout, nil
}

// checkQMNames returns an error if the output of dspmq names another queue manager.
func checkQMNames(output []byte, queueManager string) error {
	for _, match := range qmnamePattern.FindAllSubmatch(output, -1) {
		if string(match[1]) != queueManager {
			return fmt.Errorf("the response is about queue manager %q, not %s", match[1], queueManager)
		}
	}
	return nil
}
