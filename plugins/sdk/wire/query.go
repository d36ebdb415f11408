package wire

import (
	"errors"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// EncodeQuery encodes a query that a plugin sends to the host, the mqhk agent. The host
// repeats id in its response.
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

// EncodeCommand encodes a command, which is like a query but changes the target.
func EncodeCommand(c sdk.Command) *Command {
	return &Command{Language: string(c.Language), QueueManager: c.QueueManager, Text: c.Text}
}

// DecodeCommand is the inverse of [EncodeCommand].
func DecodeCommand(c *Command) sdk.Command {
	return sdk.Command{Language: mq.Language(c.GetLanguage()), QueueManager: c.GetQueueManager(), Text: c.GetText()}
}

// EncodeResponse encodes the response to a query, or its error, as one or more messages,
// called parts, with at most [PartSize] bytes of body each. The last part carries the
// time and the error.
func EncodeResponse(id uint64, response mq.Response, err error) []*FromHost {
	body := response.Body
	var failure *Failure
	if err != nil {
		failure, body = EncodeError(err), failedQueryOutput(err)
		failure.Body = nil // the output of a failed query is sent as the body of the parts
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

// DecodeResponse decodes a response that [EncodeResponse] split into parts. last is the
// final part, and body is the concatenated bodies of all parts.
func DecodeResponse(last *Response, body []byte) (mq.Response, error) {
	if last.GetFailure() != nil {
		return mq.Response{}, DecodeError(last.GetFailure(), body)
	}
	return mq.Response{Body: body, At: DecodeTime(last.GetAt())}, nil
}

// failedQueryOutput returns the output of the queried system if err is an mq.QueryError,
// and nil otherwise.
func failedQueryOutput(err error) []byte {
	var failed *mq.QueryError
	if errors.As(err, &failed) {
		return failed.Body
	}
	return nil
}
