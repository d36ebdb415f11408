package runmqsc

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// This file implements the MQSC command DISPLAY for objects and for the queue manager. It
// uses these terms:
//   - A query is a parsed DISPLAY command, and a cell is one displayed attribute, such as
//     CURDEPTH(5). See display.go for both.
//   - A class describes one kind of object, such as local queues, and its attributes.
//   - The heading of an object is the attribute that shows its name, as in QUEUE(Q1). It
//     is QUEUE for all kinds of queue, CHANNEL for all channels, and so on.

func classesOf(kinds ...engine.Kind) []*objects.Class {
	all := make([]*objects.Class, len(kinds))
	for i, kind := range kinds {
		all[i] = objects.ClassOf(kind)
	}
	return all
}

// typeKeywords lists, for each object heading, the keywords that show or select the
// object's type.
var typeKeywords = map[string][]string{
	"QUEUE": {"TYPE", "QTYPE"}, "CHANNEL": {"CHLTYPE", "TYPE"}, "AUTHINFO": {"AUTHTYPE"}, "TOPIC": {"TYPE"},
}

// displayObjects implements DISPLAY QUEUE, QLOCAL, CHANNEL and so on.
func (e *executor) displayObjects(command mqsc.Command, classes []*objects.Class) (string, error) {
	heading := classes[0].Heading
	isAttribute := func(name string) bool {
		return name == heading || slices.ContainsFunc(classes, func(c *objects.Class) bool {
			a, ok := c.Attribute(e.level, name)
			return ok && a.Name == name
		})
	}
	q, err := displaySyntax{takesName: true, isAttribute: isAttribute, options: typeKeywords[heading]}.parse(command)
	if err != nil {
		return "", err
	}
	if index, ok := e.checkTypeValues(command, heading); !ok {
		return "", &syntaxError{index}
	}
	var shown, damaged strings.Builder
	for _, o := range e.matchingObjects(q, classes) {
		if e.isDamaged(o) {
			// AMQ8149 says that the object is damaged.
			damaged.WriteString(e.formatMessage("AMQ8149", amqerr.Inserts{}) + damagedObjectLine(heading, o.Ref.Name))
			continue
		}
		class := objects.ClassOf(o.Ref.Kind)
		objectCells := e.cells(class, o)
		if q.matchesWhere(objectCells) && q.matchesType(objectCells) {
			shown.WriteString(e.formatMessage(class.DisplayID, amqerr.Inserts{}) + q.format(objectCells, append([]string{heading}, typeKeywords[heading]...)...))
		}
	}
	switch {
	case damaged.Len() > 0:
		return shown.String(), &commandError{damaged.String()}
	case shown.Len() == 0:
		return "", &commandError{e.formatMessage("AMQ8147", amqerr.Inserts{C1: q.name})} // object not found
	}
	return shown.String(), nil
}

// checkTypeValues reports whether the values of TYPE, CHLTYPE and so on are valid. If
// not, it returns the index of the invalid parameter.
func (e *executor) checkTypeValues(command mqsc.Command, heading string) (index int, ok bool) {
	for _, keyword := range typeKeywords[heading] {
		value, index, present := paramValue(command, keyword)
		if present && command.Params[index].Values != nil && !slices.Contains(typeValues(heading), value) {
			return index, false
		}
	}
	return 0, true
}

// typeValues returns the values that the typeKeywords of a heading accept.
func typeValues(heading string) []string {
	switch heading {
	case "QUEUE":
		return []string{"ALL", "QLOCAL", "QALIAS", "QREMOTE", "QMODEL", "QCLUSTER"}
	case "CHANNEL":
		return append([]string{"ALL", "CLNTCONN"}, objects.ChannelTypes...)
	case "AUTHINFO":
		return append([]string{"ALL"}, objects.AuthTypes...)
	}
	return []string{"ALL", "LOCAL", "CLUSTER"} // TOPIC
}

// matchesType reports whether an object has the type that the query selects, as in
// TYPE(QLOCAL). The only options of the query are typeKeywords.
func (q query) matchesType(objectCells []cell) bool {
	for _, value := range q.options {
		// The second cell holds the object's type.
		if value != "ALL" && value != objectCells[1].value {
			return false
		}
	}
	return true
}

// matchingObjects returns the objects that match the query's name, sorted by name.
func (e *executor) matchingObjects(q query, classes []*objects.Class) []engine.Object {
	var found []engine.Object
	for _, o := range e.manager.Objects() {
		if slices.ContainsFunc(classes, func(c *objects.Class) bool { return c.Kind == o.Ref.Kind }) && objects.MatchName(q.name, o.Ref.Name) {
			found = append(found, o)
		}
	}
	slices.SortFunc(found, func(a, b engine.Object) int {
		return cmp.Or(cmp.Compare(a.Ref.Name, b.Ref.Name), cmp.Compare(a.Ref.Kind, b.Ref.Kind))
	})
	return found
}

// isDamaged reports whether an object is damaged. It reads the object's file, because IBM
// documents DISPLAY QUEUE as the way to detect damage. If the queue manager is open only
// for inspection, no file is read and only known damage is reported.
func (e *executor) isDamaged(o engine.Object) bool {
	return o.Damaged || errors.Is(e.manager.Verify(e.ctx, o.Ref), engine.ErrDamaged)
}

// cells returns an object's attributes in display order: name, type if any, then the rest
// in class order.
func (e *executor) cells(class *objects.Class, o engine.Object) []cell {
	all := []cell{{name: class.Heading, value: o.Ref.Name}}
	switch {
	case class.Heading == "QUEUE":
		all = append(all, cell{name: "TYPE", value: class.MQSC})
	case class.Selector != "": // Selector names the attribute that holds the type, such as CHLTYPE
		all = append(all, cell{name: class.Selector, value: o.Attributes[class.Selector]})
	case class.Kind == objects.ClientChannel:
		all = append(all, cell{name: "CHLTYPE", value: class.MQSC})
	case class.Kind == objects.Topic:
		all = append(all, cell{name: "TYPE", value: "LOCAL"})
	}
	for _, a := range class.DisplayAttributes(e.level, o.Attributes) {
		value, computed := e.computedValue(a.Name, o)
		if !computed {
			value = class.Value(a, o.Attributes)
		}
		all = append(all, cell{name: a.Name, value: value, bare: a.Type == objects.Flag, list: a.Type == objects.List})
	}
	return all
}

// computedValue returns the value of an attribute that is not stored, and false for any
// other attribute. CURDEPTH is the number of messages on a queue, and NAMCOUNT the number
// of names in a namelist. The dates and times at which SYSTEM objects were created
// (CRDATE, CRTIME) and altered (ALTDATE, ALTTIME) default to those of the queue manager's
// creation.
func (e *executor) computedValue(name string, o engine.Object) (string, bool) {
	switch name {
	case "CURDEPTH":
		return strconv.Itoa(o.Current), true
	case "NAMCOUNT":
		if o.Attributes["NAMES"] == "" {
			return "0", true
		}
		return strconv.Itoa(strings.Count(o.Attributes["NAMES"], ",") + 1), true
	case "ALTDATE", "ALTTIME", "CRDATE", "CRTIME":
		if o.Attributes[name] == "" && strings.HasPrefix(o.Ref.Name, "SYSTEM.") {
			creationAttribute := "CR" + strings.TrimPrefix(strings.TrimPrefix(name, "ALT"), "CR") // CRDATE or CRTIME
			return e.managerAttributes()[creationAttribute], true
		}
	}
	return "", false
}

// displayManager implements DISPLAY QMGR.
func (e *executor) displayManager(command mqsc.Command) (string, error) {
	class := objects.ClassOf(objects.QueueManager)
	isAttribute := func(name string) bool {
		a, ok := class.Attribute(e.level, name)
		return ok && a.Name == name || name == class.Heading
	}
	q, err := displaySyntax{isAttribute: isAttribute, noWhere: true}.parse(command)
	if err != nil {
		return "", err
	}
	attributes := e.managerAttributes()
	if attributes == nil { // the queue manager object is damaged
		return "", &commandError{e.formatMessage("AMQ8149", amqerr.Inserts{}) + damagedObjectLine("QMGR", e.manager.Name())}
	}
	all := []cell{{name: class.Heading, value: e.manager.Name()}}
	for _, a := range class.DisplayAttributes(e.level, attributes) {
		value := class.Value(a, attributes)
		if value == "" {
			value = e.managerDefault(a.Name)
		}
		all = append(all, cell{name: a.Name, value: value, bare: a.Type == objects.Flag})
	}
	return e.formatMessage(class.DisplayID, amqerr.Inserts{}) + q.format(all, class.Heading), nil
}

// managerDefault returns the value of an unset queue manager attribute.
func (e *executor) managerDefault(name string) string {
	switch name {
	case "CMDLEVEL":
		return strconv.Itoa(e.level.CommandLevel())
	case "VERSION":
		return e.level.Digits()
	case "CERTLABL":
		return "ibmwebspheremq" + strings.ToLower(e.manager.Name())
	case "SSLKEYR":
		return e.manager.Status().DataPath + "/ssl/key"
	case "ALTDATE", "ALTTIME": // never altered, so use CRDATE or CRTIME
		return e.managerAttributes()["CR"+strings.TrimPrefix(name, "ALT")]
	}
	return ""
}
