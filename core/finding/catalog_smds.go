package finding

// Codes for shared message data sets (z/OS).
const (
	DataSetExpanded         Code = "data-set-expanded"
	ExpansionFailed         Code = "expansion-failed"
	DataSetFull             Code = "data-set-full"
	DataSetFilling          Code = "data-set-filling"
	DataSetExtentsLow       Code = "extents-running-out"
	DataSetExtentsUnknown   Code = "extents-unknown"
	DataSetExtentsRefreshed Code = "extents-refreshed"
	ExpansionOff            Code = "expansion-off"
	ExpansionExpected       Code = "expansion-ahead"
	DataSetCapacityLow      Code = "data-set-capacity-low"
	TooLittleHistory        Code = "too-little-history"
	TooFewBuffers           Code = "buffers-short"
	BuffersTooLarge         Code = "buffers-large"
	BlockSizeSmall          Code = "blocks-small"
	OffloadRules            Code = "offload-rules"
	BackupLarge             Code = "backup-large"
	DataSetFailed           Code = "data-set-failed"
	DataSetUnavailable      Code = "data-set-unavailable"
)

// dataSetCatalog describes the codes for shared message data sets (SMDS), which hold the
// messages that are offloaded from a coupling facility structure. See [Entry] for the
// fields. These data sets never shrink, so no remedy suggests making one smaller. In this
// file, an extent is a unit of disk space of a data set, not a log file.
var dataSetCatalog = []Entry{
	{Code: DataSetExpanded, Severity: Warning, BlocksDeletion: false,
		Meaning: "A shared message data set expanded. This should be rare: puts of large messages " +
			"may fail during expansion (2192), and the added space is never released.",
		Remedy: "Find out what filled it, such as a stopped consumer or a peak. If the peak " +
			"will recur, allocate a large enough data set or expand it in advance."},
	{Code: ExpansionFailed, Severity: Critical, BlocksDeletion: true,
		Meaning: "Expansion of a shared message data set failed (CSQE218E, CSQE215I, EXPANDST). The queue " +
			"manager has set DSEXPAND(NO) and does not retry until an operator changes that.",
		Remedy: "Fix the cause first: free space on its volumes, add volumes, or copy it to a data set " +
			"with larger extents. Then run ALTER SMDS(owner) CFSTRUCT(structure) DSEXPAND(YES)."},
	{Code: DataSetFull, Severity: Critical, BlocksDeletion: true,
		Meaning: "A shared message data set is full, or needs to expand and " +
			"cannot. Puts of large messages through its owner fail (2192).",
		Remedy: "Let the consumers drain its queues, and fix the problem that prevents expansion, which the finding names."},
	{Code: DataSetFilling, Severity: Warning, BlocksDeletion: false,
		Meaning: "A shared message data set is filling up. The queue manager expands it at 90% unless DSEXPAND is NO.",
		Remedy:  "Check that the consumers of its queues are running. If this level is normal, expand it before the next peak."},
	{Code: DataSetExtentsLow, Severity: Warning, BlocksDeletion: false,
		Meaning: "A shared message data set is close to its maximum number of extents.",
		Remedy: "Plan to copy it to a data set with larger extents, or add volumes. If its data " +
			"class has extent constraint removal, name the class in constraint_removed."},
	{Code: DataSetExtentsUnknown, Severity: Warning, BlocksDeletion: false,
		Meaning: "The extents of a shared message data set are unknown. No catalog " +
			"entry shows them, and DISPLAY USAGE does not report them.",
		Remedy: "Record LISTCAT ENTRIES for it on a system where it is " +
			"catalogued. Until then mqhk cannot tell whether it can expand."},
	{Code: DataSetExtentsRefreshed, Severity: Warning, BlocksDeletion: false,
		Meaning: "Members that only read a shared message data set reported that it grew by zero or a " +
			"negative amount (CSQE219I; APAR PI81042). These messages are not counted as expansions.",
		Remedy: "The data set needs no action. Check that the members have the PTF for APAR PI81042."},
	{Code: ExpansionOff, Severity: Info, BlocksDeletion: false,
		Meaning: "Automatic expansion is disabled for a shared message data set: DSEXPAND(NO).",
		Remedy: "No action needed if this is intended; a data set never shrinks after a peak. " +
			"Otherwise run ALTER SMDS(owner) CFSTRUCT(structure) DSEXPAND(YES)."},
	{Code: ExpansionExpected, Severity: Info, BlocksDeletion: false,
		Meaning: "According to the forecast or the expected load, a shared message data set will have to expand.",
		Remedy: "To size it in advance, allocate it with a larger primary quantity, " +
			"or make it expand by putting messages and draining them."},
	{Code: DataSetCapacityLow, Severity: Warning, BlocksDeletion: false,
		Meaning: "According to the forecast or the expected load, a shared message data set " +
			"will need more than its maximum size, or needs to expand and cannot.",
		Remedy: "Plan to copy it to a data set with larger extents, more volumes or extended " +
			"addressability. Alternatively, change the offload rules to keep more messages in the " +
			"structure."},
	{Code: TooLittleHistory, Severity: Info, BlocksDeletion: false,
		Meaning: "There is too little history for a forecast: the data set was observed for less than two days or too rarely.",
		Remedy:  "Each run adds to the history. Run the task several times a day."},
	{Code: TooFewBuffers, Severity: Warning, BlocksDeletion: false,
		Meaning: "Requests had to wait for a shared message data set buffer: the lowest number of free buffers was negative.",
		Remedy: "Raise DSBUFS by that number. Buffers use queue manager storage, so " +
			"ask your z/OS system programmer before a large increase."},
	{Code: BuffersTooLarge, Severity: Warning, BlocksDeletion: false,
		Meaning: "The buffers of a shared message data set (DSBUFS times DSBLOCK) use more storage than the task allows.",
		Remedy: "Check with your z/OS system programmer that they are backed by real " +
			"storage. A few buffers are enough as long as no requests wait."},
	{Code: BlockSizeSmall, Severity: Warning, BlocksDeletion: false,
		Meaning: "DSBLOCK is smaller than 64K. Messages span several blocks, and so does the space map of a " +
			"large data set, which exposes an old defect that overwrote messages (APAR PI40571).",
		Remedy: "DSBLOCK cannot be changed once a data set of the structure has been opened. Define " +
			"new structures with 64K or more, and check that all members have the PTF."},
	{Code: OffloadRules, Severity: Info, BlocksDeletion: false,
		Meaning: "A structure is at or near the threshold of an offload rule. Above it, smaller " +
			"messages are also offloaded, so its shared message data sets fill faster.",
		Remedy: "Check that the consumers are running and that the data sets have enough space for the offloaded messages."},
	{Code: BackupLarge, Severity: Info, BlocksDeletion: false,
		Meaning: "The shared message data sets of a structure hold a lot of data. A backup reads and logs " +
			"all persistent messages, and a recovery reads all logs since the last backup.",
		Remedy: "Back up the structure more often, when it is nearly empty, and on a dedicated queue manager."},
	{Code: DataSetFailed, Severity: Critical, BlocksDeletion: true,
		Meaning: "A shared message data set has failed or was suspended after an error. Its messages cannot be read.",
		Remedy: "Check the owner's messages (CSQE241I, CSQE222E). RECOVER CFSTRUCT recovers it but " +
			"discards all nonpersistent messages in the structure, so an operator must decide."},
	{Code: DataSetUnavailable, Severity: Warning, BlocksDeletion: false,
		Meaning: "Members cannot use a shared message data set: its connection failed or was stopped, or access is disabled.",
		Remedy: "Find out why it could not be allocated or opened (CSQE222E), then run START SMDSCONN(owner) " +
			"CFSTRUCT(structure) on those members. Until then, backups of the structure fail (00C50D00)."},
}
