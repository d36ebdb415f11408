package policies

import (
	"cmp"
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Kinds of notification channel.
const (
	Webhook = "webhook"
	Email   = "email"
	Command = "command"
)

// Event is a reason for a notification.
type Event string

// The events that a notify block can select.
const (
	OnFailure  Event = "failure"
	OnCritical Event = "critical"
	OnRecovery Event = "recovery"
	OnSummary  Event = "summary"
)

var eventNames = []string{string(OnFailure), string(OnCritical), string(OnRecovery), string(OnSummary)}

// How an e-mail channel encrypts its connection.
const (
	StartTLS    = "starttls"
	ImplicitTLS = "implicit"
	NoTLS       = "none"
)

const defaultSummaryAt = "07:00"

// Channel is a notify block: a destination for notifications, and the events that are
// sent to it. The notify entry in language.go describes the fields.
type Channel struct {
	Name, Kind    string
	On            []Event
	Targets       []string // patterns
	Remind        time.Duration
	GroupWait     time.Duration
	GroupInterval time.Duration
	Timeout       time.Duration
	SummaryCron   string // summary_at as a cron expression; empty without OnSummary
	Timezone      string
	CAFile        string

	URL, Token Secret // webhook; URL.From is empty for a literal

	Server, TLS, Username, From string // e-mail; Server is host:port
	Password                    Secret
	To                          []string

	Command, Env []string // command

	At Position
}

// readChannel reads a notify block.
func (r *reader) readChannel(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags, "NAME")
	if b == nil {
		return
	}
	b.skipSecrets = !r.checks.ChannelSecrets
	b.require("kind", `write kind = "webhook", "email" or "command"`)
	c := Channel{
		Name: b.labels[0], At: b.labelPos(raw, 0), Kind: b.enum("kind"), On: r.readEvents(b), Targets: []string{"*/*"},
		Remind: b.duration("remind"), GroupWait: b.duration("group_wait"), GroupInterval: b.duration("group_interval"), Timeout: b.duration("timeout"),
	}
	if problem := checkName(c.Name); problem != "" {
		r.diags.add(c.At, "invalid name", "%s", problem)
	}
	if patterns := r.readPatterns(b, checkOverridePattern); len(patterns) > 0 {
		for i := range patterns {
			patterns[i] = withPlatform(patterns[i])
		}
		c.Targets = patterns
	}
	r.readSummaryTime(b, &c)
	switch {
	case !b.has("kind"):
	case c.Kind == Webhook:
		r.readWebhook(b, &c)
	case c.Kind == Email:
		r.readEmail(b, &c)
	case c.Kind == Command:
		r.readCommand(b, &c)
	}
	for _, field := range declaredBlock(b.kind).Fields {
		if !b.has(field.Name) || slices.Contains(b.knownArgs, field.Name) {
			continue
		}
		b.lookupField(field.Name)
		if b.has("kind") && c.Kind != "" {
			r.diags.add(b.pos(field.Name), "argument has no effect", "kind %q does not use %s", c.Kind, field.Name)
		}
	}
	b.finish()
	r.config.Channels = append(r.config.Channels, c)
}

func (r *reader) readEvents(b *block) []Event {
	var events []Event
	for _, v := range b.list("on") {
		if v.kind == stringValue && !slices.Contains(eventNames, v.text) {
			r.diags.add(v.at, "unknown event", "%q is not valid; %s", v.text, suggest(v.text, eventNames))
		}
		events = append(events, Event(v.text))
	}
	switch {
	case !b.hasKind("on", listValue):
		return []Event{OnFailure, OnCritical, OnRecovery}
	case len(events) == 0:
		r.diags.add(b.pos("on"), "no events", `name at least one: on = ["failure"]`)
	case slices.Contains(events, OnRecovery) && !slices.Contains(events, OnFailure) && !slices.Contains(events, OnCritical):
		r.diags.add(b.pos("on"), "event has no effect", `"recovery" is sent only for a problem that was sent; add "failure" or "critical"`)
	}
	return events
}

func (r *reader) readSummaryTime(b *block, c *Channel) {
	at, zone := cmp.Or(b.text("summary_at"), defaultSummaryAt), cmp.Or(b.text("timezone"), "UTC")
	c.Timezone = zone
	if err := checkZone(zone); err != nil {
		r.diags.add(b.pos("timezone"), "unknown time zone", "%v", err)
	}
	clock, err := time.Parse("15:04", at)
	switch {
	case err != nil:
		r.diags.add(b.pos("summary_at"), "invalid time", `%q: write summary_at = "HH:MM", from 00:00 to 23:59`, at)
	case slices.Contains(c.On, OnSummary):
		c.SummaryCron = fmt.Sprintf("%d %d * * *", clock.Minute(), clock.Hour())
	case b.has("summary_at"):
		r.diags.add(b.pos("summary_at"), "argument has no effect", `add "summary" to the list in "on"`)
	}
}

func (r *reader) readWebhook(b *block, c *Channel) {
	b.require("url", `write url = "https://..." or url = env("NAME")`)
	c.URL, c.Token, c.CAFile = b.secret("url", true), b.secret("token", false), b.path("ca_file")
	if c.URL.reveal == nil {
		return
	}
	// The error of url.Parse quotes the URL, which may be secret.
	u, err := url.Parse(c.URL.Reveal())
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		r.diags.add(b.pos("url"), "invalid url", "it must have the form https://HOST/PATH or http://HOST/PATH")
	case u.Scheme == "http" && b.has("token") && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		r.diags.warn(b.pos("url"), "token is sent unencrypted", "use an https URL")
	}
}

func (r *reader) readEmail(b *block, c *Channel) {
	b.require("server", `write server = "mail.example.com:587"`)
	b.require("from", `write from = "mqhk@example.com"`)
	b.require("to", `write to = ["mq-admins@example.com"]`)
	c.Server, c.TLS, c.CAFile = b.text("server"), b.enum("tls"), b.path("ca_file")
	c.Username, c.Password = b.text("username"), b.secret("password", false)
	host, port, _ := net.SplitHostPort(c.Server)
	if n, err := strconv.ParseUint(port, 10, 16); b.hasKind("server", stringValue) && (host == "" || err != nil || n == 0) {
		r.diags.add(b.pos("server"), "invalid server", "%q: write HOST:PORT, such as mail.example.com:587", c.Server)
	}
	switch {
	case b.has("username") != b.has("password"):
		b.reportMissing(b.at, "incomplete credentials", "set both username and password, or neither")
	case b.has("password") && c.TLS == NoTLS:
		r.diags.add(b.pos("tls"), "password would be sent unencrypted", `use tls = "starttls" or "implicit", or remove username and password`)
	}
	from, _ := b.argument("from", stringValue)
	to := b.list("to")
	for _, v := range append([]value{from}, to...) {
		if _, err := mail.ParseAddress(v.text); v.kind == stringValue && err != nil {
			r.diags.add(v.at, "invalid e-mail address", "%q: write one address, such as name@example.com", v.text)
		}
	}
	if b.hasKind("to", listValue) && len(to) == 0 {
		r.diags.add(b.pos("to"), "no recipients", "name at least one address")
	}
	c.From, c.To = from.text, texts(to)
}

func (r *reader) readCommand(b *block, c *Channel) {
	b.require("command", `write command = ["/path/to/program", "argument"]`)
	c.Command, c.Env = texts(b.list("command")), texts(b.list("env"))
	if b.hasKind("command", listValue) && (len(c.Command) == 0 || !filepath.IsAbs(c.Command[0])) {
		r.diags.add(b.pos("command"), "invalid command", "the first element must be the absolute path of a program")
	}
}

func texts(list []value) []string {
	var all []string
	for _, v := range list {
		all = append(all, v.text)
	}
	return all
}

// secret reads env("NAME") or file("path") or, if allowLiteral is set, a string. It
// returns the zero Secret if the argument is absent or invalid.
func (b *block) secret(name string, allowLiteral bool) Secret {
	b.lookupField(name)
	if !b.has(name) {
		return Secret{}
	}
	hint := fmt.Sprintf(`write %s = env("NAME") or %[1]s = file("path")`, name)
	v := evaluator{source: b.source, allowSecrets: true, skipSecrets: b.skipSecrets, hint: hint, diags: b.diags}.readValue(b.body.Attributes[name].Expr)
	switch {
	case v.kind == stringValue && allowLiteral:
		return Secret{reveal: func() string { return v.text }}
	case v.kind != secretValue && v.kind != invalidValue:
		b.diags.add(v.at, "wrong type", "%s", hint)
	}
	return v.secret
}

// path reads a file name, and resolves it against the directory of the configuration
// file. It returns "" if the argument is absent.
func (b *block) path(name string) string {
	path := b.text(name)
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(b.source.dir(), path)
}
