package cfbackup

import (
	"fmt"
	"strings"
)

// failureCause explains a reason code of CSQE106E.
type failureCause struct{ meaning, remedy string }

// failureCauses lists the reason codes of failed backups (IBM MQ reason codes X'C5' and
// X'D1', APAR PH56833, IBM technote 707913). A backup that failed for one of these
// reasons is not retried within the run, because an operator must fix the cause first.
var failureCauses = map[string]failureCause{
	"00C50D00": {"a shared message data set is unavailable", "issue START SMDSCONN(*) CFSTRUCT({structure}) CMDSCOPE({member}), and see CSQE222E for why the allocation failed"},
	"00C50006": {"the queue manager is not connected to Db2", "check Db2, and issue RESUME QMGR FACILITY(DB2) if the connection was suspended"},
	"00C50012": {"the structure is full", "drain its queues or enlarge it"},
	"00C50014": {"Db2 returned an error", "check the Db2 messages (CSQ5*)"},
	"00C50050": {"a recovery is running", "wait until it ends (CSQE131I)"},
	"00C5005B": {"the BSDS of another member could not be read", "check SHAREOPTIONS(2 3) and the READ authority of {member} on every member's BSDS and logs"},
	"00C50064": {"the coupling facility does not support the level", "check the coupling facility that holds the structure"},
	"00C510AB": {"not enough private storage; a backup needs 63 MB", "enlarge the region of {member} (message data in Db2 is read in blocks of 63 MB, and intra-group queuing takes 100 MB)"},
}

// explainReason returns the meaning of a CSQE106E reason code and its remedy.
func explainReason(reason, structure, member string) string {
	c, ok := failureCauses[strings.ToUpper(reason)]
	if !ok {
		return fmt.Sprintf("reason %s; see the IBM MQ documentation", orNotKnown(reason))
	}
	return fmt.Sprintf("%s: %s; to fix: %s", reason, c.meaning, strings.NewReplacer("{structure}", structure, "{member}", member).Replace(c.remedy))
}
