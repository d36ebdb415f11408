package schedule

import (
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

var macros = map[string]string{
	"@yearly":   "0 0 1 1 *",
	"@annually": "0 0 1 1 *",
	"@monthly":  "0 0 1 * *",
	"@weekly":   "0 0 * * 0",
	"@daily":    "0 0 * * *",
	"@midnight": "0 0 * * *",
	"@hourly":   "0 * * * *",
}

// cronParser is given only numbers. Seconds, descriptors and zone prefixes are disabled
// because the library guesses or panics on them.
var cronParser = cron.NewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow)

// parseFields parses a five-field expression or a macro such as @daily. It also returns a
// warning if the expression is easy to misread.
func parseFields(expression string) (rule, string, error) {
	if strings.HasPrefix(expression, "@") {
		fields, ok := macros[strings.ToLower(expression)]
		if !ok {
			return nil, "", fmt.Errorf("unknown macro %s: use @hourly, @daily, @weekly, @monthly, @yearly or @every 90m", expression)
		}
		expression = fields
	}
	parts := strings.Fields(expression)
	if len(parts) != len(fields) {
		return nil, "", fmt.Errorf("a cron expression needs 5 fields (minute, hour, day of month, month, day of week), got %d", len(parts))
	}
	var sets [len(fields)]valueSet
	for i, word := range parts {
		var err error
		if sets[i], err = fields[i].parse(word); err != nil {
			return nil, "", err
		}
	}
	if err := checkDateExists(sets); err != nil {
		return nil, "", err
	}
	numbers := make([]string, len(sets))
	for i, s := range sets {
		numbers[i] = s.String()
	}
	dates, err := cronParser.Parse(strings.Join(numbers, " "))
	if err != nil {
		return nil, "", fmt.Errorf("cron expression %q: %w", expression, err)
	}
	if spec, ok := dates.(*cron.SpecSchedule); ok {
		spec.Location = time.UTC
	}
	if strings.Contains(parts[hour], "*") {
		return everyHour{calendar{dates}}, dayFieldsWarning(sets, parts), nil
	}
	return fixedHours{calendar{dates}}, dayFieldsWarning(sets, parts), nil
}

// maxDaysInMonth is indexed by month and includes 29 February.
var maxDaysInMonth = [13]int{0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

// checkDateExists rejects dates such as 30 February. If a day of week is also given,
// either field may match, so the schedule always has occurrences.
func checkDateExists(sets [len(fields)]valueSet) error {
	days, months, weekdays := sets[dayOfMonth], sets[month], sets[dayOfWeek]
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
