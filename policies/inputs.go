package policies

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/acl"
)

// Inputs holds a digest of each file that a configuration names, such as a key, a password or
// a certificate, by path. Each digest was taken before the file was used.
type Inputs map[string]string

// add adds a file that is named in a configuration file in dir.
func (in Inputs) add(dir, name string) {
	path := ResolvePath(dir, name)
	if _, known := in[path]; !known {
		in[path] = digestFile(path)
	}
}

// addInput adds the file that an argument names, and reports it if another user can change it.
// Other errors are left to the code that reads the file, which this command may not need.
func (r *reader) addInput(name value) {
	if name.text == "" {
		return
	}
	r.config.Inputs.add(r.source.dir(), name.text)
	err := acl.CheckWriters(ResolvePath(r.source.dir(), name.text))
	if errors.As(err, new(*acl.AccessError)) {
		r.diags.add(name.at, untrustedFile, "%v", err)
	}
}

// addSecretFile notes the file of a key or password, whether or not this command reads it.
func (r *reader) addSecretFile(name string) {
	if r.config != nil {
		r.config.SecretFiles = append(r.config.SecretFiles, ResolvePath(r.source.dir(), name))
	}
}

// Current returns the digests that the files have now.
func (in Inputs) Current() Inputs {
	current := make(Inputs, len(in))
	for path := range in {
		current[path] = digestFile(path)
	}
	return current
}

// Changed reports whether a file was edited, replaced, created or removed.
func (in Inputs) Changed() bool { return !maps.Equal(in, in.Current()) }

// Fingerprint returns a hash of all digests.
func (in Inputs) Fingerprint() string {
	hash := sha256.New()
	for _, path := range slices.Sorted(maps.Keys(in)) {
		fmt.Fprintf(hash, "%q %q\n", path, in[path])
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// digestFile returns "" for a file that cannot be read or trusted. It opens no pipe or device.
func digestFile(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || acl.CheckWriters(path) != nil {
		return ""
	}
	if info.Size() > maxFileSize {
		return fmt.Sprint(info.Size(), info.ModTime().UnixNano())
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(content))
}

// namesFile reports whether the value of an argument is the path of a file that is read.
func namesFile(argument string) bool {
	return strings.HasSuffix(argument, "_file") || argument == "known_hosts"
}

// ResolvePath resolves the value of a setting in a configuration file in dir.
func ResolvePath(dir, path string) string {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		return filepath.Join(home, path[1:])
	}
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}
