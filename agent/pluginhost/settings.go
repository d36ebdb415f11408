package pluginhost

import (
	"cmp"
	"log/slog"
	"os"
	"slices"
	"time"
)

// Settings limits the resources of a plugin. A zero field selects the default. The
// defaults are also documented in policies/language.go.
type Settings struct {
	StartTimeout         time.Duration // launch, handshake and Describe; default 10 s
	CallTimeout          time.Duration // one call; default 10 min
	StopTimeout          time.Duration // grace period before the kill; default 2 s
	MaxMessageSize       int           // bytes of one message from the plugin; default 4 MiB
	MaxPlanSize          int64         // bytes of one plan in memory; default 512 MiB
	MaxConcurrentQueries int           // per call; default 32
	MaxQueries           int           // queries and commands per call; default 100000
	LogRate              int           // log records per second, with bursts of ten times that; default 200
	Env                  []string      // names of inherited variables; default [DefaultEnv]
	SocketBase           string        // parent of the socket directory; default os.TempDir, or /tmp if that is too long
	Log                  slog.Handler  // receives the plugin's standard error; optional
	Stdout               func(string)  // receives each line of standard output after the handshake; optional
}

func (s Settings) withDefaults() Settings {
	s.StartTimeout = cmp.Or(s.StartTimeout, 10*time.Second)
	s.CallTimeout = cmp.Or(s.CallTimeout, 10*time.Minute)
	s.StopTimeout = cmp.Or(s.StopTimeout, 2*time.Second)
	s.MaxMessageSize = cmp.Or(s.MaxMessageSize, 4<<20)
	s.MaxPlanSize = cmp.Or(s.MaxPlanSize, 512<<20)
	s.MaxConcurrentQueries = cmp.Or(s.MaxConcurrentQueries, 32)
	s.MaxQueries = cmp.Or(s.MaxQueries, 100_000)
	s.LogRate = cmp.Or(s.LogRate, 200)
	if s.Env == nil {
		s.Env = DefaultEnv()
	}
	if s.Log == nil {
		s.Log = slog.DiscardHandler
	}
	return s
}

// DefaultEnv returns the names of the variables that a plugin inherits by default: paths,
// locale and time zone. None of them holds a secret.
func DefaultEnv() []string {
	return []string{
		"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "LC_CTYPE", "LC_MESSAGES", "TZ", "TMPDIR",
		// Windows programs need these to open sockets and files.
		"SYSTEMROOT", "SYSTEMDRIVE", "WINDIR", "USERPROFILE", "TEMP", "TMP", "PATHEXT",
	}
}

// pluginEnvironment returns NAME=VALUE for each of the allowed variables that is set in
// this process, followed by the added variables.
func pluginEnvironment(allowed []string, added ...string) []string {
	env := make([]string, 0, len(allowed)+len(added))
	for _, name := range allowed {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return slices.Concat(env, added)
}
