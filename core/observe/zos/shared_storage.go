package zos

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/sizing"
)

// storageWatch brings an [observe.SharedStorage] up to date. Each member reports the usage of its data
// sets with one command. Whether they may expand takes commands for each structure, of which a
// group can have 63, so the watch asks the most urgent of those questions first.
//
// A value changes only through a reply that has it. No alarm therefore ends because a member is silent.
type storageWatch struct {
	observe.SharedStorage
	reader *reader
	group  *Group // has the members
	states *Group // has the structures
}

// readSharedStorage returns the storage of a group, whose members and whose states of structures
// were just read. Like readStructureStates, it leaves it to the runs to report a failed query.
func readSharedStorage(ctx context.Context, querier mq.Querier, target mq.Target, group, states *Group, request observe.ConditionRequest) observe.SharedStorage {
	w := storageWatch{SharedStorage: request.Storage, reader: newReader(ctx, querier, target), group: group, states: states}
	w.Asked = slices.Clone(w.Asked)
	for _, m := range group.Members {
		w.reader.members[m.Name] = &m
	}
	w.reader.indexPrefixes()
	w.updateStructures()
	w.updateDataSets()
	w.askAboutExpansion(request.Depth)
	return w.SharedStorage
}

func (w *storageWatch) updateStructures() {
	byName := map[string]observe.StructureUse{}
	for _, earlier := range w.Structures {
		if !w.states.isDeleted(earlier.Structure) {
			byName[earlier.Structure] = earlier
		}
	}
	for _, s := range append([]Structure{w.states.Admin}, w.states.Structures...) {
		switch percent := s.UsedPercent(); {
		case s.Status == Failed || s.Status == NotFound: // it has no content
			delete(byName, s.Name)
		case percent.Known:
			byName[s.Name] = observe.StructureUse{Structure: s.Name, UsedPercent: percent.Value, DSExpand: byName[s.Name].DSExpand}
		}
	}
	w.Structures = slices.SortedFunc(maps.Values(byName), func(a, b observe.StructureUse) int { return cmp.Compare(a.Structure, b.Structure) })
}

func (w *storageWatch) updateDataSets() {
	hasListedAll := w.readUsage()
	byKey := map[dataSetKey]observe.DataSetUse{}
	for _, earlier := range w.DataSets {
		key := dataSetKey{earlier.Structure, earlier.Owner}
		isClosed := hasListedAll[earlier.Owner] && w.reader.dataSets[key] == nil
		if !isClosed && !w.states.isDeleted(earlier.Structure) && !w.group.isOutOfUse(earlier.Owner) {
			byKey[key] = earlier
		}
	}
	for key, d := range w.reader.dataSets {
		percent := d.UsedPercent()
		if !percent.Known || !structureNamePattern.MatchString(key.structure) { // the name will be inserted into commands
			continue
		}
		use := byKey[key]
		use.Structure = key.structure
		use.Owner = key.owner
		use.IsStillDue = isDue(use.UsedPercent) && isDue(percent.Value)
		if isDue(percent.Value) && !use.IsStillDue && obstacleIn(w.SharedStorage, use) == "" {
			w.forgetAnswers(&use)
		}
		use.UsedPercent = percent.Value
		byKey[key] = use
	}
	w.DataSets = slices.SortedFunc(maps.Values(byKey), func(a, b observe.DataSetUse) int {
		return cmp.Or(cmp.Compare(a.Structure, b.Structure), cmp.Compare(a.Owner, b.Owner))
	})
}

// isDue reports whether MQ expands a data set with this usage, if it can.
func isDue(usedPercent int64) bool { return usedPercent >= sizing.ExpandPercent }

// forgetAnswers drops the evidence that a data set may expand, which can be hours old. The setting of
// its structure counts for other data sets too, so it stays, but is the next to be asked for.
func (w *storageWatch) forgetAnswers(d *observe.DataSetUse) {
	d.DSExpand = ""
	d.ExpandSt = ""
	w.Asked = slices.DeleteFunc(w.Asked, func(name string) bool { return name == question{}.String() })
}

// readUsage reads the usage into the reader. It returns the members that have listed all their open data sets.
func (w *storageWatch) readUsage() map[string]bool {
	r := w.reader
	replies := map[string]mqsc.Reply{}
	hasMissedCommand := func(name string) bool { return r.members[name].CommandServer != Yes }
	if !slices.ContainsFunc(r.reachableMembers(), hasMissedCommand) {
		if response, err := r.runMQSC(w.group.Name, queries.DataSetUsage, allMembersScope); err == nil {
			r.assignReplies(replies, response, "")
		}
	} else { // a command for all members would wait for the silent one again
		for _, name := range w.responsiveMembers() {
			if response, err := r.runMQSC(name, queries.DataSetUsage, ""); err == nil {
				r.assignReplies(replies, response, name)
			}
		}
	}
	hasListedAll := map[string]bool{}
	for owner, reply := range replies {
		report, hasReport := reply.Message("CSQE280")
		if hasReport {
			r.parseSpaceUsage(owner, report)
		}
		hasListedAll[owner] = hasReport && (report.Ended() || !report.HasRows()) && !reply.Failed
	}
	if len(r.unrecognised)+len(r.invalidReplies) > 0 {
		return nil
	}
	return hasListedAll
}

// responsiveMembers returns those that have just answered DISPLAY LOG.
func (w *storageWatch) responsiveMembers() []string {
	isSilent := func(name string) bool {
		m := w.reader.members[name]
		return m.CommandServer != Yes && !m.Log.Known
	}
	return slices.DeleteFunc(w.reader.reachableMembers(), isSilent)
}

// question is one command about the expansion of data sets. With a structure and an owner, it asks for
// EXPANDST. With only a structure, it asks for DSEXPAND of each of its data sets. The zero value asks for
// DSEXPAND of all structures.
type question struct{ structure, owner string }

func (q question) String() string { return q.structure + "/" + q.owner }

// rank is lowest for the question that says the most.
func (q question) rank() int {
	switch {
	case q.structure == "":
		return 0
	case q.owner != "":
		return 1
	}
	return 2
}

type urgency int

const (
	routine urgency = iota + 1 // it finds an expansion that has failed before the data set drained
	suspect                    // it may begin a warning, or end an alarm
	urgent                     // it may begin a critical alarm
)

// askAboutExpansion sends the most urgent questions. Equally urgent ones take turns.
func (w *storageWatch) askAboutExpansion(depth observe.StorageDepth) {
	isDone := map[question]bool{}
	limit := len(w.responsiveMembers())
	for w.reader.ctx.Err() == nil && (depth == observe.AskAboutSuspects || len(isDone) < limit) {
		open := w.questions() // an answer can raise or settle others
		maps.DeleteFunc(open, func(q question, u urgency) bool {
			return isDone[q] || u == routine && depth == observe.AskAboutSuspects
		})
		if len(open) == 0 {
			break
		}
		turn := map[string]int{}
		for i, name := range w.Asked {
			turn[name] = i + 1
		}
		next := slices.MinFunc(slices.Collect(maps.Keys(open)), func(a, b question) int {
			return cmp.Or(cmp.Compare(open[b], open[a]), cmp.Compare(turn[a.String()], turn[b.String()]),
				cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.String(), b.String()))
		})
		isDone[next] = true
		w.Asked = append(slices.DeleteFunc(w.Asked, func(name string) bool { return name == next.String() }), next.String())
		w.ask(next)
	}
	isOpen := map[string]bool{}
	for q := range w.questions() {
		isOpen[q.String()] = true
	}
	w.Asked = slices.DeleteFunc(w.Asked, func(name string) bool { return !isOpen[name] })
}

// questions returns what is worth asking now.
func (w *storageWatch) questions() map[question]urgency {
	open := map[question]urgency{}
	add := func(q question, u urgency) { open[q] = max(open[q], u) }
	responsive := w.responsiveMembers()
	for _, d := range w.DataSets {
		obstacle := obstacleIn(w.SharedStorage, d)
		mustExpand := isDue(d.UsedPercent)
		u := routine
		switch {
		case mustExpand && obstacle == "":
			u = urgent
		case d.UsedPercent >= FillingPercent:
			u = suspect
		}
		add(question{structure: d.Structure}, u)
		if u > routine && d.DSExpand != "YES" && d.DSExpand != "NO" {
			add(question{}, u)
		}

		// A failed expansion sets DSEXPAND(NO) on the data set, but so can an operator.
		status := question{d.Structure, d.Owner}
		switch {
		case !slices.Contains(responsive, d.Owner):
		case mustExpand:
			add(status, u)
		case obstacle.IsFailure(), d.DSExpand == "NO" && d.ExpandSt == "":
			add(status, suspect)
		case d.DSExpand == "NO":
			add(status, routine)
		}
	}
	return open
}

func (w *storageWatch) ask(q question) {
	switch {
	case q.owner != "":
		w.readExpansionStatus(q.structure, q.owner)
	case q.structure != "":
		w.readDataSetSettings(q.structure)
	default:
		w.readStructureSettings()
	}
}

// query sends one command, and returns the objects in the reply.
func (w *storageWatch) query(queueManager string, q queries.ZOS) []mqsc.Object {
	replies, err := w.reader.runMQSC(queueManager, q, "")
	if err != nil {
		return nil
	}
	return mergeReplies(replies).Objects
}

func (w *storageWatch) dataSet(structure, owner string) *observe.DataSetUse {
	i := slices.IndexFunc(w.DataSets, func(d observe.DataSetUse) bool { return d.Structure == structure && strings.EqualFold(d.Owner, owner) })
	if i < 0 {
		return nil
	}
	return &w.DataSets[i]
}

// readExpansionStatus asks the owner, because only the owner expands a data set.
func (w *storageWatch) readExpansionStatus(structure, owner string) {
	d := w.dataSet(structure, owner)
	for _, o := range w.query(owner, queries.DataSetConnections.For(structure)) {
		status := strings.ToUpper(attrText(o, "EXPANDST"))
		isKnown := status == "NORMAL" || dataSetExpansion.isFault(status)
		if !isKnown || !belongsTo(o, structure) || !strings.EqualFold(attrText(o, "SMDSCONN"), owner) {
			continue
		}
		if status == "NORMAL" && dataSetExpansion.isFault(d.ExpandSt) && d.DSExpand == "NO" { // only ALTER SMDS clears the failure
			d.DSExpand = ""
		}
		d.ExpandSt = status
	}
}

func (w *storageWatch) readDataSetSettings(structure string) {
	for _, o := range w.query(w.group.Name, queries.DataSets.For(structure)) {
		d := w.dataSet(structure, attrText(o, "SMDS"))
		text := attrText(o, "DSEXPAND")
		if d == nil || text == "" || !belongsTo(o, structure) {
			continue
		}
		setting := cmp.Or(parseFlag(text).String(), "DEFAULT")
		if setting == "NO" && d.DSExpand != "NO" && d.ExpandSt == "NORMAL" { // an expansion may have failed since
			d.ExpandSt = ""
		}
		d.DSExpand = setting
	}
}

func (w *storageWatch) readStructureSettings() {
	for _, o := range w.query(w.group.Name, queries.Structures) {
		s := findStructure(w.Structures, attrText(o, "CFSTRUCT"))
		if expands := parseFlag(attrText(o, "DSEXPAND")); s != nil && expands != FlagUnknown {
			s.DSExpand = expands.String()
		}
	}
}

func findStructure(structures []observe.StructureUse, name string) *observe.StructureUse {
	i := slices.IndexFunc(structures, func(s observe.StructureUse) bool { return strings.EqualFold(s.Structure, name) })
	if i < 0 {
		return nil
	}
	return &structures[i]
}

// expandsIn returns the DSEXPAND that applies to a data set.
func expandsIn(storage observe.SharedStorage, d observe.DataSetUse) Flag {
	if s := findStructure(storage.Structures, d.Structure); d.DSExpand == "DEFAULT" && s != nil {
		return parseFlag(s.DSExpand)
	}
	return parseFlag(d.DSExpand)
}

func obstacleIn(storage observe.SharedStorage, d observe.DataSetUse) Obstacle {
	return ObstacleOf(d.ExpandSt, expandsIn(storage, d))
}

// storageFindings reports the structures and data sets that lack room.
func storageFindings(group string, storage observe.SharedStorage) []finding.Finding {
	var findings []finding.Finding
	add := func(f finding.Finding, isFound bool) {
		if isFound {
			findings = append(findings, f)
		}
	}
	for _, s := range storage.Structures {
		add(FullStructureFinding(group, s.Structure, s.UsedPercent))
	}
	for _, d := range storage.DataSets {
		obstacle := obstacleIn(storage, d)
		space := DataSetSpace{
			Group: group, Structure: d.Structure, Owner: d.Owner,
			UsedPercent: d.UsedPercent, Obstacle: obstacle, Remedy: obstacle.Remedy(d.Structure, d.Owner),
			IsOverdue: d.IsStillDue && (d.ExpandSt != "NORMAL" || expandsIn(storage, d) != Yes),
		}
		add(space.UsageFinding())
		add(space.ExpansionFinding())
	}
	return findings
}

// isAboutStorage reports whether a finding of a watch is from storageFindings.
func isAboutStorage(s finding.Subject) bool {
	if s.Code == finding.StructureError {
		return !strings.Contains(s.Object, "/") // see [Member.db2Object]
	}
	return s.Code == finding.DataSetFull || s.Code == finding.DataSetCapacityLow || s.Code == finding.ExpansionFailed
}
