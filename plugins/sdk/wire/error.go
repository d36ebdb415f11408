package wire

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Error is an error received from the other end of the connection, which is the host or
// the plugin. If the original error was or wrapped one of the errors documented by
// [mq.Querier], or a context error, Cause is that error.
type Error struct {
	Text  string
	Panic bool  // the other process recovered from a panic
	Cause error // nil for other error types
}

func (e *Error) Error() string { return e.Text }

func (e *Error) Unwrap() error { return e.Cause }

// EncodeError encodes an error. The body of a failed query is truncated to [PartSize]
// bytes.
func EncodeError(err error) *Failure {
	failure := &Failure{Text: err.Error()}
	var (
		noResponse *mq.NoResponseError
		refused    *mq.RefusedError
		failed     *mq.QueryError
		timedOut   *mq.TimeoutError
		wireErr    *Error
	)
	switch {
	case errors.As(err, &noResponse):
		failure.Kind, failure.Query = Failure_KIND_NOT_ANSWERED, EncodeQuery(0, noResponse.Query)
		failure.Reason = noResponse.Needs
	case errors.As(err, &refused):
		failure.Kind, failure.Query = Failure_KIND_REFUSED, EncodeQuery(0, refused.Query)
		failure.Reason = refused.Reason
	case errors.As(err, &failed):
		failure.Kind, failure.Query = Failure_KIND_FAILED, EncodeQuery(0, failed.Query)
		failure.Body = failed.Body[:min(len(failed.Body), PartSize)]
	case errors.As(err, &timedOut):
		failure.Kind, failure.Query = Failure_KIND_TIMED_OUT, EncodeQuery(0, timedOut.Query)
		failure.TimeoutNanos = int64(timedOut.After)
	case errors.Is(err, context.Canceled):
		failure.Kind = Failure_KIND_CANCELLED
	case errors.Is(err, context.DeadlineExceeded):
		failure.Kind = Failure_KIND_DEADLINE
	case errors.As(err, &wireErr) && wireErr.Panic:
		failure.Kind = Failure_KIND_PANIC
	}
	return failure
}

// DecodeError is the inverse of [EncodeError]. If body is not nil, it is used as the
// output of a failed query instead of the truncated body in f. If the original error was
// one of the known causes itself, without added text, DecodeError returns that cause;
// otherwise it returns an [*Error].
func DecodeError(f *Failure, body []byte) error {
	if body == nil {
		body = f.GetBody()
	}
	cause := decodeCause(f, body)
	if cause != nil && cause.Error() == f.GetText() {
		return cause
	}
	return &Error{Text: f.GetText(), Panic: f.GetKind() == Failure_KIND_PANIC, Cause: cause}
}

// decodeCause rebuilds the typed error that f describes. It returns nil if f has no known
// type.
func decodeCause(f *Failure, body []byte) error {
	query := DecodeQuery(f.GetQuery())
	switch f.GetKind() {
	case Failure_KIND_NOT_ANSWERED:
		return &mq.NoResponseError{Query: query, Needs: f.GetReason()}
	case Failure_KIND_REFUSED:
		return &mq.RefusedError{Query: query, Reason: f.GetReason()}
	case Failure_KIND_FAILED:
		return &mq.QueryError{Query: query, Body: body}
	case Failure_KIND_TIMED_OUT:
		return &mq.TimeoutError{Query: query, After: time.Duration(f.GetTimeoutNanos())}
	case Failure_KIND_CANCELLED:
		return context.Canceled
	case Failure_KIND_DEADLINE:
		return context.DeadlineExceeded
	default:
		return nil
	}
}
