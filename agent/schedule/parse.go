package schedule

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// macros maps each cron macro to the five-field expression that it stands for.
var macros = map[string]string{
	"@yearly":   "0 0 1 1 *",
	"@annually": "0 0 1 1 *",
	"@monthly":  "0 0 1 * *",
	"@weekly":   "0 0 * * 0",
	"@daily":    "0 0 * * *",
	"@midnight": "0 0 * * *",
	"@hourly":   "0 * * * *",
}

// cronParser is the parser of the library robfig/cron. It receives only lists of numbers
// that parseCron has validated. Seconds, macros such as @daily, and time zone prefixes
// are disabled, because the library misinterprets some of them and panics on others.
var cronParser = cron.NewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow)

// parseCron parses a five-field expression or a macro such as @daily. It also returns a
// warning if the expression is easy to misread.
func parseCron(expression string) (rule, string, error) {
	if strings.HasPrefix(expression, "@") {
		expanded, ok := macros[strings.ToLower(expression)]
		if !ok {
			return nil, "", fmt.Errorf("unknown macro %s: use @hourly, @daily, @weekly, @monthly, @yearly or @every 90m", expression)
		}
		expression = expanded
	}
	parts := strings.Fields(expression)
	if len(parts) != len(fields) {
		return nil, "", fmt.Errorf("a cron expression needs 5 fields (minute, hour, day of month, month, day of week), got %d", len(parts))
	}
	var sets [len(fields)]valueSet
	for i, word := range parts {
		set, err := fields[i].parse(word)
		if err != nil {
			return nil, "", err
		}
		sets[i] = set
	}
	if err := checkDateExists(sets); err != nil {
		return nil, "", err
	}
	numbers := make([]string, len(sets))
	for i, s := range sets {
		numbers[i] = s.String()
	}
	wallClockSchedule, err := cronParser.Parse(strings.Join(numbers, " "))
	if err != nil {
		return nil, "", fmt.Errorf("cron expression %q: %w", expression, err)
	}
	// Match wall-clock times, which the rules represent as times in UTC; see [rule].
	if spec, ok := wallClockSchedule.(*cron.SpecSchedule); ok {
		spec.Location = time.UTC
	}
	// The two kinds of rule differ when daylight saving time skips or repeats an hour.
	if strings.Contains(parts[hour], "*") {
		return wildcardHours{calendar{wallClockSchedule}}, dayFieldsWarning(sets, parts), nil
	}
	return fixedHours{calendar{wallClockSchedule}}, dayFieldsWarning(sets, parts), nil
}

// maxDaysInMonth is indexed by month and includes 29 February.
var maxDaysInMonth = [13]int{0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

// checkDateExists rejects dates such as 30 February. If a day of week is also given,
// either field may match, so the schedule always has occurrences.
func checkDateExists(sets [len(fields)]valueSet) error {
	days := sets[dayOfMonth]
	months := sets[month]
	weekdays := sets[dayOfWeek]
	if days.star || !weekdays.star {
		return nil
	}
	for m := 1; m <= 12; m++ {
		for d := 1; d <= maxDaysInMonth[m]; d++ {
			if months.has(m) && days.has(d) {
				return nil
			}
		}
	}
	return fmt.Errorf("day of month %s never occurs in month %s", days, months)
}

// dayFieldsWarning warns that cron combines day of month and day of week with OR.
func dayFieldsWarning(sets [len(fields)]valueSet, parts []string) string {
	if sets[dayOfMonth].star || sets[dayOfWeek].star {
		return ""
	}
	return fmt.Sprintf("day of month %s and day of week %s are both set: the task runs "+
		"when one OR the other matches, not only when both do",
		parts[dayOfMonth], parts[dayOfWeek])
}

// field describes one of the five fields of a cron expression.
type field struct {
	name               string
	low                int      // lowest value
	high               int      // highest value, not counting 7 as a second number for Sunday
	names              []string // names for low, low+1, ...
	allowsQuestionMark bool     // ? is a synonym for *
}

// Indexes into fields.
const (
	hour       = 1
	dayOfMonth = 2
	month      = 3
	dayOfWeek  = 4
)

var fields = [5]field{
	{name: "minute", low: 0, high: 59},
	{name: "hour", low: 0, high: 23},
	{name: "day of month", low: 1, high: 31, allowsQuestionMark: true},
	{name: "month", low: 1, high: 12, names: []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}},
	{name: "day of week", low: 0, high: 6, names: []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, allowsQuestionMark: true},
}

// valueSet is the set of values that a field matches.
type valueSet struct {
	// bit n is set if the field matches the value n
	bits uint64
	star bool // written as *, so the field is unrestricted
}

func (s valueSet) has(n int) bool { return s.bits&(1<<n) != 0 }

// String formats the set in cron syntax: "0,15,30" or "*".
func (s valueSet) String() string {
	if s.star {
		return "*"
	}
	var numbers []string
	for n := range 64 {
		if s.has(n) {
			numbers = append(numbers, strconv.Itoa(n))
		}
	}
	return strings.Join(numbers, ",")
}

// parse parses a list of numbers, ranges and steps. Unlike robfig/cron, it rejects an
// empty element, which would give a field that never matches.
func (f field) parse(text string) (valueSet, error) {
	var all valueSet
	for element := range strings.SplitSeq(text, ",") {
		set, err := f.parseElement(element)
		if err != nil {
			return valueSet{}, fmt.Errorf("%s %q: %w", f.name, text, err)
		}
		all.bits |= set.bits
		all.star = all.star || set.star
	}
	return all, nil
}

// parseElement parses "*", "7", "1-5", "*/15", "3/2" or "10-50/20".
func (f field) parseElement(text string) (valueSet, error) {
	rangeText, stepText, hasStep := strings.Cut(text, "/")
	low, high, err := f.parseRange(rangeText, hasStep)
	if err != nil {
		return valueSet{}, err
	}
	step := 1
	if hasStep {
		step, err = f.parseStep(stepText, low, high)
		if err != nil {
			return valueSet{}, err
		}
	}
	star := (rangeText == "*" || rangeText == "?") && step == 1
	return valueSet{f.bits(low, high, step), star}, nil
}

// parseRange parses the part of an element before the step.
func (f field) parseRange(text string, hasStep bool) (low, high int, err error) {
	if text == "*" || text == "?" && f.allowsQuestionMark {
		return f.low, f.high, nil
	}
	from, to, hasEnd := strings.Cut(text, "-")
	low, err = f.parseValue(from)
	if err != nil {
		return 0, 0, err
	}
	switch {
	case hasEnd:
		high, err = f.parseValue(to)
	case hasStep: // "3/2" means from 3 to the highest value in steps of 2
		high = max(f.high, low)
	default:
		high = low
	}
	if err != nil {
		return 0, 0, err
	}
	if f.isDayOfWeek() && hasEnd && high == 0 && low > 0 {
		high = 7 // a range such as FRI-SUN ends on Sunday, which is also day 7
	}
	if low > high {
		return 0, 0, fmt.Errorf("range %s is reversed: write it as two ranges", text)
	}
	return low, high, nil
}

// parseStep parses the number after the slash, and rejects a step larger than the range
// from low to high. robfig/cron would treat */90 minutes as every hour.
func (f field) parseStep(text string, low, high int) (int, error) {
	step, err := parseDigits(text)
	if err != nil {
		return 0, fmt.Errorf("step %q is not a whole number", text)
	}
	if step < 1 || step > high-low {
		return 0, fmt.Errorf("step %d does not fit between %d and %d", step, low, high)
	}
	return step, nil
}

// parseValue parses a number or name. Day 7 is Sunday, as in most crontabs.
func (f field) parseValue(text string) (int, error) {
	for i, name := range f.names {
		if strings.EqualFold(text, name) {
			return f.low + i, nil
		}
	}
	if strings.ContainsAny(text, "LWHlwh#") {
		return 0, fmt.Errorf("invalid value %q: L, W, H and # are not supported", text)
	}
	n, err := parseDigits(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a number", text)
	}
	high := f.high
	if f.isDayOfWeek() {
		high = 7
	}
	if n < f.low || n > high {
		return 0, fmt.Errorf("%d is not between %d and %d", n, f.low, high)
	}
	return n, nil
}

// isDayOfWeek identifies the field by its highest value, 6, which no other field has.
func (f field) isDayOfWeek() bool { return f.high == 6 }

// bits returns the values from low to high as a bit set, mapping day 7 to Sunday.
func (f field) bits(low, high, step int) uint64 {
	var bits uint64
	for n := low; n <= high; n += step {
		if f.isDayOfWeek() {
			bits |= 1 << (n % 7)
		} else {
			bits |= 1 << n
		}
	}
	return bits
}

// parseDigits parses one to three digits. Unlike strconv.Atoi, it rejects a sign.
func parseDigits(text string) (int, error) {
	for _, r := range text {
		if r < '0' || r > '9' {
			return 0, strconv.ErrSyntax
		}
	}
	if len(text) > 3 {
		return 0, strconv.ErrRange
	}
	return strconv.Atoi(text)
}

// parseZone loads a time zone. It rejects "" and "Local", which time.LoadLocation treats
// as UTC and the host's zone.
func parseZone(name string) (*time.Location, error) {
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("invalid time zone %q: use UTC or Area/City, such as Europe/Berlin", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q: %w", name, err)
	}
	return zone, nil
}

// parseEvery parses "@every 90m". robfig/cron would accept zero and negative intervals
// and run them every second.
func parseEvery(expression string) (rule, error) {
	text := strings.TrimSpace(strings.TrimPrefix(expression, "@every"))
	interval, err := time.ParseDuration(text)
	if err != nil {
		return nil, fmt.Errorf("@every %q: %w", text, err)
	}
	if interval < minInterval {
		return nil, fmt.Errorf("@every %s: the interval must be at least %s", text, minInterval)
	}
	if interval%time.Second != 0 {
		return nil, fmt.Errorf("@every %s: fractions of a second are not supported", text)
	}
	return fixedInterval{interval}, nil
}
