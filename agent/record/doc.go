// Package record defines the record of a run: what was observed, planned and done. The
// ledger stores it, and every report format renders it.
//
// Its JSON encoding is the JSON report, schema mqhk.report/v1, documented in
// docs/reference/report.md, which is generated from the comments in this package. Fields
// may be added to v1, but JSON names are never changed or removed.
//
// Sizes are in bytes. Times from the agent's host are RFC 3339. Times from a target are
// given as its clock shows them, without a zone unless the target reported one.
package record
