// Package mqsc parses MQSC commands and the responses of queue managers.
//
// [ParseCommand] parses one command, with + and - continuations, comment lines and quoted
// values, ending at a semicolon or the end of the line. Unquoted text is converted to
// upper case. An [Error] gives the physical line and column. Because the command may then
// be sent, parsing is strict: text that two programs could interpret differently is an
// error.
//
// [Script] parses files of commands, written by dmpmqcfg or by hand. It accepts the same
// syntax as runmqsc, reports the position of each command and continues after errors.
//
// [ParseResponse] parses a response in any layout: the two columns of runmqsc, one
// attribute per line, several objects on a line, the z/OS console and the command server.
// It works in every language, because it relies only on message IDs and attribute names.
// [ParseReplies] also splits a z/OS response by queue manager.
package mqsc
