package zos

import "strings"

// This file implements platform.InputParser, which normalizes the segment names that an
// operator types. On z/OS they are data set names, which are always in upper case.

// ParseSegment converts a data set name to upper case.
func (Driver) ParseSegment(name string) (string, error) { return strings.ToUpper(name), nil }

// ParseRange converts a data set name, or a range of names A..B, to upper case.
func (Driver) ParseRange(text string) (string, error) { return strings.ToUpper(text), nil }
