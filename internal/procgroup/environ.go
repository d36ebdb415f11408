package procgroup

import "os"

// Environ returns a minimal environment for an operator's command, which must not inherit
// the agent's secrets. It has the variables for finding files, the locale and the time
// zone, and those named in extra.
func Environ(extra []string) []string {
	names := []string{
		"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "LC_CTYPE", "LC_MESSAGES", "TZ", "TMPDIR",
		// Windows programs need these to open sockets and files.
		"SYSTEMROOT", "SYSTEMDRIVE", "WINDIR", "USERPROFILE", "TEMP", "TMP", "PATHEXT",
	}
	env := []string{} // nil would make exec.Cmd inherit everything
	for _, name := range append(names, extra...) {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}
