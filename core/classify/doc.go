// Package classify decides whether a command displays, changes or deletes something.
package classify
