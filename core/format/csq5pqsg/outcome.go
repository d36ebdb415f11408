package csq5pqsg

import (
	"fmt"
	"slices"
	"strings"
)

// Outcome is what became of a run.
type Outcome string

// The outcomes. Only with the first two may what comes next be done.
const (
	OK         Outcome = "ok"
	AsExpected Outcome = "ok as expected" // with messages that are normal there
	Failed     Outcome = "failed"
	NotKnown   Outcome = "not known"
)

// Good tells whether what comes next may be done.
func (o Outcome) Good() bool { return o == OK || o == AsExpected }

// meaning is what a message says of a run.
type meaning struct {
	// normal is the function in which the message is normal; empty: in none.
	normal string
	means  string
	source string
}

// addQMGR is the function that puts a queue manager into the group.
const addQMGR = "ADD QMGR"

// meanings are the messages that decide. The letter of a message is no rule: see
// the first three.
var meanings = map[string]meaning{
	"CSQU566I": {addQMGR, "the administration structure is not in the coupling facility yet", "Alternative site recovery"},
	"CSQU546E": {addQMGR, "the queue manager has its row in CSQ.ADMIN_B_QMGR already, which was restored with Db2", "Alternative site recovery"},
	"CSQU527E": {"", "no eligible Db2 was active: nothing was done. A queue manager that was not added keeps RECOVER CFSTRUCT from reading its logs (CSQJ077E, CSQE158E)", "APAR PH63327"},
	"CSQU567E": {"", "the queue manager was not added, since its number differs", "APAR PH61721"},
	"CSQU568E": {"", "the number of the queue manager differs between Db2, XCF, CSQ_ADMIN and the data sets of structures: it is not added", "APAR PH61721"},
	"CSQU572E": {"", "a usage map of the coupling facility and a table of Db2 contradict each other", "CSQ5PQSG, VERIFY QSG"},
	"CSQU578E": {"", "a queue of a usage map has no row in Db2", "CSQ5PQSG, VERIFY QSG"},
	"CSQU587E": {"", "a data set of a structure still holds messages of the queue manager", "APAR PH61721"},
}

// mostGood is the highest return code with which a run can be good.
const mostGood = 4

// Outcome tells what became of the run, and why it is not simply OK (case 58, trap
// 21):
//
//   - failed: a return code above 4, or a message that is no information and is not
//     normal for the function, whatever the return code;
//   - not known: the print does not say how it ended, or a return code of 1 to 4 has
//     no message that says why;
//   - ok as expected: all such messages are normal;
//   - ok: return code 0 and none of them.
func (r Run) Outcome() (Outcome, []string) {
	var wrong, normal []string
	for _, m := range r.Messages {
		switch rule, known := meanings[m.ID]; {
		case known && rule.normal != "" && (r.Function == "" || r.Function == rule.normal):
			normal = append(normal, fmt.Sprintf("%s is normal here: %s (%s)", m.ID, rule.means, rule.source))
		case known:
			wrong = append(wrong, fmt.Sprintf("%s: %s (%s)", m.ID, rule.means, rule.source))
		case m.ID == terminated, !strings.HasSuffix(m.ID, "I"):
			wrong = append(wrong, strings.TrimSpace(m.ID+" "+m.Text)+": it is none of those that are normal here")
		}
	}
	if r.Code > mostGood {
		wrong = append(wrong, fmt.Sprintf("return code %d", r.Code))
	}
	switch {
	case len(wrong) > 0:
		return Failed, wrong
	case !r.Ended:
		return NotKnown, []string{"the print breaks off: it does not say how the utility ended (CSQU148I)"}
	case !r.HasCode:
		return NotKnown, []string{"the print does not show the return code"}
	case len(normal) > 0:
		return AsExpected, normal
	case r.Code > 0:
		return NotKnown, []string{fmt.Sprintf("return code %d, and no message says why", r.Code)}
	}
	return OK, nil
}

// NotAdded gives the members of a group of which no run shows that ADD QMGR has
// worked, each with the reason: none of their queue managers is to be started before
// (case 58). Of several runs for a member the last counts.
func NotAdded(runs []Run, members []string) []string {
	var lacking []string
	for _, member := range members {
		why := "no run of " + addQMGR + " for it"
		for _, r := range runs {
			if r.Member != member || r.Function != "" && r.Function != addQMGR {
				continue
			}
			outcome, reasons := r.Outcome()
			if why = ""; !outcome.Good() {
				why = strings.Join(append([]string{string(outcome)}, reasons...), "; ")
			}
		}
		if why != "" {
			lacking = append(lacking, member+": "+why)
		}
	}
	slices.Sort(lacking)
	return lacking
}
