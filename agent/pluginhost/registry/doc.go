// Package registry locates plugins: the built-in ones, and third-party ones in the
// configured plugin directory. A third-party plugin is started only if it matches its
// entry in the operator's lock file.
//
// Listing never starts a plugin. [Registry.Lock] starts an unlocked plugin once, to read
// its version; calling it implies consent to that.
package registry
