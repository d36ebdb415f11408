// Package multiagent holds the end-to-end tests of agents that share a PostgreSQL ledger.
package multiagent
