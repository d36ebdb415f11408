// Package registry locates plugins: the built-in ones, and third-party ones in the
// configured plugin directory. The lock file lists the version and hash of each
// third-party plugin that the operator has approved. To lock a plugin is to add it to
// that file, and only locked plugins are started.
//
// Listing never starts a plugin. [Registry.Lock] starts a plugin that is not locked yet
// once, to read its version; a caller of Lock thereby agrees to run that plugin.
package registry
