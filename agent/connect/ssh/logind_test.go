package ssh_test

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The properties are those of org.freedesktop.login1(5). The rule is that of user_may_gc and
// user_finalize in systemd's src/login/logind-user.c.
func TestLogoutRemovesIPC(t *testing.T) {
	testrun.Linux(t)
	bin := t.TempDir()
	server := sshtest.Start(t, sshtest.Options{Path: bin})
	type programs map[string]string
	harmful := programs{
		"busctl":    `for property; do :; done; exec "$property"`,
		"RemoveIPC": "echo v b true", "Linger": "echo v b false", "UserStopDelayUSec": "echo v t 10000000",
		"id":   "echo 1001",
		"sudo": `shift 4; exec "$@"`,
	}
	const fails = "echo Call failed >&2; exit 1"
	var pool ssh.Pool
	for _, test := range []struct {
		name     string
		changed  programs
		sudoUser string
		want     bool
	}{
		{"the defaults of Debian", nil, "", true},
		{"RemoveIPC is off", programs{"RemoveIPC": "echo v b false"}, "", false},
		{"sudo from mqm to mqm", nil, "mqm", true},
		{"lingering", programs{"Linger": "echo v b true"}, "", false},
		{"no session", programs{"Linger": fails}, "", false},
		{"users are never stopped", programs{"UserStopDelayUSec": "echo v t 18446744073709551615"}, "", false},
		{"systemd without that delay", programs{"UserStopDelayUSec": fails}, "", true},
		{"system user", programs{"id": "echo 499"}, "", false},
		{"another user logs in", programs{"id": `test "$2" = mqm && echo 1001 || echo 1002`}, "mqm", false},
		{"no user mqm", programs{"id": `test "$2" != mqm && echo 1001`}, "", false},
		{"no logind", programs{"busctl": fails}, "", false},
		{"the defaults again", nil, "", true},
		{"logind hangs, so that the last answer stays", programs{"busctl": "exec sleep 600"}, "", true},
	} {
		all := maps.Clone(harmful)
		maps.Copy(all, test.changed)
		for name, script := range all {
			must(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
		}
		before := len(server.Commands())
		client := pool.Client(ssh.Settings{Endpoint: server.Endpoint, SudoUser: test.sudoUser})
		host := openHost(t, client)
		if got := client.LogoutRemovesIPC(); got != test.want {
			t.Errorf("%s: got %t", test.name, got)
		}
		if skew, commands := time.Until(host.Now()), len(server.Commands())-before; skew.Abs() > time.Minute || commands != 1 {
			t.Errorf("%s: the clock is off by %v, and took %d commands", test.name, skew, commands)
		}
	}
}
