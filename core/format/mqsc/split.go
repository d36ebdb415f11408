package mqsc

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
)

// SplitOutput splits the output of runmqsc for several commands, which were sent on one line
// each and followed by "end". For each command, it returns what runmqsc prints for that command
// alone. It fails unless the output is complete and in English, and its summary counts no
// failure, because the summary does not say which command failed.
func SplitOutput(output []byte, commands []string) ([][]byte, error) {
	banner, sections := splitAtEchoes(output)
	sent := slices.Concat(commands, []string{"end"})
	if len(sections) != len(sent) {
		return nil, fmt.Errorf("runmqsc echoed %d of %d lines", len(sections), len(sent))
	}
	for i, section := range sections {
		echo, _, _ := bytes.Cut(section, []byte("\n"))
		if string(bytes.TrimSpace(echo)) != fmt.Sprintf("%d : %s", i+1, sent[i]) {
			return nil, fmt.Errorf("runmqsc did not echo %q as command %d", sent[i], i+1)
		}
	}

	summary := sections[len(commands)]
	count := fmt.Sprintf("%d MQSC commands read.", len(commands))
	for _, want := range []string{count, "No commands have a syntax error.", "All valid MQSC commands were processed."} {
		if !hasLine(summary, want) {
			return nil, fmt.Errorf("the summary of runmqsc lacks the line %q", want)
		}
	}
	summary = renumber(summary, len(sent), 2)
	summary = bytes.Replace(summary, []byte(count), []byte("One MQSC command read."), 1)

	outputs := make([][]byte, len(commands))
	for i := range commands {
		outputs[i] = slices.Concat(banner, renumber(sections[i], i+1, 1), summary)
	}
	return outputs, nil
}

// splitAtEchoes returns the text before the first echoed command, and the sections that each
// begin with one.
func splitAtEchoes(output []byte) (banner []byte, sections [][]byte) {
	var parts [][]byte
	start, end := 0, 0
	for line := range bytes.Lines(output) {
		if isEcho(string(line)) {
			parts = append(parts, output[start:end])
			start = end
		}
		end += len(line)
	}
	parts = append(parts, output[start:])
	return parts[0], parts[1:]
}

func hasLine(text []byte, want string) bool {
	for line := range bytes.Lines(text) {
		if string(bytes.TrimSpace(line)) == want {
			return true
		}
	}
	return false
}

// renumber replaces the number of the echoed command that begins a section.
func renumber(section []byte, from, to int) []byte {
	return bytes.Replace(section, []byte(strconv.Itoa(from)), []byte(strconv.Itoa(to)), 1)
}
