package wire

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Values of [Error.Kind]. The first four stand for the errors of [mq.Querier].
const (
	NoResponse       = "no-response"
	Refused          = "refused"
	Failed           = "failed"
	Timeout          = "timeout"
	Canceled         = "canceled"
	DeadlineExceeded = "deadline-exceeded"
	Panic            = "panic" // the plugin recovered and is still running
)

// Error is an error that the other side sent.
type Error struct {
	Message string        `json:"message"`
	Kind    string        `json:"kind,omitzero"`
	Query   mq.Query      `json:"query,omitzero"`
	Needs   string        `json:"needs,omitzero"`  // NoResponse
	Reason  string        `json:"reason,omitzero"` // Refused
	Body    []byte        `json:"body,omitzero"`   // Failed; Base64 in JSON
	After   time.Duration `json:"after,omitzero"`  // Timeout
}

// NewError encodes err so that errors.Is and errors.As find its kind on the other side.
func NewError(err error) *Error {
	e := &Error{Message: err.Error()}
	var (
		noResponse *mq.NoResponseError
		refused    *mq.RefusedError
		failed     *mq.QueryError
		timeout    *mq.TimeoutError
	)
	switch {
	case errors.As(err, &noResponse):
		e.Kind = NoResponse
		e.Query = noResponse.Query
		e.Needs = noResponse.Needs
	case errors.As(err, &refused):
		e.Kind = Refused
		e.Query = refused.Query
		e.Reason = refused.Reason
	case errors.As(err, &failed):
		e.Kind = Failed
		e.Query = failed.Query
		e.Body = failed.Body
	case errors.As(err, &timeout):
		e.Kind = Timeout
		e.Query = timeout.Query
		e.After = timeout.After
	case errors.Is(err, context.Canceled):
		e.Kind = Canceled
	case errors.Is(err, context.DeadlineExceeded):
		e.Kind = DeadlineExceeded
	}
	return e
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the error that Kind stands for, or nil.
func (e *Error) Unwrap() error {
	switch e.Kind {
	case NoResponse:
		return &mq.NoResponseError{Query: e.Query, Needs: e.Needs}
	case Refused:
		return &mq.RefusedError{Query: e.Query, Reason: e.Reason}
	case Failed:
		return &mq.QueryError{Query: e.Query, Body: e.Body}
	case Timeout:
		return &mq.TimeoutError{Query: e.Query, After: e.After}
	case Canceled:
		return context.Canceled
	case DeadlineExceeded:
		return context.DeadlineExceeded
	}
	return nil
}
