package drivers

import "github.com/mqhk/mqhk/core/mq"

// HasStores reports whether a target of a platform can have copies in a store. Unlike [For], it
// accepts an unknown platform, which a target has if only the ledger knows it.
func HasStores(p mq.Platform) bool {
	driver, ok := byPlatform[p]
	return !ok || !driver.Traits().Migrates
}
