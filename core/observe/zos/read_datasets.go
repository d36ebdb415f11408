package zos

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/queries"
)

// ensureDataSet returns the data set for a structure and owner, creating it if necessary.
// It returns nil if a name is empty or has a wildcard, as in a command echoed on the
// console.
func (r *reader) ensureDataSet(structure, owner string) *DataSet {
	key := dataSetKey{strings.ToUpper(strings.TrimSpace(structure)), strings.ToUpper(strings.TrimSpace(owner))}
	if key.structure == "" || key.owner == "" || strings.Contains(key.structure+key.owner, "*") {
		return nil
	}
	if r.dataSets[key] == nil {
		key.structure = r.intern(key.structure)
		key.owner = r.intern(key.owner)
		r.dataSets[key] = &DataSet{Structure: key.structure, Owner: key.owner}
	}
	return r.dataSets[key]
}

// offloadingStructures returns the sorted names of the structures that have shared
// message data sets. It includes those that may have them, because neither their
// definition (DISPLAY CFSTRUCT) nor their status (OffloadUse) is known.
func (r *reader) offloadingStructures() []string {
	var names []string
	for name, s := range r.structures {
		if s.Offloads() || !r.hasDefinitions && s.OffloadUse == "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// readDataSets reads the status and definition of the shared message data sets.
func (r *reader) readDataSets() {
	for _, o := range r.queryCFStatus(queries.DataSetStates, "SMDS") {
		if d := r.ensureDataSet(attrText(o, "CFSTATUS"), attrText(o, "SMDS")); d != nil {
			d.Status = parseStatus(attrText(o, "STATUS"))
			d.Access = strings.ToUpper(attrText(o, "ACCESS"))
		}
	}
	for _, name := range r.offloadingStructures() {
		response, ok := r.queryAny(queries.DataSets.For(name))
		if !ok {
			continue
		}
		for _, o := range response.Objects {
			if !belongsTo(o, name) {
				continue
			}
			if d := r.ensureDataSet(name, attrText(o, "SMDS")); d != nil {
				d.DSBufs = attrNumber(o, "DSBUFS")
				d.DSExpand = parseFlag(attrText(o, "DSEXPAND"))
			}
		}
	}
}

// belongsTo reports whether an object in a response belongs to a structure. A response
// may include objects of other structures. An object that names no structure is accepted.
func belongsTo(o mqsc.Object, structure string) bool {
	name, ok := o.Get("CFSTRUCT")
	return !ok || strings.EqualFold(name, structure)
}

// readDataSetConnections reads DISPLAY SMDSCONN. Each member reports its own connections
// to the data sets of all owners.
func (r *reader) readDataSetConnections() {
	for _, name := range r.offloadingStructures() {
		for member, response := range r.queryEach(queries.DataSetConnections.For(name)) {
			for _, o := range response.Objects {
				if !belongsTo(o, name) {
					continue
				}
				d := r.ensureDataSet(name, attrText(o, "SMDSCONN"))
				if d == nil {
					continue
				}
				if d.Connections == nil {
					d.Connections = make([]DataSetConnection, 0, len(r.members))
				}
				d.Connections = append(d.Connections, DataSetConnection{
					Member:    r.intern(member),
					OpenMode:  r.intern(strings.ToUpper(attrText(o, "OPENMODE"))),
					Status:    r.intern(strings.ToUpper(attrText(o, "STATUS"))),
					Available: r.intern(strings.ToUpper(attrText(o, "AVAIL"))),
					Expansion: r.intern(strings.ToUpper(attrText(o, "EXPANDST"))),
				})
			}
		}
	}
	for _, d := range r.dataSets {
		slices.SortFunc(d.Connections, func(a, b DataSetConnection) int { return strings.Compare(a.Member, b.Member) })
	}
}

// readDataSetUsage reads DISPLAY USAGE TYPE(SMDS). Each member reports the data sets that
// it owns. TYPE(ALL) is avoided because its page set report reads every page set.
func (r *reader) readDataSetUsage() {
	if r.hasDefinitions && len(r.offloadingStructures()) == 0 {
		return
	}
	for owner, response := range r.queryEach(queries.DataSetUsage) {
		for _, message := range response.Messages {
			switch {
			case message.Is("CSQE280"):
				r.parseSpaceUsage(owner, message)
			case message.Is("CSQE285"):
				r.parseBufferUsage(owner, message)
			}
		}
	}
}

// parseSpaceUsage parses the space report, CSQE280I, of a member's data sets.
func (r *reader) parseSpaceUsage(owner string, message mqsc.Message) {
	table, ok := r.usageTable(owner, message)
	if !ok {
		return
	}
	for _, row := range table.Rows {
		d := r.ensureDataSet(table.Get(row, "STRUCTURE"), owner)
		if d == nil {
			continue
		}
		// cell returns the number in the column whose heading has the given words.
		cell := func(heading ...string) Number { return parseNumber(table.Get(row, heading...)) }
		d.Usage = SpaceUsage{
			Known:       true,
			Messages:    cell("MESSAGES"),
			Total:       cell("TOTAL", "BLOCKS"),
			Data:        cell("TOTAL", "DATA"),
			Used:        cell("USED", "DATA"),
			UsedPercent: cell("USED", "PART"),
		}
	}
}

// parseBufferUsage parses the buffer report, CSQE285I, of a member's data sets.
func (r *reader) parseBufferUsage(owner string, message mqsc.Message) {
	table, ok := r.usageTable(owner, message)
	if !ok {
		return
	}
	for _, row := range table.Rows {
		d := r.ensureDataSet(table.Get(row, "STRUCTURE"), owner)
		if d == nil {
			continue
		}
		cell := func(heading ...string) Number { return parseNumber(table.Get(row, heading...)) }
		d.Buffers = BufferUsage{
			Known:      true,
			BlockBytes: parseBytes(table.Get(row, "BLOCK", "SIZE")),
			Total:      cell("TOTAL"),
			InUse:      cell("IN", "USE"),
			Saved:      cell("SAVED"),
			Empty:      cell("EMPTY"),
			ReadsSaved: cell("READS", "SAVED"),
			LowestFree: cell("LOWEST", "FREE"),
			WaitRate:   cell("WAIT", "RATE"),
		}
	}
}

// usageTable parses the table of a report. It returns false if there is no usable table,
// and adds a finding unless the report has no rows, which is normal for a member that
// owns no data set.
func (r *reader) usageTable(owner string, message mqsc.Message) (mqsc.Table, bool) {
	table, ok := message.ReadTable()
	if !ok && message.HasRows() {
		r.report(finding.New(finding.ResponseInvalid, "DISPLAY USAGE TYPE(SMDS) of %s: cannot parse the table in %s", owner, message.ID).About(owner))
	}
	return table, ok
}
