package amqerr

import (
	"hash/crc32"
	"slices"
)

// origin is the queue manager process that writes a message.
type origin struct {
	program string
	process int // offset from the first process ID
	line    int // source line number
}

// threadID is the thread of every message.
const threadID = 1

// origins assigns messages to the execution controller, the agent process and, by
// default, the logger. The assignment is unverified.
var origins = []struct {
	origin

	ids []string
}{
	{origin{program: "amqzxma0"}, []string{"AMQ6184", "AMQ6767", "AMQ7017", "AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233", "AMQ7374", "AMQ8003", "AMQ8004"}},
	{origin{program: "amqzlaa0", process: 9}, []string{"AMQ6709", "AMQ7081", "AMQ7086", "AMQ7472"}},
	{origin{program: "amqzmuc0", process: 4}, nil},
}

// originOf returns the origin of a message. The line number is fictitious but stable.
func originOf(id string) origin {
	from := origins[len(origins)-1].origin
	for _, o := range origins {
		if slices.Contains(o.ids, id) {
			from = o.origin
		}
	}
	from.line = 100 + int(crc32.ChecksumIEEE([]byte(id))%2000)
	return from
}

func (o origin) module() string { return o.program + ".c" }
