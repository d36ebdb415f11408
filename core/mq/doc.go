// Package mq defines the types that all packages share: targets, queries and their
// responses, tables, timestamps and log extent names.
package mq
