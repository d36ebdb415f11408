package ssh

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/mqhk/mqhk/agent/connect"
)

// knownHost is what a known_hosts file says about one server.
type knownHost struct {
	file, address string
	name          string // without the port
	check         ssh.HostKeyCallback
	keys          []knownhosts.KnownKey
	authorities   []ssh.PublicKey
}

// verifyHostKey makes config accept only the keys and certificate authorities that a
// known_hosts file has for address.
func verifyHostKey(config *ssh.ClientConfig, file, address string) error {
	h, err := readKnownHost(file, address)
	if err != nil {
		return err
	}
	config.HostKeyAlgorithms = h.algorithms()
	config.HostKeyCallback = func(_ string, _ net.Addr, key ssh.PublicKey) error {
		if err := h.verify(key); err != nil {
			plain := plainKey(key)
			return fmt.Errorf("%w: the host key of %s (%s %s) %w",
				connect.ErrAuthentication, knownhosts.Normalize(address), plain.Type(), ssh.FingerprintSHA256(plain), err)
		}
		return nil
	}
	return nil
}

func readKnownHost(file, address string) (*knownHost, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	check, err := knownhosts.New(file)
	if err != nil {
		return nil, err
	}
	// Checking a key that no host has returns the lines that match.
	invalid, err := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	if err != nil {
		return nil, err
	}
	matching := new(knownhosts.KeyError)
	errors.As(check(address, &net.TCPAddr{}, invalid), &matching)

	name, _, _ := net.SplitHostPort(address) // route has joined them
	h := &knownHost{file: file, address: address, name: name, check: check, keys: matching.Want}
	for i, line := range bytes.Split(content, []byte("\n")) {
		fields := strings.Fields(string(line))
		if len(fields) < 4 || fields[0] != "@cert-authority" {
			continue
		}
		isThisLine := func(k knownhosts.KnownKey) bool { return k.Line == i+1 }
		matchesHash := strings.HasPrefix(fields[1], "|") && slices.ContainsFunc(h.keys, isThisLine)
		h.keys = slices.DeleteFunc(h.keys, isThisLine)
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(fields[2] + " " + fields[3]))
		if err == nil && (matchesHash || h.matches(fields[1])) {
			h.authorities = append(h.authorities, key)
		}
	}
	return h, nil
}

// matches applies the patterns of an authority as OpenSSH does, to the name with and without
// its port. For package knownhosts, even * means only port 22.
func (h *knownHost) matches(patterns string) bool {
	found := false
	for pattern := range strings.SplitSeq(patterns, ",") {
		pattern, isNegated := strings.CutPrefix(pattern, "!")
		if matchName(pattern, h.name) || matchName(pattern, knownhosts.Normalize(h.address)) {
			if isNegated {
				return false
			}
			found = true
		}
	}
	return found
}

var patternEscapes = strings.NewReplacer(`[`, `\[`, `\`, `\\`)

// matchName matches a name in lower case against a pattern with * and ?.
func matchName(pattern, name string) bool {
	isMatch, _ := path.Match(patternEscapes.Replace(strings.ToLower(pattern)), name) // every pattern is valid
	return isMatch
}

// algorithms returns those that can be verified first, because a server with several keys
// presents the first type that the client offers.
func (h *knownHost) algorithms() []string {
	rank := func(algorithm string) int {
		keyType, isCertificate := strings.CutSuffix(algorithm, "-cert-v01@openssh.com")
		if strings.HasPrefix(keyType, "rsa-") {
			keyType = ssh.KeyAlgoRSA
		}
		isKnown := slices.ContainsFunc(h.keys, func(k knownhosts.KnownKey) bool { return k.Key.Type() == keyType })
		isCertified := isCertificate && len(h.authorities) > 0
		return slices.Index([]bool{isCertified && isKnown, isCertified, isKnown, true}, true)
	}
	algorithms := ssh.SupportedAlgorithms().HostKeys
	slices.Reverse(algorithms) // keys before certificates, and Ed25519 first
	slices.SortStableFunc(algorithms, func(a, b string) int { return rank(a) - rank(b) })
	return algorithms
}

// verify returns an error whose text follows the words "the host key". Like OpenSSH, it accepts
// a known key whatever its certificate, unless that is revoked.
func (h *knownHost) verify(key ssh.PublicKey) error {
	plain := plainKey(key)
	cert, isCertificate := key.(*ssh.Certificate)
	switch {
	case h.isRevoked(plain), isCertificate && h.isRevoked(cert.SignatureKey):
		return fmt.Errorf("or its certificate authority is revoked in %s; ask the host's administrator to replace it", h.file)
	case slices.ContainsFunc(h.keys, func(k knownhosts.KnownKey) bool { return isSameKey(k.Key, plain) }):
		return nil
	case isCertificate:
		if err := h.verifyCertificate(cert); err != nil {
			return fmt.Errorf("has a certificate that %w; see docs/platforms/ssh.md", err)
		}
		return nil
	case len(h.keys) > 0:
		return fmt.Errorf("has changed and does not match %s:%d; replace that line only if the host's administrator confirms the new key", h.file, h.keys[0].Line)
	case len(h.authorities) > 0:
		return fmt.Errorf("has no certificate and is not in %s; set HostCertificate in the host's sshd_config; see docs/platforms/ssh.md", h.file)
	}
	return fmt.Errorf("is not in %s; verify the fingerprint, then add the key with ssh-keyscan", h.file)
}

func (h *knownHost) isRevoked(key ssh.PublicKey) bool {
	return errors.As(h.check(h.address, &net.TCPAddr{}, key), new(*knownhosts.RevokedError))
}

func (h *knownHost) verifyCertificate(cert *ssh.Certificate) error {
	principal := slices.IndexFunc(cert.ValidPrincipals, func(pattern string) bool { return matchName(pattern, h.name) })
	switch {
	case !slices.ContainsFunc(h.authorities, func(k ssh.PublicKey) bool { return isSameKey(k, cert.SignatureKey) }):
		return fmt.Errorf("is signed by %s, which is no @cert-authority for this host in %s", ssh.FingerprintSHA256(cert.SignatureKey), h.file)
	case cert.CertType != ssh.HostCert:
		return errors.New("is for a user; sign the key with ssh-keygen -h")
	case slices.Contains(ssh.InsecureAlgorithms().HostKeys, cert.Signature.Format):
		return errors.New("is signed with SHA-1; sign the key with ssh-keygen -t rsa-sha2-512")
	case principal < 0:
		return fmt.Errorf(`has the principals %.200q; correct "host", or sign the key with ssh-keygen -n %s`, strings.Join(cert.ValidPrincipals, ","), h.name)
	}
	if err := checkValidity(cert); err != nil {
		return err
	}
	if err := new(ssh.CertChecker).CheckCert(cert.ValidPrincipals[principal], cert); err != nil {
		return fmt.Errorf("is invalid: %w", err)
	}
	return nil
}

func plainKey(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

func isSameKey(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }
