package report

import "github.com/mqhk/mqhk/internal/plaintext"

// Printable is [plaintext.Escape], which new code calls directly.
func Printable(text string) string { return plaintext.Escape(text) }
