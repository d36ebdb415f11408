package ssh

import (
	"strconv"
	"strings"
	"time"
)

// logindScript prints removesIPC if systemd-logind will delete the semaphores and shared memory of
// mqm when the user $1 has logged out; see RemoveIPC in logind.conf(5). It prints nothing in doubt.
//
// It asks logind itself, because distributions compile in different defaults. logind knows the user,
// and so answers for Linger, only if the login has opened a session. It spares system users. Their
// highest UID is also compiled in, and is published in systemd.pc.
var logindScript = strings.Join([]string{
	`get() { busctl --auto-start=no call org.freedesktop.login1 "/org/freedesktop/login1$1" org.freedesktop.DBus.Properties Get ss "org.freedesktop.login1.$2" "$3"; }`,
	`uid=$(id -u -- "$1") && test "$uid" = "$(id -u mqm)" || exit`,
	`max=$(sed -n "s/^system_*uid_*max=\([0-9][0-9]*\)$/\1/p" /usr/share/pkgconfig/systemd.pc | head -n 1)`,
	`test "$uid" -gt "${max:-999}" || exit`,
	`test "$(get "" Manager RemoveIPC)" = "v b true" || exit`,
	`test "$(get "/user/_$uid" User Linger)" = "v b false" || exit`,
	`test "$(get "" Manager UserStopDelayUSec)" = "v t 18446744073709551615" || echo ` + removesIPC, // infinity
}, "; ")

// The lines that can precede the output of a command from withLogindCheck.
const (
	removesIPC    = "removes-ipc"
	logindTimeout = "logind-timeout"
)

// withLogindCheck returns a command that runs logindScript, and then a script with the argument $1.
// A logind or a directory service that hangs delays that script only briefly.
func (c *Client) withLogindCheck(script, argument string) []string {
	const check = `command -v busctl >/dev/null && { timeout "$2" sh -c "$3" sh "$4" 2>/dev/null </dev/null; test $? != 124 || echo ` + logindTimeout + `; } | ` +
		`grep -x -e ` + removesIPC + ` -e ` + logindTimeout + ` | head -n 1; `
	limit := min(2*time.Second, c.settings.Timeout/4)
	return []string{"sh", "-c", check + script, "sh", argument, strconv.FormatFloat(limit.Seconds(), 'f', 3, 64), logindScript, c.settings.User}
}

// noteLogindCheck takes the output of a command from withLogindCheck, and returns that of its script.
func (c *Client) noteLogindCheck(output string) string {
	if rest, isUnknown := strings.CutPrefix(output, logindTimeout+"\n"); isUnknown { // the last answer stays
		return rest
	}
	rest, isFound := strings.CutPrefix(output, removesIPC+"\n")
	c.server.removesIPC.Store(isFound)
	return rest
}

// LogoutRemovesIPC reports whether the end of mqhk's login can break the host's queue managers. It does
// not connect: the transport of [Client.Host] finds that out whenever it reads the clock.
func (c *Client) LogoutRemovesIPC() bool { return c.server.removesIPC.Load() }
