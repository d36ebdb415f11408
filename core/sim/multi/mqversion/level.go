// Package mqversion parses and compares IBM MQ versions of the form V.R.M.F: version,
// release, modification and fix. The first three numbers determine the features of a
// queue manager.
package mqversion

import (
	"fmt"
	"strconv"
	"strings"
)

// Level is an MQ version, such as 9.3.2.0.
type Level struct{ Version, Release, Modification, Fix int }

// Parse parses a version such as 9.4, 9.3.2 or 9.1.0.25. Omitted numbers are 0.
func Parse(text string) (Level, error) {
	parts := strings.Split(text, ".")
	if len(parts) < 2 || len(parts) > 4 {
		return Level{}, fmt.Errorf("invalid IBM MQ version %q: want V.R, V.R.M or V.R.M.F", text)
	}
	var numbers [4]int
	for i, part := range parts {
		n, err := strconv.Atoi(part)
		if err != nil || n < 0 || n > 99 || part[0] == '+' {
			return Level{}, fmt.Errorf("invalid IBM MQ version %q: %q is not a number from 0 to 99", text, part)
		}
		numbers[i] = n
	}
	return Level{numbers[0], numbers[1], numbers[2], numbers[3]}, nil
}

// String returns the version as V.R.M.F.
func (l Level) String() string {
	return fmt.Sprintf("%d.%d.%d.%d", l.Version, l.Release, l.Modification, l.Fix)
}

// AtLeast reports whether l is the given version or later.
func (l Level) AtLeast(version, release, modification int) bool {
	switch {
	case l.Version != version:
		return l.Version > version
	case l.Release != release:
		return l.Release > release
	}
	return l.Modification >= modification
}

// CommandLevel returns the value of CMDLEVEL, such as 932 for 9.3.2.
func (l Level) CommandLevel() int {
	return l.Version*100 + l.Release*10 + min(l.Modification, 9)
}

// Digits returns the value of the VERSION attribute, such as 09030200.
func (l Level) Digits() string {
	return fmt.Sprintf("%02d%02d%02d%02d", l.Version, l.Release, l.Modification, l.Fix)
}

// Product returns the product name used in messages, which was WebSphere MQ up to 8.0.
func (l Level) Product() string {
	if l.AtLeast(9, 0, 0) {
		return "IBM MQ"
	}
	return "WebSphere MQ"
}

// HasSeveritySuffix reports whether message IDs end in a severity letter: AMQ8005I since
// 9.0.4, AMQ8005 before.
func (l Level) HasSeveritySuffix() bool { return l.AtLeast(9, 0, 4) }
