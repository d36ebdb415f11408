package multisim

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// formatLSN formats a log position as four decimal 16-bit words, such as <0:0:8:65136>.
func formatLSN(lsn wal.LSN) string {
	return fmt.Sprintf("<%d:%d:%d:%d>", uint16(lsn>>48), uint16(lsn>>32), uint16(lsn>>16), uint16(lsn))
}

// lsnFlag returns the value of a flag, or 0. The angle brackets are optional.
func (c *call) lsnFlag(flag string) (lsn wal.LSN, _ error) {
	if !c.has(flag) {
		return 0, nil
	}
	words := strings.Split(strings.Trim(c.flags[flag], "<>"), ":")
	for _, word := range words {
		n, err := strconv.ParseUint(word, 10, 16)
		if err != nil || len(words) != 4 {
			return 0, usagef("invalid LSN %q: want nnnn:nnnn:nnnn:nnnn", c.flags[flag])
		}
		lsn = lsn<<16 | wal.LSN(n)
	}
	return lsn, nil
}

// dump is the state of dmpmqlog.
type dump struct {
	*call
	log       Manager // a copy, because -f changes its log directory
	from, to  wal.LSN
	xids      map[uint64]string  // of the units of work that were prepared
	last      map[uint64]wal.LSN // the latest record of each unit of work
	resources []mqini.Stanza     // XA resource managers, from RMID 1
}

// dmpmqlog prints the log of a stopped queue manager, by default from its head, which is
// where a restart begins.
func dmpmqlog(c *call) error {
	if _, err := c.oneOf("b", "s", "n"); err != nil {
		return err
	}
	from, err := c.lsnFlag("s")
	if err != nil {
		return err
	}
	to, err := c.lsnFlag("e")
	if err != nil {
		return err
	}
	c.printf("%s", c.format(msg("AMQ7701")))
	d := dump{call: c, from: from, to: to, xids: map[uint64]string{}, last: map[uint64]wal.LSN{}}
	if err := d.run(); err != nil {
		c.printf("%s", c.format(msg("AMQ7716")))
		return err
	}
	c.printf("%s", c.format(msg("AMQ7702")))
	return nil
}

func (d *dump) run() error {
	m, err := d.flagged()
	if err != nil {
		return err
	}
	d.log = *m
	if d.has("f") {
		logDir, err := d.Resolve(mqini.LogDir(d.flags["f"]))
		if err != nil {
			return &failure{exitBadLogLocation, err.Error()}
		}
		d.log.logDir = logDir
	} else if m.Running() {
		return d.fail(exitRunning, msg("AMQ7005"))
	}
	if err := d.log.openLog(); err != nil {
		return d.failBecause(exitLogNotAvailable, msg("AMQ7017"), err)
	}
	_, ini, _ := d.readIni(m.dataDir + "/qm.ini") // the queue manager is readable
	d.resources = ini.All("XAResourceManager")
	return d.printLog()
}

func (d *dump) header(segment uint64) (wal.Header, error) {
	return wal.ReadHeader(d.disk, platform{&d.log}.SegmentFile(segment))
}

// firstExtent returns the extent in which the dump begins, given that of the head.
func (d *dump) firstExtent(base wal.Header) (first wal.Header, err error) {
	if !d.log.linear() && (d.has("n") || d.has("s") && d.from < base.Start) {
		return first, usagef("a circular log cannot be dumped from before its base, %s", formatLSN(base.Start))
	}
	first = base
	if d.has("n") {
		number, parseErr := strconv.Atoi(d.flags["n"])
		first, err = d.header(uint64(d.log.segmentOf(number, base.Number)))
		if parseErr != nil || err != nil {
			return first, usagef("the log has no extent %s", d.flags["n"])
		}
	}
	for d.has("s") && err == nil && d.from < first.Start && first.Number > 0 {
		first, err = d.header(first.Number - 1)
	}
	return first, err
}

func (d *dump) printLog() error {
	m := &d.log
	head := d.log.control.Restart
	base, err := d.header(head.Segment)
	if err != nil {
		return d.failBecause(exitLogNotAvailable, msg("AMQ7017"), err)
	}
	first, err := d.firstExtent(base)
	if err != nil {
		return err
	}
	if !d.has("b") && !d.has("n") && !d.has("s") {
		d.from = head.LSN
	}
	// Every record of an XA unit shows the XID, which is not logged until the prepare.
	records := engine.Records(m.options(), m.control.LogID, wal.Position{Segment: first.Number, LSN: first.Start})
	next := first.Start
	found := false
	for r, err := range records {
		if err != nil {
			return d.failBecause(exitLogNotAvailable, msg("AMQ7017"), err)
		}
		if r.Kind == engine.Prepare {
			d.xids[r.Unit] = string(r.Body)
		}
		for _, u := range activeUnits(r) {
			if d.xids[u.ID] == "" {
				d.xids[u.ID] = u.XID
			}
		}
		next = r.End
		found = found || r.LSN <= d.from && d.from <= r.End && d.from%wal.Align == 0
	}
	if d.has("s") && !found {
		return usagef("no record starts at %s", formatLSN(d.from))
	}
	flag := "0\n  -> CIRCULAR"
	extent := platform{m}.SegmentFile(head.Segment)
	if m.linear() {
		flag = "1\n  -> LOG RETAIN"
	}
	extentID, _ := strconv.Atoi(extent[len(extent)-len("0000000.LOG") : len(extent)-len(".LOG")])
	d.printf("LOG FILE HEADER\n***************\n\n%s", fields(
		"logactive", m.settings.Primary, "loginactive", m.settings.Secondary, "logsize", m.settings.FilePages,
		"baselsn", base.Start, "nextlsn", next, "headlsn", head.LSN, "tailsn", next-1, "hflag1", flag, "HeadExtentID", extentID))
	for r, err := range records {
		if err != nil {
			return err
		}
		d.printRecord(r)
	}
	return nil
}

// fields formats alternating labels and values, one pair on each line.
func fields(pairs ...any) string {
	const dots = " . . . . . . . . : "
	var b strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		label := fmt.Sprint(pairs[i], " ")
		value := pairs[i+1]
		if lsn, ok := value.(wal.LSN); ok {
			value = formatLSN(lsn)
		}
		fmt.Fprintf(&b, "%s%s%v\n", label, dots[len(label):], value)
	}
	return b.String()
}

func activeUnits(r *engine.Record) (units []engine.UnitInfo) {
	if r.Kind == engine.Checkpoint {
		_ = json.Unmarshal(r.Body, &units) // the record has a checksum
	}
	return units
}

// entry is one of IBM's log records. A record of the engine stands for one or more.
type entry struct {
	name, body string
	size       int // 0 selects a small size
}

// printRecord prints the entries of a record. They share its log space; the first gets what
// the others leave.
func (d *dump) printRecord(r *engine.Record) {
	entries := d.entries(r)
	entries[0].size = int(r.End - r.LSN)
	for i := 1; i < len(entries); i++ {
		entries[i].size = (entries[i].size/wal.Align + 2) * wal.Align
		entries[0].size -= entries[i].size
	}
	queue := "NULL"
	qid := "{NULL_QID}"
	if r.Ref.Kind == engine.Queue {
		hash := fnv.New32a()
		hash.Write([]byte(r.Ref.Name))
		queue = r.Ref.Name
		qid = fmt.Sprintf("{Hash %d, Counter: 0}", hash.Sum32())
	}
	lsn := r.LSN
	for _, e := range entries {
		if lsn >= d.from && (d.to == 0 || lsn <= d.to) {
			d.printf("LOG RECORD - LSN %s\n**********\n\nHLG Header: lrecsize %d, version 1, rmid 0, eyecatcher HLRH\n", formatLSN(lsn), e.size)
			d.printf("%s", fields("LogRecdType", e.name, "XTranid", d.transaction(r.Unit), "QueueName", queue, "Qid", qid, "PrevLSN", d.last[r.Unit]))
			if e.body != "" {
				d.printf("%s", e.body)
			}
		}
		if r.Unit != 0 {
			d.last[r.Unit] = lsn
		}
		lsn += wal.LSN(e.size)
	}
}

func (d *dump) transaction(unit uint64) string {
	switch {
	case d.xids[unit] != "":
		return fmt.Sprintf("TranType: XA    XID{%X}", d.xids[unit])
	case unit != 0:
		return fmt.Sprintf("TranType: MQI    TranNum{High 0, Low %d}", unit)
	}
	return "TranType: NULL"
}

// entries translates a record. Where known, a name includes IBM's type number and the
// component that writes it: ALM is the log manager, AQM the queue manager kernel.
func (d *dump) entries(r *engine.Record) []entry {
	object := fields("ObjName", r.Ref.Name, "ObjType", r.Ref.Kind)
	switch r.Kind {
	case engine.Put:
		return d.putEntries(r)
	case engine.Get:
		return []entry{{name: "AQM Get Message", body: fields("SpcIndex", r.Sequence, "QPriority", 0)}}
	case engine.Begin:
		return []entry{{name: "Start Transaction"}}
	case engine.Prepare:
		return d.prepareEntries()
	case engine.Commit:
		if d.xids[r.Unit] != "" {
			return []entry{{name: "Commit Transaction"}, {name: "Transaction Forget"}}
		}
		return []entry{{name: "Commit Transaction"}}
	case engine.Backout:
		return []entry{{name: "Rollback Transaction"}, {name: "End Transaction"}}
	case engine.Define:
		return []entry{{name: "Create Object", body: object + fields("UserId", "mqm") + attributeLines(r)}}
	case engine.Alter:
		if r.Ref.Kind == engine.Queue {
			return []entry{{name: "AQM Queue Attributes", body: object + attributeLines(r)}}
		}
		return []entry{{name: "Object Attributes", body: object + attributeLines(r)}}
	case engine.Delete:
		return []entry{{name: "Delete Object", body: object}}
	case engine.Clear:
		return []entry{{name: "AQM Purge Queue"}}
	case engine.Image:
		return []entry{{name: "Start Media Image", body: object}, {name: "Media Image", size: len(r.Body)}, {name: "End Media Image", body: fields("ImageLSN", r.LSN)}}
	case engine.Checkpoint:
		table := fields("TranCount", r.Sequence)
		for _, u := range activeUnits(r) {
			id := d.transaction(u.ID)
			if u.Prepared {
				id += "    PREPARED"
			}
			table += fields("XTranid", id, "FirstLSN", u.First.LSN, "LastLSN", u.Last)
		}
		return []entry{{name: "ALM Start Checkpoint (1025)"}, {name: "Transaction Table", body: table}, {name: "ALM End Checkpoint", body: fields("ChkPtLSN", r.LSN)}}
	default:
		date, clock, _ := strings.Cut(d.log.local(r.Time).Format("20060102 15.04.05"), " ")
		if r.Ref.Name == noteStarted {
			return []entry{{name: "Start Queue Manager", body: fields("StartDate", date, "StartTime", clock)}}
		}
		return []entry{{name: "Stop Queue Manager", body: fields("StopDate", date, "StopTime", clock, "ForceFlag", string(r.Body))}}
	}
}

func attributeLines(r *engine.Record) (text string) {
	var attributes map[string]string
	_ = json.Unmarshal(r.Body, &attributes) // the record has a checksum
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		text += fmt.Sprintf("  %s(%s)\n", name, attributes[name])
	}
	return text
}

// prepareEntries shows a prepare as if the queue manager (RMID 0) had coordinated it with
// every resource manager in qm.ini.
func (d *dump) prepareEntries() []entry {
	participants := fields("RMName", d.log.name, "RMID", 0, "SwitchFile", "", "XAOpenString", "", "XACloseString", "")
	prepared := fields("RMID", 0)
	for i, stanza := range d.resources {
		get := func(name string) string { value, _ := stanza.Get(name); return value }
		participants += fields("RMName", get("Name"), "RMID", i+1, "SwitchFile", get("SwitchFile"), "XAOpenString", get("XAOpenString"), "XACloseString", get("XACloseString"))
		prepared += fields("RMID", i+1)
	}
	return []entry{{name: "Transaction Participants", body: participants}, {name: "Prepare Transaction"}, {name: "Transaction Prepared", body: prepared}}
}

// putEntries splits a long message into parts of which four fit in an extent.
func (d *dump) putEntries(r *engine.Record) []entry {
	n := min(len(r.Body), int(d.overhead.MaxSegmentLength), int(d.log.extentBytes()/4))
	entries := []entry{{name: "AQM Put Message (257)", body: fields("SpcIndex", r.Sequence) + hexDump(append(descriptor(r), r.Body[:n]...))}}
	for part := range slices.Chunk(r.Body[n:], max(n, 1)) {
		entries = append(entries, entry{"AQM Put Part", hexDump(part), len(part)})
	}
	return entries
}

// descriptor returns the message descriptor (MQMD version 1) that precedes the data.
func descriptor(r *engine.Record) []byte {
	md := make([]byte, 324)
	// Version, MsgType (datagram), Expiry (unlimited), Encoding, CodedCharSetId, Persistence
	// and PutApplType (UNIX), by offset.
	for offset, value := range map[int]int32{4: 1, 12: 8, 16: -1, 24: 546, 28: 1208, 44: 1, 272: 6} {
		binary.LittleEndian.PutUint32(md[offset:], uint32(value))
	}
	putTime := strings.Replace(r.Time.Format("20060102150405.00"), ".", "", 1)
	for offset, text := range map[int]string{
		0: "MD  ", 32: "MQSTR   ", 100: strings.Repeat(" ", 108), 240: strings.Repeat(" ", 32), 276: fmt.Sprintf("%44s    ", putTime),
	} {
		copy(md[offset:], text)
	}
	return md
}

// hexDump shows 16 bytes on each line, in hexadecimal and as text.
func hexDump(data []byte) string {
	b := []byte("Data . . . . . . :\n")
	for offset := 0; offset < len(data); offset += 16 {
		line := data[offset:min(offset+16, len(data))]
		b = fmt.Appendf(b, "%05d:  % -47X  ", offset, line)
		for _, c := range line {
			if c < ' ' || c > '~' {
				c = '.'
			}
			b = append(b, c)
		}
		b = append(b, '\n')
	}
	return string(b)
}
