package shellfs

import (
	"context"
	"path"
	"strconv"
	"strings"
	"time"
)

// CLocale returns the variables that select the C locale, so that commands print English.
func CLocale() []string { return []string{"LC_ALL=C", "LANG=C", "LANGUAGE=C"} }

// limitScript runs its arguments after $1 for at most $1 seconds. Without GNU's timeout (that of
// BusyBox leaves child processes running), a background process ends the process group, which
// sshd and container runtimes create for each command. It exits within a second of a command
// that ends by itself, and so leaves that command's daemons alone.
const limitScript = `unset MQSERVER MQCHLLIB MQCCDTURL MQ_CONNECT_TYPE BLOCK_SIZE LS_BLOCK_SIZE QUOTING_STYLE PERL_UNICODE
timeout --version >/dev/null 2>&1 && exec timeout -k 2 "$@"
left=${1%.*}; shift
(
	exec </dev/null >/dev/null 2>&1
	trap left=0 TERM
	while sleep 1 || test $left = 0 && kill -0 $$; do
		left=$((left-1))
		test $left -gt 0 || { trap '' TERM; kill -TERM 0; sleep 2; kill -KILL 0; }
	done
) &
exec "$@"`

// daemonScript collects the output of its arguments in a deleted file. If a daemon inherited the
// pipes instead, the command would never appear to end.
const daemonScript = `file=${TMPDIR:-/tmp}/mqhk.$$ mask=$(umask)
set -C; umask 077; exec 3>"$file" 4<"$file"; umask "$mask"; rm -f -- "$file"
"$@" </dev/null >&3 2>&3 3>&- 4<&-; code=$?
cat <&4; exit $code`

// Wrap returns a command that runs argv on a host that signals from this process do not
// reach. The host ends it shortly before ctx expires, or before timeout if ctx has no
// deadline. It runs in the C locale, and without the variables that could redirect it to
// another queue manager or change what tools print. variables, as NAME=VALUE, are added.
func Wrap(ctx context.Context, timeout time.Duration, argv []string, variables ...string) []string {
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	// Expire a tenth of the time early, but at most one second.
	timeout -= min(time.Second, timeout/10)
	// Never pass 0, which timeout(1) takes to mean no limit.
	seconds := strconv.FormatFloat(max(timeout.Seconds(), 0.001), 'f', 3, 64)
	exported := CLocale()
	for _, variable := range variables {
		exported = append(exported, "'"+strings.ReplaceAll(variable, "'", `'\''`)+"'")
	}
	script := "export " + strings.Join(exported, " ") + "; " + limitScript
	return append([]string{"sh", "-c", script, "sh", seconds}, DetachDaemon(argv)...)
}

// DetachDaemon returns a command that runs argv, and whose output ends even if argv starts a daemon.
func DetachDaemon(argv []string) []string {
	if path.Base(argv[0]) != "strmqm" {
		return argv
	}
	return append([]string{"sh", "-c", daemonScript, "sh"}, argv...)
}

type ignoresOutputKey struct{}

// IgnoresOutput reports whether the caller needs only the exit code of a command that succeeds.
func IgnoresOutput(ctx context.Context) bool { return ctx.Value(ignoresOutputKey{}) != nil }

// IsTimeout reports whether the exit code of a command from [Wrap] means that it was
// terminated or killed.
func IsTimeout(exitCode int) bool { return exitCode == 124 || exitCode == 137 || exitCode == 143 }
