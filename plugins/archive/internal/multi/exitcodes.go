package multi

import (
	"regexp"
	"strconv"
)

// exitCodes explains the exit codes of rcdmqimg. Most have not been verified on a real
// queue manager.
var exitCodes = map[int]string{
	26:  "the queue manager is a standby instance",
	28:  "an object is not media recoverable",
	36:  "invalid arguments",
	40:  "the queue manager is not available",
	49:  "the queue manager is stopping",
	58:  "the queue manager belongs to another installation",
	68:  "media recovery is not supported: the log is not linear",
	69:  "storage is not available",
	70:  "queue space is not available",
	71:  "unexpected error",
	72:  "invalid queue manager name",
	119: "the user is not authorised",
	128: "no object was processed",
	131: "resource problem",
	132: "an object is damaged",
	135: "a temporary object cannot be recorded",
}

var exitCode = regexp.MustCompile(`exit code (\d{1,5})\b`)

// explainExitCode returns the meaning of the exit code in a command's output, or "" if
// there is no known code.
func explainExitCode(output string) string {
	match := exitCode.FindStringSubmatch(output)
	if match == nil {
		return ""
	}
	number, _ := strconv.Atoi(match[1])
	return exitCodes[number]
}
