package drill

import (
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// utilityOutcome is the result of one run of CSQ5PQSG, the queue sharing group utility.
type utilityOutcome string

// The outcomes.
const (
	utilitySucceeded utilityOutcome = "success"
	utilityWarned    utilityOutcome = "expected warning" // ADD QMGR found the queue manager in Db2 already
	utilityFailed    utilityOutcome = "failure"
)

const (
	alreadyInDB2 = "CSQU546E"
	completed    = "CSQU148I"
)

var (
	// A printed line may start with a carriage control character.
	messageLine = lazyregexp.New(`(?m)^[01+-]? *(CSQU\d{3}[A-Z])\b(.*)`)
	// The text before the return code depends on the language.
	returnCode = lazyregexp.New(`= *0*(\d+)\D*$`)
)

// classifyCSQ5PQSG returns the outcome of one job step from its SYSPRINT output. Unless the
// outcome is utilitySucceeded, reason is the message that decided it. Output that ends before the
// completion message is a failure.
//
// Neither the return code nor the severity of the messages is enough on its own. At an
// alternative site, a successful ADD QMGR prints the error CSQU546E and ends with return
// code 4 (IBM topic "Alternative site recovery on z/OS").
func classifyCSQ5PQSG(output string) (outcome utilityOutcome, reason string) {
	var warning, completion string
	for _, match := range messageLine.FindAllStringSubmatch(output, -1) {
		id := match[1]
		message := strings.TrimSpace(id + match[2])
		switch {
		case id == alreadyInDB2:
			warning = message
		case strings.HasSuffix(id, "E"):
			return utilityFailed, message
		case id == completed:
			completion = message
		}
	}
	switch code := returnCode.FindStringSubmatch(completion); {
	case code == nil:
		return utilityFailed, "the output has no return code (" + completed + "); the utility did not finish"
	case code[1] == "0" && warning == "":
		return utilitySucceeded, ""
	case code[1] == "4" && warning != "":
		return utilityWarned, warning
	}
	return utilityFailed, completion
}
