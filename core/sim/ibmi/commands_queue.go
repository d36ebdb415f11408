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

// This file implements the CL commands for MQ queues. See [command] for the layout of the
// definitions, and package msgtable for the texts of the messages. The special value *LCL
// means a local queue, and *SYSDFTQ the value of the system default queue.

// queueCommands returns the commands that create, change, delete and list local queues.
func queueCommands() []command {
	name := parameter{keyword: "QNAME", kind: kindText, high: 48, required: true}
	queueType := parameter{keyword: "QTYPE", kind: kindSpecial, specials: []string{"*LCL"}, defaultValue: "*LCL"}
	attributes := []parameter{
		{keyword: "TEXT", kind: kindText, high: 64, specials: []string{"*SYSDFTQ", "*BLANK"}},
		{keyword: "MAXDEPTH", kind: kindNumber, high: 999_999_999, specials: []string{"*SYSDFTQ"}},
		{keyword: "DFTMSGPST", kind: kindSpecial, specials: []string{"*SYSDFTQ", "*NO", "*YES"}},
	}
	namePattern := name
	namePattern.required, namePattern.defaultValue, namePattern.specials = false, "*ALL", []string{"*ALL"}
	return []command{
		{"CRTMQMQ", 3, append([]parameter{name, required(queueType), managerParam, choiceParam("REPLACE", "*NO", "*YES")}, attributes...), createQueue},
		{"CHGMQMQ", 2, append([]parameter{name, managerParam, queueType}, attributes...), changeQueue},
		{"DLTMQMQ", 2, []parameter{name, managerParam}, deleteQueue},
		{"WRKMQMQ", 3, []parameter{namePattern, {keyword: "QTYPE", kind: kindSpecial, specials: []string{"*ALL", "*LCL"}, defaultValue: "*ALL"}, managerParam, outputParam}, listQueues},
	}
}

// queueAttributes converts the parameters TEXT, MAXDEPTH and DFTMSGPST (default message
// persistence) to MQSC attributes. It leaves out those that are omitted or *SYSDFTQ.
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
		return mqEscape(err, manager.Name(), name)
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
		return mqEscape(err, manager.Name(), name)
	}
	c.complete("AMQ8008", name)
	return nil
}

// deleteQueue deletes an empty queue.
func deleteQueue(ctx context.Context, c *call) error {
	manager, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.args.text("QNAME")
	const purgeMessages = false
	if err := manager.DeleteQueue(ctx, name, purgeMessages); err != nil {
		return mqEscape(err, manager.Name(), name)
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
