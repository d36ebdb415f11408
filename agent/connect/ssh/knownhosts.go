package ssh

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the format of hashed host names
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"path"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/textfile"
)

// knownHost is what a known_hosts file says about one server.
type knownHost struct {
	file, address string
	name          string // without the port
	keys          []knownhosts.KnownKey
	authorities   []ssh.PublicKey
	revoked       []ssh.PublicKey // for all servers
	invalidLine   error           // about the first line that was skipped
}

// readKnownHost skips invalid lines, as OpenSSH does. It cannot use [knownhosts.New], which opens
// the file itself and does not decode it.
func readKnownHost(file, address string) (*knownHost, error) {
	content, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	name, _, _ := net.SplitHostPort(address) // route has joined them
	h := &knownHost{file: file, address: address, name: name}
	hasValidLine := false
	for i, line := range strings.Split(string(content), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		err := h.addLine(i+1, fields)
		switch {
		case err == nil:
			hasValidLine = true
		case strings.Contains(fields[0], "@"): // it may be meant to revoke a key
			return nil, fmt.Errorf("%s:%d %w", file, i+1, err)
		case h.invalidLine == nil:
			h.invalidLine = fmt.Errorf("%s:%d %w", file, i+1, err)
		}
	}
	if !hasValidLine && h.invalidLine != nil {
		return nil, h.invalidLine
	}
	return h, nil
}

// addLine takes the fields "[MARKER] HOSTS TYPE KEY [COMMENT]". The text of its error follows the
// position of the line.
func (h *knownHost) addLine(number int, fields []string) error {
	if strings.Contains(fields[0], "\x00") {
		return errors.New("is not UTF-8; save the file as UTF-8")
	}
	if escaped := plaintext.EscapeUTF8(fields[0]); escaped != fields[0] {
		return fmt.Errorf("has an invisible or invalid character in %s", plaintext.Truncate(escaped, 60))
	}
	marker := ""
	if fields[0] == "@cert-authority" || fields[0] == "@revoked" {
		marker = fields[0]
		fields = fields[1:]
	}
	if strings.HasPrefix(fields[0], "@") {
		return errors.New("has a marker other than @cert-authority and @revoked")
	}
	if len(fields) < 3 {
		return errors.New(`is not of the form "HOST TYPE KEY"`)
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(fields[1] + " " + fields[2]))
	if err != nil {
		return errors.New("has no complete public key after the host and the type")
	}
	withPort := knownhosts.Normalize(h.address)
	switch {
	case marker == "@revoked":
		h.revoked = append(h.revoked, plainKey(key))
	case marker == "" && matchHosts(fields[0], withPort):
		h.keys = append(h.keys, knownhosts.KnownKey{Key: key, Filename: h.file, Line: number})
	case marker == "@cert-authority" && matchHosts(fields[0], withPort, h.name): // OpenSSH accepts it for any port
		h.authorities = append(h.authorities, key)
	}
	return nil
}

// matchHosts reports whether the hosts of a line include a server. They are one hashed name, or a
// list of patterns. The server's names are in lower case, and the first is the one that is hashed.
func matchHosts(hosts string, names ...string) bool {
	if hashed, ok := strings.CutPrefix(hosts, "|1|"); ok {
		return matchHash(hashed, names[0])
	}
	found := false
	for pattern := range strings.SplitSeq(hosts, ",") {
		pattern, isNegated := strings.CutPrefix(pattern, "!")
		for _, name := range names {
			if matchName(pattern, name) || matchName(knownhosts.Normalize(pattern), name) { // [host]:22 is host
				if isNegated {
					return false
				}
				found = true
			}
		}
	}
	return found
}

// matchHash matches a name against "SALT|HASH".
func matchHash(hashed, name string) bool {
	encodedSalt, hash, _ := strings.Cut(hashed, "|")
	salt, err := base64.StdEncoding.DecodeString(encodedSalt)
	if err != nil {
		return false
	}
	mac := hmac.New(sha1.New, salt)
	mac.Write([]byte(name))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil)) == hash
}

var patternEscapes = strings.NewReplacer(`[`, `\[`, `\`, `\\`)

// matchName matches a name in lower case against a pattern with * and ?.
func matchName(pattern, name string) bool {
	isMatch, _ := path.Match(patternEscapes.Replace(strings.ToLower(pattern)), name) // every pattern is valid
	return isMatch
}
