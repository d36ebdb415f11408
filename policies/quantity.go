package policies

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// errMissingUnit is the error for a number without a unit. Such a number is ambiguous:
// one program would read it as nanoseconds and another as seconds.
var errMissingUnit = errors.New("missing unit")

// unit is a suffix and its value in nanoseconds or bytes.
type unit struct {
	suffix string
	factor int64
}

var durationUnits = []unit{
	{"w", int64(7 * 24 * time.Hour)}, {"d", int64(24 * time.Hour)}, {"h", int64(time.Hour)},
	{"m", int64(time.Minute)}, {"s", int64(time.Second)}, {"ms", int64(time.Millisecond)},
}

var sizeUnits = []unit{
	{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10},
	{"TB", 1e12}, {"GB", 1e9}, {"MB", 1e6}, {"KB", 1e3}, {"B", 1},
}

// ParseDuration parses "30s", "90m", "7d", "1w" or a combination with the largest unit
// first, such as "1d12h". Units are w, d, h, m, s and ms; a day is 24 hours. Empty,
// negative, unitless and overflowing values are errors. Surrounding white space is
// ignored.
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	var total int64
	rest, firstAllowedUnit := text, 0
	for more := true; more; more = rest != "" {
		n, suffix, after, err := cutQuantity(rest, `write "30s", "30m", "30h" or "30d"`)
		if err != nil {
			return 0, fmt.Errorf("duration %q: %w", text, err)
		}
		i := unitIndex(durationUnits[firstAllowedUnit:], suffix)
		if i < 0 {
			return 0, fmt.Errorf("duration %q: %w", text, unitError(suffix, durationUnits, firstAllowedUnit))
		}
		i += firstAllowedUnit
		if factor := durationUnits[i].factor; n > (math.MaxInt64-total)/factor {
			return 0, fmt.Errorf("duration %q is too large", text)
		}
		total += n * durationUnits[i].factor
		rest, firstAllowedUnit = after, i+1
	}
	return time.Duration(total), nil
}

// ParseSize parses a size such as "16MiB" or "100MB" and returns bytes. KiB, MiB, GiB and
// TiB are powers of 1024; KB, MB, GB and TB are powers of 1000; B is bytes. Empty,
// negative, unitless and overflowing values are errors. Surrounding white space is
// ignored.
func ParseSize(text string) (int64, error) {
	text = strings.TrimSpace(text)
	n, suffix, rest, err := cutQuantity(text, `write "16MiB" or "16MB"`)
	if err != nil {
		return 0, fmt.Errorf("size %q: %w", text, err)
	}
	i := unitIndex(sizeUnits, suffix)
	if i < 0 || rest != "" {
		return 0, fmt.Errorf("size %q: %w", text, unitError(suffix+rest, sizeUnits, 0))
	}
	if n > math.MaxInt64/sizeUnits[i].factor {
		return 0, fmt.Errorf("size %q is too large", text)
	}
	return n * sizeUnits[i].factor, nil
}

// cutQuantity splits a leading integer and its unit suffix from text: "1d12h" gives 1,
// "d" and the rest "12h". example shows the correct syntax in errors.
func cutQuantity(text, example string) (n int64, suffix, rest string, err error) {
	switch {
	case text == "":
		return 0, "", "", fmt.Errorf("empty: %s", example)
	case strings.HasPrefix(text, "-"):
		return 0, "", "", errors.New("must not be negative")
	}
	digitCount := len(text) - len(strings.TrimLeft(text, "0123456789"))
	// The suffix ends at the next digit. The appended "0" makes it end with the text if
	// there is none.
	suffixLength := strings.IndexAny(text[digitCount:]+"0", "0123456789")
	suffix, rest = text[digitCount:digitCount+suffixLength], text[digitCount+suffixLength:]
	switch {
	case digitCount == 0:
		return 0, "", "", fmt.Errorf("not a number with a unit: %s", example)
	case suffix == "":
		return 0, "", "", fmt.Errorf("%w: %s", errMissingUnit, example)
	}
	if n, err = strconv.ParseInt(text[:digitCount], 10, 64); err != nil {
		return 0, "", "", errors.New("too large")
	}
	return n, suffix, rest, nil
}

func unitIndex(units []unit, suffix string) int {
	for i, u := range units {
		if u.suffix == suffix {
			return i
		}
	}
	return -1
}

// unitError explains a suffix that is unknown or out of order. Only units[first:] are
// still allowed.
func unitError(suffix string, units []unit, first int) error {
	if unitIndex(units[:first], suffix) >= 0 {
		return fmt.Errorf("unit %q comes twice or after a smaller one", suffix)
	}
	if strings.HasPrefix(suffix, ".") {
		return errors.New("fractions are not allowed: use a smaller unit")
	}
	names := make([]string, len(units))
	for i, u := range units {
		names[i] = u.suffix
		if strings.EqualFold(u.suffix, suffix) {
			return fmt.Errorf("unit %q is not known: write %q", suffix, u.suffix)
		}
	}
	return fmt.Errorf("unit %q is not known: use %s", suffix, strings.Join(names, ", "))
}

// FormatValue returns the value of a setting in policy syntax: "30d", "16MiB", ["a",
// "b"].
func FormatValue(kind schema.Kind, value any) string {
	switch v := value.(type) {
	case time.Duration:
		return strconv.Quote(formatDuration(v))
	case string:
		return strconv.Quote(v)
	case []string:
		return quoteAll(v)
	case int64:
		if kind == schema.Size {
			return strconv.Quote(formatSize(v))
		}
	}
	return fmt.Sprint(value)
}

// formatDuration is the inverse of [ParseDuration].
func formatDuration(d time.Duration) string {
	if d == 0 {
		return "0s"
	}
	var b strings.Builder
	rest := int64(d)
	for _, u := range durationUnits[1:] { // weeks are written as days
		if n := rest / u.factor; n > 0 {
			fmt.Fprintf(&b, "%d%s", n, u.suffix)
			rest -= n * u.factor
		}
	}
	return b.String()
}

// formatSize is the inverse of [ParseSize]. It uses the largest binary unit of which n is
// a multiple.
func formatSize(n int64) string {
	for _, u := range sizeUnits {
		if n >= u.factor && n%u.factor == 0 && strings.HasSuffix(u.suffix, "iB") {
			return fmt.Sprintf("%d%s", n/u.factor, u.suffix)
		}
	}
	return fmt.Sprintf("%dB", n)
}

const durationHint = `a duration must be a string with a unit: write "30s", "30m", "30h" or "30d"`

const sizeHint = `a size must be a string with a unit: write "16MiB" or "16MB"`

// asDuration converts v to a duration. On failure it returns the summary and detail of a
// diagnostic. Both are empty if v has the kind invalidValue, which was already reported.
func (v value) asDuration() (d time.Duration, summary, detail string) {
	d, err := parseQuantity(v, "duration", ParseDuration, durationHint)
	return d, err.summary, err.detail
}

// asSize is like asDuration for a number of bytes.
func (v value) asSize() (n int64, summary, detail string) {
	n, err := parseQuantity(v, "size", ParseSize, sizeHint)
	return n, err.summary, err.detail
}

// valueError describes an invalid value. The zero value means no error.
type valueError struct{ summary, detail string }

// parseQuantity parses a string with a unit. A bare number is a common mistake and gets
// its own message.
func parseQuantity[T time.Duration | int64](v value, typeName string, parse func(string) (T, error), example string) (T, valueError) {
	switch v.kind {
	case invalidValue:
		return 0, valueError{}
	case numberValue:
		return 0, valueError{"missing unit", example}
	case stringValue:
		parsed, err := parse(v.text)
		switch {
		case errors.Is(err, errMissingUnit):
			return 0, valueError{"missing unit", example}
		case err != nil:
			return 0, valueError{"invalid " + typeName, err.Error()}
		}
		return parsed, valueError{}
	default:
		return 0, valueError{"wrong type", example}
	}
}
