// Package stores takes every kind of store through the same life cycle.
package stores
