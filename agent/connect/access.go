package connect

import (
	"context"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// The languages in which "mqhk target check" asks the operating system, which also knows
// about mounts and access control lists. Plugins cannot use them.
const (
	Writable   mq.Language = "WRITABLE"   // the text is a directory
	Executable mq.Language = "EXECUTABLE" // the text is an MQ command
)

var accessScripts = map[mq.Language]string{
	Writable:   `test -d "$1" || exit; test -w "$1" && test -x "$1" && echo yes || echo no`,
	Executable: `test -x "$(command -v "$1")" && echo yes || echo no`,
}

// QueryAccess answers a [Writable] or an [Executable] query for a path. The error is an
// [*mq.QueryError] if access is denied, and an [*mq.NoResponseError] if the host cannot tell.
func QueryAccess(ctx context.Context, host Executor, q mq.Query, path string) error {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	result, _ := host.Run(ctx, []string{"sh", "-c", accessScripts[q.Language], "sh", path}, nil)
	switch strings.TrimSpace(string(result.Stdout)) {
	case "yes":
		return nil
	case "no":
		return &mq.QueryError{Query: q, Body: []byte("not " + strings.ToLower(string(q.Language)) + ": " + path)}
	}
	return &mq.NoResponseError{Query: q}
}
