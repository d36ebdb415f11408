package sdk

// Object is an item that a plan reports on, other than a log segment. Verdict and Reason
// are the plugin's assessment of the item, as shown in the report.
type Object struct {
	Kind       string            `json:"kind,omitzero"` // any word, such as "queue"; see also [ObjectStructure]
	Name       string            `json:"name,omitzero"`
	Owner      string            `json:"owner,omitzero"`
	Attributes map[string]string `json:"attributes,omitzero"`
	Verdict    string            `json:"verdict,omitzero"`
	Reason     string            `json:"reason,omitzero"`

	// Recoverable is set if the recovery of the target depends on this object. The worst
	// answer among a plan's objects is the plugin's verdict on the target.
	Recoverable Recoverability `json:"recoverable,omitzero"`
}

// Recoverability says whether a recovery would succeed now.
type Recoverability string

// The answers. The host treats any other as RecoverabilityUnknown.
const (
	Recoverable           Recoverability = "yes"
	NotRecoverable        Recoverability = "no"
	RecoverabilityUnknown Recoverability = "unknown" // a check has failed
	// RecoverabilityUnverified means that the connection or the site does not let the plugin look. It
	// is no alarm. Give the reason in a finding.CheckSkipped about finding.Recovery.
	RecoverabilityUnverified Recoverability = "unverified"
)

// The host gives these kinds of object a meaning, whichever plugin reports them.
const (
	// ObjectStructure is a coupling facility structure. Its verdict may be a [Recoverability].
	ObjectStructure = "structure"
	// ObjectDataSet is the shared message data set that the member Owner has for the structure Name.
	ObjectDataSet = "data-set"
	// ObjectRecovery sums up the other objects. Its verdict is a [Recoverability], and a short
	// report omits it if that is yes or unverified.
	ObjectRecovery = "recovery"
	// ObjectProbe is the probe ID of FDC records. Reports and the dashboard have a table of probes.
	ObjectProbe = "probe"
	// ObjectConfiguration is the configuration that the plan saves. Its reason is a summary.
	ObjectConfiguration = "configuration"
	// ObjectChange is a difference from the configuration that was saved before. The dashboard
	// lists it, and it is an event for notifications.
	ObjectChange = "change"
)

// The host gives these attributes a meaning.
const (
	// of a structure
	AttributeStatus  = "status"  // STATUS of DISPLAY CFSTATUS; see [Object.IsSoundStructure]
	AttributeRecover = "recover" // RECOVER of DISPLAY CFSTRUCT

	// A summary shows these after the name of any object.
	AttributeBackupAge   = "backup_age_seconds"
	AttributeUsedPercent = "used_percent"

	// If AttributeBackupAge is a [Gauge] with a metric, the host reports backup-late once it has
	// grown to this many seconds, even without a run. Set it only if the task takes the backups.
	AttributeBackupLateAfter = "backup_late_after_seconds"

	// A JCL script has a comment with the command that recovers an object, and with its cost.
	AttributeRecoverCommand  = "recover_command"
	AttributeRecoveryMinutes = "recovery_minutes"
	AttributeLogToRead       = "log_to_read"

	// of a probe
	AttributeCount     = "count" // of records
	AttributeFirst     = "first" // time of the first record
	AttributeLast      = "last"
	AttributeComponent = "component"
	AttributeError     = "error"
	AttributeFile      = "file" // that has the first record
)

// IsSoundStructure reports whether o is a structure that needs no recovery. That ends the
// finding structure-failed of earlier runs, also of other tasks.
func (o Object) IsSoundStructure() bool {
	status := o.Attributes[AttributeStatus]
	return o.Kind == ObjectStructure && (status == "ACTIVE" || status == "INBACKUP" || status == "NOTFOUND")
}
