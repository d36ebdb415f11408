package mqweb

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// reply is the complete reply to a command. Its body has one message on each line.
type reply struct {
	mq.Response
	failure *mqsc.Message // the reason why the command failed, or nil
}

// setHeader is the ID of the message that starts each set of reply messages on z/OS.
const setHeader = "CSQN205I"

var errNotZOS = errors.New("the reply is not from a queue manager on z/OS")

// parseReply parses the body of a response with status 200, which means only that the
// command was submitted.
func parseReply(body []byte) (reply, error) {
	var envelope struct {
		CommandResponse   []struct{ Text []string }
		OverallReasonCode int
	}
	if err := json.Unmarshal(body, &envelope); err != nil {
		return reply{}, fmt.Errorf("cannot parse the response: %w", err)
	}
	var messages []string
	for _, element := range envelope.CommandResponse {
		messages = append(messages, element.Text...)
	}
	if len(messages) == 0 {
		return reply{}, fmt.Errorf("the response has no reply from the queue manager (reason code %d)", envelope.OverallReasonCode)
	}
	if !strings.HasPrefix(messages[0], setHeader) {
		return reply{}, fmt.Errorf("%w: %s", errNotZOS, mq.FirstLine([]byte(messages[0])))
	}
	r := reply{Body: []byte(strings.Join(messages, "\n") + "\n")}
	err := r.check(messages)
	return r, err
}

// check verifies that no message is missing, and sets r.failure. It ignores the codes
// in the JSON response, because IBM does not document them for z/OS. See the IBM topic
// "Interpreting the reply messages from the command server".
func (r *reply) check(messages []string) error {
	var sizes []int // of the sets as received
	for _, message := range messages {
		if strings.HasPrefix(message, setHeader) {
			sizes = append(sizes, 0)
		}
		sizes[len(sizes)-1] += 1 + strings.Count(strings.TrimSpace(message), "\n") // a report may be one string
	}
	parsed, err := mqsc.ParseReplies(r.Body)
	switch {
	case err != nil:
		return fmt.Errorf("cannot parse the reply: %w", err)
	case len(parsed.Sets) != len(sizes):
		return errors.New("cannot parse message " + setHeader + " in the reply")
	case parsed.More:
		return errors.New("the reply is incomplete: its last set of messages announces another; the server's mqRestRequestTimeout may be too short")
	}
	for i, set := range parsed.Sets {
		if sizes[i] < set.Count {
			return fmt.Errorf("the reply is incomplete: it has %d of the %d messages that %s announces", sizes[i], set.Count, setHeader)
		}
	}
	if reason, failed := parsed.Failure(); failed {
		r.failure = &reason
		return nil
	}
	responders := map[string]bool{}
	for _, part := range parsed.Replies {
		// Without CSQN121I, only the command prefix tells the members apart.
		if _, hasEnded := part.Message("CSQ9022"); hasEnded || part.QueueManager != "" {
			responders[cmp.Or(part.QueueManager, part.Prefix)] = true
		}
	}
	if len(responders) < parsed.SentTo {
		return fmt.Errorf("the reply is incomplete: %d of %d members replied", len(responders), parsed.SentTo)
	}
	return nil
}
