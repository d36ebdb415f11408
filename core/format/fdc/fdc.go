// Package fdc parses the headers in a first failure data capture (FDC) file.
//
// A process appends a record to its FDC file for each failure. A record begins with a box of
// "| Name :- value |" lines. The rest contains memory and environment variables.
package fdc

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Header describes a record. Its strings are short identifiers, and so are
// safe to show. A field that is missing or invalid is zero.
type Header struct {
	Probe     string    // identifies the place in MQ's code that detected the failure
	Component string    // the function at that place
	ErrorCode string    // "Major Errorcode"
	Time      time.Time // old versions have only a localized time, which is ignored
}

const title = "First Failure Symptom Report"

var (
	probeID    = lazyregexp.New(`^[A-Za-z0-9]{6,12}$`)
	identifier = lazyregexp.New(`^[A-Za-z][\w.:()]{0,63}$`)
)

// ParseHeader parses the beginning of a file, which may end anywhere after the probe ID.
func ParseHeader(head string) (Header, error) {
	var h Header
	hasTitle := false
	for line := range strings.Lines(head) {
		if !hasTitle {
			hasTitle = strings.Contains(line, title)
			continue
		}
		line, isInBox := strings.CutPrefix(strings.TrimSpace(line), "|")
		if !isInBox {
			break
		}
		h.setLine(line)
	}
	if h.Probe == "" {
		return Header{}, errors.New("no First Failure Symptom Report with a probe ID")
	}
	return h, nil
}

// setLine takes a line of the box without its left edge.
func (h *Header) setLine(line string) {
	line, isComplete := strings.CutSuffix(line, "|")
	if name, value, ok := strings.Cut(line, ":-"); ok && isComplete {
		h.set(strings.TrimSpace(name), strings.TrimSpace(value))
	}
}

// set keeps the first value of a field, because a comment further down can contain any text.
func (h *Header) set(name, value string) {
	switch {
	case name == "Probe Id" && h.Probe == "" && probeID.MatchString(value):
		h.Probe = strings.Clone(value)
	case name == "Component" && h.Component == "" && identifier.MatchString(value):
		h.Component = strings.Clone(value)
	case name == "Major Errorcode" && h.ErrorCode == "" && identifier.MatchString(value):
		h.ErrorCode = strings.Clone(value)
	case (name == "UTC Time" || name == "UTC Time/Zone") && h.Time.IsZero():
		h.Time = parseTime(value)
	}
}

func parseTime(value string) time.Time {
	whole, _, _ := strings.Cut(value, ".")
	seconds, err := strconv.ParseUint(whole, 10, 33)
	if err != nil || seconds == 0 {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0).UTC()
}
