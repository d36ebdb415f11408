package platform

import (
	"context"
	"errors"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// echo responds with the text of a query, and fails for the text "fail".
type echo struct{}

func (echo) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	if q.Text == "fail" {
		return mq.Response{Body: []byte("half a reply")}, errors.New("the connection broke")
	}
	return mq.Response{Body: []byte(q.Text)}, nil
}

func TestRecorderKeepsFirstSelectedReply(t *testing.T) {
	recorder := &Recorder{Querier: echo{}, Selects: func(q mq.Query) bool { return q.Text != "other" }}
	for _, text := range []string{"other", "fail", "first", "second"} {
		_, _ = recorder.Query(t.Context(), mq.Query{Text: text})
	}
	if string(recorder.Reply) != "first" {
		t.Errorf("got %q", recorder.Reply)
	}
}
