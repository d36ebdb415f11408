package wire

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxManagers limits the number of queue managers in one plan. It is generous: a
// queue-sharing group has at most 32 members.
const maxManagers = 4096

var errAfterLast = errors.New("a part follows the last one")

// PlanDecoder assembles a plan from the messages, called parts, that [EncodePlan]
// produces; plan_encode.go describes the format. Each part has a string table, which
// holds each distinct string once. The rows (list elements) of the part refer to strings
// by index, and a tableReader resolves these references. The zero value is ready to use.
type PlanDecoder struct {
	plan        sdk.Plan
	nextManager int // index of the queue manager whose header is expected next
	done        bool
}

// Add decodes the next part. It fails if the part is out of order or has an invalid
// string reference; the plan must then be discarded.
func (d *PlanDecoder) Add(part *PlanPart) error {
	if d.done {
		return errAfterLast
	}
	if part.GetRetention() != nil {
		rule, err := decodeRetentionRule(part.GetRetention())
		if err != nil {
			return err
		}
		d.plan.Decision.Rule = rule
	}
	d.plan.Replan = d.plan.Replan || part.GetReplan()
	table := &tableReader{strings: part.GetStrings()}
	if err := d.addManager(table, part); err != nil {
		return err
	}
	d.addPlanRows(table, part)
	if err := d.addCharts(table, part.GetCharts()); err != nil {
		return err
	}
	d.done = part.GetLast()
	return table.err
}

// Done reports whether the last part has been added.
func (d *PlanDecoder) Done() bool { return d.done }

// Plan returns the complete plan. It fails if the last part has not been added.
func (d *PlanDecoder) Plan() (sdk.Plan, error) {
	if !d.done {
		return sdk.Plan{}, errors.New("the last part of the plan is missing")
	}
	return d.plan, nil
}

// addManager decodes the rows of a part that belong to one queue manager: its segments,
// verdicts, required ranges, copies and findings. A part with a header starts the next
// queue manager, and a part without a header continues the current one.
func (d *PlanDecoder) addManager(table *tableReader, part *PlanPart) error {
	index := int64(part.GetManager())
	if header := part.GetHeader(); header != nil {
		if index != int64(d.nextManager) || index >= maxManagers {
			return fmt.Errorf("header of queue manager %d, expected %d (limit %d)", index, d.nextManager, maxManagers)
		}
		m, err := decodeHeader(table, header)
		if err != nil {
			return err
		}
		d.plan.Decision.Managers = append(d.plan.Decision.Managers, m)
		d.nextManager++
	}
	rows := len(part.GetSegments()) + len(part.GetVerdicts()) + len(part.GetRequiredRanges()) + len(part.GetCopies()) + len(part.GetInventoryFindings())
	if rows == 0 {
		return nil
	}
	if d.nextManager == 0 || index != int64(d.nextManager-1) {
		return fmt.Errorf("rows of queue manager %d are out of order", index)
	}
	m := &d.plan.Decision.Managers[d.nextManager-1]
	decodeSegments(table, part.GetSegments(), &m.Inventory)
	m.Verdicts = grow(m.Verdicts, len(part.GetVerdicts()))
	for _, v := range part.GetVerdicts() {
		m.Verdicts = append(m.Verdicts, recovery.Verdict{
			Kind: decodeEnum[recovery.VerdictKind](v.GetKind()), Reason: table.text(v.GetReason()), Why: table.text(v.GetExplanation()),
		})
	}
	for _, required := range part.GetRequiredRanges() {
		m.Inventory.Required = append(m.Inventory.Required, recovery.RequiredRange{
			Kind: decodeEnum[recovery.RangeKind](required.GetKind()), From: recovery.Position(required.GetFrom()),
			Name: table.text(required.GetName()), Entry: table.text(required.GetEntry()), Source: table.text(required.GetSource()),
			FromErrorLog: required.GetFromErrorLog(),
		})
	}
	decodeCopies(table, part.GetCopies(), &m.Inventory)
	m.Inventory.Findings = decodeFindings(table, part.GetInventoryFindings(), m.Inventory.Findings)
	return nil
}

// decodeHeader decodes the fields of a queue manager's decision that are not lists.
func decodeHeader(table *tableReader, header *ManagerHeader) (m recovery.ManagerDecision, err error) {
	m.Inventory.QueueManager = table.text(header.GetQueueManager())
	m.Inventory.Incarnation = table.text(header.GetIncarnation())
	m.Inventory.Observed = DecodeTime(header.GetObserved())
	m.Inventory.Ordered = header.GetOrdered()
	m.Inventory.SegmentKind = decodeEnum[recovery.SegmentKind](header.GetSegmentKind())
	m.Inventory.Remover = decodeEnum[recovery.Remover](header.GetRemover())
	m.Inventory.WeakestStrategy = decodeEnum[recovery.Strategy](header.GetWeakestStrategy())
	// The Go field Cut is the protocol's first_kept: the index of the oldest segment that
	// is kept.
	if m.Cut, err = decodeInt("first_kept", header.GetFirstKept()); err != nil {
		return m, err
	}
	// The outlook has one entry for each kind of recovery.
	for _, r := range []struct {
		to   *recovery.Recovery
		from *Recovery
	}{
		{&m.Outlook.Restart, header.GetRestart()},
		{&m.Outlook.Media, header.GetMediaRecovery()},
		{&m.Outlook.StartupDamage, header.GetStartUpDamage()},
	} {
		if *r.to, err = decodeRecovery(table, r.from); err != nil {
			return m, err
		}
	}
	return m, nil
}

// decodeRecovery decodes the counts of the segments that one kind of recovery reads.
func decodeRecovery(table *tableReader, r *Recovery) (out recovery.Recovery, err error) {
	out.Readiness = decodeEnum[recovery.Readiness](r.GetReady())
	out.First, out.Last = table.text(r.GetFirst()), table.text(r.GetLast())
	for _, count := range []struct {
		to   *int
		from int64
	}{
		{&out.Total, r.GetRequired()}, {&out.OnSystem, r.GetOnSystem()},
		{&out.InStore, r.GetInStore()}, {&out.Missing, r.GetMissing()},
	} {
		if *count.to, err = decodeInt("segment count", count.from); err != nil {
			return out, err
		}
	}
	return out, nil
}

// grow ensures capacity for n more elements. It at least doubles the capacity, because
// append grows large slices by only a quarter and would copy a long list of segments many
// times.
func grow[E any](list []E, n int) []E {
	if cap(list)-len(list) >= n {
		return list
	}
	return slices.Grow(list, max(n, len(list)))
}

func decodeSegments(table *tableReader, segments []*Segment, inventory *recovery.Inventory) {
	inventory.Segments = grow(inventory.Segments, len(segments))
	for _, s := range segments {
		inventory.Segments = append(inventory.Segments, recovery.Segment{
			ID:   recovery.SegmentID{QueueManager: table.text(s.GetQueueManager()), Library: table.text(s.GetLibrary()), Name: table.text(s.GetName())},
			From: recovery.Position(s.GetFrom()), To: recovery.Position(s.GetTo()),
			Bytes: s.GetBytes(), State: decodeEnum[recovery.State](s.GetState()),
			Opened: table.text(s.GetOpened()), Fingerprint: table.text(s.GetFingerprint()), Pin: table.text(s.GetPin()),
			UnneededSince: DecodeTime(s.GetUnneeded()),
		})
	}
}

func decodeCopies(table *tableReader, copies []*Copy, inventory *recovery.Inventory) {
	for _, c := range copies {
		inventory.Copies = append(inventory.Copies, recovery.Copy{
			Segment: recovery.SegmentID{QueueManager: table.text(c.GetQueueManager()), Library: table.text(c.GetLibrary()), Name: table.text(c.GetName())},
			Store:   table.text(c.GetStore()), Opened: table.text(c.GetOpened()), Closed: table.text(c.GetClosed()),
			From: table.text(c.GetFrom()), To: table.text(c.GetTo()), Bytes: c.GetBytes(),
			SHA256: table.text(c.GetSha256()), Incarnation: table.text(c.GetIncarnation()), Verified: c.GetVerified(),
		})
	}
}

// decodeFindings appends the decoded findings to out.
func decodeFindings(table *tableReader, findings []*Finding, out []finding.Finding) []finding.Finding {
	for _, f := range findings {
		severity := finding.Critical // treat an unknown severity as the worst
		if number := f.GetSeverity(); number >= 0 && number <= math.MaxUint8 {
			severity = finding.Severity(number)
		}
		out = append(out, finding.New(finding.Code(table.text(f.GetCode())), "%s", table.text(f.GetText())).WithSeverity(severity))
	}
	return out
}

// addPlanRows decodes the findings, objects and actions of a part, which belong to the
// plan as a whole.
func (d *PlanDecoder) addPlanRows(table *tableReader, part *PlanPart) {
	plan := &d.plan
	plan.Decision.Findings = decodeFindings(table, part.GetDecisionFindings(), plan.Decision.Findings)
	for _, o := range part.GetObjects() {
		object := sdk.Object{
			Kind: table.text(o.GetKind()), Name: table.text(o.GetName()), Owner: table.text(o.GetOwner()),
			Verdict: table.text(o.GetVerdict()), Reason: table.text(o.GetReason()),
		}
		if len(o.GetAttributes()) > 0 {
			object.Attributes = make(map[string]string, len(o.GetAttributes()))
		}
		for _, attr := range o.GetAttributes() {
			object.Attributes[table.text(attr.GetKey())] = table.text(attr.GetValue())
		}
		plan.Objects = append(plan.Objects, object)
	}
	for _, a := range part.GetActions() {
		plan.Actions = append(plan.Actions, decodeAction(table, a))
	}
	plan.Findings = decodeFindings(table, part.GetFindings(), plan.Findings)
}
