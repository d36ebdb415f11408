package operation

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// CheckLogin calls [Env.LoginFindings], if that is set.
func (e Env) CheckLogin(target mq.Target) []finding.Finding {
	if e.LoginFindings == nil {
		return nil
	}
	return e.LoginFindings(target)
}

// withLogin adds the findings about the login to the condition of a watch. Later watches go on
// listing them as checked, whatever the connection, which also ends the findings of runs.
func (e Env) withLogin(c observe.Condition, target mq.Target, previous record.Watch) observe.Condition {
	subject := finding.Subject{Code: finding.LogoutRemovesIPC}
	found := e.CheckLogin(target)
	if len(found) > 0 || slices.Contains(previous.Checked, subject) {
		c.Checked = append(slices.Clip(c.Checked), subject)
		c.Findings = slices.Concat(c.Findings, found)
	}
	return c
}
