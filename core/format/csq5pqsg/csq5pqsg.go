// Package csq5pqsg classifies the output of CSQ5PQSG, the queue sharing group utility.
//
// Neither the return code nor the severity of the messages is enough on its own. At an
// alternative site, a successful ADD QMGR prints the error CSQU546E and ends with return
// code 4 (IBM topic "Alternative site recovery on z/OS").
package csq5pqsg

import (
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Outcome is the result of one run of the utility.
type Outcome string

// The outcomes.
const (
	Success         Outcome = "success"
	ExpectedWarning Outcome = "expected warning" // ADD QMGR found the queue manager in Db2 already
	Failure         Outcome = "failure"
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

// Classify returns the outcome of one job step from its SYSPRINT output. Unless the
// outcome is Success, reason is the message that decided it. Output that ends before the
// completion message is a failure.
func Classify(output string) (outcome Outcome, reason string) {
	var warning, completion string
	for _, match := range messageLine.FindAllStringSubmatch(output, -1) {
		switch id, message := match[1], strings.TrimSpace(match[1]+match[2]); {
		case id == alreadyInDB2:
			warning = message
		case strings.HasSuffix(id, "E"):
			return Failure, message
		case id == completed:
			completion = message
		}
	}
	switch code := returnCode.FindStringSubmatch(completion); {
	case code == nil:
		return Failure, "the output has no return code (" + completed + "); the utility did not finish"
	case code[1] == "0" && warning == "":
		return Success, ""
	case code[1] == "4" && warning != "":
		return ExpectedWarning, warning
	}
	return Failure, completion
}
