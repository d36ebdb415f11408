package run

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

type failingDirectory struct{ err error }

func (d failingDirectory) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{}, d.err
}

func TestRemedyOfSkippedDirectory(t *testing.T) {
	for want, err := range map[string]error{"responds": &mq.TimeoutError{}, "access": &mq.QueryError{}} {
		var files fileScope
		files.add(t.Context(), job{}, querycache.New(failingDirectory{err}), sdk.Directory{Path: "/var/mqm/trace"})
		if len(files.findings) != 1 || !strings.Contains(files.findings[0].Remedy, want) {
			t.Errorf("%T: got %+v, want a remedy with %q", err, files.findings, want)
		}
	}
}
