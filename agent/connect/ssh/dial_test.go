package ssh_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
	"golang.org/x/text/encoding/unicode"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func connectError(t *testing.T, client *ssh.Client) error {
	release, err := client.Connect(t.Context())
	if err == nil {
		release()
	}
	return err
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

// toUTF16 returns text as Windows PowerShell writes it.
func toUTF16(t *testing.T, text string) string {
	t.Helper()
	encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	must(t, err)
	return encoded
}

// A host with several keys is accepted whichever of them is known.
func TestKnownHosts(t *testing.T) {
	dir := t.TempDir()
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	block, err := gossh.MarshalPrivateKey(rsaKey, "")
	must(t, err)
	writeFile(t, filepath.Join(dir, "rsa"), string(pem.EncodeToMemory(block)))
	signer, err := gossh.NewSignerFromKey(rsaKey)
	must(t, err)
	_, caKey, _ := ed25519.GenerateKey(nil)
	ca, err := gossh.NewSignerFromKey(caKey)
	must(t, err)
	cert := &gossh.Certificate{Key: signer.PublicKey(), CertType: gossh.HostCert, ValidPrincipals: []string{"127.0.0.1"}, ValidBefore: gossh.CertTimeInfinity}
	must(t, cert.SignCert(rand.Reader, ca))
	writeFile(t, filepath.Join(dir, "cert"), string(gossh.MarshalAuthorizedKey(cert)))
	server := sshtest.Start(t, sshtest.Options{Config: "HostKey " + dir + "/rsa\nHostCertificate " + dir + "/cert"})

	name := knownhosts.Normalize(server.Addr())
	line := func(host string, key gossh.PublicKey) string {
		return host + " " + string(gossh.MarshalAuthorizedKey(key))
	}
	for _, test := range []struct{ name, content, wantError string }{
		{"ed25519", line(name, server.HostKeys[0]), ""},
		{"hashed ecdsa", line(knownhosts.HashHostname(name), server.HostKeys[1]), ""},
		{"rsa", line(name, signer.PublicKey()), ""},
		{"certificate authority", line("@cert-authority "+name, ca.PublicKey()), ""},
		{"byte order mark", "\ufeff" + line(name, server.HostKeys[0]), ""},
		{"UTF-16", toUTF16(t, strings.ReplaceAll(line(name, server.HostKeys[0]), "\n", "\r\n")), ""},
		{"comment", strings.Replace(line("a,"+name, server.HostKeys[0]), "\n", " added for case 4711 on Friday\n", 1), ""},
		{"revoked after a byte order mark", "\ufeff" + line("@revoked *", server.HostKeys[0]) + line(name, server.HostKeys[0]), "revoked"},
		{"negated", line("*,!"+name, server.HostKeys[0]), "is not in"},
		{"hash of another host", line(knownhosts.HashHostname("a"), server.HostKeys[0]), "is not in"},
		{"joined files", line("a", ca.PublicKey()) + "\ufeff" + line(name, server.HostKeys[0]), server.KnownHosts + `:2 has an invisible or invalid character in \ufeff`},
		{"cut key", line("a", ca.PublicKey()) + line(name, server.HostKeys[0])[:50], server.KnownHosts + ":2 has no complete public key"},
		{"empty", "", "is not in " + server.KnownHosts},
		{"other port", line("127.0.0.1", server.HostKeys[0]), "is not in"},
		{"changed", "# comment\n" + line(name, ca.PublicKey()), "has changed and does not match " + server.KnownHosts + ":2"},
		{"revoked", line(name, server.HostKeys[0]) + line("@revoked *", server.HostKeys[0]), "revoked"},
	} {
		t.Run(test.name, func(t *testing.T) {
			writeFile(t, server.KnownHosts, test.content)
			err := connectError(t, newClient(server.Endpoint))
			if test.wantError == "" {
				must(t, err)
			} else {
				wantError(t, err, connect.ErrAuthentication, test.wantError, name, "SHA256:")
			}
		})
	}
	for _, marker := range []string{"\ufeff@revoked *", "@Revoked *"} {
		writeFile(t, server.KnownHosts, line(name, server.HostKeys[0])+line(marker, server.HostKeys[0]))
		wantError(t, connectError(t, newClient(server.Endpoint)), connect.ErrAuthentication, server.KnownHosts+":2")
	}
	must(t, os.Remove(server.KnownHosts))
	wantError(t, connectError(t, newClient(server.Endpoint)), connect.ErrAuthentication, `"known_hosts"`)
}

// OpenSSH ignores the case of host names, and hashes them in lower case.
func TestKnownHostsIgnoresCase(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	e := server.Endpoint
	name := strings.Replace(knownhosts.Normalize(server.Addr()), e.Host, "localhost", 1)
	key := " " + string(gossh.MarshalAuthorizedKey(server.HostKeys[0]))
	e.Host = "LocalHost"
	for _, hosts := range []string{strings.ToUpper(name), "[LOCAL*]:*", knownhosts.HashHostname(name)} {
		writeFile(t, e.KnownHosts, hosts+key)
		must(t, connectError(t, newClient(e)))
	}
	writeFile(t, e.KnownHosts, "*,!"+strings.ToUpper(name)+key)
	wantError(t, connectError(t, newClient(e)), connect.ErrAuthentication, "is not in")
}

func TestKeyExchanges(t *testing.T) {
	connectWith := func(algorithm string) error {
		return connectError(t, newClient(sshtest.Start(t, sshtest.Options{Config: "KexAlgorithms " + algorithm}).Endpoint))
	}
	for _, algorithm := range []string{gossh.KeyExchangeDH16SHA512, gossh.KeyExchangeDHGEXSHA256, gossh.InsecureKeyExchangeDH14SHA1, "curve25519-sha256@libssh.org"} {
		if err := connectWith(algorithm); err != nil {
			t.Errorf("%s: %v", algorithm, err)
		}
	}
	wantError(t, connectWith(gossh.InsecureKeyExchangeDH1SHA1), connect.ErrNotSent, gossh.KeyExchangeDH16SHA512, "sshd_config")
}

func TestRejectionIsNotRepeatedForEachTarget(t *testing.T) {
	for text, breakLogin := range map[string]func(*sshtest.Server){
		"has changed":   (*sshtest.Server).ChangeHostKeys,
		"rejected user": func(s *sshtest.Server) { writeFile(t, filepath.Join(s.Dir, "authorized_keys"), "") },
	} {
		server := sshtest.Start(t, sshtest.Options{})
		breakLogin(server)
		var pool ssh.Pool
		for range 3 {
			_, err := pool.Client(ssh.Settings{Endpoint: server.Endpoint}).Run(t.Context(), []string{"true"}, nil)
			wantError(t, err, connect.ErrAuthentication, text)
		}
		if total, _ := server.Connections(); total != 1 {
			t.Errorf("%s: %d connections, want 1", text, total)
		}
	}
}

func TestPassphrase(t *testing.T) {
	e := sshtest.Start(t, sshtest.Options{}).Endpoint
	keygen := program.Require(t, "ssh-keygen")
	must(t, exec.Command(keygen, "-p", "-a", "1", "-N", "correct horse", "-f", e.KeyFile).Run())
	for _, e.Passphrase = range []string{"", "wrong horse"} {
		err := connectError(t, newClient(e))
		wantError(t, err, connect.ErrAuthentication, `"passphrase"`)
		if strings.Contains(err.Error(), "horse") {
			t.Error("the error contains the passphrase")
		}
	}
	e.Passphrase = "correct horse"
	must(t, connectError(t, newClient(e)))
	writeFile(t, e.KeyFile, toUTF16(t, readFile(t, e.KeyFile)))
	must(t, connectError(t, newClient(e)))
}

func TestAgent(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	e := server.Endpoint
	e.KeyFile = ""
	socket := filepath.Join(t.TempDir(), "s")
	t.Setenv("SSH_AUTH_SOCK", socket)
	wantError(t, connectError(t, newClient(e)), connect.ErrAuthentication, "SSH_AUTH_SOCK")

	agent := exec.CommandContext(t.Context(), program.Require(t, "ssh-agent"), "-D", "-a", socket)
	testrun.Start(t, agent)
	t.Cleanup(func() { _ = agent.Wait() })
	testrun.Until(t, "ssh-agent listens", func() bool { return strings.Contains(connectError(t, newClient(e)).Error(), "ssh-agent has no keys") })
	must(t, exec.Command(program.Require(t, "ssh-add"), server.KeyFile).Run())
	run(t, newClient(e), "true")
}

func TestJumpHost(t *testing.T) {
	jump, server := sshtest.Start(t, sshtest.Options{}), sshtest.Start(t, sshtest.Options{})
	e := server.Endpoint
	e.JumpHost = e.User + "@" + jump.Addr()
	writeFile(t, filepath.Join(jump.Dir, "authorized_keys"), readFile(t, filepath.Join(server.Dir, "authorized_keys")))
	wantError(t, connectError(t, newClient(e)), connect.ErrAuthentication, knownhosts.Normalize(jump.Addr()), "is not in")

	writeFile(t, e.KnownHosts, readFile(t, e.KnownHosts)+readFile(t, jump.KnownHosts))
	run(t, ssh.NewPool(1).Client(ssh.Settings{Endpoint: e}), "true")
	if total, _ := jump.Connections(); total != 2 || len(jump.Commands()) != 0 || len(server.Commands()) != 1 {
		t.Errorf("the jump host had %d connections and ran %q; the host ran %q", total, jump.Commands(), server.Commands())
	}
	testrun.Until(t, "the jump host is disconnected", func() bool { _, open := jump.Connections(); return open == 0 })

	server.ChangeHostKeys()
	wantError(t, connectError(t, newClient(e)), connect.ErrAuthentication, knownhosts.Normalize(server.Addr()), "has changed")
}

// An unreachable host is not an authentication failure, so the run is retried.
func TestUnreachableHost(t *testing.T) {
	e := sshtest.Start(t, sshtest.Options{}).Endpoint
	e.Port = 0
	err := connectError(t, newClient(e))
	wantError(t, err, connect.ErrNotSent, `check "host" and "port"`)
	if errors.Is(err, connect.ErrAuthentication) {
		t.Error("it is an authentication failure")
	}
}

func TestValidate(t *testing.T) {
	for e, want := range map[ssh.Endpoint]string{
		{Host: "::1", JumpHost: "me@[::1]:2222"}:   "",
		{Host: "mq1", JumpHost: "gateway"}:         "",
		{Host: "mq1:22"}:                           `"host"`,
		{Host: "me@mq1"}:                           `"host"`,
		{Host: "mq1", JumpHost: "a,b"}:             `"jump_host"`,
		{Host: "mq1", JumpHost: "me:pw@gateway"}:   `"jump_host"`,
		{Host: "mq1", JumpHost: "gateway:port"}:    `"jump_host"`,
		{Host: "mq1", Passphrase: "correct horse"}: `"key_file"`,
	} {
		if err := e.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error about %s", e, err, want)
		}
	}
}
