package wire

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// EncodeQuery encodes a query.
func EncodeQuery(id uint64, q mq.Query) *Query {
	return &Query{Id: id, Language: string(q.Language), QueueManager: q.QueueManager, Scope: q.Scope, Text: q.Text}
}

// DecodeQuery is the inverse of [EncodeQuery]. It returns the zero query for nil.
func DecodeQuery(q *Query) mq.Query {
	return mq.Query{
		Language: mq.Language(q.GetLanguage()), QueueManager: q.GetQueueManager(),
		Scope: q.GetScope(), Text: q.GetText(),
	}
}

// EncodeCommand encodes a command.
func EncodeCommand(c plugins.Command) *Command {
	return &Command{Language: string(c.Language), QueueManager: c.QueueManager, Text: c.Text}
}

// DecodeCommand is the inverse of [EncodeCommand].
func DecodeCommand(c *Command) plugins.Command {
	return plugins.Command{Language: mq.Language(c.GetLanguage()), QueueManager: c.GetQueueManager(), Text: c.GetText()}
}

// EncodeResponse encodes the response to a query, or its error, as messages with at most
// [PartSize] bytes of body each.
func EncodeResponse(id uint64, response mq.Response, err error) []*FromHost {
	body := response.Body
	var failure *Failure
	if err != nil {
		failure, body = EncodeError(err), failedBody(err)
		failure.Body = nil // sent in the parts instead
	}
	var messages []*FromHost
	for {
		chunk := body[:min(len(body), PartSize)]
		body = body[len(chunk):]
		part := &Response{Id: id, Body: chunk}
		messages = append(messages, &FromHost{Message: &FromHost_Response{Response: part}})
		if len(body) == 0 {
			part.Last, part.At, part.Failure = true, EncodeTime(response.At), failure
			return messages
		}
	}
}

// DecodeResponse decodes a response from its last part and the concatenated bodies of all
// parts.
func DecodeResponse(last *Response, body []byte) (mq.Response, error) {
	if last.GetFailure() != nil {
		return mq.Response{}, DecodeError(last.GetFailure(), body)
	}
	return mq.Response{Body: body, At: DecodeTime(last.GetAt())}, nil
}

// Error is an error received from the other process. Cause keeps its original type if
// that is one of the errors documented by [mq.Querier] or a context error.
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

// DecodeError is the inverse of [EncodeError]. A non-nil body replaces the one in f. If
// the error did not wrap its cause in more text, DecodeError returns the cause itself.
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

func decodeCause(f *Failure, body []byte) error {
	query := DecodeQuery(f.GetQuery())
	switch f.GetKind() {
	case Failure_KIND_NOT_ANSWERED:
		return &mq.NoResponseError{Query: query}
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

// failedBody returns the system's output if err is a failed query.
func failedBody(err error) []byte {
	var failed *mq.QueryError
	if errors.As(err, &failed) {
		return failed.Body
	}
	return nil
}
