package observe

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ListedFile is one file in a directory listing, which is the response to a LOGDIR query.
type ListedFile struct {
	Name        string
	Bytes       int64
	Modified    time.Time // zero if unknown
	Owner, Mode string    // empty if unknown
}

// Regular reports whether f is a regular file. A file without a mode is assumed to be
// one.
func (f ListedFile) Regular() bool { return f.Mode == "" || f.Mode[0] == '-' }

// ParseListing parses a LOGDIR response, which has lines of the form
//
//	name size [mtime owner mode]
//
// The size is in bytes, mtime is RFC 3339 and the mode is as ls shows it. A name or owner
// with blanks is quoted as in Go, and a dash means unknown. An invalid line or a
// duplicate name fails the whole listing.
func ParseListing(body []byte) ([]ListedFile, error) {
	text := string(body)
	files := make([]ListedFile, 0, strings.Count(text, "\n"))
	names := make(map[string]bool, cap(files))
	lineNumber := 0
	for line := range strings.Lines(text) {
		lineNumber++
		line = strings.TrimRight(line, "\r\n")
		if strings.Trim(line, " \t") == "" {
			continue
		}
		f, err := parseListingLine(line)
		if err == nil && names[f.Name] {
			err = fmt.Errorf("duplicate name %q", f.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", lineNumber, err)
		}
		names[f.Name] = true
		files = append(files, f)
	}
	return files, nil
}

func parseListingLine(line string) (ListedFile, error) {
	var f ListedFile
	var fields [5]string // name, size, mtime, owner, mode
	count := 0
	for rest := strings.TrimLeft(line, " \t"); rest != ""; rest = strings.TrimLeft(rest, " \t") {
		field, after, err := cutField(rest)
		if err != nil {
			return f, err
		}
		if count == len(fields) {
			return f, fmt.Errorf("unexpected %q after the mode; quote names that contain blanks", rest)
		}
		fields[count] = field
		rest = after
		count++
	}
	for i := 2; i < len(fields); i++ { // mtime, owner and mode may be unknown
		if fields[i] == "-" {
			fields[i] = ""
		}
	}
	f.Name = fields[0]
	f.Owner = fields[3]
	f.Mode = fields[4]
	size, err := strconv.ParseUint(fields[1], 10, 62) // 62 bits fit in an int64
	switch {
	case count < 2:
		return f, fmt.Errorf("%q has no size", f.Name)
	case f.Name == "" || strings.ContainsAny(f.Name, "/\x00"):
		return f, fmt.Errorf("invalid file name %q", f.Name)
	case err != nil:
		return f, fmt.Errorf("%s: invalid size %q", f.Name, fields[1])
	case f.Mode != "" && len(f.Mode) < len("-rw-rw----"):
		return f, fmt.Errorf("%s: invalid mode %q", f.Name, f.Mode)
	}
	f.Bytes = int64(size)
	if fields[2] != "" {
		modified, err := time.Parse(time.RFC3339Nano, fields[2])
		if err != nil {
			return f, fmt.Errorf("%s: invalid time %q", f.Name, fields[2])
		}
		f.Modified = modified
	}
	return f, nil
}

// cutField splits off the first field of text, which must not start with a blank.
func cutField(text string) (field, rest string, err error) {
	if text[0] == '"' {
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			return "", "", fmt.Errorf("a quote is not closed: %s", text)
		}
		rest = text[len(quoted):]
		if rest != "" && rest[0] != ' ' && rest[0] != '\t' {
			return "", "", fmt.Errorf("unexpected text after a quote: %s", text)
		}
		field, err = strconv.Unquote(quoted)
		return field, rest, err
	}
	if i := strings.IndexAny(text, " \t"); i >= 0 {
		return text[:i], text[i:], nil
	}
	return text, "", nil
}

// IsRootGroup reports whether the group that owns a listed file, given by name or number,
// is GID 0. That group takes the place of mqm in the MQ container image, which runs under
// any UID with GID 0.
func IsRootGroup(group string) bool { return group == "root" || group == "0" }
