package script

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// maxText limits a text from the script in a finding, in characters.
const maxText = 1000

// output is what a script has printed.
type output struct {
	text         string // the first line and the long output, on one line
	measurements []measurement
	proposals    []string
}

// measurement is one item of performance data.
type measurement struct {
	label      string
	attributes map[string]string // value and, if they were given, unit, warning, critical, min and max
}

// parseOutput parses the output of a Nagios plugin. Performance data follows a "|" on any line.
// After such a line other than the first, whole lines may continue it.
func parseOutput(stdout string) output {
	var out output
	var lines []string
	isInData := false
	for line := range strings.Lines(stdout) {
		if command, ok := strings.CutPrefix(line, proposalPrefix); ok {
			out.proposals = append(out.proposals, strings.TrimSpace(command))
			continue
		}
		text, data, hasData := strings.Cut(line, "|")
		switch {
		case hasData && (dataItem.MatchString(data) || strings.TrimSpace(data) == ""):
			isInData = len(lines) > 0
		case isInData && strings.TrimSpace(dataItem.ReplaceAllString(line, "")) == "":
			text = ""
			data = line
		default:
			text = line
			data = ""
		}
		out.measurements = append(out.measurements, parseData(data)...)
		text = strings.TrimSpace(text)
		if text != "" {
			lines = append(lines, text)
		}
	}
	out.text = printable(strings.Join(lines, "; "))
	return out
}

// dataItem matches 'label'=value[unit];[warning];[critical];[min];[max]. The value U means unknown.
var dataItem = lazyregexp.New(`('(?:[^']|'')+'|[^\s'=|,;]+)=(U\b|[-+]?(?:[0-9]+(?:[.,][0-9]+|\.)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)([A-Za-z%/]*)(;[-+0-9.,:~@;eE]*)?(?:[\s,]|$)`)

func parseData(data string) []measurement {
	var list []measurement
	for _, match := range dataItem.FindAllStringSubmatch(data, -1) {
		value, err := strconv.ParseFloat(strings.Replace(match[2], ",", ".", 1), 64) // some locales have a decimal comma
		if err != nil {
			continue
		}
		label := match[1]
		if label[0] == '\'' {
			label = strings.ReplaceAll(label[1:len(label)-1], "''", "'")
		}
		attributes := map[string]string{"value": strconv.FormatFloat(value, 'f', -1, 64)}
		fields := strings.Split(match[3]+strings.TrimSuffix(match[4], ","), ";")
		for i, name := range []string{"unit", "warning", "critical", "min", "max"} {
			if i < len(fields) && fields[i] != "" {
				attributes[name] = printable(fields[i])
			}
		}
		list = append(list, measurement{printable(label), attributes})
	}
	return list
}

// printable returns text as one line of limited length, without characters that control a terminal.
func printable(text string) string {
	line := strings.Join(strings.Fields(text), " ")
	return plaintext.EscapeUTF8(plaintext.Truncate(line, maxText))
}
