package local

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Commands run in the C locale. They do not inherit unrelated variables, or those such as
// MQSERVER that could connect them to another queue manager.
func TestEnvironment(t *testing.T) {
	for _, name := range []string{"MQSERVER", "MQCHLLIB", "MQ_CONNECT_TYPE", "SECRET"} {
		t.Setenv(name, "x")
	}
	t.Setenv("LC_ALL", "de_DE.UTF-8")
	t.Setenv("MQ_INSTALLATION_PATH", "/opt/mqm2")
	env := strings.Join(New(Settings{}).environment(), "\n")
	for _, name := range []string{"MQSERVER", "MQCHLLIB", "MQ_CONNECT_TYPE", "SECRET", "de_DE"} {
		if strings.Contains(env, name) {
			t.Errorf("environment contains %s", name)
		}
	}
	for _, want := range []string{"LC_ALL=C", "MQ_INSTALLATION_PATH=/opt/mqm2", "PATH="} {
		if !strings.Contains(env, want) {
			t.Errorf("environment lacks %s: %s", want, env)
		}
	}
}

// A command in a container runs in the C locale and with a time limit, which expires one
// second before the transport's own timeout.
func TestContainerCommandLine(t *testing.T) {
	transport := New(Settings{Prefix: []string{"docker", "exec", "-i", "mq"}, Timeout: 10 * time.Second})
	got := strings.Join(prefixShell{Transport: transport}.commandLine(context.Background(), "MARK", []string{"/opt/mqm/bin/dspmq"}), " ")
	if !strings.HasPrefix(got, "docker exec -i mq sh -c export LC_ALL=C") || !strings.Contains(got, " 9.000 sh -c ") || !strings.HasSuffix(got, " MARK /opt/mqm/bin/dspmq") {
		t.Errorf("command line: %s", got)
	}
}

// Inside a pod, kubectl finds the API server through two variables.
func TestPrefixInheritsKubernetesService(t *testing.T) {
	testrun.Unix(t)
	t.Setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
	t.Setenv("KUBERNETES_SERVICE_PORT", "443")
	result, err := New(Settings{Prefix: []string{"env"}}).Run(t.Context(), []string{"sh", "-c", `printf %s "$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT"`}, nil)
	if err != nil || string(result.Stdout) != "10.96.0.1:443" {
		t.Errorf("the prefix saw the API server at %q, error %v", result.Stdout, err)
	}
}
