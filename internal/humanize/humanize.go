// Package humanize formats sizes and counts for messages and reports.
package humanize

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
)

// Bytes formats a size in binary units with one decimal: "512 B", "1.5 GiB". It rounds
// toward zero, so that free or freed space is never overstated.
func Bytes(n int64) string {
	if n < 0 {
		return "-" + Bytes(-max(n, -1<<62)) // the limit avoids an overflow when math.MinInt64 is negated
	}
	if n < 1<<10 {
		return strconv.FormatInt(n, 10) + " B"
	}
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	base := int64(1 << 10)
	for len(units) > 1 && n/base >= 1<<10 {
		units = units[1:]
		base <<= 10
	}
	return fmt.Sprintf("%d.%d %s", n/base, n%base*10/base, units[0])
}

// BytesUp is like [Bytes] but rounds up, so that a space requirement is never understated.
func BytesUp(n int64) string {
	if n < 1<<10 {
		return Bytes(n)
	}
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	base := int64(1 << 10)
	for len(units) > 1 && n/base >= 1<<10 {
		units = units[1:]
		base <<= 10
	}
	tenths := n/base*10 + (n%base*10+base-1)/base // the remainder is scaled separately to avoid an overflow
	return fmt.Sprintf("%d.%d %s", tenths/10, tenths%10, units[0])
}

// Comma formats n with thousands separators: "12,345".
func Comma[N ~int | ~int64](n N) string { return humanize.Comma(int64(n)) }

// Count formats n followed by the singular or plural of noun: "1 extent", "3 copies".
func Count[N ~int | ~int64](n N, noun string) string {
	if n != 1 {
		noun = Plural(noun)
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Relative describes t as seen from now, as in "3 minutes ago" or "16 hours from now".
func Relative(t, now time.Time) string { return humanize.RelTime(t, now, "ago", "from now") }

// Plural returns the regular English plural of a noun or noun phrase.
func Plural(noun string) string { return english.PluralWord(2, noun, "") }

// List joins items as in a sentence: "a, b and c".
func List(items []string) string { return english.WordSeries(items, "and") }

// Duration formats d as a policy writes it, such as "14d" or "1d12h".
func Duration(d time.Duration) string {
	units := []struct {
		size   time.Duration
		suffix string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}, {time.Second, "s"}, {time.Millisecond, "ms"}}
	var b strings.Builder
	for _, unit := range units {
		if d >= unit.size {
			fmt.Fprintf(&b, "%d%s", d/unit.size, unit.suffix)
			d %= unit.size
		}
	}
	return cmp.Or(b.String(), "0s")
}
