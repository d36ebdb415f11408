package operation

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// ConditionTimeout limits the queries of a watch.
	ConditionTimeout = time.Minute
	// rewriteAfter is how often the agent stores a watch that has not changed. Each write
	// is synced, and a fleet can have thousands of targets.
	rewriteAfter = 20 * time.Minute
	// maxKeptLogAge is when the forecast of a task that no longer runs is forgotten. It allows for monthly runs.
	maxKeptLogAge = 32 * 24 * time.Hour
)

// WatchRequest is the input of [Env.WatchTarget].
type WatchRequest struct {
	Target       mq.Target
	Managed      bool          // see [record.Watch]
	Interval     time.Duration // likewise
	IsTranscript bool
	Timeout      time.Duration // zero means ConditionTimeout
	LocalDisks   disk.List     // the stores and the state directory, as just measured

	// These describe the run that makes the watch, if any.
	InRun       bool
	EndsRun     bool
	AfterApply  bool              // see [record.Growth.Add]
	ReadCopies  bool              // see record.Watch.CopiesRead
	Images      *sdk.ImageHistory // if set, it replaces record.Watch.Images
	Unreachable error             // if set, the target is not tried again
	// KeptLog replaces the entries of its tasks in record.Watch.KeptLog.
	KeptLog map[string]disk.KeptLog
	// EarlierLogSpace replaces the measurement of the log disk, unless it returns the zero value. It is for
	// a watch that other targets have overtaken, and may be nil.
	EarlierLogSpace func() disk.Space
	// ClaimHost returns the targets on the host, or nothing if another watch of the run surveys it. It may be nil.
	ClaimHost func(context.Context) []mq.Target
}

// reading is what one attempt has read from a target.
type reading struct {
	observe.Condition
	survey *record.HostSurvey
}

// WatchTarget reads whether a target is running and has room, and records that in the
// ledger. It changes nothing on the target. A target that cannot be read is not an error;
// see record.Watch.Failures. The result is valid even if the ledger fails.
func (e Env) WatchTarget(ctx context.Context, request WatchRequest) (record.Watch, error) {
	target := request.Target
	start := time.Now()
	read, now, observeErr := e.readCondition(ctx, request)
	c := read.Condition
	if request.EarlierLogSpace != nil {
		c.Disks = withLogSpace(c.Disks, request.EarlierLogSpace())
	}
	previous, err := e.Ledger.Watch(ctx, target.Name)
	activity := previous.Activity
	if observeErr == nil && request.Managed {
		activity = e.nextActivity(ctx, target, previous, c, now)
	}
	c.Findings = append(c.Findings, e.checkActiveInstance(ctx, target, c, activity)...)
	if ctx.Err() != nil {
		return record.Watch{}, context.Cause(ctx)
	}
	watch := e.nextWatch(previous, request, c, now, observeErr)
	watch.Activity = activity
	if err != nil || !request.InRun && isRepetition(previous, watch) {
		return watch, err
	}
	// A run or an operator may have changed it since it was read.
	err = e.Ledger.UpdateWatch(ctx, target.Name, func(stored *record.Watch) {
		if stored.At.After(now) && time.Since(start) > 2*ConditionTimeout { // this process was suspended, and another has a newer watch
			watch = *stored
			return
		}
		watch = e.nextWatch(*stored, request, c, now, observeErr)
		watch.Activity = activity
		watch.Survey = cmp.Or(read.survey, watch.Survey)
		*stored = watch
	})
	if err != nil || observeErr != nil || !request.Managed || !showsRole(c) {
		return watch, err
	}
	return watch, e.recordPeers(ctx, target, watch)
}

// withLogSpace returns disks with another measurement of the log disk, if that is of the same file system.
func withLogSpace(disks disk.List, space disk.Space) disk.List {
	disks = slices.Clone(disks)
	for i, d := range disks {
		if d.Has(disk.Log) && space.Size > 0 && d.Size == space.Size {
			disks[i].Space = space
		}
	}
	return disks
}

// nextWatch returns the watch after an attempt with the given results of readCondition.
func (e Env) nextWatch(previous record.Watch, request WatchRequest, c observe.Condition, now time.Time, observeErr error) record.Watch {
	target := request.Target
	watch := previous
	watch.Target = target.Name
	watch.Platform = target.Platform
	if previous.Platform != "" && previous.Platform != target.Platform { // nothing would check them again
		watch.Findings = nil
		watch.Storage = observe.SharedStorage{}
	}
	if request.Managed || !previous.Managed { // a trial with --estate says nothing about the configured target
		watch.Manager = target.Manager
		watch.Estate = e.AbsoluteEstate(target)
		watch.Machine = cmp.Or(e.Machines[target.Name], watch.Machine)
	}
	watch.Host = e.Host
	watch.Interval = request.Interval
	watch.Managed = previous.Managed || request.Managed
	if observeErr != nil {
		watch.Failures++
		watch.Error = excerpt(observeErr.Error())
	} else {
		c.Disks = slices.Concat(c.Disks, request.LocalDisks)
		c = e.withLogin(c, target, previous)
		watch = withCondition(watch, c, now, request.AfterApply)
		watch.Findings = confirmOutOfSync(watch.Findings, previous, c, request)
	}
	watch = watch.WithChanges(previous, now)
	if watch.Retired != nil && watch.IsRunning() {
		watch.Managed = request.Managed
		watch.WasRetired = watch.Retired.At
		watch.Retired = nil
	}
	if request.Images != nil {
		watch.Images = *request.Images
	}
	watch.KeptLog = nextKeptLog(previous, watch, request.KeptLog, now)
	if request.ReadCopies {
		watch.CopiesRead = now
	}
	return watch
}

// nextKeptLog returns the value of watch.KeptLog after a run has planned some tasks, if any. It notes
// the severity of each forecast, because it takes more to end an alarm than to avoid one.
func nextKeptLog(previous, watch record.Watch, planned map[string]disk.KeptLog, now time.Time) map[string]disk.KeptLog {
	all := map[string]disk.KeptLog{}
	maps.Copy(all, previous.KeptLog)
	for task, kept := range planned {
		kept.At = now // the plugin may know only the target's clock
		all[task] = kept
	}
	for task, kept := range all {
		if kept.Duration == 0 || watch.Standby || now.Sub(kept.At) > maxKeptLogAge {
			delete(all, task)
			continue
		}
		log := watch.LogDisk(task)
		log.Kept = kept
		log.Kept.LastSeverity = previous.LogDisk(task).Severity(now)
		kept.LastSeverity = log.Severity(now)
		all[task] = kept
	}
	return all
}

// AbsoluteEstate returns where the clock of a simulated target is, even after it has left the configuration.
func (e Env) AbsoluteEstate(target mq.Target) string {
	if e.EstateOf == nil || e.EstateOf(target) == "" {
		return ""
	}
	dir, _ := filepath.Abs(e.EstateOf(target)) // otherwise the clock of this machine applies
	return dir
}

// readCondition returns the condition of the target, and its time by the clock of [record.Watch].
func (e Env) readCondition(ctx context.Context, request WatchRequest) (c reading, now time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(request.Timeout, ConditionTimeout))
	defer cancel()
	target := request.Target
	now, err = e.AgentTime(ctx, target)
	if err != nil {
		return c, now, err
	}
	target.SeenRunning = e.SeenRunning(ctx, target)
	if request.Unreachable != nil {
		return c, now, request.Unreachable
	}
	var wanted observe.ConditionRequest
	if drivers.TraitsOf(target.Platform).LogInPool {
		wanted.Journal = e.knownJournal(ctx, target, now)
	}
	if target.Group {
		wanted.Storage, wanted.Depth = e.storageRequest(ctx, request)
	}
	err = e.Observe(ctx, target, func(cache *querycache.Cache) error {
		condition, err := drivers.For(target).Condition(ctx, cache.View(), target, wanted)
		c.Condition = condition
		if err == nil {
			c.survey = e.surveyHost(ctx, request, cache)
		}
		return err
	})
	if request.IsTranscript && !c.Observed.IsZero() {
		now = c.Observed
	}
	return c, now, err
}

// storageRequest returns what earlier watches know about the shared storage of a group, and how much this one reads.
func (e Env) storageRequest(ctx context.Context, request WatchRequest) (observe.SharedStorage, observe.StorageDepth) {
	if !request.isRegular() { // the agent's runs must not add to the commands of its watch
		return observe.SharedStorage{}, observe.SkipStorage
	}
	watch, err := e.Ledger.Watch(ctx, request.Target.Name)
	switch {
	case err != nil: // that must not end an alarm
		return observe.SharedStorage{}, observe.SkipStorage
	case request.InRun: // the next one may be a day away
		return watch.Storage, observe.AskAboutSuspects
	}
	return watch.Storage, observe.AskInTurns
}

func (e Env) condition(ctx context.Context, target mq.Target, request observe.ConditionRequest) (observe.Condition, error) {
	var c observe.Condition
	err := e.Observe(ctx, target, func(cache *querycache.Cache) (err error) {
		c, err = drivers.For(target).Condition(ctx, cache.View(), target, request)
		return err
	})
	return c, err
}

// SeenRunning returns the members of a group that an earlier watch has found running.
func (e Env) SeenRunning(ctx context.Context, target mq.Target) []string {
	if e.Ledger == nil || !target.Group {
		return nil
	}
	watch, err := e.Ledger.Watch(ctx, target.Name)
	if err != nil { // that must not end an alarm
		return target.Members
	}
	return watch.SeenRunning
}

// knownJournal returns what an earlier watch of the same day has found, or the zero value.
func (e Env) knownJournal(ctx context.Context, target mq.Target, now time.Time) observe.JournalLocation {
	watch, err := e.Ledger.Watch(ctx, target.Name)
	if err != nil || watch.Disks.Of(disk.Log).Error != "" || watch.At.UTC().YearDay() != now.UTC().YearDay() {
		return observe.JournalLocation{}
	}
	return watch.JournalLocation
}

// withCondition returns watch with new evidence.
func withCondition(watch record.Watch, c observe.Condition, now time.Time, afterApply bool) record.Watch {
	if watch.Since.IsZero() {
		watch.Since = now
	}
	watch.Failures = 0
	watch.Error = ""
	watch.At = now
	watch.Standby = c.Standby
	watch.SharesLog = c.SharesLog
	seen := slices.Concat(watch.SeenRunning, c.RunningMembers)
	slices.Sort(seen)
	watch.SeenRunning = slices.Compact(seen)
	watch.Checked = c.Checked
	watch.DamagedAt = c.DamagedAt
	if c.Storage != nil {
		watch.Storage = *c.Storage
	}
	watch.Findings = finding.Limit(c.OpenFindings(watch.Findings))
	log := c.Disks.Of(disk.Log)
	if log.Error == "" {
		watch.JournalLocation = c.JournalLocation
		if log.Name != watch.Disks.Of(disk.Log).Name {
			watch.Growth = record.Growth{}
			watch.History = disk.History{}
		}
	}
	if log.Size > 0 {
		watch = watch.WithLogSpace(now, log.Space, afterApply)
	}
	watch.StoreGrowth = maps.Clone(watch.StoreGrowth)
	for _, d := range c.Disks {
		if d.Size > 0 && d.FileSystem != watch.Disks.Earlier(d).FileSystem { // a new mount is no growth
			delete(watch.StoreGrowth, d.Name)
		}
	}
	watch.Disks = c.Disks.After(watch.Disks)
	for i, d := range watch.Disks {
		watch.Disks[i].Error = excerpt(d.Error)
	}
	if afterApply {
		watch.StoreGrowth = storeGrowth(watch)
	}
	return watch
}

func storeGrowth(watch record.Watch) map[string]record.Growth {
	growth := map[string]record.Growth{}
	for _, d := range watch.Disks {
		if d.Size > 0 && slices.ContainsFunc(d.Roles, disk.Role.IsStore) {
			growth[d.Name] = watch.StoreGrowth[d.Name].Add(watch.At, d.Space, false)
		}
	}
	return growth
}

// isRepetition reports whether watch tells nothing that the stored one does not.
func isRepetition(stored, watch record.Watch) bool {
	return watch.At.Sub(stored.At).Abs() < rewriteAfter &&
		watch.Failures == stored.Failures &&
		watch.Interval == stored.Interval &&
		watch.Managed == stored.Managed &&
		watch.Retired == stored.Retired &&
		watch.Standby == stored.Standby &&
		watch.Activity.QMID == stored.Activity.QMID &&
		watch.Activity.FirstSeen.Equal(stored.Activity.FirstSeen) &&
		watch.DamagedAt == stored.DamagedAt &&
		watch.Storage.Equal(stored.Storage) &&
		slices.Equal(watch.SeenRunning, stored.SeenRunning) &&
		slices.EqualFunc(watch.Disks, stored.Disks, disk.Disk.IsJudgedLike) &&
		slices.Equal(watch.Checked, stored.Checked) &&
		slices.Equal(watch.Findings, stored.Findings)
}

// excerpt limits the text of an error, which may contain a target's output.
func excerpt(text string) string {
	return plaintext.Truncate(strings.ToValidUTF8(text, "?"), 500)
}
