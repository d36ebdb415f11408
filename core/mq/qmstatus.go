package mq

import (
	"regexp"
)

// OfQueueManagerStatus ends the source of a recovery point that DISPLAY
// QMSTATUS shows.
const OfQueueManagerStatus = " of DISPLAY QMSTATUS"

// NotAvailable fits what runmqsc says of a queue manager that is not running
// (AMQ8146, AMQ8118: it does not exist).
var NotAvailable = regexp.MustCompile(`AMQ8146|AMQ8118`)

// UnavailableMessage gives what says that the queue manager is not available.
func UnavailableMessage(body []byte) string {
	for _, line := range queueManagerSays.FindAllSubmatch(body, -1) {
		if NotAvailable.Match(line[1]) {
			return string(line[1])
		}
	}
	return FirstLine(NotAvailable.Find(body))
}
