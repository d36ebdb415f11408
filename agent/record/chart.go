package record

// Chart is the data for a diagram in a report. Its kind determines which fields are set:
//   - A timeline shows a chain of log segments. It uses Points, Marks, Cut and Hidden.
//   - A series plots a measured value and its forecast over time. It uses Unit, Values
//     and Limits.
//   - A window shows, for a z/OS queue-sharing group, which period of each log a recovery
//     would read. It uses From, To and Rows.
type Chart struct {
	Kind   string          `json:"kind"` // timeline, series, window
	Title  string          `json:"title"`
	Points []TimelinePoint `json:"points"`
	Marks  []Mark          `json:"marks"`
	Cut    int             `json:"cut"`    // index in Points of the oldest segment that is kept; 0 if none is deleted
	Hidden int             `json:"hidden"` // number of segments left out of Points to keep the chart short

	Unit   string  `json:"unit,omitempty"` // unit of Values and Limits
	Values []Value `json:"values,omitempty"`
	Limits []Limit `json:"limits,omitempty"`

	From string `json:"from,omitempty"` // start of the window; defaults to the start of the oldest span
	To   string `json:"to,omitempty"`
	Rows []Row  `json:"rows,omitempty"`
}

// Value is a point in a series. For a forecast, Low and High bound the expected range.
type Value struct {
	At    string   `json:"at"`
	Value float64  `json:"value"`
	Low   *float64 `json:"low,omitempty"`
	High  *float64 `json:"high,omitempty"`
}

// Limit is a horizontal line in a series, such as a threshold or a capacity.
type Limit struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

// Row is one line of a window chart. It stands for a coupling facility structure or for
// the log of one member of the group.
type Row struct {
	Kind  string `json:"kind"` // structure, log
	Name  string `json:"name"`
	Text  string `json:"text,omitempty"`
	Spans []Span `json:"spans"`
}

// Span is a time interval in a [Row]. If From or To is empty, the span extends to that
// edge of the window.
type Span struct {
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	State string `json:"state"` // needed, image, active, archive, expiring or missing; see plugins.SpanState
	Text  string `json:"text,omitempty"`
}

// TimelinePoint is one segment in a timeline.
type TimelinePoint struct {
	Name    string `json:"name"`
	At      string `json:"at"` // when the segment was opened
	Verdict string `json:"verdict"`
	State   string `json:"state"`
}

// Mark is a recovery point in a timeline. Point is the index of its segment in
// Chart.Points.
type Mark struct {
	Kind  string `json:"kind"`
	Point int    `json:"point"`
	At    string `json:"at"`
}
