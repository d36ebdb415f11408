package dlq

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// cookie is the environment entry that tells a plugin that mqhk started it. It must match
// plugins/sdk/wire/message.go.
const cookie = "MQHK_PLUGIN=b1e6d1a0-mqhk-housekeeping-plugin"

func TestRefusesToRunDirectly(t *testing.T) {
	needPython(t)
	out, err := exec.CommandContext(t.Context(), "./mqhk-plugin-dlq").CombinedOutput()
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(string(out), "cannot be run directly") {
		t.Errorf("got %v with output %s; want exit status 1 and \"cannot be run directly\"", err, out)
	}
}

// The plugin prints one handshake line, "1|1|unix|ADDRESS|grpc|CERTIFICATE", and exits
// at the end of standard input.
func TestHandshakeAndExit(t *testing.T) {
	needPython(t)
	stdin, hostEnd, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	command := exec.CommandContext(t.Context(), "./mqhk-plugin-dlq")
	command.Stdin = stdin
	command.Env = []string{cookie, "PLUGIN_UNIX_SOCKET_DIR=" + t.TempDir(), "PLUGIN_CLIENT_CERT=" + certificate(t)}
	command.Stderr = os.Stderr
	stdout, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	// The timeout is generous for busy machines.
	timer := time.AfterFunc(2*time.Minute, func() { _ = command.Process.Kill() })
	defer timer.Stop()
	handshake, err := bufio.NewReader(stdout).ReadString('\n')
	fields := strings.Split(strings.TrimSpace(handshake), "|")
	if err != nil || len(fields) != 6 || strings.Join(fields[:3], "|") != "1|1|unix" || fields[4] != "grpc" {
		t.Errorf("handshake %q, %v", handshake, err)
	} else if raw, err := base64.RawStdEncoding.DecodeString(fields[5]); err != nil {
		t.Error(err)
	} else if cert, err := x509.ParseCertificate(raw); err != nil || cert.VerifyHostname("localhost") != nil {
		t.Errorf("invalid certificate %v, %v", cert, err)
	}

	_ = hostEnd.Close()
	rest, _ := io.ReadAll(stdout)
	if err := command.Wait(); err == nil || err.Error() != "exit status 1" || len(rest) > 0 {
		t.Errorf("after standard input closed: exit %v, output %q", err, rest)
	}
}

// certificate returns a self-signed PEM certificate like the one that mqhk passes to a
// plugin.
func certificate(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}
