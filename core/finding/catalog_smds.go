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
	{DataSetExpanded, Warning, "A shared message data set expanded. This should be rare: puts of large messages " +
		"may fail during expansion (2192), and the added space is never released.",
		"Find out what filled it, such as a stopped consumer or a peak. If the peak " +
			"will recur, allocate a large enough data set or expand it in advance.", zosPage},
	{ExpansionFailed, Critical, "Expansion of a shared message data set failed (CSQE218E, CSQE215I, EXPANDST). The queue " +
		"manager has set DSEXPAND(NO) and does not retry until an operator changes that.",
		"Fix the cause first: free space on its volumes, add volumes, or copy it to a data set " +
			"with larger extents. Then run ALTER SMDS(owner) CFSTRUCT(structure) DSEXPAND(YES).", zosPage},
	{DataSetFull, Critical, "A shared message data set is full, or needs to expand and " +
		"cannot. Puts of large messages through its owner fail (2192).",
		"Let the consumers drain its queues, and fix the problem that prevents expansion, which the finding names.", zosSpacePages},
	{DataSetFilling, Warning, "A shared message data set is filling up. The queue manager expands it at 90% unless DSEXPAND is NO.",
		"Check that the consumers of its queues are running. If this level is normal, expand it before the next peak.", zosPage},
	{DataSetExtentsLow, Warning, "A shared message data set is close to its maximum number of extents.",
		"Plan to copy it to a data set with larger extents, or add volumes. If its data " +
			"class has extent constraint removal, name the class in constraint_removed.", zosPage},
	{DataSetExtentsUnknown, Warning, "The extents of a shared message data set are unknown. No catalog " +
		"entry shows them, and DISPLAY USAGE does not report them.",
		"Record LISTCAT ENTRIES for it on a system where it is " +
			"catalogued. Until then mqhk cannot tell whether it can expand.", zosPage},
	{DataSetExtentsRefreshed, Warning, "Members that only read a shared message data set reported that it grew by zero or a " +
		"negative amount (CSQE219I; APAR PI81042). These messages are not counted as expansions.",
		"The data set needs no action. Check that the members have the PTF for APAR PI81042.", zosPage},
	{ExpansionOff, Info, "Automatic expansion is disabled for a shared message data set: DSEXPAND(NO).",
		"No action needed if this is intended; a data set never shrinks after a peak. " +
			"Otherwise run ALTER SMDS(owner) CFSTRUCT(structure) DSEXPAND(YES).", zosPage},
	{ExpansionExpected, Info, "According to the forecast or the expected load, a shared message data set will have to expand.",
		"To size it in advance, allocate it with a larger primary quantity, " +
			"or make it expand by putting messages and draining them.", zosPage},
	{DataSetCapacityLow, Warning, "According to the forecast or the expected load, a shared message data set " +
		"will need more than its maximum size, or needs to expand and cannot.",
		"Plan to copy it to a data set with larger extents, more volumes or extended " +
			"addressability. Alternatively, change the offload rules to keep more messages in the " +
			"structure.", zosPage},
	{TooLittleHistory, Info, "There is too little history for a forecast: the data set was observed for less than two days or too rarely.",
		"Each run adds to the history. Run the task several times a day.", zosPage},
	{TooFewBuffers, Warning, "Requests had to wait for a shared message data set buffer: the lowest number of free buffers was negative.",
		"Raise DSBUFS by that number. Buffers use queue manager storage, so " +
			"ask your z/OS system programmer before a large increase.", zosPage},
	{BuffersTooLarge, Warning, "The buffers of a shared message data set (DSBUFS times DSBLOCK) use more storage than the task allows.",
		"Check with your z/OS system programmer that they are backed by real " +
			"storage. A few buffers are enough as long as no requests wait.", zosPage},
	{BlockSizeSmall, Warning, "DSBLOCK is smaller than 64K. Messages span several blocks, and so does the space map of a " +
		"large data set, which exposes an old defect that overwrote messages (APAR PI40571).",
		"DSBLOCK cannot be changed once a data set of the structure has been opened. Define " +
			"new structures with 64K or more, and check that all members have the PTF.", zosPage},
	{OffloadRules, Info, "A structure is at or near the threshold of an offload rule. Above it, smaller " +
		"messages are also offloaded, so its shared message data sets fill faster.",
		"Check that the consumers are running and that the data sets have enough space for the offloaded messages.", zosPage},
	{BackupLarge, Info, "The shared message data sets of a structure hold a lot of data. A backup reads and logs " +
		"all persistent messages, and a recovery reads all logs since the last backup.",
		"Back up the structure more often, when it is nearly empty, and on a dedicated queue manager.", zosPage},
	{DataSetFailed, Critical, "A shared message data set has failed or was suspended after an error. Its messages cannot be read.",
		"Check the owner's messages (CSQE241I, CSQE222E). RECOVER CFSTRUCT recovers it but " +
			"discards all nonpersistent messages in the structure, so an operator must decide.", zosPage},
	{DataSetUnavailable, Warning, "Members cannot use a shared message data set: its connection failed or was stopped, or access is disabled.",
		"Find out why it could not be allocated or opened (CSQE222E), then run START SMDSCONN(owner) " +
			"CFSTRUCT(structure) on those members. Until then, backups of the structure fail (00C50D00).", zosPage},
}
