package ssh

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/mqhk/mqhk/internal/textfile"
)

// certificateFile returns the path at which OpenSSH looks for the certificate of the key.
func (e Endpoint) certificateFile() string {
	if e.KeyFile == "" {
		return ""
	}
	return e.KeyFile + "-cert.pub"
}

// withCertificates adds the certificate of "key_file" to the keys, and orders them. advice says
// what to do if the server rejects them all. An unusable certificate is not an error, because
// the server may accept the key alone.
func (e Endpoint) withCertificates(keys []ssh.Signer) (signers []ssh.Signer, advice string) {
	signers = keys
	source := "in ssh-agent"
	if e.KeyFile != "" {
		source = e.certificateFile()
		certified, err := readCertificate(source, keys[0])
		if err == nil {
			signers = append(signers, certified)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return signers, fmt.Sprintf("the certificate %s cannot be used: %v; replace it; see docs/platforms/ssh.md", source, err)
		}
	}
	// sshd allows only a few attempts, and ssh-agent may have many expired certificates.
	rank := func(signer ssh.Signer) int {
		cert := certificateOf(signer)
		switch {
		case cert == nil:
			return 1
		case checkValidity(cert) != nil: // still offered, because the server's clock decides
			return 2
		}
		return 0
	}
	slices.SortStableFunc(signers, func(a, b ssh.Signer) int { return rank(a) - rank(b) })
	for _, signer := range signers {
		cert := certificateOf(signer)
		if cert == nil {
			continue
		}
		if err := checkValidity(cert); err != nil {
			return signers, fmt.Sprintf("the certificate %s %v; see docs/platforms/ssh.md", source, err)
		}
		return signers, fmt.Sprintf(`the certificate %s has the principals %q; check "user", and TrustedUserCAKeys and RevokedKeys in sshd_config; see docs/platforms/ssh.md`, source, cert.ValidPrincipals)
	}
	return signers, `check "user" and "key_file", and add the public key to the user's authorized_keys`
}

func readCertificate(file string, key ssh.Signer) (ssh.Signer, error) {
	content, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	public, _, _, _, err := ssh.ParseAuthorizedKey(content)
	if err != nil {
		return nil, err
	}
	cert, ok := public.(*ssh.Certificate)
	if !ok || cert.CertType != ssh.UserCert {
		return nil, errors.New("it is not a user certificate")
	}
	return ssh.NewCertSigner(cert, key)
}

// certificateOf returns nil for a plain key.
func certificateOf(signer ssh.Signer) *ssh.Certificate {
	public, _ := ssh.ParsePublicKey(signer.PublicKey().Marshal()) // ssh-agent's keys have a type of their own
	cert, _ := public.(*ssh.Certificate)
	return cert
}

// checkValidity returns an error whose text follows the words "the certificate".
func checkValidity(cert *ssh.Certificate) error {
	format := func(seconds uint64) string { return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339) }
	now := uint64(time.Now().Unix())
	switch {
	case now < cert.ValidAfter:
		return fmt.Errorf("is not valid before %s; check the clocks", format(cert.ValidAfter))
	case now >= cert.ValidBefore:
		return fmt.Errorf("expired at %s; renew it", format(cert.ValidBefore))
	}
	return nil
}
