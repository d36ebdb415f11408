package schedule

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Name returns the entry name for a policy's task. Neither name can contain a slash.
func Name(policy, task string) string { return policy + "/" + task }

// Jitter returns the start delay of an occurrence, in whole seconds between 0 and within.
// It is a uniform hash of name and key, so all agents compute the same delay, also after
// a restart.
func Jitter(name, key string, within time.Duration) time.Duration {
	seconds := within / time.Second
	if seconds < 1 {
		return 0
	}
	// Names and keys never contain NUL.
	hash := sha256.Sum256([]byte(name + "\x00" + key))
	return time.Duration(binary.BigEndian.Uint64(hash[:])%uint64(seconds+1)) * time.Second
}
