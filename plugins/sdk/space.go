package sdk

import (
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
)

// Storage is what the host knows about the disk of a log, and no query shows. It is for a
// plugin that calls [space.Decide]; others can ignore it. Sizes are in bytes.
type Storage struct {
	Growth       int64        `json:"growth,omitzero"`         // expected until the next run; 0 if unknown
	Images       ImageHistory `json:"images,omitzero"`         // from the latest [SpacePlan] of a recorded run
	GrowthPerDay int64        `json:"growth_per_day,omitzero"` // as last measured; 0 if unknown
	// HoldsEndIn is the time until the last hold on the target expires. It is 0 if one has no end.
	// Without an agent, it is otherwise at least the expected time until the next run.
	HoldsEndIn time.Duration `json:"holds_end_in,omitzero"`
	// OtherRules are those of the other tasks on the target. The host defers what they keep.
	OtherRules []recovery.RetentionRule `json:"other_rules,omitzero"`

	CanArchive  bool   `json:"can_archive,omitzero"`   // the task has a store to which the host can copy
	StoreOnDisk bool   `json:"store_on_disk,omitzero"` // that store is on the disk of the log
	SaveLibrary string `json:"save_library,omitzero"`  // IBM i: the library of its save files

	// WaitsForUnits is set in an apply, where the host acts on [Action.LogWrite]. In a dry run, the
	// plugin must itself leave out a command that an operator could not safely issue now.
	WaitsForUnits bool `json:"waits_for_units,omitzero"`
	// WantsOptions asks for SpacePlan.ImageOption, for mqhk plan --need.
	WantsOptions bool `json:"wants_options,omitzero"`
}

// ImageHistory is what runs have learned about the media images of a queue manager.
type ImageHistory struct {
	Bytes    int64              `json:"bytes,omitzero"`    // the latest estimate of their size
	Measured *space.Measurement `json:"measured,omitzero"` // the last ones that succeeded
	// Failures counts the attempts since the media recovery point last moved that left it in
	// the segment FailedAt. FailedLog is the size of the log from there on, after the last one.
	Failures  int    `json:"failures,omitzero"`
	FailedAt  string `json:"failed_at,omitzero"`
	FailedLog int64  `json:"failed_log,omitzero"`
	// EndedIn is the segment in which images ended that succeeded without moving the point. They
	// count as a failure until it moves, which may take a checkpoint.
	EndedIn string `json:"ended_in,omitzero"`

	// LogSamples has the log that applications wrote between the images, oldest first.
	LogSamples []LogSample `json:"log_samples,omitzero"`

	// Rollback is set if MQ has rolled back a unit of work during images.
	Rollback Rollback `json:"rollback,omitzero"`
	// Postponed is set while applies leave the images out because of a unit of work.
	Postponed Postponement `json:"postponed,omitzero"`
}

// LogSample is the log of a period, which is usually a day.
type LogSample struct {
	End     time.Time     `json:"end"`
	EndedIn string        `json:"ended_in"` // the segment that was current then
	Period  time.Duration `json:"period"`
	Bytes   int64         `json:"bytes"`
}

// Rollback describes media images during which MQ rolled back a unit of work. It is forgotten when
// the active log has more extents.
type Rollback struct {
	EndedIn string `json:"ended_in"` // the segment in which they ended; empty once there are newer images
	Extents int    `json:"extents"`  // primary and secondary
}

// Postponement says since when media images have waited. It ends when the media recovery point
// leaves the segment At.
type Postponement struct {
	Since time.Time `json:"since"`
	At    string    `json:"at"`
}

// SpacePlan says how a plan uses the disk of the log. If it writes much, the host lets the
// queue managers of one machine take turns, and asks for the plan again.
type SpacePlan struct {
	Disk        space.Disk     `json:"disk"`
	Decision    space.Decision `json:"decision"`
	Images      ImageHistory   `json:"images,omitzero"`
	ImageOption *ImageOption   `json:"image_option,omitzero"`
	// Kept lets the host forecast when the disk will be full, each time it measures the disk.
	Kept disk.KeptLog `json:"kept,omitzero"`
}

// ImageOption says what media images would do if an operator recorded them after the deletes.
type ImageOption struct {
	space.Step
	Commands   []string `json:"commands,omitzero"`
	OldestUnit string   `json:"oldest_unit,omitzero"` // see [space.AfterImages]
	// NeedsLimitsLifted is set if they help only without the recovery window and the limits of the task,
	// or without the copies that an unreadable store cannot take.
	NeedsLimitsLifted bool `json:"needs_limits_lifted,omitzero"`

	// DueBytes is the likely size of the images that the task records by itself as soon as DueFromFree
	// bytes are free, even if they free nothing. It is 0 if it records none.
	DueBytes    int64 `json:"due_bytes,omitzero"`
	DueFromFree int64 `json:"due_from_free,omitzero"`
}
