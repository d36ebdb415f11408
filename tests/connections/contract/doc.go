// Package contract checks that every kind of connection gives the same results as the
// simulator, also when it is cut during an action.
package contract
