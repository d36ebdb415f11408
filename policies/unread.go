package policies

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	configurationName = lazyregexp.New(`(?i)\.(?:hcl|hlc)(?:$|[^a-z])`)
	// backupName matches what editors, package managers and Ansible leave beside a file.
	backupName = lazyregexp.New(`(?i)(?:~|#|[._-](?:bak|backup|old|orig|rej|save|sw[a-p]|tmp)(?:[._-]?[\d._-]+)?|\.rpm(?:new|save|orig)|\.(?:dpkg|ucf)-\w+|\.pac(?:new|save))$`)
)

// maxUnreadDepth is how many levels of subdirectories are searched. It also ends a loop of links.
const maxUnreadDepth = 3

// UnreadFiles returns a warning for each file in and below dir that looks like a configuration, but is
// not part of c. It opens none of them. named are the policies that a command has read in addition.
func (c *Configuration) UnreadFiles(dir string, named []Policy) Diagnostics {
	skipped := map[string]bool{}
	skip := func(path string) {
		absolute, _ := filepath.Abs(path) // fails only without a working directory
		skipped[absolute] = true
	}
	for _, path := range slices.Concat(c.Files, c.SecretFiles, []string{filepath.Join(dir, LockName), c.Plugins.Directory}) {
		skip(path)
	}
	for _, s := range c.Stores {
		skip(s.Path)
	}
	for _, p := range named {
		skip(p.At.File)
	}
	return unreadFiles(dir, 0, skipped)
}

func unreadFiles(dir string, depth int, skipped map[string]bool) (diags Diagnostics) {
	entries, _ := os.ReadDir(dir) // Load has reported an error of the directory that it reads
	for _, entry := range entries {
		name := entry.Name()
		path := filepath.Join(dir, name)
		absolute, _ := filepath.Abs(path)
		// The hidden names include the "..data" of a Kubernetes volume.
		if skipped[absolute] || strings.HasPrefix(name, ".") || backupName.MatchString(name) {
			continue
		}
		info, err := os.Stat(path)
		switch {
		case err == nil && info.IsDir():
			if depth < maxUnreadDepth {
				diags = append(diags, unreadFiles(path, depth+1, skipped)...)
			}
		case !configurationName.MatchString(name):
		case depth > 0:
			diags.warn(Position{File: path}, "file is not read", "mqhk reads no subdirectory; to use the file, move it up into the configuration directory")
		default:
			diags.warn(Position{File: path}, "file is not read", "its name does not end in .hcl; to use the file, rename it")
		}
	}
	return diags
}
