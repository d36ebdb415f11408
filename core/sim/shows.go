package sim

import (
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// Shows tells whether a control command only shows something, so that
// [Site.Display] takes it: dspmq and its like, and a runmqsc all of whose
// commands are displays. What can't be read is none of them.
func Shows(argv []string, stdin []byte) bool {
	if len(argv) == 0 {
		return false
	}
	name := strings.ToLower(path.Base(argv[0]))
	if name != "runmqsc" {
		class, _, err := classify.Classify(mq.CTL, name)
		return err == nil && class == classify.Display
	}
	for statement, err := range mqsc.Script(stdin) {
		if err != nil {
			return false
		}
		class, _, err := classify.Classify(mq.MQSC, statement.String())
		if err != nil || class != classify.Display {
			return false
		}
	}
	return true
}
