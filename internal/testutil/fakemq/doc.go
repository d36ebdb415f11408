// Package fakemq provides fake runmqsc, dspmq, dspmqinf and rcdmqimg commands for tests.
// They operate on a state file and a directory tree, and are symbolic links to a small
// program or to the test binary. A package that uses them calls [Main] first in its
// TestMain, then [Prepare].
//
// It is not a simulator: it stores no messages, and tests set its recovery points. It
// answers mqhk's queries, follows MQ's rules for SET LOG ARCHIVED and LogManagement, and
// can inject faults.
package fakemq
