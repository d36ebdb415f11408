package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/textproto"
	"net/url"
	"os/exec"
	"strings"
	"time"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/tlsconfig"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/procgroup"
	"github.com/mqhk/mqhk/policies"
)

// sender makes one attempt to deliver a message.
type sender func(context.Context, policies.Channel, Message) error

// send is the sender for all kinds of channel. It reads the CA file for each message, so that
// a replaced file needs no reload.
func send(ctx context.Context, config policies.Channel, m Message) error {
	settings, err := tlsconfig.New(config.CAFile)
	if err != nil {
		return err
	}
	body, err := json.Marshal(m)
	switch {
	case err != nil:
		return err
	case config.Kind == policies.Webhook:
		return sendWebhook(ctx, config, settings, body)
	case config.Kind == policies.Email:
		return sendEmail(ctx, config, settings, m)
	}
	return sendCommand(ctx, config, body)
}

// deliver calls send with the channel's timeout. Its error is one line without secrets.
func deliver(ctx context.Context, config policies.Channel, send sender, m Message) error {
	sendCtx, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	err := send(sendCtx, config, m)
	if err == nil {
		return nil
	}
	text := err.Error()
	switch {
	case ctx.Err() != nil:
		text = "stopped before the message was delivered"
	case sendCtx.Err() != nil:
		setting := map[string]string{policies.Webhook: `"url"`, policies.Email: `"server" and "tls"`, policies.Command: `"command"`}[config.Kind]
		text = fmt.Sprintf(`timed out after %s; check %s, or raise "timeout"`, config.Timeout, setting)
	}
	secrets := []string{config.URL.Reveal(), config.Token.Reveal(), config.Password.Reveal()}
	if u, err := url.Parse(config.URL.Reveal()); err == nil && config.URL.From() != "" {
		secrets = append(secrets, u.Hostname()) // network errors name the host
	}
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, policies.Secret{}.String())
		}
	}
	return fmt.Errorf("notify %q (%s): %s", config.Name, config.At, plaintext.Truncate(oneLine(text), maxExcerpt))
}

// connectionError adds the setting to check to an error from connecting.
func connectionError(err error, setting string) error {
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return fmt.Errorf(`%w; check %s, or set "ca_file" to the server's CA`, err, setting)
	}
	return fmt.Errorf("%w; check %s", err, setting)
}

func sendWebhook(ctx context.Context, config policies.Channel, settings *tls.Config, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, config.URL.Reveal(), bytes.NewReader(body))
	if err != nil {
		return errors.New(`"url" is not valid`)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "mqhk")
	if token := config.Token.Reveal(); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: settings}
	// Unlike http.Client, a transport does not follow redirects, and does not put the URL
	// in its errors. It does not send the credentials in a URL either.
	if user := request.URL.User; user != nil && config.Token.Reveal() == "" {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return connectionError(err, `"url"`)
	}
	// The body is not shown, because error pages often repeat the path of the URL.
	response.Body.Close()
	code := response.StatusCode
	status := fmt.Sprintf("the server responded %d %s", code, http.StatusText(code))
	switch {
	case code/100 == 2:
		return nil
	case code/100 == 3:
		return fmt.Errorf(`%s; redirects are not followed, so set "url" to the final address`, status)
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return fmt.Errorf(`%s; check "token" and "url"`, status)
	}
	return fmt.Errorf(`%s; check "url" and the service`, status)
}

func sendEmail(ctx context.Context, config policies.Channel, settings *tls.Config, m Message) error {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	errs := []error{msg.From(config.From), msg.To(config.To...)}
	msg.Subject(m.Title)
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no automatic replies
	for _, r := range m.reports {
		errs = append(errs, msg.AttachReader(r.name, bytes.NewReader(r.html), mail.WithFileContentType(mail.TypeTextHTML)))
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
// would send it to none if one is refused for good, such as an administrator who has left. The others
// read of the refusal in the message; an error would make the agent repeat it to them.
func submitEmail(conn *smtp.Client, msg *mail.Msg, m Message) error {
	from, _ := msg.GetSender(false) // both have been set
	recipients, _ := msg.GetRecipients()
	if err := conn.Mail(from); err != nil {
		return fmt.Errorf(`the server refused the sender %s: %w; check "from" and "username"`, from, err)
	}
	var refused []string
	for _, recipient := range recipients {
		if err := conn.Rcpt(recipient); err != nil {
			if reply, ok := errors.AsType[*textproto.Error](err); !ok || reply.Code < 500 { // such as greylisting
				return fmt.Errorf("the server cannot accept the recipient %s now: %w", recipient, err)
			}
			refused = append(refused, fmt.Sprintf("%s: %v", recipient, err))
		}
	}
	refusal := "the server refused the recipient " + strings.Join(refused, ", and ")
	if len(refused) == len(recipients) {
		return fmt.Errorf(`%s; check "to" and "username"`, refusal)
	}
	text := m.Text
	if len(refused) > 0 {
		text += fmt.Sprintf("\nNot everyone got this message: %s; correct \"to\" in the notify block.\n", refusal)
	}
	msg.SetBodyString(mail.TypeTextPlain, text)
	if err := writeEmail(conn, msg); err != nil {
		return fmt.Errorf(`sending the message: %w; check "server"`, err)
	}
	if len(refused) > 0 && m.Type == typeTest {
		return fmt.Errorf(`%s, and accepted the others; check "to"`, refusal)
	}
	return nil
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

func sendCommand(ctx context.Context, config policies.Channel, body []byte) error {
	stderr := connect.LimitedBuffer{Limit: maxExcerpt / 2}
	cmd := exec.CommandContext(ctx, config.Command[0], config.Command[1:]...)
	cmd.Stdin = bytes.NewReader(append(body, '\n'))
	cmd.Stderr = &stderr
	cmd.Env = procgroup.Environ(config.Env)
	cmd.WaitDelay = time.Second // for a child process that keeps a pipe open
	procgroup.KillOnCancel(cmd)
	err := cmd.Run()
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return nil
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission):
		return fmt.Errorf(`%w; correct "command"`, err)
	}
	output := strings.TrimSpace(string(stderr.Bytes()))
	return fmt.Errorf(`%s: %w: %s; check "command"`, config.Command[0], err, cmp.Or(output, "no error output"))
}
