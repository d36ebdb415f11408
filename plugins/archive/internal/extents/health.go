package extents

import (
	"context"
	"fmt"
	"sort"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// logFindings returns findings about the health of the log. Each
// check function below returns the text of a warning, or "" if there is no problem.
func logFindings(ctx context.Context, querier mq.Querier, facts multi.ExtentFacts, request sdk.Request) []finding.Finding {
	var found []finding.Finding
	name := request.Target.Name
	log := facts.Log
	if text := checkActiveSpan(log); text != "" {
		found = append(found, finding.ForTarget(name, finding.LogFilling, "%s", text))
	}
	if text := checkLogUsage(log); text != "" {
		found = append(found, finding.ForTarget(name, finding.LogFilling, "%s", text).WithMeasurement(float64(max(log.InUse, log.Utilised)), finding.Percent))
	}
	if len(log.Suppressed) > 0 {
		found = append(found, finding.ForTarget(name, finding.CheckSkipped, "qm.ini suppresses %s in the error log", strings.Join(log.Suppressed, ", ")).
			WithRemedy("Remove the messages from ExcludeMessage and SuppressMessage, and include I in Severities."))
	}
	if text := checkPermissions(ctx, querier, name, log); text != "" {
		found = append(found, finding.ForTarget(name, finding.OthersMayDelete, "%s", text).About(log.Directory))
	}
	return found
}

// fillingPercent of the primary and secondary files is the use from which the log is reported. MQ
// adds secondary files by itself, and rolls back units of work only when those are full too.
const fillingPercent = 80

// checkActiveSpan warns if the active log, which is the span of extents that a restart would
// read, is near its limit. That limit also applies to a linear log.
func checkActiveSpan(log multi.Log) string {
	_, restart, err := mq.ParseExtent(log.Restart)
	_, current, errCurrent := mq.ParseExtent(log.Current)
	if err != nil || errCurrent != nil || log.Primary <= 0 {
		return ""
	}
	span := mq.ExtentDistance(restart, current) + 1
	if span <= log.Primary || span*100 < (log.Primary+log.Secondary)*fillingPercent {
		return ""
	}
	text := fmt.Sprintf("a restart would read %s, %s to %s, but there are only %d primary files",
		humanize.Count(span, terms.Segment), log.Restart, log.Current, log.Primary)
	if log.Secondary > 0 {
		text += fmt.Sprintf(" and %d secondary files", log.Secondary)
	}
	return text
}

// checkLogUsage does the same with MQ's own figures. They are percentages of the primary files,
// and exceed 100 while secondary files are in use.
func checkLogUsage(log multi.Log) string {
	limit := fillingPercent
	if log.Primary > 0 {
		limit = fillingPercent * (log.Primary + log.Secondary) / log.Primary
	}
	var warnings []string
	if log.InUse >= limit {
		warnings = append(warnings, fmt.Sprintf("%d%% of the primary log space is in use for restart recovery (LOGINUSE)", log.InUse))
	}
	if log.Utilised >= limit {
		warnings = append(warnings, fmt.Sprintf("the recent workload needs %d%% of the primary log space (LOGUTIL)", log.Utilised))
	}
	return strings.Join(warnings, "; ")
}

// mqmGroup is the group that owns a queue manager's files.
const mqmGroup = "mqm"

// checkPermissions warns if anyone other than the owner, group mqm and the queue manager's own pod
// can delete files in the log directory, and suggests a fix. Deleting requires only write permission
// on the directory, unless the sticky bit is set. A group named after the owner is assumed to
// have no other members. Unknown permissions, as on Windows, give no warning.
func checkPermissions(ctx context.Context, querier mq.Querier, target string, log multi.Log) string {
	// mode has the form that ls -l prints: index 5 is the group's write permission, 8 the
	// write permission of others, and 9 the sticky bit.
	mode := log.Mode
	if mq.IsWindowsPath(log.Directory) || len(mode) < len("drwxrwxrwx") || mode[0] != 'd' || strings.ContainsRune("tT", rune(mode[9])) {
		return ""
	}
	owner, group, hasGroup := strings.Cut(log.Owner, ":")
	var users, remedy []string
	if mode[8] == 'w' {
		users = append(users, "every user")
		remedy = append(remedy, "chmod o-w")
	}
	if mode[5] == 'w' && hasGroup && group != mqmGroup && group != owner && !observe.IsRootGroup(group) {
		response, _ := querier.Query(ctx, mq.Query{Language: mq.CTL, QueueManager: target, Text: "id"}) // without it, the group counts as foreign
		account := observe.ParseAccount(string(response.Body))
		rightGroup := mqmGroup
		if account.RunsMQImage(log.Owner) {
			rightGroup = "root"
		}
		if !account.HasPodGroupOf(log.Owner) {
			users = append(users, "the group "+group)
			remedy = append(remedy, "chgrp "+rightGroup)
		}
	}
	if len(users) == 0 {
		return ""
	}
	return fmt.Sprintf("%s can delete files in %s (%s, %s); to fix: %s", strings.Join(users, " and "), log.Directory, mode, log.Owner, strings.Join(remedy, ", "))
}

// archiveGapFindings reports a gap among the needed extents that are no longer on the
// system. For example, extent 5 is in a store, extent 6 is in no store, and extent 7 is
// on the system. A recovery that starts from extent 5 would stop at 6.
func (p planner) archiveGapFindings() []finding.Finding {
	segments := p.manager.Inventory.Segments
	// Find the oldest extent that a data backup or media recovery needs.
	oldestNeeded := len(segments)
	var required recovery.RequiredRange
	for _, candidate := range p.manager.Inventory.Required {
		if candidate.Kind != recovery.DataBackup && candidate.Kind != recovery.Media {
			continue
		}
		// The required range starts in the extent before the first one that begins after
		// it.
		next := sort.Search(len(segments), func(i int) bool { return segments[i].From > candidate.From })
		if i := max(next-1, 0); i < oldestNeeded {
			oldestNeeded = i
			required = candidate
		}
	}
	hasVerifiedCopy := make(map[recovery.SegmentID]bool)
	for _, c := range p.manager.Inventory.Copies {
		hasVerifiedCopy[c.Segment] = hasVerifiedCopy[c.Segment] || c.Verified
	}
	// Go through the extents that are absent from the system, oldest first, up to the
	// first one that is present. Look for one with a copy that is followed by one
	// without.
	var firstArchived, firstMissing string
	for _, s := range segments[oldestNeeded:] {
		switch {
		case s.State != recovery.Absent && firstMissing == "":
			return nil
		case s.State != recovery.Absent:
			return []finding.Finding{finding.New(finding.LogGap, "%s: the archived extents starting at %s have a gap: %s is in no "+
				"store, so recovery from before it (%s, %s) would stop there",
				p.request.Target.Name, firstArchived, firstMissing, required.Kind, required.Source).
				WithRemedy("Look for the missing extents on other media, or treat the copies before the gap as unusable. Take and note a new data backup.")}
		case hasVerifiedCopy[s.ID] && firstArchived == "":
			firstArchived = s.ID.Name
		case !hasVerifiedCopy[s.ID] && firstArchived != "" && firstMissing == "":
			firstMissing = s.ID.Name
		}
	}
	return nil
}
