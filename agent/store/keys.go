package store

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
)

// Keys are the age keys of a store. A nil *Keys encrypts nothing and decrypts nothing.
type Keys struct {
	identities     []age.Identity
	identityKeys   []string // the public key of each identity
	macKeys        []macKey // derived from each identity
	recipients     []age.Recipient
	names          []string // the public key of each recipient
	isRecoveryOnly bool
	encryptErr     error // why nothing can be encrypted to the recipients; decrypting does not need them
}

// ParseKeys parses the settings "encryption_identity", which holds one or more secret keys as written
// by age-keygen, and "encryption_recipients", which are public keys. It returns nil if both are
// empty. Errors never contain a key.
//
// Copies are encrypted to the recipients and to the first identity, so that they can
// always be read back. Further identities only decrypt and authenticate older copies.
func ParseKeys(identity string, recipients []string) (*Keys, error) {
	if identity == "" {
		if len(recipients) > 0 {
			return nil, errors.New(`"encryption_recipients" requires "encryption_identity", because each copy is decrypted and verified; create a key with age-keygen`)
		}
		return nil, nil
	}
	var trimmed strings.Builder // package age rejects spaces around a key, and a line of spaces
	for line := range strings.Lines(identity) {
		trimmed.WriteString(strings.TrimSpace(line) + "\n")
	}
	identities, err := age.ParseIdentities(strings.NewReader(trimmed.String()))
	if err != nil { // err may quote a part of the key
		return nil, errors.New(`"encryption_identity" is not an age secret key; use the output of age-keygen, with one AGE-SECRET-KEY-... per line`)
	}
	k := &Keys{identities: identities}
	for _, identity := range identities {
		var secret, public string
		switch identity := identity.(type) {
		case *age.X25519Identity:
			secret = identity.String()
			public = identity.Recipient().String()
		case *age.HybridIdentity:
			secret = identity.String()
			public = identity.Recipient().String()
		default:
			return nil, fmt.Errorf(`"encryption_identity" has a key of the unsupported type %T; create a key with age-keygen`, identity)
		}
		key, err := hkdf.Key(sha256.New, []byte(secret), nil, macInfo, sha256.Size)
		if err != nil {
			return nil, fmt.Errorf(`deriving a key from "encryption_identity": %w`, err)
		}
		k.identityKeys = append(k.identityKeys, public)
		k.macKeys = append(k.macKeys, macKey{id: shortDigest(public), key: key})
	}
	k.isRecoveryOnly = !slices.ContainsFunc(k.identityKeys, func(key string) bool { return !slices.Contains(recipients, key) })
	for i, name := range append([]string{k.identityKeys[0]}, recipients...) {
		parsed, err := age.ParseRecipients(strings.NewReader(name))
		if err != nil || len(parsed) != 1 || strings.ContainsAny(name, "\r\n") {
			return nil, fmt.Errorf(`element %d of "encryption_recipients" is not an age public key (age1...); print one with age-keygen -y`, i)
		}
		if !slices.Contains(k.names, name) {
			k.recipients = append(k.recipients, parsed[0])
			k.names = append(k.names, name)
		}
	}
	if _, err := age.Encrypt(io.Discard, k.recipients...); err != nil {
		_, isPostQuantum := identities[0].(*age.HybridIdentity)
		k.encryptErr = MixedKeysError{isPostQuantum}
	}
	return k, nil
}

// MixedKeysError reports that the keys for new copies are of two kinds, which age refuses. Since
// version 1.4, age-keygen makes post-quantum keys by default, so a rotation can cause this.
type MixedKeysError struct{ isIdentityPostQuantum bool }

// keyKind is a kind of age key, and the command that creates one.
type keyKind struct{ name, keygen string }

func (e MixedKeysError) kinds() (identity, recipient keyKind) {
	classic := keyKind{"classic", "age-keygen -pq=false"}
	postQuantum := keyKind{"post-quantum", "age-keygen -pq"}
	if e.isIdentityPostQuantum {
		return postQuantum, classic
	}
	return classic, postQuantum
}

func (e MixedKeysError) Error() string { return e.Cause() + ". " + e.Remedy() }

// Cause returns a clause that describes the keys.
func (e MixedKeysError) Cause() string {
	identity, recipient := e.kinds()
	return fmt.Sprintf("the first key in encryption_identity is %s, encryption_recipients has a %s key, and age cannot encrypt to both",
		identity.name, recipient.name)
}

// Remedy returns sentences with both ways to make the keys of one kind.
func (e MixedKeysError) Remedy() string {
	identity, recipient := e.kinds()
	return fmt.Sprintf("Either create a key with `%s`, and put it at the top of the file of encryption_identity, above the other keys. "+
		"Or create a new recovery key with `%s`, and list its public key in encryption_recipients instead of the %s one. "+
		"Keep all old keys, because older copies need them. See docs/guides/stores.md#rotate-the-key.", recipient.keygen, identity.keygen, recipient.name)
}

// IsRecoveryOnly reports whether every identity is also in "encryption_recipients", as when a
// recovery key has replaced the lost identity. k may be nil.
func (k *Keys) IsRecoveryOnly() bool { return k != nil && k.isRecoveryOnly }

// PublicKeys returns the public keys of the identities, which can decrypt. k may be nil.
func (k *Keys) PublicKeys() []string {
	if k == nil {
		return nil
	}
	return slices.Clone(k.identityKeys)
}

// recipientNames returns the public keys to which new copies are encrypted.
func (k *Keys) recipientNames() []string {
	if k == nil {
		return nil
	}
	return k.names
}

// check returns ErrNoKey if no identity can decrypt the copy. It uses the recipients in
// the manifest, because age cannot distinguish a wrong key from a damaged header.
func (k *Keys) check(m Manifest) error {
	if !m.encrypted() {
		return nil
	}
	isRecipient := func(key string) bool { return slices.Contains(m.Recipients, key) }
	if k != nil && slices.ContainsFunc(k.identityKeys, isRecipient) {
		return nil
	}
	names := make([]string, len(m.Recipients))
	for i, key := range m.Recipients {
		names[i] = fmt.Sprintf("%.62s", key) // post-quantum keys have about 2,000 characters
	}
	return fmt.Errorf(`%w: add the secret key of %s to "encryption_identity" in the store block`, ErrNoKey, shorten(strings.Join(names, " or ")))
}

// encrypt encrypts the data that write produces to dst.
func (k *Keys) encrypt(dst io.Writer, write func(io.Writer) error) error {
	if k == nil {
		return write(dst)
	}
	w, err := age.Encrypt(dst, k.recipients...)
	if err != nil {
		return err
	}
	if err := write(w); err != nil {
		return err
	}
	return w.Close()
}

// decrypt returns a reader that decrypts the content of m, which must have passed check.
func (k *Keys) decrypt(m Manifest, src io.Reader) (io.Reader, error) {
	if !m.encrypted() {
		return src, nil
	}
	return age.Decrypt(src, k.identities...)
}

// macInfo separates the key for manifests from any other use of an identity. It is part of the format.
const macInfo = "mqhk manifest authentication v1"

// macKey authenticates manifests.
type macKey struct {
	id  string // a digest of the identity's public key
	key []byte
}

func (k macKey) sum(manifest []byte) string {
	mac := hmac.New(sha256.New, k.key)
	mac.Write(manifest)
	return hex.EncodeToString(mac.Sum(nil))
}

// macKeyFor prefers the identity to which m was encrypted, so that a copy never needs two keys.
func (k *Keys) macKeyFor(m Manifest) macKey {
	for _, recipient := range m.Recipients {
		if i := slices.Index(k.identityKeys, recipient); i >= 0 {
			return k.macKeys[i]
		}
	}
	return k.macKeys[0]
}

// checkMAC checks the HMAC of an envelope whose manifest has been compacted.
func (k *Keys) checkMAC(file envelope) macState {
	if k == nil {
		return macAbsent
	}
	i := slices.IndexFunc(k.macKeys, func(key macKey) bool { return key.id == file.HMACKeyID })
	switch {
	case i < 0:
		return macAbsent
	case hmac.Equal([]byte(file.HMAC), []byte(k.macKeys[i].sum(file.Manifest))):
		return macValid
	}
	return macWrong
}
