// Package archivelogs plans the pruning of archive logs on z/OS.
//
// Recovering a queue-sharing group reads the logs of all its members, so they are decided
// together. Each member's bootstrap data set (BSDS) lists its archive logs. With dual
// logging, each archive log is written as two data sets, copy 1 and copy 2.
//
// A plan either deletes data sets with the IDCAMS utility or migrates them to secondary
// storage with DFSMShsm. It covers only one of the two copies and never touches data sets
// on tape. Data sets whose expiration date has not been reached are not deleted. The
// agent runs the delete and migrate statements only if the task's allow list permits
// them.
package archivelogs
