package mqscsim

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// ValidName reports whether MQ allows name for a queue or process.
func ValidName(name string) bool { return objectName.MatchString(name) }

var objectName = lazyregexp.New(`^[A-Za-z0-9./_%]{1,48}$`)

// keywords returns options and the names of the attributes.
func (k *class) keywords(options ...string) []string {
	for _, a := range k.attributes {
		options = append(options, a.name)
	}
	return options
}

// ref returns the object that a command names.
func (k *class) ref(m *Manager, c *Call) engine.Ref {
	if k == managerClass {
		c.RequireNoName()
		return engine.Ref{Kind: k.kind, Name: m.Name}
	}
	name := c.Value(c.Object())
	if !ValidName(name) {
		c.Fail(BadValue(c.Object(), name))
	}
	return engine.Ref{Kind: k.kind, Name: name}
}

func (k *class) damaged(name string) *Error {
	return Errorf("AMQ8149S", "IBM MQ object damaged.\n   [%d, %s]", k.headingCode, name)
}

// find returns an undamaged object.
func (k *class) find(m *Manager, name string) (*engine.Object, error) {
	o, err := m.Engine.Object(engine.Ref{Kind: k.kind, Name: name})
	switch {
	case err != nil:
		return nil, notFound(name)
	case o.Damaged:
		return nil, k.damaged(name)
	}
	return o, nil
}

// changes returns the attributes that a command sets.
func (k *class) changes(m *Manager, c *Call) map[string]string {
	changes := map[string]string{}
	for _, a := range k.attributes {
		values, given := c.Get(a.name)
		value := strings.TrimRight(strings.Join(values, ","), " ")
		switch {
		case !given:
			continue
		case m.lacks(a.name):
			c.Fail(invalidKeyword(a.name))
		case a.length > 0:
			if values == nil || len(values) > 1 || utf8.RuneCountInString(value) > a.length {
				c.Fail(BadValue(a.name, value))
			}
		case a.high > 0 && !slices.Contains(a.choices, value):
			value = strconv.Itoa(c.Number(a.name, 0, a.low, a.high))
		default:
			c.Choice(a.name, "", a.choices...)
		}
		changes[a.name] = value
	}
	return changes
}

// apply returns the attributes to store for base with changes.
func (k *class) apply(base, changes map[string]string) map[string]string {
	attributes := map[string]string{}
	maps.Copy(attributes, base)
	maps.Copy(attributes, changes)
	for _, a := range k.attributes {
		if attributes[a.name] == a.initial {
			delete(attributes, a.name)
		}
	}
	return attributes
}

// reply prints message if err is nil, and returns err.
func reply(c *Call, message string, err error) error {
	if err == nil {
		c.Print(message)
	}
	return err
}

// define takes the omitted attributes from the LIKE object or the default object.
func (k *class) define(m *Manager, c *Call) error {
	ref := k.ref(m, c)
	changes := k.changes(m, c)
	like := c.Value("LIKE")
	replace := c.Option("REPLACE")
	if c.Err != nil {
		return c.Err
	}
	var inherited map[string]string
	if name := cmp.Or(like, k.defaultObject); name != "" {
		base, err := k.find(m, name)
		if err != nil {
			return err
		}
		inherited = base.Attributes
	}
	attributes := k.apply(inherited, changes)
	err := m.Engine.Define(ref, attributes)
	switch {
	case err == nil:
		err = m.Engine.Force()
	case errors.Is(err, engine.ErrExists) && replace:
		_, err = k.find(m, ref.Name)
		if err == nil {
			err = m.Engine.Alter(ref, attributes)
		}
	}
	return reply(c, k.created, err)
}

func (k *class) alter(m *Manager, c *Call) error {
	ref := k.ref(m, c)
	changes := k.changes(m, c)
	c.Option("FORCE")
	if c.Err != nil {
		return c.Err
	}
	o, err := k.find(m, ref.Name)
	if err != nil {
		return err
	}
	return reply(c, k.changed, m.Engine.Alter(ref, k.apply(o.Attributes, changes)))
}

// delete also deletes a damaged object.
func (k *class) delete(m *Manager, c *Call) error {
	ref := k.ref(m, c)
	purge := c.Option("PURGE")
	if c.Err != nil {
		return c.Err
	}
	return reply(c, k.deleted, m.Engine.Delete(ref, purge))
}

func (m *Manager) clearQueue(c *Call) error {
	ref := queueClass.ref(m, c)
	if c.Err != nil {
		return c.Err
	}
	if _, err := queueClass.find(m, ref.Name); err != nil {
		return err
	}
	return reply(c, "AMQ8022I: IBM MQ queue cleared.", m.Engine.Clear(ref.Name))
}

// objects returns the objects of the class, sorted by name.
func (k *class) objects(m *Manager) []*engine.Object {
	return slices.DeleteFunc(m.Engine.Objects(), func(o *engine.Object) bool { return o.Kind != k.kind })
}

// UnsimulatedQueueAttributes are those that checks often display. They have fixed values.
var UnsimulatedQueueAttributes = Object{
	"ALTDATE", "", "ALTTIME", "", "CRDATE", "", "CRTIME", "", "MONQ", "QMGR", "QDEPTHHI", "80", "QDEPTHLO", "20",
}

// describe returns all attributes of o, including those that no command can set.
func (k *class) describe(m *Manager, o *engine.Object) Object {
	shown := Object{k.heading, o.Name}
	if k == queueClass {
		shown = append(shown, "TYPE", k.keyword, "CURDEPTH", strconv.Itoa(count(o).Current))
	}
	for _, a := range k.attributes {
		shown = append(shown, a.name, Value(o, a.name))
	}
	switch k {
	case managerClass:
		shown = append(shown, "CMDLEVEL", strconv.Itoa(m.level()), "PLATFORM", m.platform(), "QMID", m.QMID, "MONQ", "OFF")
	case queueClass:
		shown = append(shown, "IPPROCS", "0", "OPPROCS", m.openForOutput(o))
		shown = append(shown, UnsimulatedQueueAttributes...)
	}
	return shown
}

// count counts the messages on a queue, which may be the nameless sample of [Manager.show].
func count(queue *engine.Object) engine.Counts {
	if queue.Name == "" {
		return engine.Counts{}
	}
	return queue.Count()
}

func (m *Manager) platform() string {
	if m.IBMi {
		return "OS400"
	}
	return "UNIX"
}

// display reports the damaged objects after the others. IBM documents DISPLAY QUEUE as the
// way to find them.
func (k *class) display(m *Manager, c *Call) error {
	schema := Schema{Unnamed: k == managerClass}
	if k == queueClass {
		schema.Selectors = []string{"TYPE"}
		schema.Always = []string{"TYPE"}
	}
	var objects []Object
	var damaged []string
	for _, o := range k.objects(m) {
		if !o.Damaged || m.Variants.Has(variant.DamagedQueueListed) && strings.HasSuffix(c.Name(), "*") {
			objects = append(objects, k.describe(m, o))
		} else if schema.Unnamed || mqsc.MatchName(c.Name(), o.Name) {
			damaged = append(damaged, o.Name)
		}
	}
	found := m.show(c, k.displayed, schema, k.describe(m, &engine.Object{Kind: k.kind}), objects)
	switch {
	case c.Err != nil:
		return c.Err
	case len(damaged) > 0:
		for _, name := range damaged[:len(damaged)-1] {
			err := k.damaged(name)
			c.Print(err.ID + ": " + err.Text)
		}
		return k.damaged(damaged[len(damaged)-1])
	case !found:
		return notFound(c.Name())
	}
	return nil
}

// show prints each selected object after the message headline, and reports whether there
// was one. The attributes of sample, as far as this release has them, complete the schema.
func (m *Manager) show(c *Call, headline string, schema Schema, sample Object, objects []Object) bool {
	schema.Attributes = append(slices.DeleteFunc(sample.Names(), m.lacks), sample[0])
	selected := schema.Select(c, objects)
	for _, o := range selected {
		c.Print(headline)
		shown := o.pick(slices.DeleteFunc(o.Names(), m.lacks))
		c.Print(mqsc.Columns(shown.Cells())...)
	}
	return len(selected) > 0
}
