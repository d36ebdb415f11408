package policies

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/textfile"
)

// redacted is printed in place of any secret.
const redacted = "(secret)"

// Secret is a value from env("NAME") or file("path"). It prints as "(secret)" with every
// fmt verb and in JSON, text and slog output.
type Secret struct {
	// reveal returns the value. It is a function, so that printers that use reflection
	// see only an address.
	reveal func() string
	from   string // the env or file call, which is not secret
	file   string // see File
}

// Reveal returns the value. The zero Secret is empty.
func (s Secret) Reveal() string {
	if s.reveal == nil {
		return ""
	}
	return s.reveal()
}

// From returns the call that supplied the secret, such as env("MQ_PASSWORD").
func (s Secret) From() string { return s.from }

// File returns the path of the file that supplied the secret, or "".
func (s Secret) File() string { return s.file }

// String returns "(secret)".
func (s Secret) String() string { return redacted }

// Format writes "(secret)" for every verb, %#v and %x included.
func (s Secret) Format(state fmt.State, _ rune) { io.WriteString(state, redacted) }

// MarshalText returns "(secret)". It is also used by encoding/json.
func (s Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// LogValue returns "(secret)".
func (s Secret) LogValue() slog.Value { return slog.StringValue(redacted) }

func newSecret(function, argument, value string) Secret {
	return Secret{reveal: func() string { return value }, from: fmt.Sprintf("%s(%q)", function, argument)}
}

// secretFunctions are the only functions of the policy language.
var secretFunctions = []string{"env", "file"}

// maxSecretSize is the size limit of a secret file in bytes. It is large enough for a
// private key.
const maxSecretSize = 64 << 10

// An argument of env or file that cannot be read is quoted only if it has the usual form,
// because it may be the secret itself.
var (
	usualVariableName = lazyregexp.New(`^[A-Z][A-Z0-9]{0,14}(_[A-Z0-9]{1,15})*$`)
	usualFileName     = lazyregexp.New(`^([A-Za-z]:)?[\w./\\ -]*\.[a-z]{1,8}$`)
)

// readEnv reads a secret from an environment variable. An empty value is an error, since
// it usually means a forgotten export.
func readEnv(name string) (Secret, error) {
	value := os.Getenv(name)
	if value == "" && !usualVariableName.MatchString(name) {
		return Secret{}, errors.New("the environment variable is not set or empty; env takes the name of a variable, not the secret")
	}
	if value == "" {
		return Secret{}, fmt.Errorf("environment variable %q is not set or empty", name)
	}
	return newSecret("env", name, value), nil
}

// readSecretFile reads a secret from path, relative to dir, and strips one trailing
// newline. It also reports whether the file is world-readable; on Windows that is an error.
func readSecretFile(dir, path string) (secret Secret, worldReadable bool, err error) {
	full := path
	if !filepath.IsAbs(full) {
		full = filepath.Join(dir, full)
	}
	info, err := os.Stat(full)
	switch {
	case err != nil && !usualFileName.MatchString(path):
		return Secret{}, false, fmt.Errorf("secret file: %w; file takes the path of a file, not the secret", errors.Unwrap(err))
	case err != nil:
		return Secret{}, false, fmt.Errorf("secret file: %w", err)
	case !info.Mode().IsRegular():
		return Secret{}, false, fmt.Errorf("secret file %s is not a regular file", full)
	case info.Size() > maxSecretSize:
		return Secret{}, false, fmt.Errorf("secret file %s has more than %d bytes", full, maxSecretSize)
	}
	if err := acl.CheckWriters(full); err != nil {
		return Secret{}, false, fmt.Errorf("secret file: %w", err)
	}
	text, err := textfile.Read(full)
	if err != nil {
		return Secret{}, false, fmt.Errorf("secret file: %w", err)
	}
	if err := acl.CheckPrivate(full); err != nil {
		return Secret{}, false, fmt.Errorf("secret file: %w", err)
	}
	value := strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r")
	if value == "" {
		return Secret{}, false, fmt.Errorf("secret file %s is empty", full)
	}
	// Windows has no permission bits; Go reports them as set.
	worldReadable = runtime.GOOS != "windows" && info.Mode().Perm()&0o004 != 0
	secret = newSecret("file", path, value)
	secret.file = full
	return secret, worldReadable, nil
}

// checkSecret rejects a value that cannot work as the given argument of a block, such as a key
// with a blank line after it. The server's answer would not show that cause. A plugin's secret may
// have any form, and a list of encryption keys has several lines.
func checkSecret(s Secret, block, argument string) error {
	if block == "config" || argument == "encryption_identity" {
		return nil
	}
	value := s.Reveal()
	lines := strings.Split(value, "\n")
	isBlank := func(line string) bool { return strings.TrimSpace(line) == "" }
	isS3Key := argument == "access_key" || argument == "secret_key"
	switch {
	case strings.Contains(value, "\x00"):
		return fmt.Errorf("%s is not UTF-8; save it as UTF-8", s.from)
	case len(lines) == 2 && lines[1] == "" && strings.HasPrefix(s.from, "env"):
		return fmt.Errorf("%s ends with a line break; remove it", s.from)
	case len(lines) > 1 && slices.ContainsFunc(lines, isBlank):
		return fmt.Errorf("%s has a blank line; remove it, because %s must be one line", s.from, argument)
	case len(lines) > 1:
		return fmt.Errorf("%s has %d lines; keep only the value of %s", s.from, len(lines), argument)
	case strings.ContainsFunc(value, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }):
		return fmt.Errorf("%s has a control character; type the value of %s again", s.from, argument)
	case isS3Key && strings.ContainsFunc(value, func(r rune) bool { return !plaintext.IsVisible(r) }),
		isS3Key && value != strings.TrimSpace(value):
		return fmt.Errorf("%s has a space or an invisible character; keep only the value of %s", s.from, argument)
	}
	return nil
}
