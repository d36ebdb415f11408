package multi

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// CheckScope returns an error unless the command acts only on the target. MQSC
// acts on the queue manager that receives it; a control command acts on the one
// named by -m, or else on the machine's default queue manager.
func (Driver) CheckScope(target mq.Target, _ string, c plugins.Command) error {
	if c.Language != mq.CTL {
		return nil
	}
	return checkControlScope(target.Name, c.Text)
}

// checkControlScope requires exactly one "-m NAME". With several the last one would
// apply, and -mNAME counts as one.
func checkControlScope(queueManager, text string) error {
	args, err := classify.ControlWords(text)
	if err != nil {
		return err
	}
	count := 0
	for i, arg := range args {
		switch {
		case !strings.HasPrefix(arg, "-m"):
		case arg == "-m" && i+1 < len(args) && args[i+1] == queueManager:
			count++
		default:
			count = 2
		}
	}
	if count != 1 {
		return fmt.Errorf("%s must name only queue manager %s, as -m %s", args[0], queueManager, queueManager)
	}
	return nil
}
