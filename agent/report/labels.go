package report

// labels maps enumerated values of a run record to the text that reports show for them.
// The values themselves are part of the JSON format and cannot change.
var labels = map[string]string{
	// Impact of a step that frees space.
	"nothing": "none",
	"rebuild": "media recovery",

	// Verdicts on z/OS archive logs.
	"nothing goes": "nothing eligible",
	"may go":       "eligible for deletion",
	"may be moved": "eligible for migration",

	// Verdicts and attributes of structure backups.
	"can't now":          "blocked",
	"can't take backups": "unavailable for backups",
	"not known":          "unknown",
	"takes the backups":  "backup member",
	"stand-in":           "fallback",

	// Row kind of a window chart.
	"needed of": "required",
}

// label returns the text to show for an enumerated value.
func label(value string) string {
	if text, ok := labels[value]; ok {
		return text
	}
	return value
}
