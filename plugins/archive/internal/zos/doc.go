// Package zos plans the pruning of archive logs on z/OS.
//
// Recovering a queue-sharing group reads the logs of all its members, so they are
// decided together. A plan deletes data sets with IDCAMS or migrates them with DFSMShsm.
// It covers only one copy of a dual log and never touches data sets on tape; data sets
// under retention are not deleted. The agent runs the statements only if the task opts in.
package zos
