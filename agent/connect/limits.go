package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Limits on what a target supplies; see docs/reference/size-limits.md.
const (
	// MaxOutput limits any output of a program, HTTP response or file that is read, in bytes.
	MaxOutput = 64 << 20
	// ErrorLogEnd is how much is read of an error log that is larger than MaxOutput. It is the default
	// of ErrorLogSize, and leaves room in the [Budget] for the other responses of the target.
	ErrorLogEnd = 32 << 20
	// MaxStderr is the number of bytes of standard error that are kept. rcdmqimg writes a line
	// for each object, and an error may be the last.
	MaxStderr = 1 << 20
	// MaxLine limits a line of text, in bytes.
	MaxLine = 128 << 10
	// MaxEntries limits the entries of a directory.
	MaxEntries = 120_000

	// maxQueryStderr replaces MaxStderr in a query.
	maxQueryStderr = 64 << 10
	// itemCost is roughly the memory that a parser needs for a word, field or line, in bytes.
	itemCost = 48
	// entryCost is the same for an entry of a directory.
	entryCost = 6 * itemCost
)

// ErrOutputTooLong means that a target supplied more than a limit allows.
var ErrOutputTooLong = errors.New("the output is too long")

func tooLong(format string, args ...any) error {
	return fmt.Errorf("%w: %s; check the host, and see docs/reference/size-limits.md", ErrOutputTooLong, fmt.Sprintf(format, args...))
}

// limits apply to one output.
type limits struct {
	bytes int
	// items limits the words, fields and lines. If it is zero, the output is not parsed into
	// such parts, and its lines may have any length.
	items  int
	isJSON bool // it may be one long line
}

var (
	// commandLimits apply outside a query. They are small, because a command that changes
	// something cannot be repeated when the [Budget] has room.
	commandLimits = limits{bytes: 2 << 20, items: 100_000}
	listLimits    = limits{bytes: 8 << 20}
	// textLimits have room for the status of 50,000 queues, which has about 32 items for each.
	textLimits = limits{bytes: MaxOutput / 2, items: 2_000_000}
	// statusLimits fit in the smallest size class, so that a watch does not wait for memory.
	statusLimits = limits{bytes: 256 << 10, items: 10_000}
	// batchLimits have room for the status and the settings of about 15,000 queues.
	batchLimits = limits{bytes: 16 << 20, items: 1_000_000}
)

func queryLimits(q mq.Query) limits {
	program, _, _ := strings.Cut(q.Text, " ")
	switch {
	case q.Language == mq.MQSC && strings.HasPrefix(q.Text, "DISPLAY QMSTATUS"),
		q.Language == mq.CTL && slices.Contains([]string{"dspmq", "dspmqinf", "dspmqver", "id"}, program),
		q.Language == mq.Space, q.Language == mq.DirID,
		q.Language == mq.File && strings.HasSuffix(strings.ToLower(q.Text), ".ini"):
		return statusLimits
	case q.Language == mq.File, q.Language == mq.Zeroed, q.Language == mq.Heads:
		return limits{bytes: MaxOutput}
	case q.Language == mq.Sidecar: // finding the file takes commands, whose output is parsed
		return limits{bytes: 4 << 20, items: 300_000, isJSON: true}
	case q.Language == mq.CTL && program == "dmpmqcfg":
		return limits{bytes: MaxOutput}
	}
	return textLimits
}

type limitsKey struct{}

// ExpectResponse returns a context with the limits for the response to q.
func ExpectResponse(ctx context.Context, q mq.Query) context.Context {
	return context.WithValue(ctx, limitsKey{}, queryLimits(q))
}

// ExpectBatchOutput returns a context for a command that responds to several queries. The
// caller must check each response with [CheckResponse], and call [Retain] for those that it keeps.
func ExpectBatchOutput(ctx context.Context) context.Context {
	return context.WithValue(ctx, limitsKey{}, batchLimits)
}

// CheckResponse returns an error if body exceeds the limits for the response to q.
func CheckResponse(q mq.Query, body []byte) error {
	m := meter{limits: queryLimits(q)}
	return m.add(body)
}

// ExpectList returns a context for a command that prints a line for each object or file, and
// whose output is not parsed further. In a query, it has no effect.
func ExpectList(ctx context.Context) context.Context {
	if ctx.Value(limitsKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, limitsKey{}, listLimits)
}

// ExpectText returns a context for a command whose output is parsed, even if it is part of a
// query whose response is not.
func ExpectText(ctx context.Context) context.Context {
	if newMeter(ctx).limits.items > 0 {
		return ctx
	}
	return context.WithValue(ctx, limitsKey{}, textLimits)
}

// meter measures one output, and reserves memory for it.
type meter struct {
	limits      limits
	reservation *reservation // nil outside a query

	bytes, items int
	lineBytes    int
	inWord       bool
}

func newMeter(ctx context.Context) meter {
	chosen, _ := ctx.Value(limitsKey{}).(limits)
	if chosen == (limits{}) {
		chosen = commandLimits
	}
	return meter{limits: chosen, reservation: reservationOf(ctx)}
}

func (m *meter) cost() int { return m.bytes + m.items*itemCost }

func (m *meter) add(p []byte) error {
	m.bytes += len(p)
	if m.bytes > m.limits.bytes {
		return tooLong("it has more than %s", humanize.Bytes(int64(m.limits.bytes)))
	}
	if m.limits.items > 0 {
		if err := m.countItems(p); err != nil {
			return err
		}
	}
	return m.reservation.grow(m.cost())
}

func (m *meter) countItems(p []byte) error {
	for _, c := range p {
		m.lineBytes++
		switch {
		case c == '\n':
			m.items++
			m.inWord = false
			m.lineBytes = 0
		case m.lineBytes > MaxLine && !m.limits.isJSON:
			return tooLong("a line has more than %d KiB", MaxLine>>10)
		case c == ',', c == '\\' && m.limits.isJSON: // an escape may stand for a line break
			m.items++
			m.inWord = true
		case c == ' ', c == '\t', c == '\r', c == ')':
			m.inWord = false
		case !m.inWord:
			m.items++
			m.inWord = true
		}
	}
	if m.items > m.limits.items {
		return tooLong("it has more than %d words and lines", m.limits.items)
	}
	return nil
}

// Output collects what a target supplies, within the limits of a context. After an error it
// is empty and accepts nothing.
type Output struct {
	meter  meter
	stop   func(error)
	chunks [][]byte // one growing slice would leave several times its size as garbage
	err    error
}

// NewOutput returns an empty output, which calls stop when it exceeds a limit.
func NewOutput(ctx context.Context, stop func(error)) *Output {
	return &Output{meter: newMeter(ctx), stop: stop}
}

func (o *Output) Write(p []byte) (int, error) {
	if o.err == nil {
		o.err = o.meter.add(p)
	}
	if o.err != nil {
		o.chunks = nil
		o.stop(o.err)
		return 0, o.err
	}
	const minChunk = 4 << 10
	if last := len(o.chunks) - 1; last >= 0 && len(o.chunks[last]) < minChunk {
		o.chunks[last] = append(o.chunks[last], p...)
	} else {
		o.chunks = append(o.chunks, bytes.Clone(p))
	}
	return len(p), nil
}

// Bytes returns a copy of what was written.
func (o *Output) Bytes() []byte { return bytes.Join(o.chunks, nil) }

// ReadAll is like [io.ReadAll], within the limits of ctx.
func ReadAll(ctx context.Context, r io.Reader) ([]byte, error) { return readAll(newMeter(ctx), r) }

// ReadJSON is like [ReadAll] for content that may be JSON.
func ReadJSON(ctx context.Context, r io.Reader) ([]byte, error) {
	m := newMeter(ctx)
	m.limits.isJSON = true
	return readAll(m, r)
}

func readAll(m meter, r io.Reader) ([]byte, error) {
	output := &Output{meter: m, stop: func(error) {}}
	// The WriteTo method of an SFTP file would trust the size that the server reports.
	_, err := io.Copy(output, struct{ io.Reader }{r})
	return output.Bytes(), err
}

// CheckListing returns an error if the part of a directory that has been read exceeds a
// limit. size is the length of the entries' texts.
func CheckListing(ctx context.Context, entries, size int) error {
	if entries > MaxEntries || size > MaxOutput/2 {
		return tooLong("the directory has more than %d entries, or their names are too long", MaxEntries)
	}
	return reservationOf(ctx).grow(size + entries*entryCost)
}

// LimitedBuffer keeps the first Limit bytes written to it and discards the rest.
type LimitedBuffer struct {
	Limit int
	// Stop, if set, is called after 16 MiB, because the output may be endless.
	Stop    func(error)
	buf     []byte
	written int
}

// NewStderr returns the buffer for the standard error of a program.
func NewStderr(ctx context.Context, stop func(error)) *LimitedBuffer {
	if reservationOf(ctx) != nil {
		return &LimitedBuffer{Limit: maxQueryStderr, Stop: stop}
	}
	return &LimitedBuffer{Limit: MaxStderr, Stop: stop}
}

func (b *LimitedBuffer) Write(p []byte) (int, error) {
	b.buf = append(b.buf, p[:min(len(p), b.Limit-len(b.buf))]...)
	b.written += len(p)
	const maxWritten = 16 << 20
	if b.Stop != nil && b.written > maxWritten {
		b.Stop(tooLong("it has more than %d MiB of messages", maxWritten>>20))
	}
	return len(p), nil
}

// Bytes returns the bytes that were kept.
func (b *LimitedBuffer) Bytes() []byte { return b.buf }

// shortenError limits the text of an error, which may quote the target. err may be nil.
func shortenError(err error) error {
	if err == nil || len(err.Error()) <= mq.MaxMessage {
		return err
	}
	return shortError{mq.Shorten(err.Error()), err}
}

type shortError struct {
	text  string
	cause error
}

func (e shortError) Error() string { return e.text }
func (e shortError) Unwrap() error { return e.cause }
