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
func (r *reader) readArchiveCatalog() {
	var unanswered []mq.Query
	var lastErr error
	known := map[string]bool{} // names of a member's data sets that were found or reported as not found
	for _, name := range r.memberNames() {
		m := r.members[name]
		// HasArchives means that every data set in the BSDS was looked up. It is cleared
		// below if a lookup fails.
		m.HasArchives = m.BSDS != nil
		clear(known)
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
		names := m.resolveFromPrefixListings(known)
		if !r.target.IsTranscript { // a transcript has a response only for the logs
			names = withBSDSCopies(names)
		}
		for batch := range slices.Chunk(names, listcatBatchSize) {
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
	}
	r.reportUnanswered(finding.NotChecked, "catalog entries of archive data sets", unanswered, lastErr)
}

// withBSDSCopies returns the names of some archive logs and of their BSDS copies, in order.
func withBSDSCopies(logs []string) []string {
	names := slices.Clone(logs)
	for _, log := range logs {
		names = append(names, bsds.CopyName(log))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// findUnlisted reports whether the catalog has an archive log or a BSDS copy that belongs to no
// entry in its member's BSDS, and whether one of these is a copy whose log is gone.
func (r *reader) findUnlisted() (hasUnlisted, hasLoneCopy bool) {
	for _, m := range r.members {
		if m.BSDS == nil {
			continue
		}
		isListed := make(map[string]bool, len(m.Archives.NonVSAM)/2)
		for log := range m.BSDS.Logs {
			isListed[strings.ToUpper(log.DataSet)] = true
		}
		unlisted := map[string]bool{}
		for _, entry := range m.Archives.NonVSAM {
			if !isListed[bsds.LogName(entry.Name)] {
				unlisted[entry.Name] = true
			}
		}
		for name := range unlisted {
			hasUnlisted = true
			hasLoneCopy = hasLoneCopy || !unlisted[bsds.LogName(name)]
		}
	}
	return hasUnlisted, hasLoneCopy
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

// prefixesInUse returns the prefixes of the newest archive logs.
func prefixesInUse(report *bsds.Report) []string {
	var prefixes []string
	for copyIndex := range bsds.Copies {
		if name, ok := bsds.ParseArchiveName(report.Inventory(copyIndex + 1).Newest.DataSet); ok {
			prefixes = append(prefixes, name.Prefix)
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
