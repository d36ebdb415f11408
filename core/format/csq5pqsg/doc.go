// Package csq5pqsg reads what the queue-sharing group utility CSQ5PQSG prints, and
// tells whether it did its work.
//
// Its return code alone does not tell, nor does the letter of a message. Where a
// group is set up again at another site, ADD QMGR ends with 4 and with a message of
// severity E, and is good (CSQU566I, CSQU546E); another message of that severity
// means that the queue manager was not added, which nobody notices until RECOVER
// CFSTRUCT fails (CSQU527E, APAR PH63327). What the messages mean is a table, with
// the source of each; one that is not in it, and is no information, is a failure.
package csq5pqsg
