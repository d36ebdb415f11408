package plaintext

import (
	"fmt"
	"strings"
)

// Truncate returns the first limit characters of text, followed by "..." if there are more. It
// leaves out a command between backquotes that does not fit, because a part of a command could do
// something else.
func Truncate(text string, limit int) string {
	head := fmt.Sprintf("%.*s", limit, text)
	if len(head) == len(text) {
		return text
	}
	isInCommand := strings.Count(head, "`")%2 == 1 && strings.Contains(text[len(head):], "`")
	if isInCommand {
		head, _, _ = strings.CutLast(head, "`")
	}
	return head + "..."
}
