package nights

import (
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// checkPlannedSize compares the size of the log in a dry run with the files.
func (s *site) checkPlannedSize(plan report, f files) {
	for _, t := range plan.Targets {
		if t.managesLog() && t.Error == "" {
			s.expect("plan", "bytes kept and freed", t.Name, exactly(t.Totals.BytesKept+t.Totals.BytesFreed), s.logSize(t.Name, f).bytes)
		}
	}
}

// checkJSON compares the JSON report of an apply with the books.
func (s *site) checkJSON(view string, r report, run bookedRun) {
	s.checkTotals(view, "run "+run.id, r.Totals, run.total())
	for _, target := range s.targets {
		tasks := slices.DeleteFunc(slices.Clone(r.Targets), func(t task) bool { return t.Name != target })
		s.checkTasks(view, target, tasks, run)
		s.checkResults(view, target, tasks, run)
	}
}

func (s *site) checkTotals(view, where string, shown totals, booked changes) {
	s.expect(view, "totals.delete", where, exactly(shown.Delete), booked.deleted)
	s.expect(view, "totals.archive", where, exactly(shown.Archive), booked.archived)
	s.expect(view, "totals.bytes_freed", where, exactly(shown.BytesFreed), booked.bytesFreed)
	s.expect(view, "totals.removed_by_mq", where, exactly(shown.RemovedByMQ), booked.removedByMQ)
}

// checkTasks checks the figures of a target's tasks. The files do not show which of two policies has
// deleted a segment, so it checks their sum, and the log that the last one has left.
func (s *site) checkTasks(view, target string, tasks []task, run bookedRun) {
	where := target + " in run " + run.id
	var sum totals
	var confirmed, confirmedBytes int64
	for _, t := range tasks {
		sum.Delete += t.Totals.Delete
		sum.Archive += t.Totals.Archive
		sum.BytesFreed += t.Totals.BytesFreed
		sum.RemovedByMQ += t.Totals.RemovedByMQ
		if t.ReadBack != nil {
			confirmed += t.ReadBack.Deleted
			confirmedBytes += t.ReadBack.BytesFreed
		}
		log := run.logs[target]
		if t.fullName() != log.task || t.Error != "" {
			continue
		}
		s.expect(view, "totals.bytes_kept", where, exactly(t.Totals.BytesKept), log.bytes)
		s.expect(view, "totals.migrated", where, exactly(t.Totals.Migrated), log.migrated)
		s.expect(view, "totals.bytes_migrated", where, exactly(t.Totals.BytesMigrated), log.bytesMigrated)
		if t.ReadBack != nil {
			s.expect(view, "read_back.segments", where, exactly(t.ReadBack.Segments), log.segments)
			s.expect(view, "read_back.bytes", where, exactly(t.ReadBack.Bytes), log.bytes)
		}
	}
	booked := run.changes[target]
	s.checkTotals(view, where, sum, booked)
	s.expect(view, "read_back.deleted", where, exactly(confirmed), booked.deleted)
	s.expect(view, "read_back.bytes_freed", where, exactly(confirmedBytes), booked.bytesFreed)
}

// checkResults checks, by name, which segments the tasks of a target say that they have deleted or archived.
func (s *site) checkResults(view, target string, tasks []task, run bookedRun) {
	deleted, archived := set{}, set{}
	for _, t := range tasks {
		listed := set{}
		for _, segment := range t.Segments {
			name := target + "/" + segment.Name
			if s.kind == "zos" {
				name = segment.Name
			}
			if listed[name] && !strings.Contains(name, "LOGCOPY") {
				s.fault("%s of run %s lists %s twice", view, run.id, name)
			}
			listed[name] = true
			if segment.Result == "deleted" || segment.Result == "archived+deleted" {
				deleted[name] = true
			}
			if strings.HasPrefix(segment.Result, "archived") || segment.Result == "migrated" {
				archived[name] = true
			}
		}
	}
	s.expectNames(view, "deleted segments", target, run.id, deleted, run.deleted)
	s.expectNames(view, "archived segments", target, run.id, archived, run.archived)
}

func (s *site) expectNames(view, figure, target, id string, shown, booked set) {
	isOthers := func(name string) bool { return targetOf(name) != target }
	missing := slices.DeleteFunc(booked.without(shown), isOthers)
	invented := shown.without(booked)
	s.books.checked.add(view, figure, len(shown) > 0)
	if len(missing)+len(invented) > 0 {
		s.fault("%s of run %s: its %s lack %v, and wrongly include %v", view, id, figure, missing, invented)
	}
}

// checkPrunes checks what the output of an apply says about the prunes that have followed it.
func (s *site) checkPrunes(r report, run bookedRun) {
	var deleted int64
	for _, p := range r.Prunes {
		deleted += p.Deleted
	}
	s.expect("JSON report", "prunes.deleted", "run "+run.id, exactly(deleted), run.total().pruned)
}

// checkReports compares the recorded report of an apply, in all formats, with the books.
func (s *site) checkReports(run bookedRun) {
	var recorded report
	s.decode(s.must("history", run.id, "--format", "json"), &recorded)
	s.checkJSON("JSON report", recorded, run)
	s.checkDocument("text report", parseText(s.must("history", run.id)), run)
	s.checkDocument("verbose report", parseText(s.must("history", run.id, "--verbose")), run)
	changes := parseMarkdown(s.must("history", run.id, "--format", "markdown"))
	changes.details = "" // it has every change, but no totals of the tasks
	s.checkDocument("markdown report", changes, run)
	s.checkDocument("html report", parseHTML(s.must("history", run.id, "--format", "html", "--verbose")), run)
}

// document is a report for people, in any format.
type document struct {
	headline string
	rows     []row
	details  string // all text, without markup; "" without --verbose
	isShort  bool   // it may leave out segments
}

// row is a row of a table, by the headings in lower case.
type row map[string]string

var (
	deletedInHeadline  = regexp.MustCompile(`(?i)deleted ([\d,]+) (?:extent|receiver|log data set)s?(?: \((.*?)\))?`)
	archivedInHeadline = regexp.MustCompile(`(?i)(?:archived|migrated) ([\d,]+)`)
	mixtureInHeadline  = regexp.MustCompile(`(?i)deleted ([\d.]+ \w+) of [a-z ]+ and other files`)
	filesInHeadline    = regexp.MustCompile(`([\d,]+) files? \((.*?)\)`)
)

// checkHeadline checks the one figure for all deletions. The tables have its parts.
func (s *site) checkHeadline(view, headline string, run bookedRun) {
	where := "run " + run.id
	total := run.total()
	if size := find(mixtureInHeadline, headline, 1); size != "" {
		s.expect(view, "their size in the headline", where, s.parseAmount(size), total.allBytesFreed())
	} else {
		s.expect(view, "deleted segments in the headline", where, s.parseAmount(find(deletedInHeadline, headline, 1)), total.deleted)
		s.expect(view, "their size in the headline", where, s.parseAmount(find(deletedInHeadline, headline, 2)), total.bytesFreed)
		s.expect(view, "deleted files in the headline", where, s.parseAmount(find(filesInHeadline, headline, 1)), total.files)
		s.expect(view, "their size in the headline", where, s.parseAmount(find(filesInHeadline, headline, 2)), total.fileBytes)
	}
	if hasOnlyDeletions := strings.Contains(headline, " targets: ") && total.deleted.plus(total.files).max > 0; !hasOnlyDeletions {
		s.expect(view, "archived segments in the headline", where, s.parseAmount(find(archivedInHeadline, headline, 1)), total.archived)
	}
}

func (s *site) checkDocument(view string, d document, run bookedRun) {
	where := "run " + run.id
	total := run.total()
	s.checkHeadline(view, d.headline, run)

	var deleted, archived, removed amount
	for _, r := range d.rows {
		if r["target"] != "" && r["deleted"] != "" {
			s.checkTargetRow(view, r, run)
		}
		result := r["result"]
		if strings.HasSuffix(result, "deleted") && !strings.HasSuffix(strings.ToLower(result), "not deleted") {
			deleted = deleted.plus(s.parseAmount(r["count"]))
		}
		if strings.HasPrefix(result, "archived") || result == "migrated" {
			archived = archived.plus(s.parseAmount(r["count"]))
		}
		if strings.HasSuffix(result, "removed by MQ") {
			removed = removed.plus(s.parseAmount(r["count"]))
		}
	}
	if d.isShort {
		removed.max = unlimited
		deleted.max = unlimited
		archived.max = unlimited
	}
	s.expect(view, "deleted segments in the tables", where, deleted, total.deleted)
	s.expect(view, "archived segments in the tables", where, archived, total.archived)
	s.expect(view, "segments removed by MQ in the tables", where, removed, total.removedByMQ)
	if d.details != "" {
		s.checkDetails(view, d.details, run)
	}
}

var (
	deletedInDetails  = regexp.MustCompile(`deleted[ |]+([\d,]+), freeing ([\d.]+ \w+)`)
	onSystemInDetails = regexp.MustCompile(`on the system[ |]+([\d,]+) [a-z ]+, ([\d.]+ \w+)`)
	migratedInDetails = regexp.MustCompile(`migrated so far[ |]+([\d,]+) [a-z ]+, ([\d.]+ \w+)`)
)

// checkDetails checks the table "Result of the apply", of which each task for a log has one.
func (s *site) checkDetails(view, text string, run bookedRun) {
	where := "run " + run.id
	var deleted, freed amount
	for _, m := range deletedInDetails.FindAllStringSubmatch(text, -1) {
		deleted = deleted.plus(s.parseAmount(m[1]))
		freed = freed.plus(s.parseAmount(m[2]))
	}
	s.expect(view, "deleted in the details", where, deleted, run.total().deleted)
	s.expect(view, "freed in the details", where, freed, run.total().bytesFreed)
	if len(run.logs) != 1 {
		return
	}
	ofLastTask := text[max(strings.LastIndex(text, "Result of the apply"), 0):]
	for _, log := range run.logs {
		s.expect(view, "segments in the details", where, s.parseAmount(find(onSystemInDetails, ofLastTask, 1)), log.segments)
		s.expect(view, "log size in the details", where, s.parseAmount(find(onSystemInDetails, ofLastTask, 2)), log.bytes)
		s.expect(view, "migrated in the details", where, s.parseAmount(find(migratedInDetails, ofLastTask, 1)), log.migrated)
		s.expect(view, "migrated size in the details", where, s.parseAmount(find(migratedInDetails, ofLastTask, 2)), log.bytesMigrated)
	}
}

func (s *site) checkTargetRow(view string, r row, run bookedRun) {
	where := r["target"] + " in run " + run.id
	booked := run.changes[r["target"]]
	deleted, _, _ := strings.Cut(r["deleted"], " of ") // the rest is waiting for a store
	s.expect(view, "column deleted", where, s.parseAmount(deleted), booked.deleted)
	s.expect(view, "column archived", where, s.parseAmount(r["archived"]), booked.archived)
	s.expect(view, "column other files", where, s.parseAmount(r["other files"]), booked.files)
	s.expect(view, "column freed", where, s.parseAmount(r["freed"]+r["space freed"]), booked.allBytesFreed())
}

// find returns a group of the first match, or "".
func find(pattern *regexp.Regexp, text string, group int) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[group]
	}
	return ""
}

var units = map[string]float64{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}

// parseAmount reads a figure such as "1,024" or "1.5 MiB". A figure that a view leaves out is zero.
func (s *site) parseAmount(text string) amount {
	if text == "" || text == "-" {
		return amount{}
	}
	digits, unit, _ := strings.Cut(text, " ")
	number, err := strconv.ParseFloat(strings.ReplaceAll(digits, ",", ""), 64)
	if err != nil || units[unit] == 0 {
		s.fault("%q is not a figure", text)
	}
	if units[unit] == 1 {
		return exactly(int64(number))
	}
	return amount{int64(number * units[unit]), int64((number + 0.1) * units[unit])} // sizes are rounded down
}

var (
	textHeading = regexp.MustCompile(`^ *[A-Z][A-Z ]*  [A-Z ]+$`)
	textCell    = regexp.MustCompile(`\S+( \S+)*`)
	textField   = regexp.MustCompile(`^ *(\* )?([a-z ]+): (.*)$`)
)

// parseText reads the tables of a text report. A table that is too wide is a list of fields instead.
func parseText(text string) document {
	lines := strings.Split(text, "\n")
	d := document{headline: lines[0]}
	if strings.Contains(text, "About this run") {
		d.details = text
	} else { // it has the segments of a single target only, and not all of many
		d.isShort = strings.Contains(text, "not shown") || strings.Contains(d.headline, " targets: ")
	}
	var heading string
	for _, line := range lines[1:] {
		field := textField.FindStringSubmatch(line)
		switch {
		case line == "":
			heading = ""
		case textHeading.MatchString(line):
			heading = line
		case heading != "":
			d.rows = append(d.rows, parseTextRow(heading, line))
		case field != nil && field[1] != "":
			d.rows = append(d.rows, row{})
		case field != nil && len(d.rows) > 0:
			d.rows[len(d.rows)-1][field[2]] = field[3]
		}
	}
	return d
}

// parseTextRow gives each cell to the heading that it is aligned with, at the left or at the right.
func parseTextRow(heading, line string) row {
	r := row{}
	for _, cell := range textCell.FindAllStringIndex(line, -1) {
		for _, column := range textCell.FindAllStringIndex(heading, -1) {
			if cell[0] == column[0] || cell[1] == column[1] {
				r[strings.ToLower(heading[column[0]:column[1]])] = line[cell[0]:cell[1]]
			}
		}
	}
	return r
}

func parseMarkdown(text string) document {
	headline, _, _ := strings.Cut(text, "\n")
	d := document{headline: headline, details: text}
	for block := range strings.SplitSeq(strings.ReplaceAll(text, `\`, ""), "\n\n") {
		var table [][]string
		for line := range strings.Lines(block) {
			if strings.HasPrefix(line, "|") && !strings.HasPrefix(line, "| ---") {
				table = append(table, strings.Split(line, "|"))
			}
		}
		d.addTable(table)
	}
	return d
}

var (
	htmlHeadline = regexp.MustCompile(`<h1>(.*)</h1>`)
	htmlTable    = regexp.MustCompile(`(?s)<table.*?</table>`)
	htmlCell     = regexp.MustCompile(`<t[hd][ >]`)
	htmlTag      = regexp.MustCompile(`<[^>]*>`)
)

func parseHTML(text string) document {
	d := document{headline: find(htmlHeadline, text, 1), details: htmlTag.ReplaceAllString(text, " ")}
	for _, markup := range htmlTable.FindAllString(text, -1) {
		if strings.Contains(markup, "<th>result") && !strings.Contains(markup, "<th>state") {
			continue // the details have the same segments
		}
		var table [][]string
		for _, line := range strings.Split(markup, "<tr")[1:] {
			line = htmlCell.ReplaceAllString(line, "\x00$0")
			line = html.UnescapeString(htmlTag.ReplaceAllString(line, ""))
			table = append(table, strings.Split(line, "\x00")[1:])
		}
		d.addTable(table)
	}
	return d
}

// addTable adds the rows of a table whose first row has the headings.
func (d *document) addTable(table [][]string) {
	for i := 1; i < len(table); i++ {
		r := row{}
		for column := range min(len(table[0]), len(table[i])) {
			r[strings.ToLower(strings.TrimSpace(table[0][column]))] = strings.TrimSpace(table[i][column])
		}
		d.rows = append(d.rows, r)
	}
}
