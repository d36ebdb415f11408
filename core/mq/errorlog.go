package mq

import (
	"bytes"
	"strconv"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// OmittedLabel begins the response to a [File] query that has only the end of an error log. The rest
// of that first line is the number of bytes that were left out.
const OmittedLabel = "mqhk: bytes omitted: "

var errorLogPath = lazyregexp.New(`(?i)(^|[/\\])AMQERR[0-9]+\.(LOG|json)$`)

// IsErrorLog reports whether path names one of MQ's error logs.
func IsErrorLog(path string) bool { return errorLogPath.MatchString(path) }

// CutOmitted splits the response to a [File] query into the number of bytes that were left out at
// the beginning of the file, which is usually 0, and the content.
func CutOmitted(body []byte) (omitted int64, content []byte) {
	rest, isPartial := bytes.CutPrefix(body, []byte(OmittedLabel))
	if !isPartial {
		return 0, body
	}
	number, content, _ := bytes.Cut(rest, []byte("\n"))
	omitted, err := strconv.ParseInt(string(number), 10, 62)
	if err != nil || omitted < 0 {
		return 0, body
	}
	return omitted, content
}
