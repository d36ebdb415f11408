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

// shown are the control commands that are asked, none of which prints message
// bodies, and id, which tells who asks.
var shown = []string{"dspmq", "dspmqver", "dspmqinf", "dspmqinst", "dspmqtrn", "dspmqfls", "id"}

// managerNamed finds the queue managers that dspmq names.
var managerNamed = regexp.MustCompile(`\bQMNAME\(([^)]*)\)`)

// control has a display among the control commands run. An exit code other than
// 0 is *failure.
func (m *machine) control(ctx context.Context, queueManager, text string) ([]byte, error) {
	words, err := classify.ControlWords(text)
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(words[0])
	if !slices.Contains(shown, name) {
		return nil, errUnanswered
	}
	result, err := m.host.Exec.Run(ctx, append([]string{name}, words[1:]...), nil)
	switch {
	case err != nil:
		return nil, err
	case result.ExitCode != 0:
		return nil, connect.NewExitError(result)
	case name == "dspmq" && slices.Contains(words, queueManager):
		return result.Stdout, aboutNoOther(result.Stdout, queueManager)
	}
	return result.Stdout, nil
}

// aboutNoOther refuses what dspmq prints when it was asked for one queue manager
// and names another.
func aboutNoOther(output []byte, queueManager string) error {
	for _, named := range managerNamed.FindAllSubmatch(output, -1) {
		if string(named[1]) != queueManager {
			return fmt.Errorf("the answer is about queue manager %q, not %s", named[1], queueManager)
		}
	}
	return nil
}
