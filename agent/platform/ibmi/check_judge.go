package ibmi

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
)

// checkObjects runs one check. It returns false if no selected use needs it.
func (c *checker) checkObjects(a objectCheck, s layout) (platform.Checked, bool) {
	authorities, uses := a.authoritiesFor(c.needs)
	if len(uses) == 0 {
		return platform.Checked{}, false
	}
	result := platform.Checked{What: fmt.Sprintf("%s %s %s %s", a.description, a.object, a.object.kind, strings.Join(authorities, " ")), For: uses, Wanted: a.optional, Verdict: platform.Yes}
	objects := []object{a.object}
	if a.object.kind == "*JRNRCV" {
		objects = a.instances
		c.checkReceiverCount(&result, s)
	}
	for _, o := range objects {
		c.checkInstance(&result, a, o, authorities)
	}
	if result.Verdict == platform.No && len(result.Grant) == 0 && a.object.kind == "*JRNRCV" {
		c.setGrant(&result, a, authorities)
	}
	return result, true
}

// checkReceiverCount detects receivers that the user is not authorized to:
// JOURNAL_RECEIVER_INFO silently omits them.
func (c *checker) checkReceiverCount(result *platform.Checked, s layout) {
	switch {
	case s.listed == 0:
		result.Verdict, result.Detail = platform.Unknown, "no receiver was listed, so none could be tested"
		if s.counted > 0 {
			result.Verdict, result.Detail = platform.No, fmt.Sprintf("none of %d receivers is listed", s.counted)
		}
	case s.counted > s.listed:
		result.Verdict, result.Detail = platform.No, fmt.Sprintf("%d of %d receivers are listed", s.listed, s.counted)
	case s.listed > len(s.receivers):
		result.Detail = fmt.Sprintf("%d of %d were tested", len(s.receivers), s.listed)
	}
}

// checkInstance runs CHKOBJ for one object and keeps the worst verdict in result.
func (c *checker) checkInstance(result *platform.Checked, a objectCheck, o object, authorities []string) {
	if o.name == deleteCommand {
		c.checkCommand(result, a, authorities)
		return
	}
	text, err := chkobjCommand(o, authorities)
	if err == nil {
		_, err = c.query(result, mq.CL, text)
	}
	if err == nil || result.Verdict == platform.No {
		return
	}
	cause, message := classifyFailure(err)
	result.Detail = message
	switch cause {
	case causeDenied:
		result.Verdict = platform.No
		c.setGrant(result, a, authorities)
	case causeNotFound:
		result.Verdict = platform.No
		if o.kind == "*LIB" && a.grant != "" {
			result.Grant = []string{a.grant}
			if text, err := grantCommand(a.object, c.user.name, authorities); err == nil {
				result.Grant = append(result.Grant, text)
			}
		}
	case causeLibraryDenied:
		result.Verdict, result.Detail = platform.Unknown, detailLibraryDenied
	default:
		result.Verdict = platform.Unknown
	}
}

// setGrant records the command that grants the authorities.
func (c *checker) setGrant(result *platform.Checked, a objectCheck, authorities []string) {
	if a.object.kind == "*CMD" && a.grant != "" {
		result.Grant = []string{a.grant}
		return
	}
	if text, err := grantCommand(a.object, c.user.name, authorities); err == nil {
		result.Grant = []string{text}
	}
}
