package plaintext

import (
	"cmp"
	"os"
	"runtime"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	utf8Locale    = lazyregexp.New(`(?i)(^|\.)utf-?8(@|$)`) // de_DE.UTF-8, C.utf8, and UTF-8 on macOS
	aixUTF8Locale = lazyregexp.New(`^[A-Z]{2}_[A-Z]{2}$`)   // DE_DE is UTF-8, and de_DE is not
)

// isUTF8Locale reports whether the terminal can show any letter. That of Windows always can.
func isUTF8Locale() bool {
	locale := cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG"))
	return runtime.GOOS == "windows" || utf8Locale.MatchString(locale) ||
		runtime.GOOS == "aix" && aixUTF8Locale.MatchString(locale)
}
