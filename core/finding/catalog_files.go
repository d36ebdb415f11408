package finding

// Diagnostic files, the data disk and configuration backups.
const (
	NewProbe         Code = "new-probe"
	FDCBurst         Code = "fdc-burst"
	TraceRunning     Code = "trace-running"
	QueueUsesDisk    Code = "queue-uses-disk"
	BackupIncomplete Code = "backup-incomplete"
)

var fileCatalog = []Entry{
	{Code: NewProbe, Severity: Warning, BlocksDeletion: false,
		Meaning: "MQ has written an FDC file with a new probe ID. No older FDC file of the same operating system user has that probe ID.",
		Remedy:  "Read the file and the error log of that time, and search IBM Support for the probe ID."},
	{Code: FDCBurst, Severity: Warning, BlocksDeletion: false,
		Meaning: "MQ is writing far more FDC data than usual.",
		Remedy:  "Read the first file of the burst, and correct the cause before the disk fills."},
	{Code: TraceRunning, Severity: Warning, BlocksDeletion: false,
		Traits:  IsFact,
		Meaning: "MQ is writing trace files, which slows it down and fills the disk.",
		Remedy:  "End the trace if it is no longer needed.",
		IBMi:    "Run `TRCMQM SET(*END)`.", Multiplatforms: "Run `endmqtrc -a`."},
	{Code: QueueUsesDisk, Severity: Info, BlocksDeletion: false,
		Traits:  ShownInSummary,
		Meaning: "A queue file is large, the dead-letter queue has messages, or an event or statistics queue is full.",
		Remedy:  "Have an application read the queue, or limit it with CAPEXPRY or MAXFSIZE. mqhk never deletes messages."},
	{Code: BackupIncomplete, Severity: Warning, BlocksDeletion: false,
		Traits: IsFact | IsGap | IsAboutRequest | LeavesWorkUnlessInfo,
		Breaks: PromiseBackedUp,
		Meaning: "mqhk could not read the queue manager's whole configuration. " +
			"Either it has saved no new configuration backup, or the new backup lacks the file that the message names. " +
			"The earlier versions are still there.",
		Remedy: "Correct the cause in the message. The dump needs a running command server and the authority to display all objects."},
}
