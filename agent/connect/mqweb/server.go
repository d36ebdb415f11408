// Package mqweb is the transport that sends MQSC commands to the administrative REST API
// of IBM MQ for z/OS, which the mqweb server provides.
//
// It uses only the plain text form of a command (runCommand), because the JSON form does
// not support DISPLAY GROUP, LOG or USAGE. See docs/platforms/mqweb.md.
package mqweb

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Server is an mqweb server. It is safe for concurrent use.
type Server struct {
	Client *rest.Client
	// LTPA is set to log in for a token, instead of sending the password with each request.
	LTPA bool
}

// session is a series of requests to a server, with at most one login while its token is
// valid. It is safe for concurrent use.
type session struct {
	Server
	basePath string                         // such as /ibmmq/rest/v3
	cookies  atomic.Pointer[string]         // the LTPA token; nil before the login
	local    atomic.Pointer[[]QueueManager] // the latest list of queue managers; nil if it may be out of date
}

// open starts a session with the newest version of the API that the server has.
func (s Server) open(ctx context.Context) (*session, error) {
	c := &session{Server: s}
	for _, version := range []string{"v3", "v2", "v1"} {
		c.basePath = "/ibmmq/rest/" + version
		response, err := c.do(ctx, http.MethodGet, "/admin/qmgr", nil)
		if err == nil && response.Status == http.StatusNotFound {
			continue
		}
		if err == nil {
			_, err = c.storeList(response)
		}
		if err != nil {
			c.logOut(ctx)
			return nil, err
		}
		return c, nil
	}
	c.logOut(ctx)
	return nil, fmt.Errorf(`%s has no administrative REST API at /ibmmq/rest; set "url" to the host and port of the mqweb server`, s.Client.Settings().URL)
}

// Close logs out.
func (c *session) Close() error {
	c.logOut(context.Background())
	return nil
}

// logOut invalidates the token, if any. A failure is ignored, because the token expires anyway.
func (c *session) logOut(ctx context.Context) {
	if c.cookies.Load() != nil {
		_, _ = c.send(ctx, http.MethodDelete, "/login", nil, rest.Token)
		c.cookies.Store(nil)
	}
	c.Client.CloseIdleConnections()
}

// queueManagers returns the queue managers of the server's installation, with their states.
func (c *session) queueManagers(ctx context.Context) ([]QueueManager, error) {
	if list := c.local.Load(); list != nil {
		return *list, nil
	}
	response, err := c.do(ctx, http.MethodGet, "/admin/qmgr", nil)
	if err != nil {
		return nil, err
	}
	return c.storeList(response)
}

func (c *session) storeList(response rest.Response) ([]QueueManager, error) {
	const request = "listing the queue managers"
	if response.Status != http.StatusOK {
		return nil, c.statusError(request, response)
	}
	var body struct {
		List []QueueManager `json:"qmgr"`
	}
	if err := json.Unmarshal(response.Body, &body); err != nil || body.List == nil {
		return nil, fmt.Errorf(`%s: the response of %s is not that of an mqweb server; check "url"`, request, c.Client.Settings().URL)
	}
	c.local.Store(&body.List)
	return body.List, nil
}

// do sends an authenticated request. If the token has expired, it logs in and repeats the
// request once, which is safe because the server did not process it.
func (c *session) do(ctx context.Context, method, path string, body any) (rest.Response, error) {
	if !c.LTPA {
		return c.send(ctx, method, path, body, rest.BasicAuth)
	}
	if c.cookies.Load() != nil {
		if response, err := c.send(ctx, method, path, body, rest.Token); err != nil || response.Status != http.StatusUnauthorized {
			return response, err
		}
		c.cookies.Store(nil)
	}
	settings := c.Client.Settings()
	login, err := c.send(ctx, http.MethodPost, "/login", map[string]string{"username": settings.User, "password": settings.Password}, rest.PasswordBody)
	switch {
	case err != nil:
		return rest.Response{}, connect.NotSent(err)
	case login.Status == http.StatusNotFound:
		return login, nil
	case login.Status >= http.StatusMultipleChoices:
		return rest.Response{}, connect.NotSent(c.statusError("logging in", login))
	}
	// The token's cookie has a random suffix, or the name in the property ltpaCookieName,
	// so all cookies are kept.
	var pairs []string
	for _, cookie := range (&http.Response{Header: login.Header}).Cookies() {
		if cookie.Value != "" {
			pairs = append(pairs, cookie.Name+"="+cookie.Value)
		}
	}
	c.cookies.Store(new(strings.Join(pairs, "; ")))
	response, err := c.send(ctx, method, path, body, rest.Token)
	if err == nil && response.Status == http.StatusUnauthorized {
		err = connect.NotSent(fmt.Errorf(`%s: %w: the server rejected the token that it had just issued; set auth = "basic"`,
			settings.URL, connect.ErrAuthentication))
	}
	return response, err
}

func (c *session) send(ctx context.Context, method, path string, body any, auth rest.Auth) (rest.Response, error) {
	// The server requires the CSRF header on POST and DELETE, and accepts any value.
	request := rest.Request{Method: method, Path: c.basePath + path, Auth: auth, Header: http.Header{"Ibm-Mq-Rest-Csrf-Token": {"mqhk"}}}
	if cookies := c.cookies.Load(); cookies != nil && auth == rest.Token {
		request.Header.Set("Cookie", *cookies)
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json;charset=utf-8")
		request.Body, _ = json.Marshal(body) // only maps of strings are sent
	}
	return c.Client.Do(ctx, request)
}

// statusError describes a response with an unexpected HTTP status. It is a
// [*connect.MessageError] only if the status shows that the request was not run.
func (c *session) statusError(request string, response rest.Response) error {
	var body struct {
		Error []struct {
			Message    string
			ReasonCode int
		}
	}
	id := fmt.Sprintf("HTTP %d", response.Status)
	text := http.StatusText(response.Status)
	reason := 0
	if json.Unmarshal(response.Body, &body) == nil && len(body.Error) > 0 {
		text = strings.TrimSuffix(strings.Join(strings.Fields(mq.Shorten(body.Error[0].Message)), " "), ".")
		reason = body.Error[0].ReasonCode
		if first, remainder, ok := strings.Cut(text, ": "); ok && strings.HasPrefix(first, "MQWB") {
			id = first
			text = remainder
		}
	}
	const mqrcNotAuthorized = 2035
	switch {
	case id == "MQWB0103E" || reason == mqrcNotAuthorized:
		text += "; the user needs access to SYSTEM.ADMIN.COMMAND.QUEUE and SYSTEM.REST.REPLY.QUEUE (UPDATE in class MQQUEUE, " +
			"and for the server's own user UPDATE to hlq.ALTERNATE.USER.userid in class MQADMIN)"
	case response.Status == http.StatusForbidden:
		text += "; give the user the role MQWebUser or MQWebAdmin (READ access to MQWEB.com.ibm.mq.rest.MQWebUser in class EJBROLE)"
	}
	switch response.Status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound:
		return &connect.MessageError{Request: request, ID: id, Text: text}
	}
	return fmt.Errorf("%s: %s: %s", request, id, text)
}

// validName matches the names of queue managers. Those on z/OS may have national characters.
var validName = lazyregexp.New(`^[A-Za-z0-9._/%@#$]{1,48}$`)

// commandPath returns the path of the resource that runs commands on a queue manager. IBM
// requires that periods be escaped too.
func commandPath(queueManager string) (string, error) {
	if !validName.MatchString(queueManager) || strings.Trim(queueManager, ".") == "" {
		return "", fmt.Errorf("%q is not a valid queue manager name", queueManager)
	}
	return "/admin/action/qmgr/" + strings.ReplaceAll(url.PathEscape(queueManager), ".", "%2E") + "/mqsc", nil
}
