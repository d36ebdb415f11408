package repeat

import (
	"context"
	"log/slog"
)

// Warnings collects warnings so that similar ones can be logged as one. The zero value is
// empty. It is not safe for concurrent use.
type Warnings struct{ list []warning }

type warning struct {
	message string
	cause   any
	err     error
	attrs   []any
}

// Add collects a warning about err. Warnings are similar if their messages and their causes,
// which must be comparable, are equal. attrs are further log attributes.
func (w *Warnings) Add(message string, cause any, err error, attrs ...any) {
	w.list = append(w.list, warning{message, cause, err, attrs})
}

// Log logs the first of each group of similar warnings, with their count and the last
// error. It logs the others at debug level.
func (w *Warnings) Log(ctx context.Context, log *slog.Logger) {
	for _, group := range Group(w.list, func(w warning) [2]any { return [2]any{w.message, w.cause} }) {
		for i, item := range group {
			level := slog.LevelDebug
			itemLog := log.With(item.attrs...).With("err", item.err)
			if i == 0 {
				level = slog.LevelWarn
			}
			if i == 0 && len(group) > 1 {
				itemLog = itemLog.With("count", len(group), "last", group[len(group)-1].err)
			}
			itemLog.Log(ctx, level, item.message) //nolint:sloglint // the callers of Add pass constants
		}
	}
}
