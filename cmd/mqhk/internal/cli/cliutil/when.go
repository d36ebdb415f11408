package cliutil

import (
	"errors"
	"time"

	"github.com/mqhk/mqhk/policies"
)

// When is the value of a flag that names a time in the past: an age such as 30d, a date, or
// a time. Without an offset, it is in UTC, like the times that mqhk prints. The zero value
// is unset.
type When struct {
	text   string
	age    time.Duration
	start  time.Time     // zero for an age
	length time.Duration // of the day, minute or second that text names
}

var whenLayouts = []struct {
	layout string
	length time.Duration
}{
	{time.DateOnly, 24 * time.Hour},
	{"2006-01-02T15:04", time.Minute},
	{"2006-01-02 15:04", time.Minute},
	{"2006-01-02T15:04Z07:00", time.Minute},
	{"2006-01-02T15:04:05", time.Second},
	{time.DateTime, time.Second},
	{time.RFC3339, time.Second},
}

// Set implements pflag.Value.
func (w *When) Set(text string) error {
	if age, err := policies.ParseDuration(text); err == nil {
		*w = When{text: text, age: age}
		return nil
	}
	for _, form := range whenLayouts {
		if start, err := time.Parse(form.layout, text); err == nil {
			*w = When{text: text, start: clampYear(start), length: form.length}
			return nil
		}
	}
	return errors.New("write an age such as 30d or 12h, a date such as 2026-05-28, or a time such as 2026-05-28T02:00:00+02:00")
}

// String implements pflag.Value.
func (w *When) String() string { return w.text }

// Type implements pflag.Value.
func (*When) Type() string { return "WHEN" }

// Start returns the first instant that w names, or the zero time if w is unset.
func (w *When) Start(now time.Time) time.Time {
	if w.text != "" && w.length == 0 {
		return now.Add(-w.age)
	}
	return w.start
}

// End returns the first instant after w, or the zero time if w is unset. A period that ends
// with a date thus includes that day.
func (w *When) End(now time.Time) time.Time { return w.Start(now).Add(w.length) }

// clampYear keeps a date such as 9999-12-31 within what Unix nanoseconds can express.
func clampYear(t time.Time) time.Time {
	year := min(max(t.Year(), 1971), 2200)
	return t.AddDate(year-t.Year(), 0, 0)
}
