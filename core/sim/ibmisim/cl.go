package ibmisim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// command defines a CL command.
type command struct {
	run func(*call) error
	// params are in the order in which they can be given without keywords.
	params []parameter
	// ignored lists the keywords that are accepted and have no effect.
	ignored string
}

// parameter defines a parameter of a command.
type parameter struct {
	keyword string
	// form matches the values that are valid besides specials. It may be nil.
	form     *form
	specials []string
	// fallback applies if the parameter is omitted. If it is empty, the parameter is required.
	fallback string
	isList   bool
}

// form is a type of value.
type form struct {
	pattern     *lazyregexp.Regexp
	description string
}

const namePattern = `[A-Z$#@][A-Z0-9$#@_.]{0,9}`

var (
	aName     = &form{lazyregexp.New(`^` + namePattern + `$`), "a name"}
	anObject  = &form{lazyregexp.New(`^((` + namePattern + `|\*LIBL|\*CURLIB)/)?` + namePattern + `$`), "a name, also LIBRARY/NAME"}
	aGeneric  = &form{lazyregexp.New(`^(` + namePattern + `/)?` + namePattern + `\*?$`), "a name, also LIBRARY/NAME and with * at its end"}
	aReceiver = &form{lazyregexp.New(`^` + namePattern + `/AMQ[A-Z][0-9]{6}$`), "a name such as LIBRARY/AMQA000014"}
	aNumber   = &form{lazyregexp.New(`^[0-9]{1,9}$`), "a number"}
	aKey      = &form{lazyregexp.New(`^[0-9A-Fa-f]{1,8}$`), "a message key, X'0000002A' or a number"}
	aText     = &form{lazyregexp.New(`^[^&]`), "text"}
)

func required(keyword string, f *form, specials ...string) parameter {
	return parameter{keyword: keyword, form: f, specials: specials}
}

// optional returns a parameter whose default is the first of specials.
func optional(keyword string, f *form, specials ...string) parameter {
	return parameter{keyword: keyword, form: f, specials: specials, fallback: specials[0]}
}

func choice(keyword string, specials ...string) parameter { return optional(keyword, nil, specials...) }

func listOf(p parameter) parameter {
	p.isList = true
	return p
}

// Job is the process in which commands run.
type Job struct {
	Name string // NUMBER/USER/NAME
	User string
	// DefaultReply is INQMSGRPY(*DFT): an inquiry gets its default reply at once.
	DefaultReply bool
}

// call is one run of a command.
type call struct {
	*System
	job    *Job
	name   string
	args   map[string][]cl.Value
	output strings.Builder
}

// Commands returns the names of the simulated CL commands, sorted.
func Commands() []string { return slices.Sorted(maps.Keys(commands())) }

// Run runs a CL command in a job, and returns its messages and printed output. The error
// is an [*Error] if the system rejects the command, and a [*WaitError] if the job waits
// for a reply. A command that fails may have done a part of its work.
func (s *System) Run(job *Job, text string) (string, error) {
	c := &call{System: s, job: job, name: "*N", args: map[string][]cl.Value{}} // *N: not available
	cmd, ok := c.parse(text)
	if !ok {
		return c.output.String(), escape("CPF0006", c.name)
	}
	err := c.authorizeCommand()
	if err == nil {
		err = cmd.run(c)
	}
	if s.changed {
		err = errors.Join(err, s.Save())
	}
	return s.rewrite(mq.CL, text, c.output.String(), err)
}

// parse sets the name and arguments of c, or sends the messages that say why it cannot.
func (c *call) parse(text string) (command, bool) {
	parsed, err := cl.Parse(text)
	if err != nil {
		c.tell("CPD0020", err)
		return command{}, false
	}
	c.name = parsed.Name
	cmd, ok := commands()[c.name]
	if !ok || !slices.Contains([]string{"", "QSYS", "QMQM", "*LIBL"}, parsed.Library) {
		c.tell("CPD0030", c.name, cmp.Or(parsed.Library, "*LIBL"))
		c.tell("SIM0018", "Command "+c.name, strings.Join(Commands(), " "))
		return cmd, false
	}
	var keywords []string
	for _, p := range cmd.params {
		keywords = append(keywords, p.keyword)
	}
	for i, given := range parsed.Params {
		if given.Keyword != "" {
			i = slices.Index(keywords, given.Keyword)
		}
		switch {
		case slices.Contains(strings.Fields(cmd.ignored), given.Keyword):
		case i < 0:
			c.tell("CPD0043", given.Keyword)
			c.tell("SIM0018", "Parameter "+given.Keyword, strings.Join(keywords, " "))
		case i >= len(keywords):
			c.tell("CPD0031", c.name, humanize.Count(len(keywords), "positional parameter"))
		default:
			c.setArgument(cmd.params[i], given)
		}
	}
	for _, p := range cmd.params {
		if _, isSet := c.args[p.keyword]; !isSet {
			c.args[p.keyword] = []cl.Value{{Text: p.fallback}}
			if p.fallback == "" {
				c.tell("CPD0071", p.keyword)
			}
		}
	}
	return cmd, c.output.Len() == 0
}

func (c *call) setArgument(p parameter, given cl.Param) {
	if _, isSet := c.args[p.keyword]; isSet {
		c.tell("CPD0041", p.keyword)
	}
	c.args[p.keyword] = given.Values
	isValid := len(given.Values) == 1 || len(given.Values) > 1 && p.isList
	for i, v := range given.Values {
		if special := strings.ToUpper(v.Text); slices.Contains(p.specials, special) {
			given.Values[i].Text = special
		} else if p.form == nil || !p.form.pattern.MatchString(v.Text) {
			isValid = false
		}
	}
	if !isValid {
		valid := p.specials
		if p.form != nil {
			valid = append([]string{p.form.description}, valid...)
		}
		c.tell("CPD0084", p.keyword, given.Value(), strings.Join(valid, ", "))
	}
}

// arg returns the first value of a parameter.
func (c *call) arg(keyword string) string { return c.args[keyword][0].Text }

// list returns all values of a parameter.
func (c *call) list(keyword string) []string {
	var all []string
	for _, v := range c.args[keyword] {
		all = append(all, v.Text)
	}
	return all
}

func (c *call) has(keyword, value string) bool { return slices.Contains(c.list(keyword), value) }

// object returns the object of the given type that a parameter names.
func (c *call) object(keyword, kind string) object {
	library, name, isQualified := strings.Cut(c.arg(keyword), "/")
	if !isQualified {
		name = library
		library = "*LIBL"
	}
	switch {
	case kind == "CMD":
		return commandObject(name)
	case kind == "LIB", kind == "USRPRF":
		library = "QSYS"
	case library[0] == '*' && (name == "QSYSOPR" || name == "*SYSOPR"):
		return operatorQueue
	case library[0] == '*':
		library = "QGPL"
	}
	return object{library, name, kind}
}

// matches reports whether name is selected by *ALL, a generic name such as AMQA*, or itself.
func matches(pattern, name string) bool {
	prefix, isGeneric := strings.CutSuffix(pattern, "*")
	return pattern == "*ALL" || pattern == name || isGeneric && strings.HasPrefix(name, prefix)
}

// tell sends a message to the job.
func (c *call) tell(id string, values ...any) { c.printf("%s: %s\n", id, fill(id, values...)) }

func (c *call) printf(format string, values ...any) { fmt.Fprintf(&c.output, format, values...) }

func (c *call) printTitle(title string) {
	const pageWidth = 76
	c.printf("%*s\n", (pageWidth+len(title))/2, title)
}

// printField prints a line such as "Journal  . . . :   AMQAJRN".
func (c *call) printField(name string, value any) {
	const dots = ". . . . . . . . . . . . . . "
	c.printf("%s %s:   %v\n", name, dots[len(name)+1:], value)
}

// printTable prints lines of cells that are separated by tabs. The first has the headings.
func (c *call) printTable(title, noun string, lines []string) error {
	c.printTitle(title)
	if len(lines) == 1 {
		lines[0] = "(no " + noun + ")"
	}
	table := tabwriter.NewWriter(&c.output, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(lines, "\n"))
	return table.Flush()
}

func ifElse(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}
