package sdk

// The host also reads these settings of a task, if its plugin has them.
const (
	// SettingDiskWarningPercent (a number) is the usage at which a disk of the target is too full.
	// A watch starts no plugin, so it knows only the thresholds of the built-in ones.
	SettingDiskWarningPercent = "disk_warning_percent"
	// SettingRecordImages (true or false) says that the task records media images. A trigger then
	// leaves room for them, and mqhk target check tests the authority.
	SettingRecordImages = "record_images"
	// SettingBackupQueueManager (a string) names the member that backs up structures, for the runbook.
	SettingBackupQueueManager = "backup_queue_manager"
)
