package zosdriver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// dataCheck is the preflight check ("mqhk target check") of one kind of data that the
// z/OS tasks read.
type dataCheck struct {
	description string
	kinds       zos.DataKinds  // the data to read
	uses        []platform.Use // the purposes, such as planning or deleting, that need the data
	// the check applies only to a queue-sharing group
	groupOnly bool
	// mqhk can work without the data
	optional bool
}

var (
	forAll    = []platform.Use{platform.ForPlan, platform.ForBackup, platform.ForDelete}
	forDelete = []platform.Use{platform.ForPlan, platform.ForDelete}
	forPlan   = []platform.Use{platform.ForPlan}

	// dataChecks lists the checks in the order in which they run. Each check calls
	// zos.Read with its own kinds of data plus those of all earlier checks. The earlier
	// queries are answered from a cache, and only the new queries and findings determine
	// the check's result.
	dataChecks = []dataCheck{
		{description: "members and active logs (DISPLAY GROUP, DISPLAY LOG)", kinds: zos.Logs, uses: forAll},
		{description: "structures and their backups (DISPLAY CFSTRUCT, DISPLAY CFSTATUS)", kinds: zos.Structures | zos.Backups | zos.Connections, uses: forAll, groupOnly: true},
		{description: "restart RBAs (DISPLAY USAGE)", kinds: zos.Usage, uses: forDelete},
		{description: "archive settings (DISPLAY ARCHIVE)", kinds: zos.Archives, uses: forDelete},
		{description: "BSDS of each member (CSQJU004)", kinds: zos.BSDS, uses: forDelete},
		{description: "catalog entries of the archive logs (LISTCAT)", kinds: zos.ArchiveCatalog, uses: forDelete},
		{description: "shared message data sets (DISPLAY SMDS)", kinds: zos.DataSets, uses: forPlan, groupOnly: true},
		{description: "extents of shared message data sets (LISTCAT)", kinds: zos.Catalog, uses: forPlan, groupOnly: true},
		{description: "backup table in Db2 (CSQ.ADMIN_B_STRBACKUP)", kinds: zos.Repository, uses: forPlan, groupOnly: true, optional: true},
		{description: "console messages (SYSLOG)", kinds: zos.Messages, uses: forPlan, optional: true},
	}
)

// Preflight runs the queries of the z/OS tasks and checks the members of a queue-sharing
// group. needs says for which purposes the target is checked. Preflight cannot test the
// authority to change anything, because no query reports the permissions in RACF, the
// z/OS security manager.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	queries := &cachingQuerier{querier: querier, cache: map[mq.Query]cachedResponse{}}
	var results []platform.CheckResult
	var group zos.Group
	var wanted zos.DataKinds
	for _, check := range dataChecks {
		uses := needs.Filter(check.uses...)
		if len(uses) == 0 || check.groupOnly && !target.Group {
			continue
		}
		earlierProblems := group.Findings
		wanted |= check.kinds
		queries.sent = nil
		observed, err := zos.Read(ctx, queries, target, wanted)
		if err != nil {
			return append(results, platform.CheckResult{Description: check.description, Uses: uses, Verdict: platform.Unknown, Detail: err.Error()})
		}
		group = observed
		problems := slices.DeleteFunc(slices.Clone(group.Findings), func(f finding.Finding) bool {
			return slices.Contains(earlierProblems, f) || f.Code == finding.MemberMismatch // see checkMembers
		})
		result := queries.evaluate(problems)
		result.Description = check.description
		result.Uses = uses
		result.Optional = check.optional
		switch queries.neededConnection() {
		case mq.NeedsTranscript:
			continue // no setting or authority would change the result
		case mq.NeedsZOSMF:
			result.Verdict = platform.Unknown
			result.Detail = `needs z/OSMF; add connection "zosmf"`
			result.Optional = true
			// Only a task that deletes archive logs cannot work without the data.
			if slices.Contains(uses, platform.ForDelete) && len(needs.Uses) > 0 {
				result.Verdict = platform.No
				result.Optional = false
			}
		}
		results = append(results, result)
	}
	if target.Group && queries.anySucceeded {
		results = append(results, checkMembers(&group, target, needs)...)
	}
	return results
}

// checkMembers compares the members that the group reports with the configuration.
func checkMembers(group *zos.Group, target mq.Target, needs platform.Needs) []platform.CheckResult {
	configured := platform.CheckResult{Description: "every member is configured", Uses: needs.Filter(forAll...), Verdict: platform.Yes, MQSC: true}
	for _, f := range group.Findings {
		if f.Code == finding.MemberMismatch {
			configured.Verdict = platform.No
			configured.Detail = f.Message
		}
	}
	if !needs.Includes(platform.ForBackup) {
		return []platform.CheckResult{configured}
	}
	// The backup member is the one that runs BACKUP CFSTRUCT. This check is optional,
	// because a task can name its own backup member or a fallback.
	backup := platform.CheckResult{
		Description: "backup member is active",
		Uses:        []platform.Use{platform.ForBackup},
		Optional:    true,
		Verdict:     platform.No,
		MQSC:        true,
	}
	switch m, ok := group.Member(target.Backup); {
	case target.Backup == "":
		backup.Detail = `no backup member is configured; set "backup_queue_manager" in the sharing_group block`
	case !ok:
		backup.Detail = fmt.Sprintf("%s is not a member of %s", target.Backup, target.Name)
	case m.Status != zos.MemberActive:
		backup.Detail = fmt.Sprintf("%s is %s", m.Name, m.Status)
	default:
		backup.Verdict = platform.Yes
	}
	return []platform.CheckResult{configured, backup}
}

// cachingQuerier sends each distinct query only once, and records the queries that it
// sends.
type cachingQuerier struct {
	querier mq.Querier
	cache   map[mq.Query]cachedResponse
	// the queries sent for the current check
	sent         []mq.Query
	anySucceeded bool // at least one query succeeded, in any check
}

type cachedResponse struct {
	response mq.Response
	err      error
}

func (l *cachingQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	r, ok := l.cache[q]
	if !ok {
		r.response, r.err = l.querier.Query(ctx, q)
		l.cache[q] = r
		l.sent = append(l.sent, q)
		l.anySucceeded = l.anySucceeded || r.err == nil
	}
	return r.response, r.err
}

// neededConnection returns the kind of connection that the current check lacks, or "".
func (l *cachingQuerier) neededConnection() string {
	for _, q := range l.sent {
		if e, ok := errors.AsType[*mq.NoResponseError](l.cache[q].err); ok && e.Needs != "" {
			return e.Needs
		}
	}
	return ""
}

// evaluate returns the result of the current check, from the queries sent for it and the
// problems that the parsers reported. If there are problems, the verdict is "no", unless
// queries failed and the system rejected none of them: they then got no response, so the
// verdict is unknown.
func (l *cachingQuerier) evaluate(problems []finding.Finding) platform.CheckResult {
	result := platform.CheckResult{Verdict: platform.Yes}
	var anyFailed, anyRejected bool
	for _, q := range l.sent {
		result.MQSC = result.MQSC || q.Language == mq.MQSC
		err := l.cache[q].err
		anyFailed = anyFailed || err != nil
		anyRejected = anyRejected || errors.As(err, new(*mq.QueryError))
	}
	switch {
	case len(problems) > 0 && (anyRejected || !anyFailed):
		result.Verdict = platform.No
		result.Detail = problems[0].Message
	case len(problems) > 0:
		result.Verdict = platform.Unknown
		result.Detail = problems[0].Message
	case len(l.sent) == 0 || !l.anySucceeded:
		result.Verdict = platform.Unknown
		result.Detail = "not tested: an earlier query failed"
	}
	return result
}
