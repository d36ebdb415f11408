package policies

import (
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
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
	OnCritical      Event = "critical"
	OnWarning       Event = "warning"
	OnResolved      Event = "resolved"
	OnSummary       Event = "summary"
	OnConfiguration Event = "configuration"
)

var eventNames = []string{string(OnCritical), string(OnWarning), string(OnResolved), string(OnSummary), string(OnConfiguration)}

// How an e-mail channel encrypts its connection.
const (
	StartTLS    = "starttls"
	ImplicitTLS = "implicit"
	NoTLS       = "none"
)

// Format is the form of the body that a webhook receives.
type Format string

// The formats of a webhook. All but FormatJSON are those of chat services.
const (
	FormatJSON       Format = "json"
	FormatSlack      Format = "slack"
	FormatMattermost Format = "mattermost"
	FormatTeams      Format = "teams"
	FormatGoogleChat Format = "google-chat"
)

var formatNames = []string{string(FormatJSON), string(FormatSlack), string(FormatMattermost), string(FormatTeams), string(FormatGoogleChat)}

const defaultSummaryAt = "07:00"

// Channel is a notify block: a destination for notifications, and the events that are
// sent to it. The notify entry in language.go describes the fields.
type Channel struct {
	Name          string
	Kind          string `hcl:"kind"`
	On            []Event
	Targets       []string      // patterns
	Remind        time.Duration `hcl:"remind"`
	GroupInterval time.Duration `hcl:"group_interval"`
	Timeout       time.Duration `hcl:"timeout"`
	SummaryCron   string        // summary_at as a cron expression; empty without OnSummary
	Timezone      string        `hcl:"timezone"`
	CAFile        string

	URL    Secret `hcl:"url"` // webhook; URL.From is empty for a literal
	Token  Secret `hcl:"token"`
	Format Format `hcl:"format"` // empty means FormatJSON, but that nobody has chosen it

	Server   string   `hcl:"server"` // e-mail; host:port
	TLS      string   `hcl:"tls"`
	Username string   `hcl:"username"`
	Password Secret   `hcl:"password"`
	From     string   `hcl:"from"`
	To       []string `hcl:"to"`

	Command []string `hcl:"command"` // command
	Env     []string `hcl:"env"`

	At Position
}

// MissingFormat returns the format of the chat service that the URL plainly belongs to, if the
// block sets no format. Mattermost cannot be told from its URL, because each site has its own.
func (c Channel) MissingFormat() Format {
	u, err := url.Parse(c.URL.Reveal())
	if err != nil || c.Format != "" {
		return ""
	}
	switch host := strings.ToLower(u.Hostname()); {
	case host == "hooks.slack.com" && strings.HasPrefix(u.Path, "/services/"):
		return FormatSlack
	case host == "chat.googleapis.com":
		return FormatGoogleChat
	case strings.HasSuffix(host, ".api.powerplatform.com") || strings.HasSuffix(host, ".logic.azure.com"):
		return FormatTeams
	}
	return ""
}

// channelArguments lists the arguments that only some kinds of channel have.
var channelArguments = map[string]struct{ required, optional []string }{
	Webhook: {[]string{"url"}, []string{"format", "token", "ca_file"}},
	Email:   {[]string{"server", "from", "to"}, []string{"tls", "username", "password", "ca_file"}},
	Command: {[]string{"command"}, []string{"env"}},
}

func (r *reader) readChannel(b *block) {
	c := Channel{On: []Event{OnCritical, OnWarning, OnResolved}, Targets: []string{"*/*"}, CAFile: b.path("ca_file")}
	c.Name, c.At = r.label(b, 0)
	b.decode(&c)
	r.check(b, "targets", "invalid target pattern", checkOverridePattern)
	if b.valid("targets") {
		c.Targets = mapSlice(b.list("targets"), withPlatform)
	}
	r.readEvents(b, &c)
	own := channelArguments[c.Kind]
	r.require(b, own.required...)
	for _, other := range channelArguments {
		for _, name := range slices.Concat(other.required, other.optional) {
			if b.has(name) && c.Kind != "" && !slices.Contains(own.required, name) && !slices.Contains(own.optional, name) {
				r.diags.add(b.pos(name), "argument has no effect", "kind %q does not use %s", c.Kind, name)
			}
		}
	}
	switch {
	case c.Kind == Webhook && c.URL.reveal != nil:
		r.checkWebhook(b, c)
	case c.Kind == Email:
		r.checkEmail(b)
	case c.Kind == Command && b.valid("command") && (len(c.Command) == 0 || !filepath.IsAbs(c.Command[0])):
		r.diags.add(b.pos("command"), "invalid command", "the first element must be the absolute path of a program")
	}
	r.config.Channels = append(r.config.Channels, c)
}

// readEvents reads the events of a channel and the time of its summary.
func (r *reader) readEvents(b *block, c *Channel) {
	if b.valid("on") {
		c.On = mapSlice(b.list("on"), func(name string) Event { return Event(name) })
		r.check(b, "on", "event has no effect", func(name string) string {
			return unless(Event(name) != OnResolved || slices.Contains(c.On, OnCritical) || slices.Contains(c.On, OnWarning),
				`"resolved" is sent only for a problem that was sent; add "critical" or "warning"`)
		})
	}
	r.check(b, "timezone", "unknown time zone", checkZone)
	switch clock, err := time.Parse(timeOfDayLayout, b.text("summary_at")); {
	case err != nil:
		r.diags.add(b.pos("summary_at"), "invalid time", `%q: write summary_at = "HH:MM", from 00:00 to 23:59`, b.text("summary_at"))
	case slices.Contains(c.On, OnSummary):
		c.SummaryCron = fmt.Sprintf("%d %d * * *", clock.Minute(), clock.Hour())
	case b.has("summary_at"):
		r.diags.add(b.pos("summary_at"), "argument has no effect", `add "summary" to the list in "on"`)
	}
}

func (r *reader) checkWebhook(b *block, c Channel) {
	// The error of url.Parse quotes the URL, which may be secret.
	if u, err := url.Parse(c.URL.Reveal()); err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		r.diags.add(b.pos("url"), "invalid url", "it must have the form https://HOST/PATH or http://HOST/PATH")
	} else if u.Scheme == "http" && b.has("token") && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		r.diags.warn(b.pos("url"), "token is sent unencrypted", "use an https URL")
	}
	// Slack shows the text of the default format.
	if format := c.MissingFormat(); format != "" && format != FormatSlack && !b.has("format") {
		r.diags.warn(b.pos("url"), "chat service needs a format", `add format = %q, or format = "json" if the receiver reads mqhk's own fields`, format)
	}
}

func (r *reader) checkEmail(b *block) {
	r.check(b, "server", "invalid server", func(server string) string {
		host, port, _ := net.SplitHostPort(server)
		n, err := strconv.ParseUint(port, 10, 16)
		return unless(host != "" && err == nil && n > 0, "%q: write HOST:PORT, such as mail.example.com:587", server)
	})
	switch {
	case b.has("username") != b.has("password"):
		r.reportMissing(b.at, "incomplete credentials", "set both username and password, or neither")
	case b.has("password") && b.text("tls") == NoTLS:
		r.diags.add(b.pos("tls"), "password would be sent unencrypted", `use tls = "starttls" or "implicit", or remove username and password`)
	}
	for _, name := range []string{"from", "to"} {
		r.check(b, name, "invalid e-mail address", func(address string) string {
			_, err := mail.ParseAddress(address)
			return unless(err == nil, "%q: write one address, such as name@example.com", address)
		})
	}
}
