package zos

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sizing"
)

const (
	// FillingPercent is the usage from which a data set is reported.
	FillingPercent = 80
	// fullPercent is the usage at which puts fail even if the data set is expanding. MQ rounds down.
	fullPercent = 99
	// normalStructurePercent is the usage up to which offload rules and storage class memory relieve a structure.
	normalStructurePercent = 90
)

// UsedPercent returns the used share of the structure's space or of its entries, whichever is higher.
func (s Structure) UsedPercent() Number {
	if s.EntriesMax.Value <= 0 || !s.EntriesUsed.Known {
		return s.SizeUsed
	}
	return KnownNumber(max(s.SizeUsed.Value, s.EntriesUsed.Value*100/s.EntriesMax.Value))
}

// FullStructureFinding reports a structure that is nearly out of space or entries.
func FullStructureFinding(group, structure string, percent int64) (finding.Finding, bool) {
	remedy := "Drain its queues, or enlarge it (SETXCF START,ALTER)."
	if structure == AdminStructure { // it has no queues
		remedy = "Enlarge it (SETXCF START,ALTER), and look for large units of work."
	}
	f := finding.ForTarget(group, finding.StructureError, "%s: it is %d%% full; at 100%%, puts fail with reason 2192", structure, percent).
		About(structure).WithUsage(float64(percent)).WithRemedy("%s See docs/reference/zos.md#size-structures-and-data-sets.", remedy)
	return f, percent > normalStructurePercent
}

// UsedPercent returns the used share of the data set.
func (d DataSet) UsedPercent() Number {
	u := d.Usage
	if !u.UsedPercent.Known && u.Used.Known && u.Data.Value > 0 {
		return KnownNumber(u.Used.Value * 100 / u.Data.Value)
	}
	return u.UsedPercent
}

// Obstacle says why a data set cannot expand. It is empty if no reason is known.
type Obstacle string

// The obstacles that MQ itself shows. The catalog can show others.
const (
	ExpansionFailed  Obstacle = "EXPANDST(FAILED)"
	ExpansionMaximum Obstacle = "EXPANDST(MAXIMUM)"
	ExpansionOff     Obstacle = "DSEXPAND(NO)"
)

// ObstacleOf returns the obstacle of a data set with this EXPANDST, to which this DSEXPAND applies.
func ObstacleOf(expandSt string, expands Flag) Obstacle {
	switch {
	case expandSt == "MAXIMUM":
		return ExpansionMaximum
	case expandSt == "FAILED":
		return ExpansionFailed
	case expands == No:
		return ExpansionOff
	}
	return ""
}

// IsFailure reports whether MQ has tried to expand the data set, and could not.
func (o Obstacle) IsFailure() bool { return o == ExpansionFailed || o == ExpansionMaximum }

// Remedy says how to let a data set grow despite the obstacle.
func (o Obstacle) Remedy(structure, owner string) string {
	enable := fmt.Sprintf("`ALTER SMDS(%s) CFSTRUCT(%s) DSEXPAND(YES)`", owner, structure)
	switch o {
	case ExpansionFailed:
		return "Free space on its volumes or add volumes (IDCAMS ALTER ADDVOLUMES), then issue " + enable + "."
	case ExpansionOff:
		return "Drain its queues, or issue " + enable + ". A data set never shrinks."
	default:
		return fmt.Sprintf("Copy it to a larger data set: issue RESET SMDS(%s) CFSTRUCT(%s) ACCESS(DISABLED), allocate, REPRO and rename, "+
			"then enable access. If it can grow further than the catalog shows, see docs/reference/zos.md#monitor-shared-message-data-sets.", owner, structure)
	}
}

// DataSetSpace is the present room in a data set. The watch and the runs both judge it with these
// methods, so that they report one problem in the same words.
type DataSetSpace struct {
	Group, Structure, Owner string
	UsedPercent             int64
	Obstacle                Obstacle
	Remedy                  string // for the obstacle
	// IsOverdue is set if it has needed an expansion in two watches, and is not known to be able to expand.
	IsOverdue bool
}

// UsageFinding reports a data set that is full, or that is nearly full and cannot expand.
func (s DataSetSpace) UsageFinding() (finding.Finding, bool) {
	const cannotExpand = "%d%% is in use, and it cannot expand: %s"
	var f finding.Finding
	switch {
	case s.Obstacle != "" && s.UsedPercent >= sizing.ExpandPercent:
		f = s.newFinding(finding.DataSetFull, cannotExpand, s.UsedPercent, s.Obstacle).WithRemedy("%s", s.Remedy)
	case s.Obstacle != "" && s.UsedPercent >= FillingPercent:
		f = s.newFinding(finding.DataSetCapacityLow, cannotExpand, s.UsedPercent, s.Obstacle).WithRemedy("%s", s.Remedy)
	case s.UsedPercent >= fullPercent:
		f = s.newFinding(finding.DataSetFull, "%d%% is in use", s.UsedPercent)
	case s.IsOverdue:
		f = s.newFinding(finding.DataSetFull, "%d%% is in use, and it has needed an expansion since the previous watch", s.UsedPercent).
			WithRemedy("Drain its queues. On %s, `DISPLAY SMDSCONN(%[1]s) CFSTRUCT(%s)` and `DISPLAY SMDS(%[1]s) CFSTRUCT(%[2]s)` show whether it can expand.", s.Owner, s.Structure)
	default:
		return f, false
	}
	return f.WithMeasurement(float64(s.UsedPercent), finding.Percent), true
}

// ExpansionFinding reports that the status of the data set shows a failed expansion.
func (s DataSetSpace) ExpansionFinding() (finding.Finding, bool) {
	return s.newFinding(finding.ExpansionFailed, "%s", s.Obstacle).WithRemedy("%s", s.Remedy), s.Obstacle.IsFailure()
}

func (s DataSetSpace) newFinding(code finding.Code, format string, args ...any) finding.Finding {
	object := s.Structure + "/" + s.Owner
	return finding.ForTarget(s.Group, code, "%s: %s", object, fmt.Sprintf(format, args...)).About(object)
}
