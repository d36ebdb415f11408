// Package local is the transport to this machine, or to a container on it through
// a command prefix such as "docker exec -i NAME".
//
// Each command runs without a shell, in its own process group and with a minimal
// environment. Files on this machine are accessed directly; files in a container
// are accessed through package shellfs.
//
// A prefix is a connection, which can fail before, during or after a command. Marks that a
// script prints on the target tell these cases apart; see markScript.
package local

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
)

// Settings configure the transport. The zero value reaches this machine.
type Settings struct {
	// Prefix is prepended to every command, to run it in a container.
	Prefix []string
	// Timeout limits one query. The default is [connect.DefaultTimeout].
	Timeout time.Duration
	// These are passed on to the platform driver; see [connect.Host].
	Bin, DataRoot, MQSIni string
	Login                 connect.Login
}

// Transport implements [connect.HostTransport].
type Transport struct{ settings Settings }

// New returns a transport. It runs and opens nothing.
func New(s Settings) *Transport {
	s.Timeout = cmp.Or(s.Timeout, connect.DefaultTimeout)
	if len(s.Prefix) == 0 && runtime.GOOS != "windows" {
		s.DataRoot = cmp.Or(s.DataRoot, os.Getenv(connect.EnvDataRoot))
		s.MQSIni = cmp.Or(s.MQSIni, os.Getenv(connect.EnvMQSIni))
	}
	return &Transport{s}
}

// IsLocal reports whether commands run on this machine rather than in a container.
func (t *Transport) IsLocal() bool { return len(t.settings.Prefix) == 0 }

// OpenHost returns the host. It never fails and holds no resources.
func (t *Transport) OpenHost(_ context.Context, mode connect.Mode) (connect.Host, error) {
	host := connect.Host{
		Exec: t, Files: FS{}, Bin: t.settings.Bin, DataRoot: t.settings.DataRoot, Timeout: t.settings.Timeout,
		MQSIni: t.settings.MQSIni, Login: t.settings.Login,
		Now: time.Now, Close: func() error { return nil },
	}
	if t.IsLocal() {
		return host, nil
	}
	shell := prefixShell{Transport: t}
	if mode == connect.Apply {
		shell.startDelay = startDelay
	}
	joining := &shellfs.JoiningShell{Shell: shell}
	host.Exec = joining
	host.Files = shellfs.New(joining)
	host.ReadAhead = joining.ReadAhead
	return host, nil
}

// inheritedEnv lists the variables that a command inherits. It omits those that
// could redirect it to another queue manager: MQSERVER, MQCHLLIB, MQCCDTURL and
// MQ_CONNECT_TYPE.
var inheritedEnv = []string{
	"PATH", "HOME", "USER", "LOGNAME", "TZ", "TMPDIR", "LD_LIBRARY_PATH", "LIBPATH",
	"MQ_INSTALLATION_PATH", "MQ_INSTALLATION_NAME", "MQ_DATA_PATH", "MQ_JRE_PATH", "MQ_JAVA_LIB_PATH",
	"MQ_OVERRIDE_INSTALLATION_NAME", "MQ_USER_NAME", // set by IBM's container image
	"SystemRoot", "SystemDrive", "ComSpec", "PATHEXT", "ProgramData", "ProgramFiles", "TEMP", "TMP",
	"windir", "COMPUTERNAME", "USERNAME", "USERDOMAIN", "USERPROFILE", "MQ_FILE_PATH",
}

// containerEnv lists the additional variables that container tools need.
var containerEnv = []string{
	"DOCKER_HOST", "DOCKER_CONFIG", "DOCKER_CONTEXT", "DOCKER_CERT_PATH", "DOCKER_TLS_VERIFY", "CONTAINER_HOST", "CONTAINERS_CONF", "XDG_RUNTIME_DIR",
	"KUBECONFIG", "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT",
}

func (t *Transport) environment() []string {
	names := inheritedEnv
	if !t.IsLocal() {
		names = slices.Concat(inheritedEnv, containerEnv)
	}
	var env []string
	for _, name := range names {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	env = append(env, "MQS_FORCE_NTLANGID=1033") // English on Windows, where MQ ignores the locale
	return slices.Concat(env, shellfs.CLocale(), t.dataVariables())
}

func (t *Transport) dataVariables() []string {
	return connect.DataVariables(t.settings.DataRoot, t.settings.MQSIni)
}
