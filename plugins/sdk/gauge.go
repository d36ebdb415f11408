package sdk

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// MaxGauges limits the gauges of one plan.
const MaxGauges = 16

// Gauge declares that an attribute of a plan's objects is a measurement, and what the host
// does with it. Its values are whole numbers; the host ignores an object with another value.
// Metric, Trend and History are each optional.
type Gauge struct {
	Kind      string `json:"kind"`           // of the objects
	Attribute string `json:"attribute"`      // that holds the value
	Unit      Unit   `json:"unit,omitempty"` // percent, bytes or age; absent for a count

	Metric Metric `json:"metric,omitzero"` // exports the latest values to Prometheus
	Trend  Trend  `json:"trend,omitzero"`  // charts two weeks of values on the dashboard

	// History names the samples that later plans can read with a HISTORY query. It has the
	// form SUBJECT-NAME, such as queue-depth.
	History string `json:"history,omitempty"`
}

// Unit is the unit of a [Gauge]. The zero value stands for a count.
type Unit string

// Units.
const (
	UnitPercent Unit = "percent"
	UnitBytes   Unit = "bytes"
	UnitAge     Unit = "age" // seconds since an event, such as a backup
)

// Metric exports a gauge as mqhk_NAME, with one value for each name of an object. An age
// becomes mqhk_NAME_timestamp_seconds and mqhk_NAME_age_seconds, and grows between runs. The
// host ignores a metric that has the name of one of its own.
type Metric struct {
	Name      string `json:"name"`                 // lower-case words joined by underscores
	Help      string `json:"help"`                 // one sentence
	Label     string `json:"label"`                // that holds the name of the object, such as queue
	Lowest    bool   `json:"lowest,omitempty"`     // of objects with the same name, the lowest value counts, and not the highest
	ResetBy   string `json:"reset_by,omitempty"`   // an age is 0 after a command for the object that begins with this text
	StatusKey string `json:"status_key,omitempty"` // its key in the measurements of mqhk status, if that is not the name

	// OwnerLabel is optional, and holds [Object.Owner]. The metric then has one value for each owner
	// and name, which may have a fraction. It cannot be an age.
	OwnerLabel string `json:"owner_label,omitempty"`
}

// Trend charts a gauge for the four object names with the highest values. Of objects with the
// same name, and of the runs of one day, the highest value counts.
type Trend struct {
	Name  string `json:"name"`           // identifies the stored values; lower-case words joined by hyphens
	Title string `json:"title"`          // the chart's title is "TITLE of OBJECT"
	Full  int64  `json:"full,omitempty"` // draws a line at this value, unless it is 0
}

var (
	metricName = lazyregexp.New(`^[a-z][a-z0-9_]{0,63}$`)
	sampleName = lazyregexp.New(`^[a-z][a-z0-9-]{0,63}$`)
)

// ValidateGauges returns an error if there are more than [MaxGauges], or if one is invalid.
func ValidateGauges(gauges []Gauge) error {
	if len(gauges) > MaxGauges {
		return fmt.Errorf("%d gauges exceed the limit of %d", len(gauges), MaxGauges)
	}
	for i, g := range gauges {
		if err := g.validate(); err != nil {
			return fmt.Errorf("gauge %d: %w", i+1, err)
		}
	}
	return nil
}

func (g Gauge) validate() error {
	const maxText = 200
	switch {
	case g.Kind == "" || g.Attribute == "":
		return errors.New("it needs a kind of object and an attribute")
	case g.Unit != "" && g.Unit != UnitPercent && g.Unit != UnitBytes && g.Unit != UnitAge:
		return fmt.Errorf("unit %.100q is not percent, bytes or age", g.Unit)
	case max(len(g.Kind), len(g.Attribute), len(g.Metric.Help), len(g.Metric.ResetBy), len(g.Trend.Title)) > maxText:
		return fmt.Errorf("a text is longer than %d bytes", maxText)
	case g.History != "" && !isHistoryName(g.History):
		return fmt.Errorf("history %.100q is reserved, or is not two or more lower-case words joined by hyphens", g.History)
	case g.Trend != Trend{} && (!sampleName.MatchString(g.Trend.Name) || g.Trend.Title == ""):
		return fmt.Errorf("trend %.100q needs a title, and a name of lower-case words joined by hyphens", g.Trend.Name)
	case g.Unit == UnitAge && g.Metric.OwnerLabel != "":
		return errors.New("an age cannot have an owner label")
	case g.Metric != Metric{}:
		return g.Metric.validate()
	}
	return nil
}

// isHistoryName keeps samples apart from trends, and from the rows of a history on which deletion
// depends. The kind of such a row is one word, or that of a recovery point or backup point.
func isHistoryName(name string) bool {
	isReserved := !strings.Contains(name, "-") || strings.HasPrefix(name, "trend-") || recovery.ParseRangeKind(name) != recovery.RangeUnknown
	isBackupPoint := name == "backup-point" || name == "promised-point"
	return sampleName.MatchString(name) && !isReserved && !isBackupPoint
}

func (m Metric) validate() error {
	switch {
	case !metricName.MatchString(m.Name) || m.StatusKey != "" && !metricName.MatchString(m.StatusKey):
		return fmt.Errorf("metric %.100q: a name or status key must be lower-case words joined by underscores", m.Name)
	case !metricName.MatchString(m.Label) || m.Label == "target" || m.Label == "task":
		return fmt.Errorf(`metric %q needs a label, such as "queue", other than "target" and "task"`, m.Name)
	case m.OwnerLabel != "" && (!metricName.MatchString(m.OwnerLabel) || slices.Contains([]string{"target", "task", m.Label}, m.OwnerLabel)):
		return fmt.Errorf(`metric %q needs an owner label, such as "queue_manager", that differs from its other labels`, m.Name)
	}
	return nil
}
