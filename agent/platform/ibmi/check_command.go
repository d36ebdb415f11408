package ibmi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
)

// deleteCommand must not appear in a CL query (see [classify.Classify]), so it is checked
// with OBJECT_PRIVILEGES instead of CHKOBJ.
const deleteCommand = "DLTJRNRCV"

// sufficientForCommand lists the predefined authorities that allow a command to be run.
var sufficientForCommand = []string{"*USE", "*CHANGE", "*ALL"}

// checkCommand checks the authority to run a command. The user's private authority takes
// precedence over that of QMQMADM, and that over the public authority.
func (c *checker) checkCommand(result *platform.Checked, a objectCheck, authorities []string) {
	body, err := c.query(result, mq.SQL, "QSYS2.OBJECT_PRIVILEGES SYSTEM_OBJECT_SCHEMA='QSYS' AND SYSTEM_OBJECT_NAME='"+a.object.name+"' AND OBJECT_TYPE='*CMD'")
	if err != nil {
		result.Verdict = platform.Unknown
		_, result.Detail = classifyFailure(err)
		return
	}
	t, err := mq.ReadTable(body)
	if err != nil {
		result.Verdict, result.Detail = platform.Unknown, err.Error()
		return
	}
	for _, user := range []string{c.user.name, mqAdministrators, "*PUBLIC"} {
		for _, privilege := range t.Rows() {
			holder := privilege.Text("AUTHORIZATION_NAME") + privilege.Text("AUTHORIZATION_USER")
			if holder != user || privilege.Text("SYSTEM_OBJECT_NAME") != a.object.name {
				continue
			}
			result.Detail = user + " has " + privilege.Text("OBJECT_AUTHORITY")
			if result.Verdict = includesUse(privilege); result.Verdict == platform.No {
				c.setGrant(result, a, authorities)
			}
			return
		}
	}
	result.Verdict, result.Detail = platform.Unknown, "the user cannot see the command's authorities"
	if slices.Contains(c.user.special, "*ALLOBJ") {
		result.Verdict, result.Detail = platform.Yes, "*ALLOBJ"
	}
}

// includesUse reports whether a row of OBJECT_PRIVILEGES includes *USE, as a predefined
// set or as individual authorities.
func includesUse(privilege mq.Row) platform.Verdict {
	switch authority := strings.ToUpper(privilege.Text("OBJECT_AUTHORITY")); {
	case slices.Contains(sufficientForCommand, authority):
		return platform.Yes
	case authority == "*EXCLUDE":
		return platform.No
	}
	verdict := platform.Yes
	for _, column := range []string{"OBJECT_OPERATIONAL", "DATA_READ", "DATA_EXECUTE"} {
		switch strings.ToUpper(privilege.Text(column)) {
		case "YES":
		case "NO":
			return platform.No
		default:
			verdict = platform.Unknown
		}
	}
	return verdict
}
