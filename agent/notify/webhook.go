package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// maxReplySize limits how much of an error page is read.
const maxReplySize = 4096

// refusals are the status codes that may be about the content of a request. Web application
// firewalls answer 403 or 406 to text that looks like a command.
var refusals = []int{
	http.StatusBadRequest, http.StatusForbidden, http.StatusNotAcceptable, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
}

func sendWebhook(ctx context.Context, config policies.Channel, settings *tls.Config, m Message) error {
	body, err := encodeBody(config.Format, m)
	if err != nil {
		return err
	}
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
	defer response.Body.Close()
	if response.StatusCode/100 == 2 {
		return nil
	}
	return responseFailure(config, response)
}

// responseFailure does not show the body, because error pages often repeat the path of the URL.
func responseFailure(config policies.Channel, response *http.Response) *failure {
	code := response.StatusCode
	f := &failure{reply: fmt.Sprintf("%d %s", code, http.StatusText(code))}
	if slices.Contains(refusals, code) {
		f.cause = refused
	}
	wait, hasWait := retryAfter(response.Header)
	var advice string
	switch {
	case code == http.StatusTooManyRequests || code == http.StatusServiceUnavailable && hasWait:
		f.cause = busy
		f.retryAfter = min(wait, maxRetryAfter)
		advice = "it asks to try again later"
		if wait > 0 {
			advice = "it asks to try again in " + wait.Round(time.Second).String()
		}
	case code/100 == 3:
		advice = `redirects are not followed, so set "url" to the final address`
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		advice = `check "token" and "url"`
	case code == http.StatusBadRequest || code == http.StatusInternalServerError:
		advice = formatAdvice(config, response.Body)
	default:
		advice = `check "url" and the service`
	}
	f.text = "the server responded " + f.reply + "; " + advice
	return f
}

// retryAfter reads the header Retry-After, which has seconds or a date (RFC 9110, 10.2.3).
func retryAfter(header http.Header) (wait time.Duration, ok bool) {
	value := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(header.Get("Date")) // the server's clock may differ from ours
	if err != nil {
		now = time.Now()
	}
	return max(until.Sub(now), 0), true
}

// What Mattermost and Google Chat reply to the default format.
var (
	mattermostReply = lazyregexp.New(`"id": *"(?:web\.incoming_webhook|model\.post)\.`)
	googleChatReply = lazyregexp.New(`Unknown name \\"schema\\" at 'message'`)
)

// formatAdvice says what to do about a reply that a wrong format can cause.
func formatAdvice(config policies.Channel, body io.Reader) string {
	if config.Format != "" {
		return `check "url", "format" and the service`
	}
	reply, _ := io.ReadAll(io.LimitReader(body, maxReplySize)) // a part is enough
	format := config.MissingFormat()
	switch {
	case mattermostReply.MatchString(string(reply)):
		format = policies.FormatMattermost
	case googleChatReply.MatchString(string(reply)):
		format = policies.FormatGoogleChat
	case format == "":
		return `check "url" and the service; a chat service needs "format", such as format = "mattermost"`
	}
	return fmt.Sprintf("add format = %q to the notify block", format)
}
