// Package policies parses the HCL policy language into a [Configuration] of policies,
// targets and stores. Errors are returned as [Diagnostics], which list every problem in
// every file with its position.
//
// Values are literals: strings, integers, booleans and lists. There are no variables or
// operators, so a policy can be understood without evaluating it. The functions env and
// file supply secrets, and are allowed only in the settings of a connection, store,
// plugin, ledger or notification.
//
// The caller passes validators and schemas for cron expressions, plugin settings and the
// like in [Checks]; their errors are reported as diagnostics too.
//
// The language is declared in language.go and documented in
// docs/reference/configuration.md.
package policies
