// Package cl parses and builds IBM i control language (CL) commands.
//
// [Parse] parses one command and [ParseScript] one command per line. They support keyword
// and positional parameters, lists, quoted strings, qualified and generic names,
// comments, labels, and continuation with + or -. Unquoted text is converted to upper
// case. An [Error] gives the physical line and column.
//
// The builders ([DeleteReceiver], [CreateSaveFile], [SaveReceivers], [RestoreReceivers],
// [DeleteFile], [GenerateReceiver], [RecordImages]) create the commands that mqhk sends.
// They validate every name, so a name cannot inject another parameter or command.
package cl
