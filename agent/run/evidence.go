package run

import (
	"errors"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
)

// scriptLine matches runmqsc's copyright line and command echo, which are the same in
// every language. messageLine matches a queue manager message.
var (
	scriptLine  = regexp.MustCompile(`(?m)^(?:5724-H72\b.*|[ \t]*[0-9]+ : .*)$`)
	messageLine = regexp.MustCompile(`(?m)^[ \t]*((AMQ[0-9]{4}[A-Z]?): .*?)[ \t\r]*$`)
)

// formatEvidence condenses a command's output and error into one line. Of runmqsc output
// it keeps only the messages, and omits the one that err already contains.
func formatEvidence(response mq.Answer, err error) string {
	output := string(response.Body)
	if messages := messageLine.FindAllStringSubmatch(output, -1); len(messages) > 0 && scriptLine.MatchString(output) {
		output = ""
		msgErr := new(connect.MessageError)
		errors.As(err, &msgErr)
		for _, m := range messages {
			if m[2] != msgErr.ID {
				output += m[1] + "\n"
			}
		}
	}
	text := strings.Join(strings.Fields(output), " ")
	if err != nil {
		text = strings.TrimSpace(err.Error() + " " + text)
	}
	const maxLen = 500
	if len(text) > maxLen {
		text = strings.ToValidUTF8(text[:maxLen], "") + " ..."
	}
	return text
}
