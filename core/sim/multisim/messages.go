package multisim

import (
	"cmp"
	"fmt"
	"strings"
)

// message is one of IBM's messages with its inserts, the variable parts. IBM calls the
// numbers arithmetic inserts and the texts comment inserts.
type message struct {
	id                 string // such as AMQ7467, without the severity letter
	a1, a2, c1, c2, c3 string
}

// msg returns a message with up to three comment inserts.
func msg(id string, comments ...string) message {
	comments = append(comments, "", "", "")
	return message{id: id, c1: comments[0], c2: comments[1], c3: comments[2]}
}

// with sets the arithmetic inserts.
func (m message) with(a1, a2 any) message {
	m.a1 = fmt.Sprint(a1)
	m.a2 = fmt.Sprint(a2)
	return m
}

// expand fills the inserts of m into a text.
func (h *Host) expand(text string, m message) string {
	return strings.NewReplacer("{A1}", cmp.Or(m.a1, "0"), "{A2}", cmp.Or(m.a2, "0"),
		"{C1}", m.c1, "{C2}", m.c2, "{C3}", m.c3, "{P}", h.release.product()).Replace(text)
}

// text returns a message without its ID.
func (h *Host) text(m message) string { return h.expand(catalog[m.id].text, m) }

// format returns a message with its ID, which has a severity letter since MQ 9.0.4.
func (h *Host) format(m message) string {
	if h.release.since(904) {
		return fmt.Sprintf("%s%c: %s", m.id, catalog[m.id].severity, h.text(m))
	}
	return m.id + ": " + h.text(m)
}

// catalog holds the messages of the control commands and of the error log. {P} stands for
// the product name. Each comment says where the ID and the text come from; "wording ours"
// means that the text is not IBM's. Correct an entry when a source is found.
var catalog = map[string]struct {
	severity byte // I (information), W (warning), E (error) or S (severe)
	text     string
}{
	"AMQ3175": {'E', "The log type, or the management of the log, is not correct for the requested operation."}, // real ID unknown, PCF reason code used instead; wording ours
	"AMQ3378": {'E', "The log extent {C1} is the current one."},                                                 // real ID unknown, PCF reason code used instead; wording ours
	"AMQ3379": {'E', "The log extent {C1} was not found."},                                                      // real ID unknown, PCF reason code used instead; wording ours
	"AMQ3380": {'E', "The log was not reduced."},                                                                // real ID unknown, PCF reason code used instead; wording ours
	"AMQ3381": {'E', "The log extent {C1} is not valid."},                                                       // real ID unknown, PCF reason code used instead; wording ours
	"AMQ5782": {'I', "The file system containing '{C1}' is {A1}% used, with {A2} MB free."},                     // published sources; wording ours
	"AMQ6119": {'S', "An internal {P} error has occurred ({C1})"},                                               // from memory
	"AMQ6184": {'W', "An internal {P} error has occurred on queue manager {C1}."},                               // from memory
	"AMQ6708": {'S', "A disk full condition was encountered when formatting a new log file in location {C1}."},  // published sources
	"AMQ6709": {'S', "The log for the queue manager is full."},                                                  // published sources
	"AMQ6767": {'E', "Log file {C1} is not available for use by queue manager {C2}."},                           // published sources; wording ours
	"AMQ7005": {'E', "The queue manager is running."},                                                           // published sources
	"AMQ7017": {'S', "Log not available."},                                                                      // published sources
	"AMQ7018": {'S', "The queue manager directory {C1} is not available."},                                      // from memory; wording ours
	"AMQ7042": {'E', "Media image not available for object {C1} of type {C2}."},                                 // unverified
	"AMQ7044": {'E', "Media recovery not allowed."},                                                             // unverified
	"AMQ7048": {'E', "The queue manager name is either not valid or not known."},                                // from memory
	"AMQ7056": {'I', "Transaction number {A1},{A2}."},                                                           // from memory
	"AMQ7069": {'S', "No default queue manager is defined."},                                                    // from memory
	"AMQ7077": {'E', "You are not authorized to perform the requested operation."},                              // from memory
	"AMQ7080": {'E', "No objects processed."},                                                                   // unverified
	"AMQ7081": {'I', "Object {C1}, type {C2} recreated."},                                                       // published sources; ID unverified
	"AMQ7082": {'E', "Object {C1}, type {C2} is not damaged."},                                                  // unverified
	"AMQ7083": {'E', "A resource problem was encountered by a command."},                                        // unverified
	"AMQ7084": {'E', "Object {C1}, type {C2} damaged."},                                                         // unverified
	"AMQ7085": {'E', "Object {C1}, type {C2} not found."},                                                       // unverified
	"AMQ7086": {'I', "Media image for object {C1}, type {C2} recorded."},                                        // published sources; ID unverified
	"AMQ7087": {'E', "Object {C1}, type {C2} is a temporary object."},                                           // from memory
	"AMQ7229": {'I', "{A1} log records accessed on queue manager '{C1}' during the log replay phase."},          // published sources
	"AMQ7230": {'I', "Log replay for queue manager '{C1}' complete."},                                           // published sources
	"AMQ7231": {'I', "{A1} log records accessed on queue manager '{C1}' during the recovery phase."},            // published sources
	"AMQ7232": {'I', "Transaction manager state recovered for queue manager '{C1}'."},                           // published sources
	"AMQ7233": {'I', "{A1} out of {A2} in-flight transactions resolved for queue manager '{C1}'."},              // published sources
	"AMQ7374": {'I', "Log replay of the queue manager starts at LSN '{C1}', written {C2}, in {C3}."},            // published sources: A2 and C1 the LSN, C2 the time, C3 the extent; wording ours
	"AMQ7463": {'S', "The log for queue manager {C1} is full."},                                                 // published sources; wording ours
	"AMQ7464": {'I', "The log for queue manager {C1} is no longer full."},                                       // from memory
	"AMQ7465": {'W', "The log for queue manager {C1} is full because of a long-running transaction."},           // published sources; wording ours
	"AMQ7466": {'W', "The log for queue manager {C1} is too small to support the current data rate."},           // published sources; wording ours
	"AMQ7467": {'I', "The oldest log file required to start queue manager {C1} is {C2}."},                       // published sources; insert positions unknown
	"AMQ7468": {'I', "The oldest log file required to perform media recovery of queue manager {C1} is {C2}."},   // published sources; insert positions unknown
	"AMQ7469": {'W', "Transactions rolled back to release log space."},                                          // published sources
	"AMQ7472": {'E', "Object {C1}, type {C2} damaged."},                                                         // published sources
	"AMQ7486": {'I', "Transaction {C1} was preventing log space from being released."},                          // from memory
	"AMQ7487": {'I', "Application {C1} was preventing log space from being released."},                          // from memory
	"AMQ7490": {'I', "Log extent statistics: {A1} created. {A2} reused. {C1} deleted."},                         // published sources; insert positions unknown
	"AMQ7701": {'I', "DMPMQLOG command is starting."},                                                           // published sources
	"AMQ7702": {'I', "DMPMQLOG command has finished successfully."},                                             // unverified
	"AMQ7716": {'E', "DMPMQLOG command has finished unsuccessfully."},                                           // published sources
	"AMQ8001": {'I', "{P} queue manager '{C1}' created."},                                                       // from memory
	"AMQ8002": {'I', "{P} queue manager '{C1}' deleted."},                                                       // from memory
	"AMQ8003": {'I', "{P} queue manager '{C1}' started using V{C2}."},                                           // published sources
	"AMQ8004": {'I', "{P} queue manager '{C1}' ended."},                                                         // published sources
	"AMQ8110": {'S', "{P} queue manager already exists."},                                                       // from memory
	"AMQ8118": {'E', "{P} queue manager does not exist."},                                                       // unverified
	"AMQ8146": {'E', "{P} queue manager not available."},                                                        // unverified
}

// advice holds the explanation and the action that follow a message in the error log.
var advice = map[string][2]string{
	"AMQ6708": {
		"The file system of {C1} has insufficient space for another log file.",
		"Free space in the file system by archiving log files older than those named in AMQ7467 and AMQ7468, then retry.",
	},
	"AMQ6709": {
		"A record could not be written because the log is full.",
		"None.",
	},
	"AMQ6767": {
		"A log file that is needed could not be found or could not be read.",
		"Make the log file available, and all later ones, and retry the operation.",
	},
	"AMQ7017": {
		"The log could not be used: a log file or the control file is missing or damaged, or the log directory is not accessible.",
		"Restore the missing log files, or restore a backup of the queue manager.",
	},
	"AMQ7044": {
		"Media recovery is not possible on a queue manager using a log type of circular.",
		"None.",
	},
	"AMQ7463": {
		"A record could not be written because the log is full. The queue manager tries to free log space.",
		"Check for long-running units of work. If the problem recurs, increase the log size.",
	},
	"AMQ7464": {
		"The log was full, and records are written again.",
		"None.",
	},
	"AMQ7465": {
		"The log filled up because the oldest transaction that is still active began its work so long ago that everything since has to be kept.",
		"Ensure that transactions are committed or backed out in good time.",
	},
	"AMQ7466": {
		"Log space is used up faster than the queue manager can release it.",
		"Configure more primary log files.",
	},
	"AMQ7467": {
		"A restart of the queue manager reads the log from {C2} on. Older log files may still be needed to re-create damaged objects from their media images.",
		"Older log files can be moved to an archive if AMQ7468 does not name one of them. Restore any that are required before running media recovery.",
	},
	"AMQ7468": {
		"A media recovery of any object reads the log from {C2} on, and nothing older.",
		"Log files older than both this file and the one named in the latest AMQ7467 are no longer needed on the system.",
	},
	"AMQ7469": {
		"The log was nearly full, and the oldest units of work were holding its space. They were rolled back so that other work can continue.",
		"End units of work in good time, or make the log larger.",
	},
	"AMQ7472": {
		"The object could not be read or written, or its file is inconsistent. Most operations on it fail from now on.",
		"With a linear log, re-create the object with rcrmqobj; objects needed at startup are re-created automatically. With a circular log, delete and redefine the object, or restore a backup.",
	},
	"AMQ7490": {
		"The queue manager manages its log extents itself, and has done so since the last message of this kind.",
		"None.",
	},
}
