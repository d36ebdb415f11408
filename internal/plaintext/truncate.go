package plaintext

import "fmt"

// Truncate returns the first limit characters of text, followed by "..." if there are more.
func Truncate(text string, limit int) string {
	if head := fmt.Sprintf("%.*s", limit, text); len(head) < len(text) {
		return head + "..."
	}
	return text
}
