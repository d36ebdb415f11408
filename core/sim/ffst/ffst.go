// Package ffst formats the records that First Failure Support Technology (FFST) writes to
// FDC files.
package ffst

import (
	"fmt"
	"strings"
	"time"
)

// Probe identifies the place in MQ's code that detects a failure.
type Probe struct{ ID, Component, Program, ErrorCode string }

// Record describes one failure.
type Record struct {
	Probe
	Time                   time.Time
	Host, QueueManager     string
	Product, Release       string
	MessageID, Description string
	Process, Sequence      int
}

const width = 75 // of the text in the box

// String returns the record with a subset of the real fields, and a short body.
func (r Record) String() string {
	title := r.Product + " First Failure Symptom Report"
	lines := []string{"", title, strings.Repeat("=", len(title)), ""}
	for _, field := range [][2]string{
		{"Date/Time", r.Time.Format("Mon January 02 2006 15:04:05 MST")},
		{"UTC Time", fmt.Sprintf("%d.%06d", r.Time.Unix(), r.Time.Nanosecond()/1000)},
		{"Host Name", r.Host}, {"LVLS", r.Release}, {"Vendor", "IBM"},
		{"Probe Id", r.ID}, {"Application Name", "MQM"}, {"Component", r.Component}, {"Program Name", r.Program},
		{"Process", fmt.Sprint(r.Process)}, {"QueueManager", r.QueueManager},
		{"Major Errorcode", r.ErrorCode}, {"Minor Errorcode", "OK"}, {"Probe Type", "MSG" + r.MessageID}, {"Probe Severity", "2"},
		{"Probe Description", r.Description}, {"FDCSequenceNumber", fmt.Sprint(r.Sequence)},
	} {
		line := fmt.Sprintf("%-17s :-", field[0])
		for word := range strings.FieldsSeq(field[1]) {
			if len(line)+1+len(word) > width {
				lines = append(lines, line)
				line = " "
			}
			line += " " + word
		}
		lines = append(lines, line)
	}
	var box strings.Builder
	for _, line := range append(lines, "") {
		fmt.Fprintf(&box, "| %-*s |\n", width, line)
	}
	edge := "+" + strings.Repeat("-", width+2) + "+\n"
	return edge + box.String() + edge + "\nMQM Function Stack\n" + r.Component + "\nxcsFFST\n\n"
}
