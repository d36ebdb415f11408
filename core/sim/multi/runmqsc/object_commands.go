package runmqsc

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// This file implements the MQSC commands that change objects: DEFINE, ALTER, DELETE and
// CLEAR. A class describes one kind of object. Its Selector is the attribute that gives
// an object's subtype: CHLTYPE for a channel, AUTHTYPE for authentication information,
// and "" for classes without subtypes.
//
// A [syntaxError] holds the index of the invalid parameter. In DEFINE QLOCAL(A) REPLACE,
// QLOCAL(A) has index 0 and REPLACE index 1.

// IDs of the MQ messages that the commands print.
const (
	msgQueueCleared           = "AMQ8022"
	msgObjectNotFound         = "AMQ8147"
	msgObjectDamaged          = "AMQ8149"
	msgDifferentType          = "AMQ8151"
	msgLoggerEventsNeedLinear = "AMQ8518"
)

// definition is a parsed DEFINE or ALTER command.
type definition struct {
	class      *objects.Class
	name       string
	like       string // the object named by LIKE, whose attributes are copied
	replace    bool
	attributes map[string]string
	typeIndex  int // index of the CHLTYPE or AUTHTYPE parameter, or 0 if there is none
}

// define implements DEFINE. Omitted attributes come from the LIKE object, or else from
// the default object.
func (e *executor) define(command mqsc.Command) (string, error) {
	def, err := e.parseDefinition(command, forDefine)
	if err != nil {
		return "", err
	}
	attributes, err := e.baseAttributes(def)
	if err != nil {
		return "", err
	}
	maps.Copy(attributes, def.attributes)
	now := e.manager.Now()
	// Set the alteration time (ALTDATE, ALTTIME) and the creation time (CRDATE, CRTIME).
	for _, prefix := range []string{"ALT", "CR"} {
		if _, has := def.class.Attribute(e.level, prefix+"DATE"); has {
			attributes[prefix+"DATE"], attributes[prefix+"TIME"] = now.Format(dateLayout), now.Format(timeLayout)
		}
	}
	ref := engine.Ref{Kind: def.class.Kind, Name: def.name}
	if err := e.createOrReplace(def, ref, def.class.WithoutDefaults(attributes)); err != nil {
		return "", err
	}
	return e.formatMessage(def.class.CreatedID, amqerr.Inserts{}), nil
}

// createOrReplace creates the object ref or, with REPLACE, overwrites an existing one of
// the same kind and subtype. The name must not be used by another kind in the same
// namespace: a local queue cannot have the name of an alias queue, for example.
func (e *executor) createOrReplace(def definition, ref engine.Ref, attributes map[string]string) error {
	for _, kind := range objects.FamilyOf(ref.Kind) {
		existing, err := e.manager.Object(engine.Ref{Kind: kind, Name: ref.Name})
		switch {
		case errors.Is(err, engine.ErrNoObject):
			continue
		case err != nil:
			return err
		case kind != ref.Kind || !def.replace:
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrExists)
		case e.isDamaged(existing):
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrDamaged)
		case existing.Attributes[def.class.Selector] != attributes[def.class.Selector]:
			return &commandError{e.formatMessage(msgDifferentType, amqerr.Inserts{})}
		}
		return e.manager.AlterObject(e.ctx, ref, attributes)
	}
	return e.manager.DefineObject(e.ctx, ref, attributes)
}

// baseAttributes returns the attributes that a new object inherits.
func (e *executor) baseAttributes(def definition) (map[string]string, error) {
	name := def.like
	if name == "" {
		name = def.class.Default[def.attributes[def.class.Selector]]
	}
	o, err := e.manager.Object(engine.Ref{Kind: def.class.Kind, Name: name})
	switch {
	case errors.Is(err, engine.ErrNoObject) && def.like == "":
		return map[string]string{}, nil // the default object was deleted; use the built-in defaults
	case errors.Is(err, engine.ErrNoObject):
		return nil, &commandError{e.formatMessage(msgObjectNotFound, amqerr.Inserts{C1: name})}
	case err != nil:
		return nil, err
	case e.isDamaged(o):
		return nil, &commandError{e.formatMessage(msgObjectDamaged, amqerr.Inserts{}) + damagedObjectLine(def.class.Heading, name)}
	case def.class.Selector != "" && o.Attributes[def.class.Selector] != def.attributes[def.class.Selector]:
		return nil, &commandError{e.formatMessage(msgDifferentType, amqerr.Inserts{})}
	}
	attributes := maps.Clone(o.Attributes)
	if attributes == nil {
		attributes = map[string]string{}
	}
	return attributes, nil
}

// alter implements ALTER.
func (e *executor) alter(command mqsc.Command) (string, error) {
	if command.Object() == "QMGR" {
		return e.alterManager(command)
	}
	def, err := e.parseDefinition(command, forAlter)
	if err != nil {
		return "", err
	}
	o, err := e.manager.Object(engine.Ref{Kind: def.class.Kind, Name: def.name})
	switch {
	case err != nil:
		return "", err
	case e.isDamaged(o):
		return "", fmt.Errorf("%s: %w", o.Ref, engine.ErrDamaged)
	case def.class.Selector != "" && def.attributes[def.class.Selector] != o.Attributes[def.class.Selector]:
		return "", &commandError{e.formatMessage(msgDifferentType, amqerr.Inserts{})}
	}
	attributes := maps.Clone(o.Attributes)
	if attributes == nil {
		attributes = map[string]string{}
	}
	maps.Copy(attributes, def.attributes)
	now := e.manager.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := e.manager.AlterObject(e.ctx, o.Ref, def.class.WithoutDefaults(attributes)); err != nil {
		return "", err
	}
	return e.formatMessage(def.class.ChangedID, amqerr.Inserts{}), nil
}

// alterManager implements ALTER QMGR.
func (e *executor) alterManager(command mqsc.Command) (string, error) {
	class := objects.ClassOf(objects.QueueManager)
	if command.Params[0].Values != nil { // QMGR takes no name
		return "", &syntaxError{0}
	}
	changes := map[string]string{}
	for i, param := range command.Params[1:] {
		if param.Keyword == "FORCE" && param.Values == nil {
			continue
		}
		if !e.parseAttribute(class, changes, param, forAlter) {
			return "", &syntaxError{i + 1}
		}
	}
	attributes := e.manager.Attributes()
	switch {
	case attributes == nil:
		return "", fmt.Errorf("queue manager %s: %w", e.manager.Name(), engine.ErrDamaged)
	case changes["LOGGEREV"] == "ENABLED" && e.manager.Status().Log.Kind == extents.Circular:
		// Logger events require a linear log.
		return "", &commandError{e.formatMessage(msgLoggerEventsNeedLinear, amqerr.Inserts{})}
	}
	maps.Copy(attributes, changes)
	now := e.manager.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := e.manager.AlterManager(e.ctx, class.WithoutDefaults(attributes)); err != nil {
		return "", err
	}
	return e.formatMessage(class.ChangedID, amqerr.Inserts{}), nil
}

// Values of the isDefine parameters below.
const (
	forDefine = true
	forAlter  = false
)

// parseDefinition parses a DEFINE or ALTER command for an object.
func (e *executor) parseDefinition(command mqsc.Command, isDefine bool) (definition, error) {
	class, ok := classByKeyword(command.Object())
	if !ok {
		return definition{}, &syntaxError{0}
	}
	def := definition{class: class, name: command.Name(), attributes: map[string]string{}}
	if def.class.Kind == objects.Channel {
		if kind, index, present := paramValue(command, "CHLTYPE"); present && kind == "CLNTCONN" {
			def.class, def.typeIndex = objects.ClassOf(objects.ClientChannel), index
		}
	}
	if len(command.Params[0].Values) != 1 || !isValidName(def.name, def.class.MaxNameLength) {
		return def, &syntaxError{0}
	}
	if index := def.parseType(command); index >= 0 {
		return def, &syntaxError{index}
	}
	// Each case but the default accepts the parameter; parseOption and parseAttribute
	// also store it in def.
	for i, param := range command.Params[1:] {
		switch {
		case i+1 == def.typeIndex: // CHLTYPE or AUTHTYPE, which was parsed above
		case isDefine && def.parseOption(param):
		case !isDefine && param.Values == nil && (param.Keyword == "FORCE" || param.Keyword == "NOFORCE"):
		case e.parseAttribute(def.class, def.attributes, param, isDefine):
		default:
			return def, &syntaxError{i + 1}
		}
	}
	return def, nil
}

// parseType parses the mandatory CHLTYPE or AUTHTYPE. It returns the parameter index of a
// syntax error, or -1.
func (d *definition) parseType(command mqsc.Command) int {
	if d.class.Selector == "" {
		return -1
	}
	kind, index, present := paramValue(command, d.class.Selector)
	if !present {
		return len(command.Params) - 1
	}
	if _, known := d.class.Default[kind]; !known {
		return index
	}
	d.attributes[d.class.Selector], d.typeIndex = kind, index
	return -1
}

// parseOption parses LIKE, REPLACE or NOREPLACE and reports whether param was one of
// them.
func (d *definition) parseOption(param mqsc.Param) bool {
	switch {
	case param.Keyword == "LIKE" && len(param.Values) == 1 && param.Values[0] != "":
		d.like = param.Values[0]
	case param.Keyword == "REPLACE" && param.Values == nil:
		d.replace = true
	case param.Keyword == "NOREPLACE" && param.Values == nil:
	default:
		return false
	}
	return true
}

// parseAttribute adds param to attributes and reports whether it is a valid, settable
// attribute.
func (e *executor) parseAttribute(class *objects.Class, attributes map[string]string, param mqsc.Param, isDefine bool) bool {
	attr, ok := class.Attribute(e.level, param.Keyword)
	if !ok || attr.ReadOnly || attr.DefineOnly && !isDefine || !class.Has(e.level, attr, attributes) {
		return false
	}
	if attr.Type == objects.Flag {
		attributes[attr.Name] = param.Keyword
		return param.Values == nil
	}
	if param.Values == nil {
		return false
	}
	value, err := attr.Check(param.Values)
	if err != nil {
		return false
	}
	attributes[attr.Name] = value
	return true
}

// isValidName reports whether name is a valid object name. See the IBM topic "Rules for
// naming IBM MQ objects".
func isValidName(name string, maxLen int) bool {
	for _, c := range name {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && !slices.Contains([]rune("0123456789./_%"), c) {
			return false
		}
	}
	return name != "" && len(name) <= maxLen
}

// deleteObject implements DELETE. A non-empty queue requires PURGE. Damaged objects can
// be deleted.
func (e *executor) deleteObject(command mqsc.Command) (string, error) {
	class, ok := classByKeyword(command.Object())
	if !ok || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	purge := false
	// Only PURGE and CHLTABLE(CLNTTAB), which selects a client-connection channel, have
	// an effect. The other valid parameters are accepted and ignored.
	for i, param := range command.Params[1:] {
		switch hasOneValue := len(param.Values) == 1; {
		case param.Values == nil && class.Kind == objects.Queue && (param.Keyword == "PURGE" || param.Keyword == "NOPURGE"):
			purge = param.Keyword == "PURGE"
		case hasOneValue && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "CLNTTAB":
			class = objects.ClassOf(objects.ClientChannel)
		case hasOneValue && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "QMGRTBL":
		case hasOneValue && (param.Keyword == "IGNSTATE" || param.Keyword == "AUTHREC") && (param.Values[0] == "YES" || param.Values[0] == "NO"):
		default:
			return "", &syntaxError{i + 1}
		}
	}
	ref := engine.Ref{Kind: class.Kind, Name: command.Name()}
	if _, err := e.manager.Object(ref); err != nil {
		return "", err
	}
	if err := e.manager.DeleteObject(e.ctx, ref, purge); err != nil {
		return "", err
	}
	return e.formatMessage(class.DeletedID, amqerr.Inserts{}), nil
}

// clearQueue implements CLEAR QLOCAL.
func (e *executor) clearQueue(command mqsc.Command) (string, error) {
	if object := command.Object(); object != "QLOCAL" && object != "QL" || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	if len(command.Params) > 1 {
		return "", &syntaxError{1}
	}
	if err := e.manager.ClearQueue(e.ctx, command.Name()); err != nil {
		return "", err
	}
	return e.formatMessage(msgQueueCleared, amqerr.Inserts{}), nil
}
