package policies

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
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
	n, err := parseQuantity("duration", text, durationUnits)
	return time.Duration(n), err
}

// ParseSize parses a size such as "16MiB" or "100MB" and returns bytes. KiB, MiB, GiB and
// TiB are powers of 1024; KB, MB, GB and TB are powers of 1000; B is bytes. Empty,
// negative, unitless and overflowing values are errors. Surrounding white space is
// ignored.
func ParseSize(text string) (int64, error) { return parseQuantity("size", text, sizeUnits) }

var leadingQuantity = lazyregexp.New(`^(\d+)(\D*)(.*)$`)

// parseQuantity adds up integers with units, which must come in the given order.
func parseQuantity(kind, text string, units []unit) (int64, error) {
	text = strings.TrimSpace(text)
	names := strings.Join(mapSlice(units, func(u unit) string { return u.suffix }), ", ")
	fail := func(err error) (int64, error) { return 0, fmt.Errorf("%s %q: %w", kind, text, err) }
	var total int64
	rest := text
	for {
		match := leadingQuantity.FindStringSubmatch(rest)
		if match == nil {
			return fail(fmt.Errorf("write a positive integer and one of the units %s", names))
		}
		n, err := strconv.ParseInt(match[1], 10, 64)
		i := slices.IndexFunc(units, func(u unit) bool { return u.suffix == match[2] })
		switch {
		case match[2] == "":
			return fail(fmt.Errorf("%w: use %s", errMissingUnit, names))
		case strings.HasPrefix(match[2], "."):
			return fail(errors.New("fractions are not allowed: use a smaller unit"))
		case i < 0:
			return fail(fmt.Errorf("unit %q is unknown or out of order: use %s", match[2], names))
		case err != nil || n > (math.MaxInt64-total)/units[i].factor:
			return fail(errors.New("too large"))
		}
		total += n * units[i].factor
		units = units[i+1:]
		rest = match[3]
		if rest == "" {
			return total, nil
		}
	}
}

// FormatValue returns the value of a setting in policy syntax: "30d", "16MiB", ["a",
// "b"].
func FormatValue(kind schema.Kind, value any) string {
	switch v := value.(type) {
	case time.Duration:
		return strconv.Quote(humanize.Duration(v))
	case string, Mode, fmt.Stringer:
		return fmt.Sprintf("%q", v)
	case []string:
		return quoteAll(v)
	case int64:
		if kind == schema.Size {
			return strconv.Quote(formatSize(v))
		}
	}
	return fmt.Sprint(value)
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

func quoteAll(words []string) string {
	return "[" + strings.Join(mapSlice(words, strconv.Quote), ", ") + "]"
}
