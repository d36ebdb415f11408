// Package qesd reads and writes the statistics of shared message data sets (SMDS). IBM MQ
// for z/OS records them in the QESD section of SMF type 115 records, and IBM's program
// mqsmfcsv (github.com/ibm-messaging/mq-smf-csv) converts that section to the file
// SMF-QESD.csv. Columns are found by their headings, and unused ones are ignored.
package qesd

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Record holds the statistics of one queue manager and structure for one interval.
type Record struct {
	Date         string `json:"date"` // local date at the end of the interval, as 2006-01-02
	Time         string `json:"time"` // local time, as 15:04:05
	QueueManager string `json:"queue_manager"`
	Structure    string `json:"structure"`

	Writes     IO `json:"writes"`
	Reads      IO `json:"reads"`       // of the queue manager's own data set
	OtherReads IO `json:"other_reads"` // of the data sets of other queue managers

	Buffers        int64 `json:"buffers"`     // DSBUFS
	BufferSize     int64 `json:"buffer_size"` // DSBLOCK
	MaxUsed        int64 `json:"max_buffers_used"`
	BufferRequests int64 `json:"buffer_requests"`
	ReadsSaved     int64 `json:"reads_saved"` // reads that found their data in a buffer
	NoBuffer       int64 `json:"no_buffer"`   // requests that found no buffer available
	FreeWaits      int64 `json:"free_buffer_waits"`
	MaxFreeWaiters int64 `json:"max_free_buffer_waiters"`
	BusyWaits      int64 `json:"busy_buffer_waits"`
	MaxBusyWaiters int64 `json:"max_busy_buffer_waiters"`
}

// IO holds the totals for one kind of I/O.
type IO struct {
	Requests int64         `json:"requests"`
	Pages    int64         `json:"pages"`
	Time     time.Duration `json:"time_ns"`
	Wait     time.Duration `json:"wait_ns"` // before the I/O could start
}

// column connects a heading to a field. A duration has two columns, for seconds and
// microseconds, which share the field.
type column struct {
	heading string
	value   *int64
	unit    int64 // what 1 in the column adds to the field
}

func (r *Record) columns() []column {
	columns := []column{
		{"Buffer_Size", &r.BufferSize, 1}, {"Buffer_Total", &r.Buffers, 1}, {"Buffer_Get_Count", &r.BufferRequests, 1},
		{"Buffer_No_Get", &r.NoBuffer, 1}, {"Read_Saved", &r.ReadsSaved, 1},
		{"Waited_For_Pool", &r.FreeWaits, 1}, {"Waited_For_Buffer", &r.BusyWaits, 1}, {"Buffer_Max_Used", &r.MaxUsed, 1},
		{"Pool_Max_Waiters", &r.MaxFreeWaiters, 1}, {"Buffer_Max_Waiters", &r.MaxBusyWaiters, 1},
	}
	addDuration := func(heading string, d *time.Duration) {
		columns = append(columns, column{heading + "(S)", (*int64)(d), int64(time.Second)}, column{heading + "(US)", (*int64)(d), int64(time.Microsecond)})
	}
	addIO := func(prefix string, kind *IO) {
		columns = append(columns, column{prefix + "_Requests", &kind.Requests, 1}, column{prefix + "_Total_Pages", &kind.Pages, 1})
		addDuration(prefix+"_IO_Time", &kind.Time)
		addDuration(prefix+"_IO_Wait", &kind.Wait)
	}
	addIO("Write", &r.Writes)
	addIO("Read", &r.Reads)
	addIO("Other_Read", &r.OtherReads)
	return columns
}

// textHeadings names the columns that are not numbers.
var textHeadings = []string{"Date", "Time", "QMgr", "Structure"}

// headings returns the headings of the columns that a [Record] holds.
func headings() []string {
	all := slices.Clone(textHeadings)
	for _, c := range new(Record).columns() {
		all = append(all, c.heading)
	}
	return all
}

// Read parses a file. It must start with the line of headings.
func Read(in io.Reader) ([]Record, error) {
	reader := csv.NewReader(in)
	reader.LazyQuotes = true // mqsmfcsv writes text that resembles a number as ="800"
	first, err := reader.Read()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the file is empty")
	} else if err != nil {
		return nil, err
	}
	var positions []int
	for _, heading := range headings() {
		i := slices.Index(first, heading)
		if i < 0 {
			return nil, fmt.Errorf("line 1 has no column %s", heading)
		}
		positions = append(positions, i)
	}
	var records []Record
	for {
		row, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return records, nil
		} else if err != nil {
			return nil, err
		}
		var fields []string
		for _, i := range positions {
			fields = append(fields, strings.Trim(row[i], `=" `))
		}
		r, err := parseRecord(fields)
		if err != nil {
			line, _ := reader.FieldPos(0)
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		records = append(records, r)
	}
}

// parseRecord parses fields that are in the order of [headings].
func parseRecord(fields []string) (Record, error) {
	date, err := time.Parse("2006/01/02", fields[0])
	if err != nil {
		return Record{}, fmt.Errorf("the date %q is not in the form YYYY/MM/DD", fields[0])
	}
	r := Record{Date: date.Format(time.DateOnly), QueueManager: fields[2], Structure: fields[3]}
	r.Time, _, _ = strings.Cut(fields[1], ",") // microseconds follow
	for i, c := range r.columns() {
		text := fields[len(textHeadings)+i]
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return Record{}, fmt.Errorf("%s is %q, which is not a count", c.heading, text)
		}
		*c.value += int64(n) * c.unit
	}
	return r, nil
}

// Format returns a file with the columns that [Read] uses.
func Format(records []Record) string {
	var b strings.Builder
	b.WriteString(strings.Join(headings(), ",") + ",\n")
	for _, r := range records {
		fmt.Fprintf(&b, `"%s","%s,000000","%-4s","%-12s",`, strings.ReplaceAll(r.Date, "-", "/"), r.Time, r.QueueManager, r.Structure)
		for _, c := range r.columns() {
			fmt.Fprintf(&b, "%d,", *c.value/c.unit)
			*c.value %= c.unit // leaves the microseconds for the next column
		}
		b.WriteString("\n")
	}
	return b.String()
}
