package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// sendEmail returns a [failure] that asks for patience if the server's reply is temporary (RFC 5321,
// 4.2.1), as in greylisting.
func sendEmail(ctx context.Context, config policies.Channel, settings *tls.Config, m Message) error {
	err := connectAndSubmit(ctx, config, settings, m)
	reply, ok := errors.AsType[*textproto.Error](err)
	switch {
	case !ok:
		return err
	case isTemporary(reply):
		return &failure{cause: busy, text: "the server cannot accept the message now: " + formatReply(reply)}
	case passwordsDisabled.MatchString(reply.Msg):
		return fmt.Errorf("Microsoft 365 does not accept a password here; see docs/guides/notifications.md#send-through-microsoft-365; it replied %s", formatReply(reply)) //nolint:staticcheck // a name
	}
	return err
}

// passwordsDisabled matches the status codes with which Exchange Online refuses any password.
var passwordsDisabled = lazyregexp.New(`\b5\.7\.(?:30|139)\b`)

func isTemporary(reply *textproto.Error) bool { return reply.Code/100 == 4 }

func formatReply(reply *textproto.Error) string { return fmt.Sprintf("%d %s", reply.Code, reply.Msg) }

func connectAndSubmit(ctx context.Context, config policies.Channel, settings *tls.Config, m Message) error {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	errs := []error{msg.From(config.From), msg.To(config.To...)}
	msg.Subject(m.Title)
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no automatic replies
	for _, r := range m.reports {
		errs = append(errs, msg.AttachReader(r.name(), bytes.NewReader(r.html), mail.WithFileContentType(mail.TypeTextHTML)))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf(`%w; check "from" and "to"`, err)
	}
	settings.ServerName, _, _ = net.SplitHostPort(config.Server) // validated when it was loaded
	// go-mail ignores ctx once it has connected, and leaves the connection open after some
	// errors.
	ctx, closeConnection := context.WithCancel(ctx)
	defer closeConnection()
	dial := func(dialCtx context.Context, _, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialCtx, "tcp", config.Server)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		if config.TLS == policies.ImplicitTLS {
			return tls.Client(conn, settings), nil
		}
		return conn, nil
	}
	// The longer timeout lets that of ctx expire first.
	options := []mail.Option{mail.WithDialContextFunc(dial), mail.WithTLSConfig(settings), mail.WithTimeout(2 * config.Timeout)}
	if config.TLS != policies.StartTLS {
		options = append(options, mail.WithTLSPolicy(mail.NoTLS))
	}
	if config.Username != "" {
		options = append(options, mail.WithUsername(config.Username), mail.WithPassword(config.Password.Reveal()),
			mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin))
	}
	client, err := mail.NewClient(settings.ServerName, options...)
	if err != nil {
		return fmt.Errorf(`%w; check "server"`, err)
	}
	conn, err := client.DialToSMTPClientWithContext(ctx)
	switch {
	case err != nil && strings.Contains(err.Error(), "SMTP AUTH"):
		return fmt.Errorf(`%w; check "username" and "password"`, err)
	case err != nil:
		return connectionError(err, `"server" and "tls"`)
	}
	defer func() { _ = client.CloseWithSMTPClient(conn) }() // a failed QUIT must not repeat the message
	return submitEmail(conn, msg, m)
}

// submitEmail sends msg with the text of m to the recipients that the server accepts. go-mail
// would send it to none if one is refused, such as an administrator who has left. The others
// read of the refusal in the message.
func submitEmail(conn *smtp.Client, msg *mail.Msg, m Message) error {
	from, _ := msg.GetSender(false) // it has been set
	if err := conn.Mail(from); err != nil {
		return fmt.Errorf(`the server refused the sender %s: %w; check "from" and "username"`, from, err)
	}
	addresses, _ := msg.GetRecipients() // they have been set
	to, err := offerRecipients(conn, slices.DeleteFunc(addresses, func(a string) bool { return slices.Contains(m.reached, a) }))
	if err != nil {
		return err
	}
	refusal := "the server refused the recipient " + strings.Join(to.refused, ", and ")
	delay := "the server cannot yet accept the recipient " + strings.Join(to.deferred, ", and ")
	text := m.Text
	if len(to.deferred) > 0 {
		text += fmt.Sprintf("\nNot everyone has got this message yet: %s.\n", delay)
	}
	if len(to.refused) > 0 {
		text += fmt.Sprintf("\nNot everyone got this message: %s; correct \"to\" in the notify block.\n", refusal)
	}
	if len(to.accepted) > 0 {
		msg.SetBodyString(mail.TypeTextPlain, text)
		if err := writeEmail(conn, msg); err != nil {
			return dataError(err)
		}
	}
	reached := slices.Concat(m.reached, to.accepted)
	switch {
	case len(to.deferred) > 0:
		return &failure{cause: busy, text: delay, reached: reached}
	case len(reached) == 0:
		return fmt.Errorf(`%s; check "to" and "username"`, refusal)
	case len(to.refused) > 0 && m.Type == typeTest: // for an alarm, an error would repeat it to the others
		return fmt.Errorf(`%s, and accepted the others; check "to"`, refusal)
	}
	return nil
}

// recipients are sorted by the server's replies. All but the accepted ones include the reply.
type recipients struct{ accepted, deferred, refused []string }

func offerRecipients(conn *smtp.Client, addresses []string) (recipients, error) {
	var to recipients
	for _, address := range addresses {
		err := conn.Rcpt(address)
		reply, isReply := errors.AsType[*textproto.Error](err)
		switch {
		case err == nil:
			to.accepted = append(to.accepted, address)
		case !isReply:
			return recipients{}, fmt.Errorf(`sending the recipient %s: %w; check "server"`, address, err)
		case isTemporary(reply):
			to.deferred = append(to.deferred, address+": "+formatReply(reply))
		default:
			to.refused = append(to.refused, address+": "+formatReply(reply))
		}
	}
	return to, nil
}

func writeEmail(conn *smtp.Client, msg *mail.Msg) error {
	w, err := conn.Data()
	if err != nil {
		return err
	}
	if _, err := msg.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}

// dataError describes an error after the server has accepted the sender and a recipient. A
// permanent reply is then about the message itself, such as its size or an attachment.
func dataError(err error) error {
	reply, ok := errors.AsType[*textproto.Error](err)
	if !ok || isTemporary(reply) {
		return fmt.Errorf(`sending the message: %w; check "server"`, err)
	}
	answer := formatReply(reply)
	return &failure{cause: refused, reply: answer, text: "the server refused the message: " + answer + "; ask the administrator of the mail server"}
}
