package ibmi

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
)

// This file implements the commands of CL, the control language of IBM i, for MQ queues.
// Words that start with an asterisk are predefined parameter values: *LCL means a local
// queue, and *SYSDFTQ means "as in the system default queue". Package msgtable has the
// texts for message IDs such as AMQ8006.

// queueCommands returns the commands that create, change, delete and list local queues.
func queueCommands() []command {
	name := parameter{keyword: "QNAME", kind: kindText, maxLength: maxMQNameLength, required: true}
	queueType := parameter{keyword: "QTYPE", kind: kindSpecial, specials: []string{"*LCL"}, defaultValue: "*LCL"}
	attributes := []parameter{
		{keyword: "TEXT", kind: kindText, maxLength: 64, specials: []string{"*SYSDFTQ", "*BLANK"}},
		{keyword: "MAXDEPTH", kind: kindNumber, maxNumber: 999_999_999, specials: []string{"*SYSDFTQ"}},
		{keyword: "DFTMSGPST", kind: kindSpecial, specials: []string{"*SYSDFTQ", "*NO", "*YES"}},
	}
	namePattern := name
	namePattern.required, namePattern.defaultValue, namePattern.specials = false, "*ALL", []string{"*ALL"}
	return []command{
		{
			name: "CRTMQMQ", maxPositional: 3, run: createQueue,
			params: append([]parameter{name, required(queueType), managerParam, choiceParam("REPLACE", "*NO", "*YES")}, attributes...),
		},
		{
			name: "CHGMQMQ", maxPositional: 2, run: changeQueue,
			params: append([]parameter{name, managerParam, queueType}, attributes...),
		},
		{name: "DLTMQMQ", maxPositional: 2, run: deleteQueue, params: []parameter{name, managerParam}},
		{
			name: "WRKMQMQ", maxPositional: 3, run: listQueues,
			params: []parameter{namePattern, {keyword: "QTYPE", kind: kindSpecial, specials: []string{"*ALL", "*LCL"}, defaultValue: "*ALL"}, managerParam, outputParam},
		},
	}
}

// queueAttributes converts the parameters TEXT, MAXDEPTH and DFTMSGPST (default message
// persistence) to the attributes of MQSC, MQ's own command language: DFTMSGPST(*YES)
// becomes DEFPSIST(YES). It leaves out parameters that are omitted or *SYSDFTQ.
func (a arguments) queueAttributes() map[string]string {
	attributes := map[string]string{}
	for keyword, attribute := range map[string]string{"TEXT": "DESCR", "MAXDEPTH": "MAXDEPTH", "DFTMSGPST": "DEFPSIST"} {
		switch value := a.text(keyword); value {
		case "", "*SYSDFTQ":
		case "*BLANK":
			attributes[attribute] = ""
		default:
			attributes[attribute] = strings.TrimPrefix(value, "*")
		}
	}
	return attributes
}

func createQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	exists := slices.ContainsFunc(manager.Queues(), func(q qmgr.Queue) bool { return q.Name == name })
	if exists && c.args.has("REPLACE", "*YES") {
		return changeQueue(ctx, c)
	}
	if err := manager.DefineQueue(ctx, name, c.args.queueAttributes()); err != nil {
		return toCommandError(err, manager.Name(), name)
	}
	c.complete("AMQ8006", name)
	return nil
}

// changeQueue implements CHGMQMQ. Attributes that are not given keep their values.
func changeQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	attributes := map[string]string{}
	for _, q := range manager.Queues() {
		if q.Name == name {
			maps.Copy(attributes, q.Attributes)
		}
	}
	maps.Copy(attributes, c.args.queueAttributes())
	if err := manager.AlterQueue(ctx, name, attributes); err != nil {
		return toCommandError(err, manager.Name(), name)
	}
	c.complete("AMQ8008", name)
	return nil
}

// deleteQueue implements DLTMQMQ, which fails unless the queue is empty.
func deleteQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	const purgeMessages = false
	if err := manager.DeleteQueue(ctx, name, purgeMessages); err != nil {
		return toCommandError(err, manager.Name(), name)
	}
	c.complete("AMQ8007", name)
	return nil
}

func listQueues(_ context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	rows := [][]string{{"Queue", "Type", "Depth", "Uncommitted", "Media receiver", "Damaged"}}
	for _, q := range manager.Queues() {
		if !matchName(c.args.text("QNAME"), q.Name) {
			continue
		}
		damaged := ""
		if q.Damaged {
			damaged = "*YES"
		}
		rows = append(rows, []string{q.Name, "*LCL", strconv.Itoa(q.Depth), strconv.Itoa(q.Uncommitted), q.MediaReceiver, damaged})
	}
	c.printTable("Work with MQ Queues", "queues", rows)
	return nil
}

// matchName reports whether name matches pattern, which is "*", *ALL, a prefix followed
// by an asterisk, or an exact name.
func matchName(pattern, name string) bool {
	return pattern == "*" || os400.MatchGeneric(pattern, name)
}
