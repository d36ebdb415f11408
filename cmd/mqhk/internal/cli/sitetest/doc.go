// Package sitetest tests a whole site through the command line: a failover pair with a
// simulated queue manager, a second site that shares its store, and a careless operator.
// It plays random sequences of steps, ends each with a disaster, and checks that:
//
//  1. if the last report said "recoverable" and no damage was injected after it, then
//     docs/will-not-start.md returns exactly the committed messages;
//  2. nothing that a hold or a note covers is gone;
//  3. a recovery that fails was announced by a critical finding.
//
// Unless a copy was damaged or the disk filled, every recovery must succeed, whatever
// was reported. What is committed, and what is on the system, comes from the simulator.
//
// A failure prints its steps and its command lines. To play the steps again:
//
//	go test -tags integration ./cmd/mqhk/internal/cli/sitetest -v -run Replay/ibmi -steps 'work backup images apply'
package sitetest
