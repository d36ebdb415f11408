package drill

import (
	"strings"
	"testing"
)

// From the IBM topic "Alternative site recovery on z/OS".
const alternativeSite = `CSQU566I Unable to get attributes for admin structure, CF not found
or not allocated
CSQU546E Unable to add QMGR queue_manager_name entry,
already exists in DB2 table CSQ.ADMIN_B_QMGR
CSQU148I CSQ5PQSG Utility completed, return code=4
`

// Real output of WebSphere MQ V6.
const inconsistent = `CSQU000I CSQ5PQSG IBM WEBSPHERE MQ FOR Z/OS VD13JAN05
CSQU500I CSQ5PQSG QUEUE-SHARING GROUP UTILITY - 2005-06-01 20:35:23
CSQU501I VERIFY QSG FUNCTION REQUESTED
CSQU503I QSG=QSG6, DB2 DSG=D71SGRP, DB2 SSID=D7S1
CSQU517I XCF GROUP CSQGQSG6 ALREADY DEFINED
CSQU520I SUMMARY INFORMATION FOR XCF GROUP CSQGQSG6
CSQU522I MEMBER=M60A, STATE=ACTIVE, SYSTEM=ZOS1
CSQU523I USER DATA=E9D6E2F1D4F6F0C140404040C4F7E2F1E00000000505050000010100F6F
CSQU526I CONNECTED TO DB2 D7S1
CSQU572E USAGE MAP T03_LH_ARRAY AND DB2 TABLE CSQ.OBJ_B_QUEUE INCONSISTENT
CSQU578E QUEUE 2 IN USAGE MAP FOR STRUCTURE APLC4 HAS NO ENTRY IN TABLE
CSQU528I DISCONNECTED FROM DB2 D7S1
CSQU148I CSQ5PQSG UTILITY COMPLETED, RETURN CODE=12
`

func TestClassifyCSQ5PQSG(t *testing.T) {
	const ended = "CSQU148I CSQ5PQSG Utility completed, return code="
	for name, test := range map[string]struct {
		output string
		want   utilityOutcome
		reason string
	}{
		"alternative site":        {alternativeSite, utilityWarned, "CSQU546E"},
		"inconsistent":            {inconsistent, utilityFailed, "CSQU572E"},
		"success":                 {"1CSQU000I CSQ5PQSG\r\n0" + ended + "00\r\n", utilitySucceeded, ""},
		"no Db2, return code 4":   {" CSQU527E No eligible DB2 currently active\n" + alternativeSite, utilityFailed, "CSQU527E"},
		"no Db2, return code 0":   {"CSQU527E No eligible DB2 currently active\n" + ended + "0", utilityFailed, "CSQU527E"},
		"normal messages, code 8": {strings.Replace(alternativeSite, "=4", "=8", 1), utilityFailed, "code=8"},
		"unexplained code 4":      {ended + "4", utilityFailed, "code=4"},
		"truncated":               {strings.TrimSuffix(alternativeSite, "4\n"), utilityFailed, "did not finish"},
		"empty":                   {"", utilityFailed, "did not finish"},
	} {
		if got, reason := classifyCSQ5PQSG(test.output); got != test.want || !strings.Contains(reason, test.reason) {
			t.Errorf("%s: got %s (%s), want %s (%s)", name, got, reason, test.want, test.reason)
		}
	}
}
