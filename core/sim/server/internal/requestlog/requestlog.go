// Package requestlog collects the details that the simulator's server logs about one
// request. Handlers must add them before they write the response.
package requestlog

import (
	"context"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Entry describes a request.
type Entry struct {
	User     string   // empty if the request is not authenticated
	Job      string   // the job that the request submitted, if any
	Commands []string // as sent; log only [Entry.CommandText]
	Changes  bool     // a command is not read-only, or the estate was opened for changes
}

type contextKey struct{}

// NewContext returns a context that carries e.
func NewContext(ctx context.Context, e *Entry) context.Context {
	return context.WithValue(ctx, contextKey{}, e)
}

// FromContext returns the entry of a request, or an unused entry if ctx has none.
func FromContext(ctx context.Context) *Entry {
	if e, ok := ctx.Value(contextKey{}).(*Entry); ok {
		return e
	}
	return &Entry{}
}

// password matches from a keyword with a secret value to the end of the command, because
// the end of the value is unknown in a malformed command.
var password = lazyregexp.New(`(?is)\b(PASSWORD|LDAPPWD|KEYRPWD|SSLCRYP|INITKEY)\b.*`)

// AddCommand records a command. A command that core/classify does not know counts as a
// change.
func (e *Entry) AddCommand(language mq.Language, text string) {
	class, _, _ := classify.Classify(language, text) // the class is Unknown after an error
	e.Changes = e.Changes || class != classify.Display
	e.Commands = append(e.Commands, text)
}

// CommandText returns the commands on one line, without passwords.
func (e *Entry) CommandText() string {
	texts := make([]string, len(e.Commands))
	for i, text := range e.Commands {
		texts[i] = password.ReplaceAllString(text, "$1 ...")
	}
	return strings.Join(texts, "; ")
}
