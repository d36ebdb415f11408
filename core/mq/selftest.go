package mq

import (
	"crypto/rand"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// NewSelfTestPrefix returns how the names of the queue managers of one self-test begin.
func NewSelfTestPrefix() string { return "MQHK_" + rand.Text()[:8] + "_" }

var selfTestName = lazyregexp.New(`^MQHK_[A-Z0-9]{8}_`)

// IsOfSelfTest reports whether a queue manager has a name that the self-test gives.
func IsOfSelfTest(queueManager string) bool { return selfTestName.MatchString(queueManager) }
