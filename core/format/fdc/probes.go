package fdc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxProbes limits the probes of one file. A file with this many may have more.
const MaxProbes = 100

// Probe describes the records of one file that have the same probe ID.
type Probe struct {
	Header            // of the first record
	Last    time.Time // of the newest record; zero if unknown
	Records int
	LastDay Period // the records of about 24 hours up to Last; zero if that would be all
}

// Period counts consecutive records.
type Period struct {
	First   time.Time
	Records int
}

// hours holds the last day of a probe's records, in at most 25 periods of an hour.
type hours []Period

func (h hours) add(at time.Time) hours {
	if n := len(h); n > 0 && at.Sub(h[n-1].First) < time.Hour {
		h[n-1].Records++
		return h
	}
	h = slices.DeleteFunc(h, func(p Period) bool { return at.Sub(p.First) > 24*time.Hour })
	return append(h, Period{at, 1})
}

func (h hours) sum() Period {
	total := Period{First: h[0].First}
	for _, p := range h {
		total.Records += p.Records
	}
	return total
}

// Filter is a script for "sed -n" that prints all the lines that a [Counter] uses.
const Filter = `/^[[:space:]]*|/!d
/` + title + `/{
p
d
}
/^[^|]*| *Probe Id *:-/p
/^[^|]*| *Component *:-/p
/^[^|]*| *Major Errorcode *:-/p
/^[^|]*| *UTC Time[/Zone]* *:-/p`

// Counter collects the probes in the lines of a file. The zero value is ready to use.
type Counter struct {
	probes  []Probe
	recent  []hours // one for each probe
	current *Header // nil before the first title
}

// Add takes the next line.
func (c *Counter) Add(line []byte) {
	line, isInBox := bytes.CutPrefix(bytes.TrimSpace(line), []byte("|"))
	switch {
	case !isInBox:
	case bytes.Contains(line, []byte(title)):
		c.endRecord()
		c.current = &Header{}
	case c.current != nil:
		c.current.setLine(string(line))
	}
}

func (c *Counter) endRecord() {
	h := c.current
	c.current = nil
	if h == nil || h.Probe == "" {
		return
	}
	i := slices.IndexFunc(c.probes, func(p Probe) bool { return p.Probe == h.Probe })
	if i < 0 {
		if len(c.probes) < MaxProbes {
			c.probes = append(c.probes, Probe{Header: *h, Last: h.Time, Records: 1})
			c.recent = append(c.recent, hours{{h.Time, 1}})
		}
		return
	}
	c.probes[i].Records++
	c.recent[i] = c.recent[i].add(h.Time)
	if h.Time.After(c.probes[i].Last) {
		c.probes[i].Last = h.Time
	}
}

// End returns the probes in order of appearance, and prepares c for another file.
func (c *Counter) End() []Probe {
	c.endRecord()
	probes := c.probes
	for i := range probes {
		if day := c.recent[i].sum(); day.Records < probes[i].Records {
			probes[i].LastDay = day
		}
	}
	*c = Counter{}
	return probes
}

// ReadLines calls yield for each line. It skips those that are far too long for a header, and
// so needs little memory whatever r contains.
func ReadLines(r io.Reader, yield func(line []byte)) error {
	lines := bufio.NewReader(r)
	isTooLong := false
	for {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			isTooLong = true
			continue
		}
		if !isTooLong {
			yield(line)
		}
		isTooLong = false
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// FormatProbes returns one word for each probe, for [ParseProbes].
func FormatProbes(probes []Probe) string {
	words := make([]string, len(probes))
	for i, p := range probes {
		words[i] = fmt.Sprintf("%s,%s,%s,%d,%d,%d", p.Probe, p.Component, p.ErrorCode, max(0, p.Time.Unix()), max(0, p.Last.Unix()), p.Records)
		if p.LastDay.Records > 0 {
			words[i] += fmt.Sprintf(",%d,%d", p.LastDay.First.Unix(), p.LastDay.Records)
		}
	}
	return strings.Join(words, " ")
}

// ParseProbes is the inverse of [FormatProbes]. It returns none if one is invalid.
func ParseProbes(text string) []Probe {
	var probes []Probe
	for word := range strings.FieldsSeq(text) {
		fields := strings.Split(word, ",")
		if len(fields) != 6 && len(fields) != 8 {
			return nil
		}
		records, err := strconv.Atoi(fields[5])
		p := Probe{Last: parseTime(fields[4]), Records: records}
		for i, name := range []string{"Probe Id", "Component", "Major Errorcode", "UTC Time"} {
			p.set(name, fields[i])
		}
		if err == nil && len(fields) == 8 {
			p.LastDay.First = parseTime(fields[6])
			p.LastDay.Records, err = strconv.Atoi(fields[7])
		}
		if err != nil || p.Probe == "" {
			return nil
		}
		probes = append(probes, p)
	}
	return probes
}
