package variant

// The variants of dumps, and those on which only the self-test depends.
const (
	SetmqautOtherComments Name = "setmqaut-other-comments"
	DumpFailsOnDamage     Name = "dump-fails-on-damage"
	DumpStoppedExitsZero  Name = "dump-stopped-exits-zero"
	PasswordMasked        Name = "password-masked"
	PasswordInComment     Name = "password-in-comment"

	DspmqinfCommand Name = "dspmqinf-command"
	LogFlagsSwapped Name = "crtmqm-flags-swapped"
	RecoveryAtStart Name = "recovery-at-start"
	ReclogTooLate   Name = "reclog-too-late"
	MedialogTooLate Name = "medialog-too-late"

	PreemptiveEndIsClean Name = "preemptive-end-is-clean"
)
