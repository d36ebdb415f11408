// Package textfile decodes the text files that people give to mqhk. Notepad and Windows PowerShell
// can begin such a file with a byte order mark, and can write it in UTF-16.
package textfile

import (
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode converts content that begins with a byte order mark to UTF-8 without that mark. Other
// content is copied unchanged, even if it is not UTF-8.
func Decode(content []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), content) // invalid UTF-16 becomes U+FFFD
	return text
}

// Read returns the decoded content of a file.
func Read(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(content), nil
}
