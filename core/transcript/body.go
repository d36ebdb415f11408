package transcript

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// base64Width is the line length of written BASE64 bodies, as in MIME.
const base64Width = 76

// decodeBase64 decodes a body with lines of any length. An empty body is an error,
// because the file may have been truncated after the header.
func decodeBase64(text []byte) ([]byte, error) {
	encoded := strings.Join(strings.Fields(string(text)), "")
	if encoded == "" {
		return nil, errors.New("empty; the file may be truncated")
	}
	body, err := base64.StdEncoding.Strict().DecodeString(encoded)
	if err != nil {
		return nil, fmt.Errorf("the file may be truncated: %w", err)
	}
	return body, nil
}

// isPlainText reports whether body is unchanged by being written and read as lines. It
// must be UTF-8, have no carriage returns and no stray header, and end with a newline.
func isPlainText(body []byte) bool {
	for line := range bytes.Lines(body) {
		if !needsEscape(line) && isStrayHeader(bytes.TrimSuffix(line, []byte("\n"))) {
			return false
		}
	}
	return len(body) == 0 || utf8.Valid(body) && !bytes.ContainsRune(body, '\r') && bytes.HasSuffix(body, []byte("\n"))
}

// escapeBody prefixes a backslash to each line that begins with the header prefix or a
// backslash.
func escapeBody(body []byte) []byte {
	var out bytes.Buffer
	for line := range bytes.Lines(body) {
		if needsEscape(line) {
			out.WriteByte('\\')
		}
		out.Write(line)
	}
	return out.Bytes()
}

func needsEscape(line []byte) bool {
	return bytes.HasPrefix(line, []byte(headerPrefix)) || bytes.HasPrefix(line, []byte(`\`))
}

// encodeBase64 encodes body as lines of BASE64.
func encodeBase64(body []byte) []byte {
	encoded := base64.StdEncoding.EncodeToString(body)
	var out bytes.Buffer
	for len(encoded) > base64Width {
		out.WriteString(encoded[:base64Width])
		out.WriteByte('\n')
		encoded = encoded[base64Width:]
	}
	out.WriteString(encoded)
	out.WriteByte('\n')
	return out.Bytes()
}
