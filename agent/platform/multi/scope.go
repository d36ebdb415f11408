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

// checkControlScope wants the queue manager named once, and in a way that every level
// reads alike: of several -m the last counts, and -mNAME is one too.
func checkControlScope(queueManager, text string) error {
	words, err := classify.ControlWords(text)
	if err != nil {
		return err
	}
	named := 0
	for i, word := range words {
		switch {
		case !strings.HasPrefix(word, "-m"):
		case word == "-m" && i+1 < len(words) && words[i+1] == queueManager:
			named++
		default:
			named = 2
		}
	}
	if named != 1 {
		return fmt.Errorf("%s does not name queue manager %s as -m %s, and no other", words[0], queueManager, queueManager)
	}
	return nil
}
