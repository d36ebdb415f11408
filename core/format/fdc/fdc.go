// Package fdc parses the header of a first failure data capture (FDC) file.
//
// A process appends a record to its FDC file for each failure. A record begins with a box of
// "| Name :- value |" lines. The rest contains memory and environment variables.
package fdc

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Header describes the first record of a file. Its strings are short identifiers, and so are
// safe to show. A field that is missing or invalid is zero.
type Header struct {
	Probe     string    // identifies the place in MQ's code that detected the failure
	Component string    // the function at that place
	ErrorCode string    // "Major Errorcode"
	Time      time.Time // old versions have only a localized time, which is ignored
}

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
			hasTitle = strings.Contains(line, "First Failure Symptom Report")
			continue
		}
		line, isInBox := strings.CutPrefix(strings.TrimSpace(line), "|")
		if !isInBox {
			break
		}
		line, isComplete := strings.CutSuffix(line, "|")
		if name, value, ok := strings.Cut(line, ":-"); ok && isComplete {
			h.set(strings.TrimSpace(name), strings.TrimSpace(value))
		}
	}
	if h.Probe == "" {
		return Header{}, errors.New("no First Failure Symptom Report with a probe ID")
	}
	return h, nil
}

// Summary returns the fields in one short line, for [ParseSummary].
func (h Header) Summary() string {
	return fmt.Sprintf("%s,%s,%s,%d", h.Probe, h.Component, h.ErrorCode, max(0, h.Time.Unix()))
}

// ParseSummary is the inverse of [Header.Summary].
func ParseSummary(summary string) Header {
	var h Header
	for _, name := range []string{"Probe Id", "Component", "Major Errorcode", "UTC Time"} {
		value, rest, _ := strings.Cut(summary, ",")
		h.set(name, value)
		summary = rest
	}
	return h
}

// set keeps the first value of a field, because a comment further down can contain any text.
func (h *Header) set(name, value string) {
	switch {
	case name == "Probe Id" && h.Probe == "" && probeID.MatchString(value):
		h.Probe = value
	case name == "Component" && h.Component == "" && identifier.MatchString(value):
		h.Component = value
	case name == "Major Errorcode" && h.ErrorCode == "" && identifier.MatchString(value):
		h.ErrorCode = value
	case (name == "UTC Time" || name == "UTC Time/Zone") && h.Time.IsZero():
		whole, _, _ := strings.Cut(value, ".")
		if seconds, err := strconv.ParseUint(whole, 10, 33); err == nil && seconds > 0 {
			h.Time = time.Unix(int64(seconds), 0).UTC()
		}
	}
}
