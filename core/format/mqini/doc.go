// Package mqini parses the configuration files of IBM MQ on Multiplatforms: qm.ini,
// mqs.ini, and the output of dspmqinf as stanzas or as an addmqinf command.
//
// [Parse] never fails: it records an invalid line as a [Problem] and continues. [Log],
// [MessageServices] and [Managers] extract typed settings from the result.
//
// A setting is known, not given or unclear; it is never guessed. An attribute with
// conflicting values is unclear. This matters because the log type determines which files
// may be deleted.
package mqini
