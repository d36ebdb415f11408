package transcript

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/plaintext"
)

// title is the comment that begins every written transcript.
const title = "# mqhk transcript\n"

// WriteTo writes the transcript in canonical form, which [Parse] reads back unchanged.
// Every response is written into the transcript itself, never to a separate file: as text
// if that is lossless, and otherwise as BASE64.
//
// WriteTo writes nothing and returns an error if a query cannot be represented in a
// header line, for example because it contains " # ", which starts a comment. It also
// fails if Parse would reject a block of agent state, such as holds or notes (see
// [checkAgentBlocks]).
func (table *Transcript) WriteTo(w io.Writer) (int64, error) {
	if _, problem := checkAgentBlocks(table.entries, declaredNames(table.entries)); problem != "" {
		return 0, fmt.Errorf("writing transcript: %s", plaintext.EscapeUTF8(problem))
	}
	var out bytes.Buffer
	out.WriteString(title)
	for _, e := range table.entries {
		if err := writeEntry(&out, e); err != nil {
			return 0, fmt.Errorf("writing transcript: %w", err)
		}
	}
	return out.WriteTo(w)
}

// writeEntry writes a header line, such as ">>> QMGR QM1 multiplatforms". If the entry is
// a block, that is, a query with its response, the response follows as the body.
func writeEntry(out *bytes.Buffer, e entry) error {
	line := headerLine(e)
	var body []byte
	if b, ok := e.(*block); ok {
		body = escapeBody(b.body)
		if !isPlainText(b.body) {
			line += " BASE64"
			body = encodeBase64(b.body)
		}
	}
	if err := checkRoundTrip(line, e); err != nil {
		return err
	}
	out.WriteString(headerPrefix + " " + line + "\n")
	out.Write(body)
	return nil
}

// headerLine formats an entry's header without the prefix ">>>". docs/reference/transcript.md
// describes the forms.
func headerLine(e entry) string {
	switch e := e.(type) {
	case *clock:
		return strings.Join(strings.Fields("CLOCK "+e.manager+" "+e.t.Format(time.RFC3339Nano)), " ") // e.manager may be empty
	case *target:
		word := "QMGR"
		if e.group {
			word = "QSG" // queue-sharing group
		}
		return fmt.Sprintf("%s %s %s", word, e.name, e.platform)
	case *zone:
		return fmt.Sprintf("ZONE %s %s", e.name, e.location)
	case *member:
		state := "ended"
		if e.active {
			state = "active"
		}
		if e.backup {
			state += " backup"
		}
		return fmt.Sprintf("MEMBER %s %s %s", e.manager, e.group, state)
	case *block:
		line := string(e.language) + " " + e.manager
		if e.failed {
			line = "ERROR " + line
		}
		switch {
		case strings.HasPrefix(e.text, "#"): // " #" would start a comment
			line += ":" + e.text
		case e.text != "":
			line += ": " + e.text
		}
		return line
	}
	return ""
}

// checkRoundTrip checks that line parses back to e.
func checkRoundTrip(line string, e entry) error {
	h, err := parseHeader(" " + line)
	if err == nil && utf8.ValidString(line) && !strings.ContainsAny(line, "\r\n") && h.attachment == "" && sameHeader(h.entry, e) {
		return nil
	}
	if b, ok := e.(*block); ok {
		return fmt.Errorf("query %q cannot be written in a header", b.query().String())
	}
	return fmt.Errorf("invalid header %q", line)
}

func sameHeader(a, b entry) bool {
	x, aIsBlock := a.(*block)
	y, bIsBlock := b.(*block)
	if aIsBlock && bIsBlock {
		return x.query() == y.query() && x.failed == y.failed
	}
	return reflect.DeepEqual(a, b)
}
