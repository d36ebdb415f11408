package zos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// Read queries a z/OS queue-sharing group for the kinds of data in wanted. Commands are
// addressed to the group, so that any running member (queue manager) can respond; a
// member is queried directly only if the group's response lacks its data. A stand-alone
// queue manager is read as a group of one.
//
// Read fails only if the target is not on z/OS or ctx is done. Other problems are
// reported in Group.Findings.
func Read(ctx context.Context, querier mq.Querier, target mq.Target, wanted DataKinds) (Group, error) {
	if target.Platform != mq.ZOS {
		return Group{}, fmt.Errorf("target %s is not on z/OS", target)
	}
	r := newReader(ctx, querier, target)
	readMembers := r.readMembers
	if !target.Group {
		readMembers = r.readStandalone
		// the other kinds are not read outside a group
		wanted &= Logs | Archives | Usage | BSDS | ArchiveCatalog | Owners | Messages | Notes | Holds | History | PageSets
	}
	steps := []struct {
		kinds DataKinds // the step runs if any of these kinds is wanted
		read  func()
	}{
		{Structures | DataSets | Catalog | Allocations, r.readDefinitions},
		{Structures | DataSets, r.readSummary},
		{Backups, r.readBackups},
		{Connections, r.readConnections},
		{DataSets | Catalog, r.readDataSets},
		{DataSets, r.readDataSetConnections},
		{DataSets, r.readDataSetUsage}, // after the connections
		{Logs, r.readLogs},
		{Applications, r.readApplications},
		{Archives, r.readArchives},
		{Systems, r.readSystems},
		{Usage, r.readUsage},
		{PageSets, r.readPageSets},
		{BSDS, r.readBSDS},
		{Catalog, r.readCatalog},
		{ArchiveCatalog, r.readArchiveCatalog},
		{Repository, r.readRepository},
		{Allocations, r.readAllocations},
		{Messages, r.readMessages},
		{Structures, func() { r.readLostConnections(wanted) }}, // after the messages
		{Usage, r.findOfflinePageSets},                         // after the messages
		{Applications, r.estimateActiveLogs},                   // after the BSDS and the messages
		{Notes, r.readNotes},
		{Holds, r.readHolds}, // after the steps that set the observation time
		{Holds, r.readBackupPoints},
		{Owners, r.readOwners},
		{History, r.readHistory},
	}
	readMembers()
	for _, step := range steps {
		if wanted.Has(step.kinds) && ctx.Err() == nil {
			step.read()
		}
	}
	if err := ctx.Err(); err != nil {
		return Group{}, fmt.Errorf("reading the group %s: %w", target.Name, err)
	}
	return r.finish(), nil
}

// reader holds the state of one call to Read.
type reader struct {
	ctx      context.Context
	querier  mq.Querier
	target   mq.Target
	zone     *time.Location // time zone of the group; nil if unknown
	observed time.Time      // time of the latest response from the group

	group          Group
	members        map[string]*Member
	prefixes       map[string]string // command prefix to member name
	structures     map[string]*Structure
	dataSets       map[dataSetKey]*DataSet
	hasDefinitions bool // DISPLAY CFSTRUCT got a response

	unrecognised   []unrecognisedReply
	invalidReplies []string // the MQSC queries whose reply is reported as failed or incomplete

	failedQueries map[mq.Query]error        // queries that failed, to avoid repeating them
	mqscCache     map[string]cachedResponse // latest MQSC response of each queue manager; see runMQSC
	listingCache  cachedListing             // latest LISTCAT response; only one is kept because listings are large
	interned      map[string]string         // see intern
}

// dataSetKey identifies a shared message data set by its coupling facility structure and
// the member that owns it.
type dataSetKey struct{ structure, owner string }

type cachedResponse struct {
	body    []byte
	replies *mqsc.ZOSResponse
}

type cachedListing struct {
	queueManager string
	body         []byte
	listing      *idcams.Listing
}

func newReader(ctx context.Context, querier mq.Querier, target mq.Target) *reader {
	r := &reader{
		ctx: ctx, querier: querier, target: target, group: Group{Name: target.Name, Admin: Structure{Name: AdminStructure}},
		members: map[string]*Member{}, prefixes: map[string]string{}, structures: map[string]*Structure{}, dataSets: map[dataSetKey]*DataSet{},
		failedQueries: map[mq.Query]error{}, mqscCache: map[string]cachedResponse{}, interned: map[string]string{},
	}
	if target.Zone == "" {
		return r
	}
	zone, err := time.LoadLocation(target.Zone)
	if err != nil {
		r.addFinding(finding.ResponseInvalid, "unknown time zone %q", target.Zone)
	}
	r.zone = zone
	return r
}

// finish returns the group with its members, structures and data sets sorted.
func (r *reader) finish() Group {
	r.reportUnrecognised()
	g := r.group
	for _, m := range r.members {
		g.Members = append(g.Members, *m)
	}
	for _, s := range r.structures {
		g.Structures = append(g.Structures, *s)
	}
	for _, d := range r.dataSets {
		if s, ok := r.structures[d.Structure]; ok && d.Name == "" {
			d.Name = dataSetName(s.Defined.DSGroup, d.Owner)
		}
		g.DataSets = append(g.DataSets, *d)
	}
	slices.SortFunc(g.Members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(g.Structures, func(a, b Structure) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(g.DataSets, func(a, b DataSet) int {
		return cmp.Or(cmp.Compare(a.Structure, b.Structure), cmp.Compare(a.Owner, b.Owner))
	})
	g.Observed = r.observed
	if r.zone != nil && !r.observed.IsZero() {
		g.Observed = r.observed.In(r.zone)
	}
	g.Now = mq.LocalTimestamp(g.Observed)
	return g
}

func (r *reader) addFinding(code finding.Code, format string, args ...any) {
	r.report(finding.New(code, format, args...))
}

func (r *reader) report(f finding.Finding) {
	f = f.For(r.target.Name)
	if !slices.Contains(r.group.Findings, f) {
		r.group.Findings = append(r.group.Findings, f)
	}
}

// memberNames returns the sorted member names.
func (r *reader) memberNames() []string {
	return slices.Sorted(maps.Keys(r.members))
}

// groupAndMembers returns the group name followed by the members. A member named like the
// group, as in a stand-alone target, is listed once.
func (r *reader) groupAndMembers(members []string) []string {
	return append([]string{r.target.Name}, slices.DeleteFunc(members, func(name string) bool { return name == r.target.Name })...)
}

// intern returns a shared copy of value, so that it does not keep the whole response in
// memory.
func (r *reader) intern(value string) string {
	known, ok := r.interned[value]
	if !ok {
		known = strings.Clone(value)
		r.interned[known] = known
	}
	return known
}

func (r *reader) newQuery(language mq.Language, queueManager, text string) mq.Query {
	q := mq.Query{Language: language, QueueManager: queueManager, Text: text}
	if queueManager != r.target.Name && !language.ServedByAgent() {
		q.Scope = r.target.Name
	}
	return q
}

// query sends a query to the group or to a member. Responses are large and not cached, so
// no two callers may send the same query. A failed query is not repeated.
func (r *reader) query(language mq.Language, queueManager, text string) ([]byte, error) {
	q := r.newQuery(language, queueManager, text)
	if err, ok := r.failedQueries[q]; ok {
		return nil, err
	}
	response, err := r.querier.Query(r.ctx, q)
	if err == nil && !response.At.IsZero() && response.At.After(r.observed) && queueManager == r.target.Name {
		r.observed = response.At
	}
	if err != nil {
		r.failedQueries[q] = err
	}
	if noResponse, ok := errors.AsType[*mq.NoResponseError](err); ok && skippedChecks[noResponse.Needs] != "" {
		r.group.Unsupported = append(r.group.Unsupported, language)
		f := finding.New(finding.CheckSkipped, "%s", skippedChecks[noResponse.Needs])
		if noResponse.Needs == mq.NeedsZOSMF {
			f = f.About(finding.Recovery).WithRemedy(`To let mqhk read the BSDS, the catalog and console messages, add connection "zosmf" beside "mqweb".`)
		}
		r.report(f)
	}
	return response.Body, err
}

// skippedChecks describes the checks that depend on each value of
// [mq.NoResponseError.Needs]. The text is the same for every task, so that a report shows it
// once.
var skippedChecks = map[string]string{
	mq.NeedsZOSMF: `these checks need z/OSMF: which logs exist and whether a recovery could read them (BSDS and catalog); ` +
		`the size of the active logs, which is estimated instead (BSDS); how often an SMDS can still expand (catalog); ` +
		`backup, offload and expansion errors (console messages). Add connection "zosmf"`,
	mq.NeedsTranscript: "the backups are not compared with the Db2 table " + BackupTable + ", which only a transcript can contain",
}

// reportUnanswered records queries that got no response. It adds a finding of the form
// "<subject> unknown: <reason>", where subject describes the missing data.
func (r *reader) reportUnanswered(code finding.Code, subject string, queries []mq.Query, err error) {
	if r.ctx.Err() != nil || len(queries) == 0 || !r.group.CanQuery(queries[0].Language) {
		return
	}
	var names []string
	for _, q := range queries {
		name := strings.TrimSuffix(strings.Join(strings.Fields(q.String()), " "), ":")
		if !slices.Contains(r.group.Unanswered, name) {
			r.group.Unanswered = append(r.group.Unanswered, name)
		}
		names = append(names, plaintext.Truncate(name, maxQuotedQuery))
	}
	reason := "no response to " + joinFirstFew(names)
	if text := failureText(err); text != "" {
		reason = text
		if len(names) > 1 {
			reason = joinFirstFew(names) + ": " + reason
		}
	}
	r.report(finding.New(code, "%s unknown: %s", subject, reason).About(subject))
}

// failureText returns the text of err if it says more than that there was no response.
func failureText(err error) string {
	if err == nil || errors.As(err, new(*mq.NoResponseError)) {
		return ""
	}
	return err.Error()
}

// joinFirstFew lists the first few names and counts the rest.
func joinFirstFew(names []string) string {
	const maxNames = 3
	if len(names) <= maxNames {
		return strings.Join(names, "; ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], "; "), len(names)-maxNames)
}
