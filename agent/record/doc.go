// Package record defines the record of a run: what was observed, planned and done. The
// ledger stores it, and every report format renders it.
//
// Its JSON encoding is the JSON report, schema mqhk.report/v1, to which package report
// adds the health. docs/reference/report.schema.json is generated from the comments here.
//
// Sizes are in bytes. Times from the agent's host are RFC 3339. Times from a target are
// given as its clock shows them, without a zone unless the target reported one.
package record
