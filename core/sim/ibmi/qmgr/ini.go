package qmgr

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"
)

// stanza is a section of mqs.ini or qm.ini, with its keys in order.
type stanza struct {
	name string
	keys []setting
}

type setting struct{ name, value string }

// get returns the value of a key, ignoring the case of its name.
func (s *stanza) get(name string) string {
	for _, key := range s.keys {
		if strings.EqualFold(key.name, name) {
			return key.value
		}
	}
	return ""
}

// parseIni parses stanzas: a "name:" line followed by key=value lines. Indentation,
// spaces around = and CRLF are ignored, and # starts a comment line.
func parseIni(content []byte) ([]stanza, error) {
	var all []stanza
	lines := bufio.NewScanner(bytes.NewReader(content))
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		key, value, isKey := strings.Cut(line, "=")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case !isKey && strings.HasSuffix(line, ":") && len(line) > 1:
			all = append(all, stanza{name: strings.TrimSpace(line[:len(line)-1])})
		case isKey && len(all) > 0 && strings.TrimSpace(key) != "":
			last := &all[len(all)-1]
			last.keys = append(last.keys, setting{strings.TrimSpace(key), strings.TrimSpace(value)})
		default:
			return nil, fmt.Errorf("line %d: expected a stanza name or a key inside a stanza", n)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return all, nil
}

// formatIni is the inverse of parseIni.
func formatIni(all []stanza) []byte {
	var b bytes.Buffer
	for _, s := range all {
		fmt.Fprintf(&b, "%s:\n", s.name)
		for _, key := range s.keys {
			fmt.Fprintf(&b, "   %s=%s\n", key.name, key.value)
		}
	}
	return b.Bytes()
}
