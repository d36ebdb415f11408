package zos

import (
	"slices"
	"strings"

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
	d := r.dataSets[key]
	if d == nil {
		key.structure = r.intern(key.structure)
		key.owner = r.intern(key.owner)
		d = &DataSet{Structure: key.structure, Owner: key.owner}
		r.dataSets[key] = d
	}
	return d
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

func (r *reader) hasNoDataSets() bool {
	return r.hasDefinitions && len(r.offloadingStructures()) == 0
}

func (r *reader) usesDataSets(structure string) bool {
	use := r.structures[structure].OffloadUse
	return use == "SMDS" || use == "BOTH"
}

// readDataSets reads the status and definition of the shared message data sets.
func (r *reader) readDataSets() {
	if r.hasNoDataSets() { // MQ may reject TYPE(SMDS)
		return
	}
	objects, hasStates := r.queryCFStatus(queries.DataSetStates, "SMDS")
	for _, o := range objects {
		if d := r.ensureDataSet(structureName(o), attrText(o, "SMDS")); d != nil {
			r.expectAttributes(smdsStateSource, o, "STATUS", "ACCESS")
			d.Status = parseStatus(attrText(o, "STATUS"))
			d.Access = strings.ToUpper(attrText(o, "ACCESS"))
		}
	}
	r.expect(smdsStateSource, "a data set", !hasStates || len(r.dataSets) > 0 || len(objects) == 0 && !slices.ContainsFunc(r.offloadingStructures(), r.usesDataSets))
	for _, name := range r.offloadingStructures() {
		response, ok := r.queryAny(queries.DataSets.For(name))
		if !ok {
			continue
		}
		r.expect(smdsSource, "a data set", len(response.Objects) > 0 || response.NotFound())
		for _, o := range response.Objects {
			if !belongsTo(o, name) {
				continue
			}
			r.expectAttributes(smdsSource, o, "SMDS", "DSEXPAND")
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
	return !isCommandEcho(o) && (!ok || strings.EqualFold(name, structure))
}

// readDataSetConnections reads DISPLAY SMDSCONN. Each member reports its own connections
// to the data sets of all owners.
func (r *reader) readDataSetConnections() {
	for _, name := range r.offloadingStructures() {
		for member, response := range r.queryEach(queries.DataSetConnections.For(name)) {
			r.expect(smdsConnSource, "a connection", len(response.Objects) > 0 || response.NotFound() || response.Failed)
			for _, o := range response.Objects {
				if !belongsTo(o, name) {
					continue
				}
				r.expectAttributes(smdsConnSource, o, "SMDSCONN", "STATUS", "AVAIL")
				d := r.ensureDataSet(name, attrText(o, "SMDSCONN"))
				if d == nil {
					continue
				}
				if d.Owner == member {
					r.expectAttributes(smdsConnSource, o, "EXPANDST")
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
	if r.hasNoDataSets() {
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
		for _, name := range r.offloadingStructures() {
			if d := r.dataSets[dataSetKey{name, owner}]; d != nil && (d.Usage.Known || d.isOpen() && !r.members[owner].Status.Down()) {
				r.expect(smdsUsageSource, "the used blocks in report CSQE280I", d.Usage.Used.Known && (d.Usage.UsedPercent.Known || d.Usage.Data.Known))
				r.expect(smdsUsageSource, "the free buffers in report CSQE285I", d.Buffers.LowestFree.Known)
			}
		}
	}
}

// isOpen reports whether the owner has opened the data set, and so knows its usage.
func (d *DataSet) isOpen() bool {
	for _, c := range d.Connections {
		if c.Member == d.Owner {
			return c.Status == "OPEN"
		}
	}
	return d.Status == Active
}

// parseSpaceUsage parses the space report, CSQE280I, of a member's data sets.
func (r *reader) parseSpaceUsage(owner string, message mqsc.Message) {
	table, ok := message.ReadTable()
	r.expect(smdsUsageSource, "the table in report "+message.ID, ok || !message.HasRows())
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
	table, ok := message.ReadTable()
	r.expect(smdsUsageSource, "the table in report "+message.ID, ok || !message.HasRows())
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
