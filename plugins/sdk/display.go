package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// Displayed is an object in the response to a DISPLAY command, such as a queue. Its method Get
// returns an attribute as text.
type Displayed struct {
	mqsc.Object
	// Name is the value of the first attribute: PAY for QUEUE(PAY).
	Name string
	// QueueManager is the queue manager that displayed the object. For an object of a whole
	// queue-sharing group, such as a shared queue, it is the name of the group.
	QueueManager string
}

// Int returns an attribute that is a whole number, such as CURDEPTH. It is an error if the
// attribute is absent or blank.
func (d Displayed) Int(attribute string) (int64, error) {
	text, _ := d.Get(attribute)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s on %s: %s(%s) is not a number", d.Name, d.QueueManager, attribute, text)
	}
	return n, nil
}

// Display sends an MQSC DISPLAY command to a target and returns the objects, in the same way on
// every platform and connection. The plugin must declare the language [mq.MQSC].
//
//	queues, err := sdk.Display(ctx, host, request.Target, "DISPLAY QLOCAL(*) CURDEPTH")
//
// In a queue-sharing group, it asks each of [RunningQueueManagers], so the command must not have
// a CMDSCOPE. An object of the whole group, such as a shared queue or a structure, is returned
// once. DISPLAY QSTATUS returns a shared queue once for each member, because each member has its
// own handles. To ask only one queue manager, as in Confirm, pass mq.Target{Name: name}.
//
// If no object matches, the list is empty and the error is nil, even if the command names one
// object. If any queue manager rejects the command or does not answer in full, Display returns
// an error and no objects. A rejection is a [*mq.QueryError]. It is also an error if the response
// is a report without objects, like that of DISPLAY USAGE; read that with Host.Query.
func Display(ctx context.Context, host mq.Querier, target mq.Target, command string) ([]Displayed, error) {
	parsed, err := classify.ParseMQSC(command)
	if err != nil {
		return nil, fmt.Errorf("%q is not valid MQSC: %w", command, err)
	}
	if parsed.Verb != "DISPLAY" {
		return nil, fmt.Errorf("%q is not a DISPLAY command; to change something, add an action to the plan", command)
	}
	if _, hasScope := parsed.Get("CMDSCOPE"); hasScope {
		return nil, fmt.Errorf("%q: remove CMDSCOPE, because Display asks each member itself", command)
	}
	if !target.Group || isAboutGroup(parsed) {
		return displayOn(ctx, host, target.ManagerName(), command)
	}

	members, err := RunningQueueManagers(ctx, host, target)
	if err != nil {
		return nil, err
	}
	var all []Displayed
	seenShared := map[string]bool{}
	for _, member := range members {
		objects, err := displayOn(ctx, host, member, command)
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			disposition, _ := object.Get("QSGDISP")
			if isGroupDisposition(disposition) && parsed.Object() != "QSTATUS" {
				key := disposition + " " + object.Name
				if seenShared[key] {
					continue
				}
				seenShared[key] = true
				object.QueueManager = target.ManagerName()
			}
			all = append(all, object)
		}
	}
	return all, nil
}

// isAboutGroup reports whether every member has the same response to a command. MQ does not
// route such a command to another member.
func isAboutGroup(command mqsc.Command) bool {
	dispositions, _ := command.Get("QSGDISP")
	return slices.ContainsFunc(dispositions, isGroupDisposition) ||
		slices.Contains([]string{"CFSTATUS", "CFSTRUCT", "GROUP", "SMDS"}, command.Object())
}

func isGroupDisposition(value string) bool { return value == "SHARED" || value == "GROUP" }

// RunningQueueManagers returns the members of a queue-sharing group, without those that DISPLAY
// GROUP shows as stopped. If that command fails, as it may without Db2, it returns all members.
// It is an error if no member runs, or if one runs that the configuration does not list.
//
// For any other target, it returns the queue manager's name and sends no query.
func RunningQueueManagers(ctx context.Context, host mq.Querier, target mq.Target) ([]string, error) {
	group := target.ManagerName()
	if !target.Group {
		return []string{group}, nil
	}
	running := slices.Clone(target.Members)
	table := readMemberTable(ctx, host, group)
	for _, row := range table.Rows {
		name := table.Get(row, "NAME")
		switch status := strings.ToUpper(table.Get(row, "STATUS")); {
		case status == "INACTIVE", status == "FAILED", status == "CREATED":
			running = slices.DeleteFunc(running, func(member string) bool { return member == name })
		case status == "ACTIVE" && !target.Owns(name):
			return nil, fmt.Errorf(`%s is a running member of %s; add it to "members" in the sharing_group block`, name, group)
		}
	}
	if len(running) == 0 {
		return nil, fmt.Errorf("no member of %s is running", group)
	}
	return running, ctx.Err()
}

// readMemberTable returns the table of DISPLAY GROUP, which is empty if the command fails.
func readMemberTable(ctx context.Context, host mq.Querier, group string) mqsc.Table {
	response, err := send(ctx, host, mq.Query{Language: mq.MQSC, QueueManager: group, Text: "DISPLAY GROUP"})
	if err != nil {
		return mqsc.Table{}
	}
	report, _ := response.Message("CSQ5102")
	table, _ := report.ReadTable()
	return table
}

func displayOn(ctx context.Context, host mq.Querier, queueManager, command string) ([]Displayed, error) {
	query := mq.Query{Language: mq.MQSC, QueueManager: queueManager, Text: command}
	response, err := send(ctx, host, query)
	if err != nil {
		return nil, err
	}
	var objects []Displayed
	for _, object := range response.Objects {
		if object.Message != "" { // otherwise it is the echo of the command
			objects = append(objects, Displayed{Object: object, Name: object.Attributes[0].Value, QueueManager: queueManager})
		}
	}
	if len(objects) > 0 || slices.ContainsFunc(response.Messages, isNotFound) {
		return objects, nil
	}
	// Before MQ 9.0.4, the ID of a message does not show that it is an error.
	if len(response.Messages) > 0 && strings.HasPrefix(response.Messages[0].ID, "AMQ") {
		return nil, rejection(query, response.Messages[0])
	}
	return nil, fmt.Errorf("%s: the response has no objects, and does not say that none matches", query)
}

// send returns the complete response to a command that succeeded or matched nothing. Some
// connections return a rejection as an error, and others as a response.
func send(ctx context.Context, host mq.Querier, query mq.Query) (mqsc.Response, error) {
	raw, err := host.Query(ctx, query)
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		response, _ := mqsc.ParseResponse(failed.Body) // if it is malformed, the query has failed anyway
		if len(response.Objects) == 0 && slices.ContainsFunc(response.Messages, isNotFound) && !slices.ContainsFunc(response.Messages, isFailure) {
			return response, nil
		}
	}
	if err != nil {
		return mqsc.Response{}, err
	}
	response, err := mqsc.ParseResponse(raw.Body)
	if len(response.Messages) > 0 && strings.HasPrefix(response.Messages[0].ID, "CSQ") {
		return parseZOS(query, raw.Body)
	}
	if err != nil {
		return mqsc.Response{}, fmt.Errorf("%s: the response is malformed: %w", query, err)
	}
	if i := slices.IndexFunc(response.Messages, isFailure); i >= 0 {
		return mqsc.Response{}, rejection(query, response.Messages[i])
	}
	return response, nil
}

func parseZOS(query mq.Query, body []byte) (mqsc.Response, error) {
	parsed, err := mqsc.ParseReplies(body)
	if err != nil {
		return mqsc.Response{}, fmt.Errorf("%s: the response is malformed: %w", query, err)
	}
	if reason, failed := parsed.Failure(); failed {
		return mqsc.Response{}, rejection(query, reason)
	}
	var response mqsc.Response
	for _, reply := range parsed.Replies {
		response.Objects = append(response.Objects, reply.Objects...)
		response.Messages = append(response.Messages, reply.Messages...)
	}
	_, hasEnded := response.Message("CSQ9022")
	_, isTruncated := response.Message("CSQM298")
	if !hasEnded || isTruncated || parsed.More || parsed.Fault() != "" {
		return mqsc.Response{}, fmt.Errorf("%s: the response is incomplete", query)
	}
	return response, nil
}

// isNotFound reports whether a message says that nothing matches. AMQ8461 says so for
// connections, and AMQ8565 for the status of queues.
func isNotFound(message mqsc.Message) bool {
	return mqsc.Response{Messages: []mqsc.Message{message}}.NotFound() || message.Is("AMQ8461") || message.Is("AMQ8565")
}

// isFailure reports whether a message has the severity of an error, or is about a syntax error
// (AMQ8405, AMQ8406) or a damaged object (AMQ8149).
func isFailure(message mqsc.Message) bool {
	isSevere := strings.ContainsAny(message.ID[len(message.ID)-1:], "EST")
	return !isNotFound(message) && (isSevere || slices.ContainsFunc([]string{"AMQ8405", "AMQ8406", "AMQ8149"}, message.Is))
}

func rejection(query mq.Query, reason mqsc.Message) error {
	return &mq.QueryError{Query: query, Body: []byte(reason.ID + ": " + reason.Text + "\n")}
}
