package runmqsc

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// definition is a parsed DEFINE or ALTER command.
type definition struct {
	class      *objects.Class
	name       string
	like       string
	replace    bool
	attributes map[string]string
	typeIndex  int // parameter index of CHLTYPE or AUTHTYPE, or 0
}

// define implements DEFINE. Omitted attributes come from the LIKE object, or else from
// the default object.
func (p *executor) define(command mqsc.Command) (string, error) {
	def, err := p.parseDefinition(command, true)
	if err != nil {
		return "", err
	}
	attributes, err := p.baseAttributes(def)
	if err != nil {
		return "", err
	}
	maps.Copy(attributes, def.attributes)
	now := p.manager.Now()
	for _, name := range []string{"ALT", "CR"} {
		if _, has := def.class.Attribute(p.level, name+"DATE"); has {
			attributes[name+"DATE"], attributes[name+"TIME"] = now.Format(dateLayout), now.Format(timeLayout)
		}
	}
	ref := engine.Ref{Kind: def.class.Kind, Name: def.name}
	if err := p.createOrReplace(def, ref, def.class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.formatMessage(def.class.Created, amqerr.Inserts{}), nil
}

func (p *executor) createOrReplace(def definition, ref engine.Ref, attributes map[string]string) error {
	for _, kind := range objects.FamilyOf(ref.Kind) {
		existing, err := p.manager.Object(engine.Ref{Kind: kind, Name: ref.Name})
		switch {
		case errors.Is(err, engine.ErrNoObject):
			continue
		case err != nil:
			return err
		case kind != ref.Kind || !def.replace:
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrExists)
		case p.isDamaged(existing):
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrDamaged)
		case existing.Attributes[def.class.Selector] != attributes[def.class.Selector]:
			return &commandError{p.formatMessage("AMQ8151", amqerr.Inserts{})}
		}
		return p.manager.AlterObject(p.ctx, ref, attributes)
	}
	return p.manager.DefineObject(p.ctx, ref, attributes)
}

// baseAttributes returns the attributes that a new object inherits.
func (p *executor) baseAttributes(def definition) (map[string]string, error) {
	name := def.like
	if name == "" {
		name = def.class.Default[def.attributes[def.class.Selector]]
	}
	o, err := p.manager.Object(engine.Ref{Kind: def.class.Kind, Name: name})
	switch {
	case errors.Is(err, engine.ErrNoObject) && def.like == "":
		return map[string]string{}, nil // the default object was deleted; use the built-in defaults
	case errors.Is(err, engine.ErrNoObject):
		return nil, &commandError{p.formatMessage("AMQ8147", amqerr.Inserts{C1: name})}
	case err != nil:
		return nil, err
	case p.isDamaged(o):
		return nil, &commandError{p.formatMessage("AMQ8149", amqerr.Inserts{}) + damagedLine(def.class.Heading, name)}
	case def.class.Selector != "" && o.Attributes[def.class.Selector] != def.attributes[def.class.Selector]:
		return nil, &commandError{p.formatMessage("AMQ8151", amqerr.Inserts{})}
	}
	attributes := maps.Clone(o.Attributes)
	if attributes == nil {
		attributes = map[string]string{}
	}
	return attributes, nil
}

// alter implements ALTER.
func (p *executor) alter(command mqsc.Command) (string, error) {
	if command.Object() == "QMGR" {
		return p.alterManager(command)
	}
	def, err := p.parseDefinition(command, false)
	if err != nil {
		return "", err
	}
	o, err := p.manager.Object(engine.Ref{Kind: def.class.Kind, Name: def.name})
	switch {
	case err != nil:
		return "", err
	case p.isDamaged(o):
		return "", fmt.Errorf("%s: %w", o.Ref, engine.ErrDamaged)
	case def.class.Selector != "" && def.attributes[def.class.Selector] != o.Attributes[def.class.Selector]:
		return "", &commandError{p.formatMessage("AMQ8151", amqerr.Inserts{})}
	}
	attributes := maps.Clone(o.Attributes)
	if attributes == nil {
		attributes = map[string]string{}
	}
	maps.Copy(attributes, def.attributes)
	now := p.manager.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := p.manager.AlterObject(p.ctx, o.Ref, def.class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.formatMessage(def.class.Changed, amqerr.Inserts{}), nil
}

// alterManager implements ALTER QMGR.
func (p *executor) alterManager(command mqsc.Command) (string, error) {
	class := objects.Of(objects.QueueManager)
	if command.Params[0].Values != nil {
		return "", &syntaxError{0}
	}
	changes := map[string]string{}
	for i, param := range command.Params[1:] {
		if param.Keyword == "FORCE" && param.Values == nil {
			continue
		}
		if !p.parseAttribute(class, changes, param, false) {
			return "", &syntaxError{i + 1}
		}
	}
	attributes := p.manager.Attributes()
	switch {
	case attributes == nil:
		return "", fmt.Errorf("queue manager %s: %w", p.manager.Name(), engine.ErrDamaged)
	case changes["LOGGEREV"] == "ENABLED" && p.manager.Status().Log.Kind == extents.Circular:
		// Logger events require a linear log.
		return "", &commandError{p.formatMessage("AMQ8518", amqerr.Inserts{})}
	}
	maps.Copy(attributes, changes)
	now := p.manager.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := p.manager.AlterManager(p.ctx, class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.formatMessage(class.Changed, amqerr.Inserts{}), nil
}

// parseDefinition parses a DEFINE or ALTER command for an object.
func (p *executor) parseDefinition(command mqsc.Command, isDefine bool) (definition, error) {
	class, ok := classByKeyword(command.Object())
	if !ok {
		return definition{}, &syntaxError{0}
	}
	def := definition{class: class, name: command.Name(), attributes: map[string]string{}}
	if def.class.Kind == objects.Channel {
		if kind, index, present := paramValue(command, "CHLTYPE"); present && kind == "CLNTCONN" {
			def.class, def.typeIndex = objects.Of(objects.ClientChannel), index
		}
	}
	if len(command.Params[0].Values) != 1 || !isValidName(def.name, def.class.Longest) {
		return def, &syntaxError{0}
	}
	if index := def.parseType(command); index >= 0 {
		return def, &syntaxError{index}
	}
	for i, param := range command.Params[1:] {
		switch {
		case i+1 == def.typeIndex:
		case isDefine && def.parseOption(param):
		case !isDefine && param.Values == nil && (param.Keyword == "FORCE" || param.Keyword == "NOFORCE"):
		case p.parseAttribute(def.class, def.attributes, param, isDefine):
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
func (p *executor) parseAttribute(class *objects.Class, attributes map[string]string, param mqsc.Param, isDefine bool) bool {
	attr, ok := class.Attribute(p.level, param.Keyword)
	if !ok || attr.Fixed || attr.Made && !isDefine || !class.Has(p.level, attr, attributes) {
		return false
	}
	if attr.Form == objects.Flag {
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
		letter := c|0x20 >= 'a' && c|0x20 <= 'z'
		if !letter && !slices.Contains([]rune("0123456789./_%"), c) {
			return false
		}
	}
	return name != "" && len(name) <= maxLen
}

// deleteObject implements DELETE. A non-empty queue requires PURGE. Damaged objects can
// be deleted.
func (p *executor) deleteObject(command mqsc.Command) (string, error) {
	class, ok := classByKeyword(command.Object())
	if !ok || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	purge := false
	for i, param := range command.Params[1:] {
		switch hasOneValue := len(param.Values) == 1; {
		case param.Values == nil && class.Kind == objects.Queue && (param.Keyword == "PURGE" || param.Keyword == "NOPURGE"):
			purge = param.Keyword == "PURGE"
		case hasOneValue && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "CLNTTAB":
			class = objects.Of(objects.ClientChannel)
		case hasOneValue && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "QMGRTBL":
		case hasOneValue && (param.Keyword == "IGNSTATE" || param.Keyword == "AUTHREC") && (param.Values[0] == "YES" || param.Values[0] == "NO"):
		default:
			return "", &syntaxError{i + 1}
		}
	}
	ref := engine.Ref{Kind: class.Kind, Name: command.Name()}
	if _, err := p.manager.Object(ref); err != nil {
		return "", err
	}
	if err := p.manager.DeleteObject(p.ctx, ref, purge); err != nil {
		return "", err
	}
	return p.formatMessage(class.Deleted, amqerr.Inserts{}), nil
}

// clearQueue implements CLEAR QLOCAL.
func (p *executor) clearQueue(command mqsc.Command) (string, error) {
	if object := command.Object(); object != "QLOCAL" && object != "QL" || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	if len(command.Params) > 1 {
		return "", &syntaxError{1}
	}
	if err := p.manager.ClearQueue(p.ctx, command.Name()); err != nil {
		return "", err
	}
	return p.formatMessage("AMQ8022", amqerr.Inserts{}), nil
}
