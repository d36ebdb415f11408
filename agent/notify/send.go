package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/tlsconfig"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/policies"
)

// sender hands a message to the receiver once. Its error may be a [failure].
type sender func(context.Context, policies.Channel, Message) error

// send is the sender for all kinds of channel. It reads the CA file for each message, so that
// a replaced file needs no reload.
func send(ctx context.Context, config policies.Channel, m Message) error {
	settings, err := tlsconfig.New(config.CAFile)
	switch {
	case err != nil:
		return err
	case config.Kind == policies.Webhook:
		return sendWebhook(ctx, config, settings, m)
	case config.Kind == policies.Email:
		return sendEmail(ctx, config, settings, m)
	}
	return sendCommand(ctx, config, m)
}

// cause is why a delivery has failed, as far as it changes what to do next.
type cause int

const (
	unknown  cause = iota
	refused        // the receiver will never take this message, but may take another
	busy           // the receiver asks for patience
	timedOut       // the channel's timeout has passed
)

// failure is the error of a delivery.
type failure struct {
	cause      cause
	text       string
	reply      string        // the receiver's status, if it has sent one
	retryAfter time.Duration // how long a busy receiver wants no request; at most maxRetryAfter
	reached    []string      // the recipients of an e-mail who have it all the same
}

func (f *failure) Error() string { return f.text }

// deliver makes one attempt within the channel's timeout. If the receiver refuses m, it sends
// ever smaller forms of m, and returns the one that has arrived. With isLastResort it does so even
// if the receiver does not say that m is the problem. Its error is a [failure].
func deliver(ctx context.Context, config policies.Channel, send sender, m Message, isLastResort bool) (Message, error) {
	sendCtx, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	for {
		err := send(sendCtx, config, m)
		if err == nil {
			return m, nil
		}
		f := asFailure(err)
		switch {
		case ctx.Err() != nil:
			f = failure{text: "stopped before the message was delivered"}
		case sendCtx.Err() != nil:
			setting := map[string]string{policies.Webhook: `"url"`, policies.Email: `"server" and "tls"`, policies.Command: `"command"`}[config.Kind]
			f = failure{cause: timedOut, text: fmt.Sprintf(`timed out after %s; check %s, or raise "timeout"`, config.Timeout, setting)}
		case f.cause == refused || isLastResort && f.retryAfter == 0 && len(f.reached) == 0:
			if smaller, ok := m.reduce(redact(config, f.reply)); ok {
				m = smaller
				continue
			}
		}
		f.text = describe(config, f.text)
		return Message{}, &f
	}
}

func asFailure(err error) failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return *f
	}
	return failure{text: err.Error()}
}

// describe returns text as one line that names the channel and has no secrets.
func describe(config policies.Channel, text string) string {
	return fmt.Sprintf("notify %q (%s): %s", config.Name, config.At, plaintext.Truncate(oneLine(redact(config, text)), maxExcerpt))
}

func redact(config policies.Channel, text string) string {
	secrets := []string{config.URL.Reveal(), config.Token.Reveal(), config.Password.Reveal()}
	if u, err := url.Parse(config.URL.Reveal()); err == nil && config.URL.From() != "" {
		secrets = append(secrets, u.Hostname()) // network errors name the host
	}
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, policies.Secret{}.String())
		}
	}
	return text
}

// connectionError adds the setting to check to an error from connecting.
func connectionError(err error, setting string) error {
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return fmt.Errorf(`%w; check %s, or set "ca_file" to the server's CA`, err, setting)
	}
	return fmt.Errorf("%w; check %s", err, setting)
}
