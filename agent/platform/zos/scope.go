package zos

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// CheckScope returns an error unless the command is MQSC that runs on the member
// it is labelled with. CMDSCOPE forwards a command. One that writes to a member's
// log must name that member, because a connection to the group can reach any.
func (Driver) CheckScope(target mq.Target, _ string, c plugins.Command) error {
	if c.Language != mq.MQSC {
		return fmt.Errorf("only MQSC commands can be sent to z/OS, not %s", c.Language)
	}
	command, err := mqsc.ParseCommand(c.Text)
	if err != nil {
		return err
	}
	scope := ""
	if values, given := command.Get("CMDSCOPE"); given {
		scope = strings.TrimSpace(strings.Join(values, ","))
	}
	switch {
	case scope == "*":
		return fmt.Errorf("%s %s: CMDSCOPE(*) sends it to every member", command.Verb, command.Object())
	case scope != "" && !target.Owns(scope):
		return fmt.Errorf("%s %s: CMDSCOPE(%s) names a queue manager outside %s", command.Verb, command.Object(), scope, target.Name)
	case scope != "" && scope != c.QueueManager:
		return fmt.Errorf("%s %s: CMDSCOPE(%s) does not match the command's queue manager %s", command.Verb, command.Object(), scope, c.QueueManager)
	case scope == "" && target.Group && c.QueueManager == target.Name && writesLog(command):
		return fmt.Errorf("%s %s: CMDSCOPE must name the member of %s that runs it", command.Verb, command.Object(), target.Name)
	}
	return nil
}

// writesLog reports whether a command fills or switches the log of the member that runs
// it.
func writesLog(c mqsc.Command) bool {
	verb := strings.ToUpper(c.Verb)
	return verb == "BACKUP" || strings.HasPrefix(verb, "ARC")
}
