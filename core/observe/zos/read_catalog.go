package zos

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
)

// batch is how many entries one LISTCAT names: its print stays one that a
// person can read, and a command has at most 32 KB.
const batch = 100

// longestPrefix is how long the prefix of archive data sets may be (CSQ6ARVP,
// ARCPFX1).
const longestPrefix = 35

// listEntries writes LISTCAT for some data sets, one a line: access method
// services reads 72 columns.
func listEntries(names []string) string {
	var b strings.Builder
	b.WriteString("LISTCAT ENTRIES(")
	for i, name := range names {
		if i > 0 {
			b.WriteString(" -\n  ")
		}
		b.WriteString("'" + name + "'")
	}
	b.WriteString(") ALL")
	return b.String()
}

// listLevel writes LISTCAT for all data sets below a prefix.
func listLevel(prefix string) string { return "LISTCAT LEVEL(" + prefix + ") ALL" }

// isDataSetName tells a name that may be asked for from a slip in a print.
func isDataSetName(name string) bool {
	if name == "" || len(name) > 44 {
		return false
	}
	for part := range strings.SplitSeq(name, ".") {
		if part == "" || len(part) > 8 || strings.Trim(part, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@#$-") != "" {
			return false
		}
	}
	return true
}

// listing asks the catalog through a queue manager's or the group's system. What
// can't be read is a finding at once.
func (r *reader) listing(name, text string) (idcams.Listing, error) {
	body, err := r.ask(mq.IDCAMS, name, text)
	if err != nil {
		return idcams.Listing{}, err
	}
	if known := r.listed; known.listing != nil && known.by == name && bytes.Equal(known.body, body) {
		return *known.listing, nil
	}
	listing, err := idcams.Read(body)
	if err == nil {
		r.listed = parsedListing{name, body, &listing}
		r.listedOnce(name, listing)
	} else {
		r.open(finding.FactsUnreadable, "IDCAMS %s: %.60s: %v", name, strings.ReplaceAll(text, "\n", " "), err)
	}
	return listing, err
}

// unlistened adds a question to those that had no answer, unless it had one that
// can't be read.
func unlistened(missing []mq.Question, name, text string, err error) []mq.Question {
	if errors.As(err, new(*idcams.Error)) {
		return missing
	}
	return append(missing, mq.Question{Language: mq.IDCAMS, QueueManager: name, Text: text})
}

// readCatalog asks for the shared message data sets. DISPLAY USAGE does not show
// their extents (trap 29).
func (r *reader) readCatalog() {
	byName := map[string]*DataSet{}
	var names []string
	for _, d := range r.dataSets {
		s := r.structures[d.Structure]
		if s == nil {
			continue
		}
		if d.Name = dataSetName(s.Defined.DSGroup, d.Owner); isDataSetName(d.Name) {
			byName[d.Name] = d
			names = append(names, d.Name)
		}
	}
	slices.Sort(names)
	missing, why := r.listDataSets(r.target.Name, slices.Clone(names), byName)
	if len(missing) == 0 {
		return
	}
	for _, owner := range r.names() { // the catalog is the same on the system of each
		own := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return byName[name].Owner != owner || byName[name].listed() })
		_, _ = r.listDataSets(owner, own, byName) // the group's question is named for all
	}
	if slices.ContainsFunc(names, func(name string) bool { return !byName[name].listed() }) {
		r.unheard(finding.NotChecked, "extents of shared message data sets", missing, why)
	}
}

// listed tells whether the catalog has answered for a data set.
func (d *DataSet) listed() bool { return d.Catalog != nil || d.NotCatalogued }

// listDataSets asks the group or a member for data sets, and gives the questions that
// had no answer.
func (r *reader) listDataSets(asked string, names []string, byName map[string]*DataSet) (missing []mq.Question, why error) {
	for len(names) > 0 {
		part := names[:min(batch, len(names))]
		names = names[len(part):]
		text := listEntries(part)
		listing, err := r.listing(asked, text)
		if err != nil {
			why, missing = err, unlistened(missing, asked, text, err)
			continue
		}
		for i, cluster := range listing.Clusters {
			if d := byName[cluster.Name]; d != nil && d.Catalog == nil {
				d.Catalog = &listing.Clusters[i]
			}
		}
		for _, name := range listing.Missing {
			if d := byName[name]; d != nil && d.Catalog == nil {
				d.NotCatalogued = true
			}
		}
		// A transcript may have one listing for all of them.
		names = slices.DeleteFunc(names, func(name string) bool { return byName[name].listed() })
	}
	return missing, why
}

// readArchiveCatalog asks for the archive data sets of every member: for all
// that there are under the prefixes it has now, and by name for those of its
// BSDS that are not among them.
func (r *reader) readArchiveCatalog() {
	var missing []mq.Question
	var why error
	for _, name := range r.names() {
		m := r.members[name]
		m.HasArchives = m.BSDS != nil
		known := map[string]bool{}
		for _, prefix := range prefixesOf(m.Archive) {
			text := listLevel(prefix)
			listing, err := r.listing(name, text)
			if err != nil {
				why, missing = err, unlistened(missing, name, text, err)
				continue
			}
			if r.whole(name, text, listing) {
				m.Searched = append(m.Searched, prefix)
			}
			m.add(listing, known)
		}
		for part := range slices.Chunk(m.unlisted(known), batch) {
			text := listEntries(part)
			listing, err := r.listing(name, text)
			if err != nil {
				m.HasArchives = false
				why, missing = err, unlistened(missing, name, text, err)
				continue
			}
			r.whole(name, text, listing)
			m.add(listing, known)
		}
	}
	r.unheard(finding.NotChecked, "catalog entries of archive data sets", missing, why)
}

// whole tells whether a listing shows all that there is. Above code 4 the catalog
// could not be asked for all, and what is not shown may be there.
func (r *reader) whole(name, text string, listing idcams.Listing) bool {
	if !listing.HasCode || listing.Code <= 4 {
		return true
	}
	r.open(finding.FactsUnreadable, "IDCAMS %s: %.60s ended with code %d: what it does not show may be there", name, strings.ReplaceAll(text, "\n", " "), listing.Code)
	return false
}

// prefixesOf gives the prefixes of archive data sets (ARCPFX1, ARCPFX2).
func prefixesOf(archive Parameters) []string {
	var prefixes []string
	for _, name := range []string{"ARCPFX1", "ARCPFX2"} {
		prefix := strings.ToUpper(strings.TrimSpace(archive[name]))
		if isDataSetName(prefix) && len(prefix) <= longestPrefix && !slices.Contains(prefixes, prefix) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// add takes over what a listing shows of names that are not known yet.
func (m *Member) add(listing idcams.Listing, known map[string]bool) {
	m.Archives.NonVSAM = slices.Grow(m.Archives.NonVSAM, len(listing.NonVSAM))
	for _, entry := range listing.NonVSAM {
		if !known[entry.Name] {
			known[entry.Name] = true
			m.Archives.NonVSAM = append(m.Archives.NonVSAM, entry)
		}
	}
	for _, name := range listing.Missing {
		if !known[name] && !strings.HasSuffix(name, ".") { // an empty LEVEL is reported as "prefix."
			known[name] = true
			m.Archives.Missing = append(m.Archives.Missing, name)
		}
	}
}

// unlisted gives the archive data sets of the BSDS that no listing shows. One
// below a prefix that was searched is not catalogued.
func (m *Member) unlisted(known map[string]bool) []string {
	var names []string
	if m.BSDS == nil {
		return nil
	}
	for _, logs := range m.BSDS.Archive {
		for _, log := range logs {
			name := strings.ToUpper(log.DataSet)
			if known[name] || !isDataSetName(name) {
				continue
			}
			if slices.ContainsFunc(m.Searched, func(prefix string) bool { return strings.HasPrefix(name, prefix+".") }) {
				known[name] = true
				m.Archives.Missing = append(m.Archives.Missing, name)
				continue
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
