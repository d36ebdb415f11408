package finding

// Shared message data sets (z/OS). The object of these findings is STRUCTURE/OWNER.
const (
	DataSetFilling       Code = "data-set-filling"
	DataSetCapacityLow   Code = "data-set-capacity-low"
	DataSetFull          Code = "data-set-full"
	DataSetExpanded      Code = "data-set-expanded"
	ExpansionFailed      Code = "expansion-failed"
	DataSetUnavailable   Code = "data-set-unavailable"
	BuffersMisconfigured Code = "buffers-misconfigured"
)

var dataSetCatalog = []Entry{
	{Code: DataSetFilling, Severity: Info,
		Meaning: "A shared message data set is at least 80% full, or will need to expand within a week. The data set is able to expand.",
		Remedy:  "No action needed. To avoid an expansion under load, fill and drain a queue before the peak."},
	{Code: DataSetCapacityLow, Severity: Warning,
		Meaning: "A shared message data set has few extents left, or cannot grow as far as it will need to.",
		Remedy:  "Enable expansion, add volumes, or copy it to a larger data set."},
	{Code: DataSetFull, Severity: Critical,
		Traits: IsFact,
		Explains: []Effects{
			when(sameStep, ExpansionFailed),
			when(warningOfSameObject, StructureError, DataSetExpanded, DataSetCapacityLow, DataSetFull),
		},
		Meaning: "A shared message data set is full, or must expand and is not known to be able to. When it has no room, puts of large messages fail with reason code 2192. " +
			"Once the data set has room again, the finding is a warning.",
		Remedy: "Drain its queues, and remove whatever prevents expansion."},
	{Code: DataSetExpanded, Severity: Warning,
		Meaning: "A shared message data set has expanded. Puts can fail during an expansion, and the data set never shrinks again.",
		Remedy:  "Find out what filled it, such as a stopped consumer."},
	{Code: ExpansionFailed, Severity: Critical,
		Traits:   IsFact,
		Explains: []Effects{when(warningOfSameObject, StructureError, DataSetCapacityLow, ExpansionFailed)},
		Meaning:  "A shared message data set could not expand. MQ sets DSEXPAND(NO) and does not try again.",
		Remedy:   "Remove the cause, then issue ALTER SMDS with DSEXPAND(YES)."},
	{Code: DataSetUnavailable, Severity: Warning,
		Traits:  IsFact,
		Meaning: "A member cannot use a shared message data set, so its backups of the structure fail.",
		Remedy:  "Remove the cause (see CSQE222E), then issue START SMDSCONN or RESET SMDS."},
	{Code: BuffersMisconfigured, Severity: Warning,
		Meaning: "A shared message data set has too few or too many buffers: requests had to wait for a buffer, or the buffers use too much storage. " +
			"If at most 1% of the requests had to wait, the finding about the waits is only info.",
		Remedy: "Change DSBUFS with ALTER SMDS."},
}
