package ssh

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/mqhk/mqhk/agent/connect"
)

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
	case h.invalidLine != nil:
		return fmt.Errorf("is not in %s, but %w; correct that line, or verify the fingerprint and add the key with ssh-keyscan", h.file, h.invalidLine)
	}
	return fmt.Errorf("is not in %s; verify the fingerprint, then add the key with ssh-keyscan", h.file)
}

func (h *knownHost) isRevoked(key ssh.PublicKey) bool {
	return slices.ContainsFunc(h.revoked, func(k ssh.PublicKey) bool { return isSameKey(k, plainKey(key)) })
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
