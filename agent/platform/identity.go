package platform

// LogIdentity tells whether two observations are of the same log. A queue manager that is
// deleted and created again has a new log, whose segments reuse the old names. An
// incarnation is the text that tells such logs apart in inventories, manifests and saved
// plans. Each platform defines its format; on Multiplatforms it is like
// "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1".
type LogIdentity interface {
	// SameLog reports whether the logs of two incarnations share the named segment. If
	// there is no evidence either way, same is true and known is false.
	SameLog(a, b, segment string) (same, known bool)
	// ContinuesLog reports whether a later incarnation is known to describe the same log
	// as an earlier one.
	ContinuesLog(earlier, later string) bool
	// SameStart reports whether the queue manager is known not to have restarted between
	// the observations of two incarnations.
	SameStart(a, b string) bool
}

// OpaqueIdentity is the [LogIdentity] of a platform whose incarnations can only be
// compared as whole strings. To tell whether a stored copy belongs to a segment, such a
// platform uses the segment's own metadata instead.
type OpaqueIdentity struct{}

// SameLog reports that there is no evidence either way.
func (OpaqueIdentity) SameLog(_, _, _ string) (same, known bool) { return true, false }

// ContinuesLog reports whether the incarnations are equal.
func (OpaqueIdentity) ContinuesLog(earlier, later string) bool { return earlier == later }

// SameStart returns false, because the incarnations do not record restarts.
func (OpaqueIdentity) SameStart(_, _ string) bool { return false }
