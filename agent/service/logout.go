package service

import (
	"errors"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

const logoutHarm = "mqhk logs in as mqm, and systemd-logind deletes that user's semaphores and shared memory after a logout (RemoveIPC), which breaks running queue managers"

// errLogout is for the commands that print no findings, and so no remedy.
var errLogout = errors.New(logoutHarm + `; run "loginctl enable-linger mqm" as root on that host, or log in as another user, with "sudo_user"; see docs/platforms/ssh.md#do-not-log-in-as-mqm`)

// logoutRemovesIPC is valid once the connection has been opened.
func (c connection) logoutRemovesIPC() bool { return c.ssh != nil && c.ssh.LogoutRemovesIPC() }

// loginFindings implements [operation.Env.LoginFindings].
func (s *Session) loginFindings(target mq.Target) []finding.Finding {
	if !s.targets.connections[target.Name].logoutRemovesIPC() {
		return nil
	}
	return []finding.Finding{finding.ForTarget(target.Name, finding.LogoutRemovesIPC, logoutHarm)}
}

// checkLogout returns only a failure, because on most hosts there is nothing to check.
func checkLogout(conn connection) []platform.CheckResult {
	if !conn.logoutRemovesIPC() {
		return nil
	}
	return []platform.CheckResult{checkResult("logging out is safe", errLogout, platform.ForPlan)}
}
