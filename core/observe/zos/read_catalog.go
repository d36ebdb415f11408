package zos

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// listcatBatchSize is the number of entries per LISTCAT. It keeps the output readable and
// the command below the limit of 32 KB.
const listcatBatchSize = 100

// maxArchivePrefix is the maximum length of the name prefix of archive logs (parameters
// ARCPFX1 and ARCPFX2).
const maxArchivePrefix = 35

const listcatEntries = "LISTCAT ENTRIES("

// listcatEntriesCommand returns a LISTCAT command for the named data sets. It has one
// name per line, because IDCAMS reads only 72 columns.
func listcatEntriesCommand(names []string) string {
	var b strings.Builder
	b.WriteString(listcatEntries)
	for i, name := range names {
		if i > 0 {
			b.WriteString(" -\n  ")
		}
		b.WriteString("'" + name + "'")
	}
	b.WriteString(") ALL")
	return b.String()
}

// listcatLevelCommand returns a LISTCAT command for all data sets under a prefix.
func listcatLevelCommand(prefix string) string { return "LISTCAT LEVEL(" + prefix + ") ALL" }

// isDataSetName reports whether name is valid and therefore safe to use in a command.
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

// listCatalog runs a LISTCAT command on the system of a member or the group. It adds a
// finding if the output is invalid. If the output equals that of the previous call, as it
// may with a transcript, it is not parsed again.
func (r *reader) listCatalog(queueManager, command string) (idcams.Listing, error) {
	body, err := r.query(mq.IDCAMS, queueManager, command)
	if err != nil {
		return idcams.Listing{}, err
	}
	if cached := r.listingCache; cached.listing != nil && cached.queueManager == queueManager && bytes.Equal(cached.body, body) {
		return *cached.listing, nil
	}
	listing, err := idcams.Parse(body)
	if err == nil {
		r.listingCache = cachedListing{queueManager: queueManager, body: body, listing: &listing}
		r.checkListingConsistent(queueManager, listing)
	} else {
		r.report(finding.New(finding.ResponseInvalid, "IDCAMS %s: %.60s: %v", queueManager, strings.ReplaceAll(command, "\n", " "), err).
			About(queueManager))
	}
	return listing, err
}

// appendUnanswered appends a failed LISTCAT to the list of unanswered queries. It skips a
// LISTCAT that failed with a parse error, because listCatalog has reported that already.
func appendUnanswered(unanswered []mq.Query, queueManager, command string, err error) []mq.Query {
	if errors.As(err, new(*idcams.Error)) {
		return unanswered
	}
	return append(unanswered, mq.Query{Language: mq.IDCAMS, QueueManager: queueManager, Text: command})
}

// readCatalog reads the catalog entries of the shared message data sets, because DISPLAY
// USAGE does not show their extents (the areas of disk space allocated to them).
func (r *reader) readCatalog() {
	byName := map[string]*DataSet{}
	var names []string
	for _, d := range r.dataSets {
		s := r.structures[d.Structure]
		if s == nil {
			continue
		}
		d.Name = dataSetName(s.Defined.DSGroup, d.Owner)
		if isDataSetName(d.Name) {
			byName[d.Name] = d
			names = append(names, d.Name)
		}
	}
	slices.Sort(names)
	unanswered, lastErr := r.listDataSets(r.target.Name, slices.Clone(names), byName)
	if len(unanswered) == 0 {
		for _, name := range names {
			r.expect(smdsCatalogSource, name, lastErr != nil || byName[name].isLookedUp() || byName[name].Status == NotFound)
		}
		return
	}
	// The group did not respond, so ask each member about the data sets that it owns. All
	// members share the catalog.
	for _, owner := range r.memberNames() {
		owned := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return byName[name].Owner != owner || byName[name].isLookedUp() })
		_, _ = r.listDataSets(owner, owned, byName) // a failure is reported only for the group's query
	}
	if slices.ContainsFunc(names, func(name string) bool { return !byName[name].isLookedUp() }) {
		r.reportUnanswered(finding.NotChecked, "extents of shared message data sets", unanswered, lastErr)
	}
}

// isLookedUp reports whether the catalog has returned a result for the data set.
func (d *DataSet) isLookedUp() bool { return d.Catalog != nil || d.NotCatalogued }

// listDataSets looks up the named data sets through the group or a member, and stores the
// results in the values of byName. It returns the queries that got no response.
func (r *reader) listDataSets(queueManager string, names []string, byName map[string]*DataSet) (unanswered []mq.Query, lastErr error) {
	for len(names) > 0 {
		batch := names[:min(listcatBatchSize, len(names))]
		names = names[len(batch):]
		text := listcatEntriesCommand(batch)
		listing, err := r.listCatalog(queueManager, text)
		if err != nil {
			lastErr = err
			unanswered = appendUnanswered(unanswered, queueManager, text, err)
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
		// A transcript may return one listing that covers the later batches too.
		names = slices.DeleteFunc(names, func(name string) bool { return byName[name].isLookedUp() })
	}
	return unanswered, lastErr
}

// readArchiveCatalog reads the catalog entries of every member's archive data sets. It
// lists everything under the member's current archive prefixes, and then looks up the
// remaining data sets of its BSDS by name.
func (r *reader) readArchiveCatalog(wanted DataKinds) {
	var unanswered []mq.Query
	var lastErr error
	var buffer []idcams.NonVSAM // reused for the entries before withoutBSDSCopies
	known := map[string]bool{}  // names of a member's data sets that were found or reported as not found
	for _, name := range r.memberNames() {
		m := r.members[name]
		// HasArchives means that every data set in the BSDS was looked up. It is cleared
		// below if a lookup fails.
		m.HasArchives = m.BSDS != nil
		clear(known)
		dropsCopies := m.BSDS != nil && !wanted.Has(BSDSCopies)
		if dropsCopies {
			m.Archives.NonVSAM = buffer
		}
		prefixes := archivePrefixes(m.Archive)
		if len(prefixes) == 0 && m.BSDS != nil && r.isUnrecognised(archiveSource) {
			prefixes = prefixesInUse(m.BSDS)
		}
		for _, prefix := range prefixes {
			text := listcatLevelCommand(prefix)
			listing, err := r.listCatalog(name, text)
			if err != nil {
				lastErr = err
				unanswered = appendUnanswered(unanswered, name, text, err)
				continue
			}
			if r.checkListingComplete(name, text, listing) {
				m.Searched = append(m.Searched, prefix)
			}
			m.addArchives(listing, known)
		}
		for batch := range slices.Chunk(m.resolveFromPrefixListings(known), listcatBatchSize) {
			text := listcatEntriesCommand(batch)
			listing, err := r.listCatalog(name, text)
			if err != nil {
				m.HasArchives = false
				m.LogsError = failureText(err)
				lastErr = err
				unanswered = appendUnanswered(unanswered, name, text, err)
				continue
			}
			r.checkListingComplete(name, text, listing)
			m.addArchives(listing, known)
		}
		hasExpiration := func(entry idcams.NonVSAM) bool { return entry.Expiration.Known }
		r.expect(archiveCatalogSource, "EXPIRATION", len(m.Archives.NonVSAM) == 0 || slices.ContainsFunc(m.Archives.NonVSAM, hasExpiration))
		if dropsCopies {
			buffer = m.Archives.NonVSAM[:0]
			m.Archives.NonVSAM = withoutBSDSCopies(m.Archives.NonVSAM, m.BSDS)
		}
	}
	r.reportUnanswered(finding.NotChecked, "catalog entries of archive data sets", unanswered, lastErr)
}

// withoutBSDSCopies returns the entries except the BSDS copies (PREFIX.Bnnnnnnn) of the catalogued
// archive logs (PREFIX.Annnnnnn) in report. They are half of the catalog, and no plan needs them.
func withoutBSDSCopies(entries []idcams.NonVSAM, report *bsds.Report) []idcams.NonVSAM {
	isLog := make(map[string]bool, len(entries)/2)
	for _, logs := range report.Archive {
		for i := range logs {
			isLog[strings.ToUpper(logs[i].DataSet)] = true
		}
	}
	isCopy := make(map[string]bool, len(isLog))
	for _, entry := range entries {
		if isLog[entry.Name] {
			isCopy[BSDSCopyName(entry.Name)] = true
		}
	}
	kept := make([]idcams.NonVSAM, 0, len(isCopy))
	for _, entry := range entries {
		if isLog[entry.Name] || !isCopy[entry.Name] {
			kept = append(kept, entry)
		}
	}
	return kept
}

// BSDSCopyName returns the name of the BSDS copy that MQ writes with an archive log: the last
// qualifier starts with B instead of A. A name of another form is returned unchanged.
func BSDSCopyName(archiveLog string) string {
	start := max(len(archiveLog)-len(".A0000001"), 0)
	number, ok := strings.CutPrefix(archiveLog[start:], ".A")
	if !ok || len(number) != len("0000001") || strings.Trim(number, "0123456789") != "" {
		return archiveLog
	}
	return archiveLog[:start] + ".B" + number
}

// checkListingComplete reports whether a listing is complete, and adds a finding if not.
// If IDCAMS ended with a condition code (exit status) above 4, data sets may exist that
// it did not list.
func (r *reader) checkListingComplete(queueManager, command string, listing idcams.Listing) bool {
	if !listing.HasCode || listing.Code <= 4 {
		return true
	}
	r.report(finding.New(finding.ResponseInvalid, "IDCAMS %s: %.60s ended with code %d: the listing may be incomplete", queueManager, strings.ReplaceAll(command, "\n", " "), listing.Code).
		About(queueManager))
	return false
}

func archivePrefixes(archive Parameters) []string {
	var prefixes []string
	for _, name := range []string{"ARCPFX1", "ARCPFX2"} {
		prefix := strings.ToUpper(strings.TrimSpace(archive[name]))
		if isDataSetName(prefix) && len(prefix) <= maxArchivePrefix && !slices.Contains(prefixes, prefix) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// archiveName captures the prefix of an archive log, which may have a date and a time after it.
var archiveName = lazyregexp.New(`^(.+?)(?:\.[A-Z][0-9]{5,7}\.T[0-9]{7})?\.A[0-9]{7}$`)

// prefixesInUse returns the prefixes of the newest archive logs.
func prefixesInUse(report *bsds.Report) []string {
	var prefixes []string
	for copyIndex := range bsds.Copies {
		if match := archiveName.FindStringSubmatch(report.Inventory(copyIndex + 1).Newest.DataSet); match != nil {
			prefixes = append(prefixes, match[1])
		}
	}
	return slices.Compact(prefixes)
}

// addArchives adds the entries of a listing that are not yet in known, and adds their
// names to known.
func (m *Member) addArchives(listing idcams.Listing, known map[string]bool) {
	m.Archives.NonVSAM = slices.Grow(m.Archives.NonVSAM, len(listing.NonVSAM))
	for _, entry := range listing.NonVSAM {
		if !known[entry.Name] {
			known[entry.Name] = true
			m.Archives.NonVSAM = append(m.Archives.NonVSAM, entry)
		}
	}
	for _, name := range listing.Missing {
		if !known[name] && !strings.HasSuffix(name, ".") { // "prefix." means that nothing was found under a prefix
			known[name] = true
			m.Archives.Missing = append(m.Archives.Missing, name)
		}
	}
}

// resolveFromPrefixListings handles the archive data sets of the BSDS that are not in
// known. If the prefix of such a data set was listed completely, the data set is not in
// the catalog, so it is added to m.Archives.Missing and to known. The names of the others
// are returned, to be looked up by name.
func (m *Member) resolveFromPrefixListings(known map[string]bool) []string {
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
