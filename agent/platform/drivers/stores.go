package drivers

import "github.com/mqhk/mqhk/core/mq"

// HasStores reports whether segments and documents of a platform can be in a store. z/OS
// migrates its archive logs instead.
func HasStores(p mq.Platform) bool { return p != mq.ZOS }
