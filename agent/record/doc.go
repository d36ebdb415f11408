// Package record defines the result of a run, in the form of the JSON report.
package record
