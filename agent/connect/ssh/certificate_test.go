package ssh_test

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// openssh runs a program of OpenSSH in dir.
func openssh(t *testing.T, dir, line string, more ...string) {
	t.Helper()
	words := strings.Fields(line)
	cmd := exec.Command(program.Require(t, words[0]), append(words[1:], more...)...)
	cmd.Dir = dir
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", line, err, output)
	}
}

// newKeys returns a directory with the keys ca, other, ed25519, ecdsa and rsa.
func newKeys(t *testing.T) string {
	dir := t.TempDir()
	for _, key := range []string{"ca -t ed25519", "other -t ed25519", "ed25519 -t ed25519", "ecdsa -t ecdsa", "rsa -t rsa -b 2048"} {
		openssh(t, dir, "ssh-keygen -f "+key, "-N", "")
	}
	return dir
}

// Each verdict is also compared with that of OpenSSH's client.
func TestHostCertificates(t *testing.T) {
	dir := newKeys(t)
	server := sshtest.Start(t, sshtest.Options{})
	configFile := filepath.Join(server.Dir, "sshd_config")
	config := readFile(t, configFile)
	const (
		valid   = "-s ca -n 127.0.0.1"
		trusted = "@cert-authority * <ca>"
	)
	for _, test := range []struct{ name, key, signing, known, wantError string }{
		{"any host", "ed25519", valid, trusted, ""},
		{"exact port", "ecdsa", valid, "@cert-authority <address> <ca>", ""},
		{"any port", "rsa", valid, "@cert-authority [127.0.*]:* <ca>", ""},
		{"no port", "ed25519", valid, "@cert-authority mq1,127.0.0.? <ca>", ""},
		{"hashed", "ed25519", valid, "@cert-authority <hash> <ca>", ""},
		{"RSA authority", "ed25519", "-s rsa -n 127.0.0.1", "@cert-authority * <rsa>", ""},
		{"old key is listed", "ecdsa", valid, "<address> <other>" + trusted, ""},
		{"expired but listed", "ed25519", valid + " -V -2d:-1d", trusted + "<address> <ed25519>", ""},
		{"wildcard principal", "ed25519", "-s ca -n 127.0.*", trusted, ""},
		{"other port", "ed25519", valid, "@cert-authority [127.0.0.1]:1 <ca>", "is not in"},
		{"negated", "ed25519", valid, "@cert-authority *,!*127.0.0.1* <ca>", "is not in"},
		{"other authority", "ed25519", "-s other -n 127.0.0.1", trusted, "no @cert-authority"},
		{"authority without marker", "ed25519", valid, "<address> <ca>", "has changed"},
		{"host key as authority", "ed25519", "", "@cert-authority <address> <ed25519>", "has no certificate"},
		{"other principal", "ed25519", "-s ca -n mq1", trusted, `principals "mq1"`},
		{"no principal", "ed25519", "-s ca", trusted, `principals ""`},
		{"expired", "ed25519", valid + " -V -2d:-1d", trusted, "expired at"},
		{"not yet valid", "ed25519", valid + " -V +1d:+2d", trusted, "not valid before"},
		{"critical option", "ed25519", valid + " -O critical:x@example.com", trusted, "critical option"},
		{"SHA-1", "ed25519", "-s rsa -t ssh-rsa -n 127.0.0.1", "@cert-authority * <rsa>", "SHA-1"},
		{"revoked key", "ed25519", valid, trusted + "@revoked * <ed25519>", "is revoked"},
		{"revoked authority", "ed25519", valid, trusted + "@revoked * <ca>", "is revoked"},
	} {
		t.Run(test.name, func(t *testing.T) {
			key := filepath.Join(dir, test.key)
			settings := "HostKey " + key + "\n"
			if test.signing != "" {
				openssh(t, dir, "ssh-keygen -h -I host "+test.signing, key)
				settings += "HostCertificate " + key + "-cert.pub\n"
			}
			writeFile(t, configFile, settings+config)
			address := knownhosts.Normalize(server.Addr())
			values := []string{"<address>", address, "<hash>", knownhosts.HashHostname(address)}
			for _, name := range []string{"ca", "other", "ed25519", "rsa"} {
				values = append(values, "<"+name+">", readFile(t, filepath.Join(dir, name+".pub")))
			}
			writeFile(t, server.KnownHosts, strings.NewReplacer(values...).Replace(test.known))

			err := connectError(t, newClient(server.Endpoint))
			if test.wantError == "" {
				must(t, err)
			} else {
				wantError(t, err, connect.ErrAuthentication, test.wantError)
			}
			if test.name == "no principal" || test.name == "wildcard principal" {
				return // the versions of OpenSSH differ
			}
			// With no means to log in, the client stops after it has verified the host.
			output, _ := exec.Command(program.Require(t, "ssh"), "-F", "/dev/null", "-oStrictHostKeyChecking=yes", "-oPreferredAuthentications=none",
				"-oKexAlgorithms=curve25519-sha256", "-oUserKnownHostsFile="+server.KnownHosts, "-p", strconv.Itoa(server.Port), server.Host).CombinedOutput()
			if strings.Contains(string(output), "Permission denied") != (err == nil) {
				t.Errorf("mqhk: %v; OpenSSH: %s", err, output)
			}
		})
	}
}

// startWithAuthority starts a server that trusts the key ca in dir.
func startWithAuthority(t *testing.T, dir string) *sshtest.Server {
	return sshtest.Start(t, sshtest.Options{Config: "MaxAuthTries 3\nTrustedUserCAKeys " + dir + "/ca.pub"})
}

func TestUserCertificates(t *testing.T) {
	dir := newKeys(t)
	server := startWithAuthority(t, dir)
	e := server.Endpoint
	valid := "-s ca -n " + e.User
	for _, key := range []string{"rsa", "ecdsa", "ed25519"} {
		e.KeyFile = filepath.Join(dir, key)
		openssh(t, dir, "ssh-keygen -I user "+valid, key)
		must(t, connectError(t, newClient(e)))
	}

	// One client sees each renewal, as in a running agent.
	client := new(ssh.Pool).Client(ssh.Settings{Endpoint: e})
	for signing, want := range map[string]string{
		valid + " -V -2d:-1d":   "expired at",
		valid + " -V +1d:+2d":   "not valid before",
		valid + " -h":           "not a user certificate",
		"-s ca -n someone":      `principals ["someone"]`,
		"-s other -n " + e.User: "TrustedUserCAKeys",
	} {
		openssh(t, dir, "ssh-keygen -I user "+signing, "ed25519")
		wantError(t, connectError(t, client), connect.ErrAuthentication, want, e.KeyFile+"-cert.pub")
	}
	openssh(t, dir, "ssh-keygen -I user "+valid, "ed25519")
	run(t, client, "true")

	// A key in authorized_keys works whatever its certificate.
	writeFile(t, filepath.Join(server.Dir, "authorized_keys"), readFile(t, e.KeyFile+".pub"))
	openssh(t, dir, "ssh-keygen -I user -s other -n "+e.User, "ed25519")
	must(t, connectError(t, newClient(e)))
	writeFile(t, e.KeyFile+"-cert.pub", readFile(t, filepath.Join(dir, "rsa-cert.pub")))
	must(t, connectError(t, newClient(e)))
}

func TestCertificateInAgent(t *testing.T) {
	dir := newKeys(t)
	jump := startWithAuthority(t, dir)
	e := startWithAuthority(t, dir).Endpoint
	e.KeyFile = ""
	e.JumpHost = jump.Addr()
	writeFile(t, e.KnownHosts, readFile(t, e.KnownHosts)+readFile(t, jump.KnownHosts))
	socket := filepath.Join(dir, "s")
	t.Setenv("SSH_AUTH_SOCK", socket)
	agent := exec.CommandContext(t.Context(), program.Require(t, "ssh-agent"), "-D", "-a", socket)
	testrun.Start(t, agent)
	t.Cleanup(func() { _ = agent.Wait() })
	testrun.Until(t, "ssh-agent listens", func() bool { return strings.Contains(connectError(t, newClient(e)).Error(), "ssh-agent has no keys") })

	for range 4 { // more than MaxAuthTries
		openssh(t, dir, "ssh-keygen -I user -s ca -V -2d:-1d -n "+e.User, "rsa")
		openssh(t, dir, "ssh-add rsa")
	}
	wantError(t, connectError(t, newClient(e)), connect.ErrAuthentication, "in ssh-agent expired at")
	openssh(t, dir, "ssh-keygen -I user -s ca -n "+e.User, "rsa")
	openssh(t, dir, "ssh-add rsa")
	run(t, newClient(e), "true")
}
