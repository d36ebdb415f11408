package cli

import (
	"io"
	"testing"

	"golang.org/x/sys/windows/svc"
)

// A service control manager cannot be told to send these. .ci/test-wine tests the rest.
func TestWindowsServiceShutdown(t *testing.T) {
	t.Chdir(t.TempDir())
	if code := execute([]string{"sim", "init", "QM1", "--no-sync", "--configure"}, io.Discard, t.Output()); code != 0 {
		t.Fatal(code)
	}
	for _, command := range []svc.Cmd{svc.PreShutdown, svc.Shutdown} {
		requests, statuses := make(chan svc.ChangeRequest), make(chan svc.Status)
		go func() {
			for status := range statuses {
				if status.State == svc.Running {
					requests <- svc.ChangeRequest{Cmd: command}
				}
			}
		}()
		service := windowsService{build: testBuild, args: []string{"agent", "--policy", "conservative", "--state", "state"}}
		if _, code := service.Execute([]string{"mqhk-test"}, requests, statuses); code != 0 {
			t.Errorf("control %d: exit code %d", command, code)
		}
		close(statuses)
	}
}
