package variant

// The variants of Multiplatforms that the simulator or the self-test names.
const (
	// Media images.
	ImagesNeedFlag          Name = "images-need-flag"
	ImagesAwaitCheckpoint   Name = "images-await-checkpoint"
	ImagesOfAllInvalid      Name = "images-of-all-invalid"
	ImagesReportSkipped     Name = "images-report-skipped"
	ImagesStopAtSkipped     Name = "images-stop-at-skipped"
	ImagesByLogManagement   Name = "images-by-log-management"
	LargeImageSucceeds      Name = "large-image-succeeds"
	LargeImageFails         Name = "large-image-fails" // as without a variant
	EarlyRollback           Name = "rollback-at-80-percent"
	UnrecoverableHasLogName Name = "unrecoverable-has-medialog"

	// Extents.
	ExtentChanges           Name = "extent-changes"
	CircularFromOtherNumber Name = "circular-from-other-number"
	ExtentBeginsWithZeros   Name = "extent-begins-with-zeros"
	ReuseUnderManual        Name = "reuse-under-manual"
	ArchlogOmitted          Name = "archlog-omitted"
	ArchlogCurrent          Name = "archlog-current"
	ReleaseAtCheckpoint     Name = "release-at-checkpoint"
	SetLogOtherReply        Name = "set-log-other-reply"

	// Status and messages.
	TracesNumbered        Name = "traces-numbered"
	DamagedQueueListed    Name = "damaged-queue-listed"
	MissingExtentUnnamed  Name = "missing-extent-unnamed"
	UnitTimesInUTC        Name = "unit-times-in-utc"
	DeleteKeepsOtherFiles Name = "dltmqm-keeps-other-files"

	// Dumps.
	SetmqautBare Name = "setmqaut-bare"
)
