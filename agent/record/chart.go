package record

// Chart is the data for a diagram in a report. Its kind determines which fields are set:
//   - A timeline shows a chain of log segments. It uses Points, Marks, Cut and Hidden.
//   - A series plots a measured value and its forecast over time. It uses Unit, Values
//     and Limits.
//   - A window shows, for a z/OS queue-sharing group, which period of each log a recovery
//     would read. It uses From, To and Rows.
type Chart struct {
	Kind   string          `json:"kind"`   // timeline, series or window
	Title  string          `json:"title"`  // heading of the diagram
	Points []TimelinePoint `json:"points"` // segments of a timeline, oldest first
	Marks  []Mark          `json:"marks"`  // recovery points in a timeline
	Cut    int             `json:"cut"`    // index in Points of the oldest segment that is kept; 0 if none is deleted
	Hidden int             `json:"hidden"` // number of segments left out of Points to keep the chart short

	Unit   string  `json:"unit,omitempty"`   // unit of Values and Limits
	Values []Value `json:"values,omitempty"` // measured values of a series in order of time, then the forecast
	Limits []Limit `json:"limits,omitempty"` // horizontal lines in a series

	From string `json:"from,omitempty"` // start of the window; defaults to the start of the oldest span
	To   string `json:"to,omitempty"`   // end of the window, usually the observation time
	Rows []Row  `json:"rows,omitempty"` // lines of a window
}

// Value is a point in a series. For a forecast, Low and High bound the expected range.
type Value struct {
	At    string   `json:"at"`             // time of the measurement or forecast
	Value float64  `json:"value"`          // measured value, or the middle of the forecast
	Low   *float64 `json:"low,omitempty"`  // lower bound of a forecast
	High  *float64 `json:"high,omitempty"` // upper bound of a forecast
}

// Limit is a horizontal line in a series, such as a threshold or a capacity.
type Limit struct {
	Name  string  `json:"name"`  // label of the line
	Value float64 `json:"value"` // in the unit of the chart
}

// Row is one line of a window chart. It stands for a coupling facility structure or for
// the log of one member of the group.
type Row struct {
	Kind  string `json:"kind"`           // structure or log
	Name  string `json:"name"`           // name of the structure or member
	Text  string `json:"text,omitempty"` // description of the row
	Spans []Span `json:"spans"`          // in order of time
}

// Span is a time interval in a row. If From or To is empty, the span extends to that
// edge of the window.
type Span struct {
	From string `json:"from,omitempty"` // start time
	To   string `json:"to,omitempty"`   // end time
	// State is needed (read by a recovery), image (a backup was being written), active or
	// archive (kind of log data set), expiring (expires while still needed) or missing.
	State string `json:"state"`
	Text  string `json:"text,omitempty"` // description of the span
}

// TimelinePoint is one segment in a timeline.
type TimelinePoint struct {
	Name    string `json:"name"`    // name of the segment
	At      string `json:"at"`      // when the segment was opened
	Verdict string `json:"verdict"` // as in Segment.Verdict
	State   string `json:"state"`   // as in Segment.State
}

// Mark is a recovery point in a timeline.
type Mark struct {
	Kind  string `json:"kind"`  // as in Point.Kind
	Point int    `json:"point"` // index of its segment in Chart.Points; outside that list if it is in none of them
	At    string `json:"at"`    // time of the log entry
}
