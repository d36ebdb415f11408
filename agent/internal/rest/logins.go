package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
)

// Logins records which passwords each host has accepted or rejected. All clients of a
// configuration share one, so that a wrong password counts as one failure however many
// targets use it. The zero value is ready to use.
type Logins struct{ byKey sync.Map }

// loginKey has no port, because mqweb and z/OSMF on one host share a user registry.
type loginKey struct{ host, user, password string }

func (l *Logins) get(key loginKey) *login {
	stored, _ := l.byKey.LoadOrStore(key, &login{firstRequest: semaphore.NewWeighted(1)})
	return stored.(*login)
}

// login is the state of one password on one host.
type login struct {
	firstRequest *semaphore.Weighted // held by the request that tests the password
	rejected     atomic.Bool
	acceptedAt   atomic.Int64 // Unix time of the last successful response
}

// acceptedFor is how long after a response the password is assumed to be still valid.
const acceptedFor = time.Minute

var errPasswordRejected = errors.New("the password was rejected")

func (l *login) recentlyAccepted() bool {
	return time.Since(time.Unix(l.acceptedAt.Load(), 0)) < acceptedFor
}

// send calls request, which sends the password, unless the password has been rejected. Until
// it has been accepted, only one request runs at a time.
func (l *login) send(ctx context.Context, request func() (Response, error)) (Response, error) {
	if !l.recentlyAccepted() {
		if err := l.firstRequest.Acquire(ctx, 1); err != nil {
			return Response{}, connect.NotSent(err)
		}
		if l.recentlyAccepted() { // by the request that this one waited for
			l.firstRequest.Release(1)
		} else {
			defer l.firstRequest.Release(1)
		}
	}
	if l.rejected.Load() {
		return Response{}, errPasswordRejected
	}
	response, err := request()
	switch {
	case err != nil:
		return Response{}, err
	case response.Status == http.StatusUnauthorized:
		l.rejected.Store(true)
		return Response{}, errPasswordRejected
	case response.Status < http.StatusMultipleChoices:
		// A server or proxy can send an error, such as 404, without checking the password.
		l.acceptedAt.Store(time.Now().Unix())
	}
	return response, nil
}
