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
	d, err := p.parseDefinition(command, true)
	if err != nil {
		return "", err
	}
	attributes, err := p.baseAttributes(d)
	if err != nil {
		return "", err
	}
	maps.Copy(attributes, d.attributes)
	now := p.m.Now()
	for _, name := range []string{"ALT", "CR"} {
		if _, has := d.class.Attribute(p.level, name+"DATE"); has {
			attributes[name+"DATE"], attributes[name+"TIME"] = now.Format(dateLayout), now.Format(timeLayout)
		}
	}
	ref := engine.Ref{Kind: d.class.Kind, Name: d.name}
	if err := p.createOrReplace(d, ref, d.class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.message(d.class.Created, amqerr.Inserts{}), nil
}

func (p *executor) createOrReplace(d definition, ref engine.Ref, attributes map[string]string) error {
	for _, kind := range objects.FamilyOf(ref.Kind) {
		existing, err := p.m.Object(engine.Ref{Kind: kind, Name: ref.Name})
		switch {
		case errors.Is(err, engine.ErrNoObject):
			continue
		case err != nil:
			return err
		case kind != ref.Kind || !d.replace:
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrExists)
		case p.isDamaged(existing):
			return fmt.Errorf("%s: %w", existing.Ref, engine.ErrDamaged)
		case existing.Attributes[d.class.Selector] != attributes[d.class.Selector]:
			return &commandError{p.message("AMQ8151", amqerr.Inserts{})}
		}
		return p.m.AlterObject(p.ctx, ref, attributes)
	}
	return p.m.DefineObject(p.ctx, ref, attributes)
}

// baseAttributes returns the attributes that a new object inherits.
func (p *executor) baseAttributes(d definition) (map[string]string, error) {
	name := d.like
	if name == "" {
		name = d.class.Default[d.attributes[d.class.Selector]]
	}
	o, err := p.m.Object(engine.Ref{Kind: d.class.Kind, Name: name})
	switch {
	case errors.Is(err, engine.ErrNoObject) && d.like == "":
		return map[string]string{}, nil // the default object was deleted; use the built-in defaults
	case errors.Is(err, engine.ErrNoObject):
		return nil, &commandError{p.message("AMQ8147", amqerr.Inserts{C1: name})}
	case err != nil:
		return nil, err
	case p.isDamaged(o):
		return nil, &commandError{p.message("AMQ8149", amqerr.Inserts{}) + damagedLine(d.class.Heading, name)}
	case d.class.Selector != "" && o.Attributes[d.class.Selector] != d.attributes[d.class.Selector]:
		return nil, &commandError{p.message("AMQ8151", amqerr.Inserts{})}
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
	d, err := p.parseDefinition(command, false)
	if err != nil {
		return "", err
	}
	o, err := p.m.Object(engine.Ref{Kind: d.class.Kind, Name: d.name})
	switch {
	case err != nil:
		return "", err
	case p.isDamaged(o):
		return "", fmt.Errorf("%s: %w", o.Ref, engine.ErrDamaged)
	case d.class.Selector != "" && d.attributes[d.class.Selector] != o.Attributes[d.class.Selector]:
		return "", &commandError{p.message("AMQ8151", amqerr.Inserts{})}
	}
	attributes := maps.Clone(o.Attributes)
	if attributes == nil {
		attributes = map[string]string{}
	}
	maps.Copy(attributes, d.attributes)
	now := p.m.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := p.m.AlterObject(p.ctx, o.Ref, d.class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.message(d.class.Changed, amqerr.Inserts{}), nil
}

// alterManager implements ALTER QMGR.
func (p *executor) alterManager(command mqsc.Command) (string, error) {
	class := objects.Of(objects.QueueManager)
	if command.Params[0].Values != nil {
		return "", &syntaxError{0}
	}
	given := map[string]string{}
	for i, param := range command.Params[1:] {
		if param.Keyword == "FORCE" && param.Values == nil {
			continue
		}
		if !p.parseAttribute(class, given, param, false) {
			return "", &syntaxError{i + 1}
		}
	}
	attributes := p.m.Attributes()
	switch {
	case attributes == nil:
		return "", fmt.Errorf("queue manager %s: %w", p.m.Name(), engine.ErrDamaged)
	case given["LOGGEREV"] == "ENABLED" && p.m.Status().Log.Kind == extents.Circular:
		// Logger events require a linear log.
		return "", &commandError{p.message("AMQ8518", amqerr.Inserts{})}
	}
	maps.Copy(attributes, given)
	now := p.m.Now()
	attributes["ALTDATE"], attributes["ALTTIME"] = now.Format(dateLayout), now.Format(timeLayout)
	if err := p.m.AlterManager(p.ctx, class.Differences(attributes)); err != nil {
		return "", err
	}
	return p.message(class.Changed, amqerr.Inserts{}), nil
}

// parseDefinition parses a DEFINE or ALTER command for an object.
func (p *executor) parseDefinition(command mqsc.Command, isDefine bool) (definition, error) {
	class, ok := classByKeyword(command.Object())
	if !ok {
		return definition{}, &syntaxError{0}
	}
	d := definition{class: class, name: command.Name(), attributes: map[string]string{}}
	if d.class.Kind == objects.Channel {
		if kind, at, given := paramValue(command, "CHLTYPE"); given && kind == "CLNTCONN" {
			d.class, d.typeIndex = objects.Of(objects.ClientChannel), at
		}
	}
	if len(command.Params[0].Values) != 1 || !validName(d.name, d.class.Longest) {
		return d, &syntaxError{0}
	}
	if at := d.parseType(command); at >= 0 {
		return d, &syntaxError{at}
	}
	for i, param := range command.Params[1:] {
		switch {
		case i+1 == d.typeIndex:
		case isDefine && d.parseOption(param):
		case !isDefine && param.Values == nil && (param.Keyword == "FORCE" || param.Keyword == "NOFORCE"):
		case p.parseAttribute(d.class, d.attributes, param, isDefine):
		default:
			return d, &syntaxError{i + 1}
		}
	}
	return d, nil
}

// parseType parses the mandatory CHLTYPE or AUTHTYPE. It returns the parameter index of a
// syntax error, or -1.
func (d *definition) parseType(command mqsc.Command) int {
	if d.class.Selector == "" {
		return -1
	}
	kind, at, given := paramValue(command, d.class.Selector)
	if !given {
		return len(command.Params) - 1
	}
	if _, known := d.class.Default[kind]; !known {
		return at
	}
	d.attributes[d.class.Selector], d.typeIndex = kind, at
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

// parseAttribute adds param to given and reports whether it is a valid, settable
// attribute.
func (p *executor) parseAttribute(class *objects.Class, given map[string]string, param mqsc.Param, isDefine bool) bool {
	a, ok := class.Attribute(p.level, param.Keyword)
	if !ok || a.Fixed || a.Made && !isDefine || !class.Has(p.level, a, given) {
		return false
	}
	if a.Form == objects.Flag {
		given[a.Name] = param.Keyword
		return param.Values == nil
	}
	if param.Values == nil {
		return false
	}
	value, err := a.Check(param.Values)
	if err != nil {
		return false
	}
	given[a.Name] = value
	return true
}

// validName reports whether name is a valid object name ("Rules for naming IBM MQ
// objects").
func validName(name string, maxLen int) bool {
	for _, c := range name {
		letter := c|0x20 >= 'a' && c|0x20 <= 'z'
		if !letter && !slices.Contains([]rune("0123456789./_%"), c) {
			return false
		}
	}
	return name != "" && len(name) <= maxLen
}

// remove implements DELETE. A non-empty queue requires PURGE. Damaged objects can be
// deleted.
func (p *executor) remove(command mqsc.Command) (string, error) {
	class, ok := classByKeyword(command.Object())
	if !ok || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	purge := false
	for i, param := range command.Params[1:] {
		switch single := len(param.Values) == 1; {
		case param.Values == nil && class.Kind == objects.Queue && (param.Keyword == "PURGE" || param.Keyword == "NOPURGE"):
			purge = param.Keyword == "PURGE"
		case single && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "CLNTTAB":
			class = objects.Of(objects.ClientChannel)
		case single && param.Keyword == "CHLTABLE" && class.Heading == "CHANNEL" && param.Values[0] == "QMGRTBL":
		case single && (param.Keyword == "IGNSTATE" || param.Keyword == "AUTHREC") && (param.Values[0] == "YES" || param.Values[0] == "NO"):
		default:
			return "", &syntaxError{i + 1}
		}
	}
	ref := engine.Ref{Kind: class.Kind, Name: command.Name()}
	if _, err := p.m.Object(ref); err != nil {
		return "", err
	}
	if err := p.m.DeleteObject(p.ctx, ref, purge); err != nil {
		return "", err
	}
	return p.message(class.Deleted, amqerr.Inserts{}), nil
}

// clearQueue implements CLEAR QLOCAL.
func (p *executor) clearQueue(command mqsc.Command) (string, error) {
	if object := command.Object(); object != "QLOCAL" && object != "QL" || len(command.Params[0].Values) != 1 || command.Name() == "" {
		return "", &syntaxError{0}
	}
	if len(command.Params) > 1 {
		return "", &syntaxError{1}
	}
	if err := p.m.ClearQueue(p.ctx, command.Name()); err != nil {
		return "", err
	}
	return p.message("AMQ8022", amqerr.Inserts{}), nil
}
