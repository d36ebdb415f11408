package report

import "strings"

// labels maps enumerated values of a run record to the text that reports show for them.
// The values themselves are part of the JSON format and cannot change.
var labels = map[string]string{
	// Values of ReclaimStep.Cost: what is given up to free space.
	"nothing":        "none",
	"media-recovery": "media recovery",

	// Verdicts on z/OS archive logs.
	"nothing goes": "nothing eligible",
	"may go":       "eligible for deletion",
	"may be moved": "eligible for migration",

	// Verdicts and attribute values for backups of z/OS coupling facility structures.
	"can't now":          "blocked",
	"can't take backups": "unavailable for backups",
	"not known":          "unknown",
	"takes the backups":  "backup member",
	"stand-in":           "fallback",

	// A value of Row.Kind in a window chart.
	"needed of": "required",
}

// label returns the text to show for an enumerated value.
func label(value string) string {
	if text, ok := labels[value]; ok {
		return text
	}
	return value
}

// attributeLabels maps attribute keys of the built-in plugins to the text that reports
// show. It lists only the keys that are not self-explanatory. The keys are part of the
// JSON format and cannot change.
var attributeLabels = map[string]string{
	"active_log_room":      "active log space",
	"archives_a_day":       "archive logs per day",
	"hi_a_rba":             "HI-A-RBA",
	"image_in":             "backup location",
	"in_this_run":          "eligible in this run",
	"largest":              "guaranteed size",
	"lasts":                "time until the BSDS wraps",
	"logs_of":              "logs needed from members",
	"means":                "strategy description",
	"not_needed_and_stays": "not needed but retained",
	"offload_next":         "next offload rule",
	"offload_next_when":    "next offload rule applies",
	"room":                 "BSDS capacity",
	"this_run_why":         "reason for this run",
}

// attributeLabel returns the text to show for an attribute key.
func attributeLabel(key string) string {
	if text, ok := attributeLabels[key]; ok {
		return text
	}
	return strings.ReplaceAll(key, "_", " ")
}
