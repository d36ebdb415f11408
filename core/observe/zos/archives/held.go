package archives

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// heldLogs has the archive logs that a hold keeps, by number.
//
// A long hold outlasts the entries in the BSDS. Then only the catalog shows whether its logs still
// exist, and it has no RBAs. The numbers can have gaps, so the ledger keeps those that were seen.
type heldLogs map[int]heldLog

type heldLog struct {
	prefixes string // of its copies, with commas
	isLost   bool
}

func (h heldLog) withPrefix(prefix string) heldLog {
	h.prefixes = strings.TrimPrefix(h.prefixes+","+prefix, ",")
	return h
}

// followHeldLogs updates the known archive logs of each hold, and notes those that have left both
// the BSDS and the catalog. Package recovery reports the lost logs that the BSDS still lists.
func (log *Log) followHeldLogs(g *zos.Group) {
	inv := &log.Inventory
	if len(inv.Segments) == 0 || inv.MayHideSegments() {
		return
	}
	var series []recovery.KnownSegment
	for i, hold := range inv.Required {
		if hold.HoldID == "" {
			continue
		}
		held := knownHeldLogs(inv.Known, hold.HoldID)
		log.addUnlistedHeldLogs(held, g, hold)
		log.addListedHeldLogs(held, hold)
		inv.Required[i].LostUnlisted = describeLostLogs(log.checkUnlistedHeldLogs(held, g))

		template := recovery.KnownSegment{At: inv.Observed.UTC(), Library: log.Member, HoldID: hold.HoldID}
		if ranges := inv.HeldRanges(hold.HoldID); len(ranges) > 0 { // so that the ledger need not be written in each run
			template.At = ranges[0].At
		}
		series = append(series, held.series(template)...)
	}
	inv.Known = slices.DeleteFunc(inv.Known, recovery.KnownSegment.IsSeries)
	inv.Known = append(inv.Known, series...)
}

func knownHeldLogs(known []recovery.KnownSegment, holdID string) heldLogs {
	const highestNumber = 9999999
	held := heldLogs{}
	for _, k := range known {
		first, firstErr := strconv.Atoi(k.Segment)
		last, lastErr := strconv.Atoi(k.Position)
		if !k.IsSeries() || k.HoldID != holdID || firstErr != nil || lastErr != nil {
			continue
		}
		for number := max(first, 0); number <= min(last, highestNumber); number++ {
			held[number] = heldLog{k.Prefixes, k.WasLost}
		}
	}
	return held
}

// series reverses knownHeldLogs. The other fields of the results are those of template.
func (held heldLogs) series(template recovery.KnownSegment) []recovery.KnownSegment {
	var all []recovery.KnownSegment
	for _, number := range slices.Sorted(maps.Keys(held)) {
		if held[number-1] != held[number] {
			template.Segment = strconv.Itoa(number)
			template.Prefixes = held[number].prefixes
			template.WasLost = held[number].isLost
			all = append(all, template)
		}
		all[len(all)-1].Position = strconv.Itoa(number)
	}
	return all
}

// addUnlistedHeldLogs adds the held logs that are in the catalog, but no longer in the BSDS.
//
// It adds every such log that is newer than one that is already known to be held. For example, the last
// run saw logs 100 to 120, and the BSDS now begins at 130, so 121 to 129 are added. If the hold names an
// unlisted log, that one and all newer ones are added too. Any older log may expire without an alarm.
func (log *Log) addUnlistedHeldLogs(held heldLogs, g *zos.Group, hold recovery.RequiredRange) {
	lowest := math.MaxInt
	for number := range held {
		lowest = min(lowest, number)
	}
	for _, h := range g.Holds {
		i := slices.IndexFunc(log.Extras, func(e Extra) bool { return h.ID == hold.HoldID && e.Entry.Name == h.Segment })
		if i >= 0 {
			lowest = min(lowest, log.Extras[i].name.Number)
		}
	}
	added := heldLogs{}
	for _, extra := range log.Extras {
		number := extra.name.Number
		if _, isKnown := held[number]; !isKnown && !extra.name.IsBSDSCopy && extra.doubt == "" && number >= lowest {
			added[number] = added[number].withPrefix(extra.name.Prefix)
		}
	}
	maps.Copy(held, added)
}

// addListedHeldLogs adds the held logs in the BSDS. One that was gone before the hold is left out, and
// so is one with a copy that is not catalogued, because nothing can show its loss.
func (log *Log) addListedHeldLogs(held heldLogs, hold recovery.RequiredRange) {
	completeFrom := log.heldCompleteFrom(hold)
	copies := map[int][]*bsds.Log{} // by number
	for _, logs := range log.Map.BSDS.Archive {
		for i := range logs {
			name, ok := bsds.ParseArchiveName(strings.ToUpper(logs[i].DataSet))
			if ok && position(logs[i].End) >= hold.From {
				copies[name.Number] = append(copies[name.Number], &logs[i])
			}
		}
	}
	for number, archives := range copies {
		found := heldLog{isLost: true}
		for _, archive := range archives {
			name, _ := bsds.ParseArchiveName(strings.ToUpper(archive.DataSet))
			found = found.withPrefix(name.Prefix)
			found.isLost = found.isLost && log.Map.ArchiveLogState(archive) == logmap.Missing
		}
		_, isKnown := held[number]
		wasHeld := isKnown || !found.isLost || position(archives[0].Start) >= completeFrom
		if wasHeld && !slices.ContainsFunc(archives, log.Map.IsUncheckable) {
			held[number] = found
		}
	}
}

// heldCompleteFrom returns the RBA from which all log existed when a run first saw a hold.
func (log *Log) heldCompleteFrom(hold recovery.RequiredRange) recovery.Position {
	for _, held := range log.Inventory.HeldRanges(hold.HoldID) {
		rba, err := strconv.ParseUint(held.Segment, 16, 64)
		if held.Position == "" && err == nil {
			return recovery.Position(rba)
		}
	}
	return recovery.AfterLog
}

// checkUnlistedHeldLogs looks in the catalog for the held logs that the BSDS does not list, and
// returns the numbers of those that are lost. If the catalog cannot tell, a log stays as it was.
func (log *Log) checkUnlistedHeldLogs(held heldLogs, g *zos.Group) (lost []int) {
	member := log.Map.Member
	isListed := map[int]bool{}
	for _, archive := range slices.Concat(log.Map.BSDS.Archive[:]...) {
		name, _ := bsds.ParseArchiveName(strings.ToUpper(archive.DataSet))
		isListed[name.Number] = true
	}
	isCatalogued := map[offloadKey]bool{}
	for _, entry := range member.Archives.NonVSAM {
		if name, ok := bsds.ParseArchiveName(entry.Name); ok && !name.IsBSDSCopy {
			isCatalogued[offloadKey{name.Prefix, name.Number}] = true
		}
	}
	isShared := map[string]bool{"CSQARC1": true, "CSQARC2": true}
	for _, other := range g.Members {
		for _, prefix := range other.ArchivePrefixes() {
			isShared[prefix] = isShared[prefix] || other.Name != member.Name
		}
	}
	for number, h := range held {
		if isListed[number] {
			continue
		}
		exists := false
		mayExist := false
		for prefix := range strings.SplitSeq(h.prefixes, ",") {
			isFound := isCatalogued[offloadKey{prefix, number}]
			exists = exists || isFound && !isShared[prefix]
			mayExist = mayExist || isFound || !slices.Contains(member.Searched, prefix)
		}
		h.isLost = !exists && (h.isLost || !mayExist)
		held[number] = h
		if h.isLost {
			lost = append(lost, number)
		}
	}
	return lost
}

func describeLostLogs(numbers []int) string {
	const maxNamed = 10
	if len(numbers) == 0 {
		return ""
	}
	slices.Sort(numbers)
	var names []string
	for _, number := range numbers[:min(len(numbers), maxNamed)] {
		names = append(names, fmt.Sprintf("A%07d", number))
	}
	if len(numbers) > maxNamed {
		names = append(names, fmt.Sprintf("and others up to A%07d", numbers[len(numbers)-1]))
	}
	return fmt.Sprintf("%s that the BSDS no longer lists (%s)", humanize.Count(len(numbers), "archive log"), strings.Join(names, ", "))
}
