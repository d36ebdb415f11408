package wire

import (
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A plan can be too large for one gRPC message, so it is sent as a sequence of parts
// (PlanPart messages). A row is one list element in a part, such as a segment, a verdict,
// a finding or an action. Each part has a string table that holds each of its strings
// once. Rows refer to strings by index; table.ref adds a string and returns that index
// (see string_table.go).
//
// The queue managers come first, each with a header followed by its rows. The rows of the
// plan as a whole come last.

const (
	// PartSize is the maximum size in bytes of one part of a plan, a response or the
	// previous results. A larger row is sent in a part of its own.
	PartSize = 256 << 10

	// rowSize is an upper bound on the size in bytes of a row without its strings and
	// lists. The largest row has eleven fields of at most eleven bytes each, and a time.
	rowSize = 160
	// refSize is an upper bound on the size of a reference into the string table, and on
	// the protobuf overhead of one string in that table.
	refSize = 6
)

// EncodePlan splits plan into parts and calls send for each. It stops at the first error
// from send.
func EncodePlan(plan sdk.Plan, send func(*PlanPart) error) error {
	e := &planEncoder{send: send}
	e.startPart()
	e.part.Retention, e.part.Replan = encodeRetentionRule(plan.Decision.Rule), plan.Replan
	for i := range plan.Decision.Managers {
		if err := e.addManager(i, &plan.Decision.Managers[i]); err != nil {
			return err
		}
	}
	if err := e.addPlanRows(plan); err != nil {
		return err
	}
	e.part.Last = true
	return send(e.part)
}

// planEncoder fills one part at a time and sends it when it is full.
type planEncoder struct {
	send         func(*PlanPart) error
	part         *PlanPart
	table        tableWriter
	managerIndex int // index of the current queue manager
	size         int // upper bound on the size of part
}

func (e *planEncoder) startPart() {
	e.part = &PlanPart{Manager: uint32(e.managerIndex)}
	e.table.reset()
	e.size = rowSize // for the part's own fields
}

// reserve adds the size of a row to the current part. If the row does not fit and the
// part is not empty, it first sends the part and starts a new one.
func (e *planEncoder) reserve(size int) error {
	hasRows := e.size > rowSize
	if hasRows && e.size+size > PartSize {
		if err := e.flush(); err != nil {
			return err
		}
	}
	e.size += size
	return nil
}

// flush sends the current part and starts a new one.
func (e *planEncoder) flush() error {
	e.part.Strings = e.table.strings
	if err := e.send(e.part); err != nil {
		return err
	}
	e.startPart()
	return nil
}

// reserveRow is like reserve, but computes the row's size from its strings and
// extraBytes. Strings that are already in the table take no further space.
func (e *planEncoder) reserveRow(extraBytes int, texts ...string) error {
	size := rowSize + extraBytes
	for _, text := range texts {
		if !e.table.has(text) {
			size += len(text) + refSize
		}
	}
	return e.reserve(size)
}

// addManager adds the decision for one queue manager: a header followed by its rows. A
// part holds the rows of only one queue manager.
func (e *planEncoder) addManager(index int, m *recovery.ManagerDecision) error {
	if index > 0 {
		if err := e.flush(); err != nil {
			return err
		}
	}
	e.managerIndex, e.part.Manager = index, uint32(index)
	if err := e.addHeader(m); err != nil {
		return err
	}
	if err := e.addSegments(m); err != nil {
		return err
	}
	for i := range m.Inventory.Required {
		required := &m.Inventory.Required[i]
		if err := e.reserveRow(0, required.Name, required.Entry, required.Source); err != nil {
			return err
		}
		e.part.RequiredRanges = append(e.part.RequiredRanges, &RequiredRange{
			Kind: RequiredRange_Kind(required.Kind), From: uint64(required.From),
			Name: e.table.ref(required.Name), Entry: e.table.ref(required.Entry), Source: e.table.ref(required.Source), FromErrorLog: required.FromErrorLog,
		})
	}
	if err := e.addCopies(m.Inventory.Copies); err != nil {
		return err
	}
	return e.addFindings(m.Inventory.Findings, func(p *PlanPart) *[]*Finding { return &p.InventoryFindings })
}

// addHeader adds the fields of a queue manager's decision that are not lists.
func (e *planEncoder) addHeader(m *recovery.ManagerDecision) error {
	outlook := &m.Outlook          // which recoveries are possible after the deletions
	err := e.reserveRow(3*rowSize, // for the three Recovery messages in the header
		m.Inventory.QueueManager, m.Inventory.Incarnation,
		outlook.Restart.First, outlook.Restart.Last, outlook.Media.First, outlook.Media.Last, outlook.StartupDamage.First, outlook.StartupDamage.Last)
	if err != nil {
		return err
	}
	e.part.Header = &ManagerHeader{
		QueueManager:    e.table.ref(m.Inventory.QueueManager),
		Incarnation:     e.table.ref(m.Inventory.Incarnation),
		Observed:        EncodeTime(m.Inventory.Observed),
		Ordered:         m.Inventory.Ordered,
		SegmentKind:     ManagerHeader_SegmentKind(m.Inventory.SegmentKind),
		Remover:         ManagerHeader_Remover(m.Inventory.Remover),
		WeakestStrategy: RetentionRule_Strategy(m.Inventory.WeakestStrategy),
		FirstKept:       int64(m.Cut),
		Restart:         e.encodeRecovery(outlook.Restart),
		MediaRecovery:   e.encodeRecovery(outlook.Media),
		StartUpDamage:   e.encodeRecovery(outlook.StartupDamage),
	}
	return nil
}

func (e *planEncoder) encodeRecovery(r recovery.Recovery) *Recovery {
	return &Recovery{
		Ready: Recovery_Readiness(r.Readiness), Required: int64(r.Total), OnSystem: int64(r.OnSystem),
		InStore: int64(r.InStore), Missing: int64(r.Missing), First: e.table.ref(r.First), Last: e.table.ref(r.Last),
	}
}

// addSegments interleaves segments and verdicts, so that a reader can display them as
// they arrive.
func (e *planEncoder) addSegments(m *recovery.ManagerDecision) error {
	for i := range max(len(m.Inventory.Segments), len(m.Verdicts)) {
		if i < len(m.Inventory.Segments) {
			if err := e.addSegment(&m.Inventory.Segments[i]); err != nil {
				return err
			}
		}
		if i < len(m.Verdicts) {
			v := &m.Verdicts[i]
			if err := e.reserveRow(0, v.Reason, v.Why); err != nil {
				return err
			}
			e.part.Verdicts = append(e.part.Verdicts, &Verdict{
				Kind: Verdict_Kind(v.Kind), Reason: e.table.ref(v.Reason), Explanation: e.table.ref(v.Why),
			})
		}
	}
	return nil
}

func (e *planEncoder) addSegment(s *recovery.Segment) error {
	if err := e.reserveRow(0, s.ID.QueueManager, s.ID.Library, s.ID.Name, s.Opened, s.Fingerprint, s.Pin); err != nil {
		return err
	}
	e.part.Segments = append(e.part.Segments, &Segment{
		QueueManager: e.table.ref(s.ID.QueueManager), Library: e.table.ref(s.ID.Library), Name: e.table.ref(s.ID.Name),
		From: uint64(s.From), To: uint64(s.To), Bytes: s.Bytes, State: Segment_State(s.State),
		Opened: e.table.ref(s.Opened), Fingerprint: e.table.ref(s.Fingerprint), Pin: e.table.ref(s.Pin),
		Unneeded: EncodeTime(s.UnneededSince),
	})
	return nil
}

func (e *planEncoder) addCopies(copies []recovery.Copy) error {
	for i := range copies {
		c := &copies[i]
		err := e.reserveRow(0, c.Segment.QueueManager, c.Segment.Library, c.Segment.Name, c.Store, c.Opened, c.Closed, c.From, c.To, c.SHA256, c.Incarnation)
		if err != nil {
			return err
		}
		e.part.Copies = append(e.part.Copies, &Copy{
			QueueManager: e.table.ref(c.Segment.QueueManager), Library: e.table.ref(c.Segment.Library), Name: e.table.ref(c.Segment.Name),
			Store: e.table.ref(c.Store), Opened: e.table.ref(c.Opened), Closed: e.table.ref(c.Closed),
			From: e.table.ref(c.From), To: e.table.ref(c.To), Bytes: c.Bytes, Sha256: e.table.ref(c.SHA256), Verified: c.Verified,
			Incarnation: e.table.ref(c.Incarnation),
		})
	}
	return nil
}

// addFindings adds findings to one of the lists of findings in a part. listIn returns
// that list. It is a function because the current part is replaced whenever it is full.
func (e *planEncoder) addFindings(findings []finding.Finding, listIn func(*PlanPart) *[]*Finding) error {
	for _, f := range findings {
		if err := e.reserveRow(0, string(f.Code), f.Message); err != nil {
			return err
		}
		rows := listIn(e.part)
		*rows = append(*rows, &Finding{
			Severity: Finding_Severity(f.Severity), Code: e.table.ref(string(f.Code)), Text: e.table.ref(f.Message),
		})
	}
	return nil
}

// addPlanRows adds the findings, objects, actions and charts, which belong to the plan as
// a whole.
func (e *planEncoder) addPlanRows(plan sdk.Plan) error {
	if err := e.addFindings(plan.Decision.Findings, func(p *PlanPart) *[]*Finding { return &p.DecisionFindings }); err != nil {
		return err
	}
	for i := range plan.Objects {
		if err := e.addObject(&plan.Objects[i]); err != nil {
			return err
		}
	}
	for i := range plan.Actions {
		a := &plan.Actions[i]
		if err := e.reserve(actionSize(a)); err != nil {
			return err
		}
		e.part.Actions = append(e.part.Actions, encodeAction(&e.table, a))
	}
	if err := e.addFindings(plan.Findings, func(p *PlanPart) *[]*Finding { return &p.Findings }); err != nil {
		return err
	}
	for i := range plan.Charts {
		if err := e.addChart(&plan.Charts[i]); err != nil {
			return err
		}
	}
	e.part.Strings = e.table.strings
	return nil
}

func (e *planEncoder) addObject(o *sdk.Object) error {
	texts := []string{o.Kind, o.Name, o.Owner, o.Verdict, o.Reason}
	keys := slices.Sorted(maps.Keys(o.Attributes))
	for _, key := range keys {
		texts = append(texts, key, o.Attributes[key])
	}
	// Each attribute takes two references, plus about one more for its message overhead.
	if err := e.reserveRow(3*refSize*len(keys), texts...); err != nil {
		return err
	}
	object := &Object{
		Kind: e.table.ref(o.Kind), Name: e.table.ref(o.Name), Owner: e.table.ref(o.Owner),
		Verdict: e.table.ref(o.Verdict), Reason: e.table.ref(o.Reason),
	}
	for _, key := range keys {
		object.Attributes = append(object.Attributes, &ObjectAttribute{Key: e.table.ref(key), Value: e.table.ref(o.Attributes[key])})
	}
	e.part.Objects = append(e.part.Objects, object)
	return nil
}
