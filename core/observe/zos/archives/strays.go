package archives

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// A stray is a data set that is named like an archive log but appears in no member's log
// inventory (BSDS). Each time MQ archives an active log (an "offload"), it writes two data
// sets with the same sequence number: the archive log, PREFIX.Annnnnnn, and a copy of the
// BSDS, PREFIX.Bnnnnnnn. The BSDS lists only the former.

// findStrays sets the field Strays of each of logs, which correspond to b.members.
// Members may share a name prefix, so it does nothing unless the BSDS of every member was
// read.
func (b *builder) findStrays(logs []Log) {
	segments := 0
	for _, log := range logs {
		segments += len(log.DataSets)
	}
	known := make(map[string]bool, segments)
	for _, l := range b.members {
		if l.logMap == nil {
			return
		}
		l.eachArchive(func(name string) { known[name] = true })
	}
	for i, l := range b.members {
		var offloadKeys map[string]bool
		for _, entry := range l.member.Archives.NonVSAM {
			name := strings.ToUpper(entry.Name)
			if known[name] || !l.isUnderSearchedPrefix(name) || !isOffloadName(name) {
				continue
			}
			if offloadKeys == nil {
				offloadKeys = l.offloadKeys()
			}
			// the BSDS copy of a known archive log is not a stray
			if isBSDSCopy(name) && offloadKeys[l.offloadKey(name)] {
				continue
			}
			known[name] = true // report it for only one of the members that share the prefix
			logs[i].Strays = append(logs[i].Strays, entry)
		}
	}
}

// eachArchive calls visit with the name of every archive log in the BSDS.
func (l *memberLog) eachArchive(visit func(name string)) {
	for c := range bsds.Copies {
		for i := range l.logMap.BSDS.Archive[c] {
			visit(strings.ToUpper(l.logMap.BSDS.Archive[c][i].DataSet))
		}
	}
}

// offloadKeys returns the offload keys of the archive logs in the BSDS.
func (l *memberLog) offloadKeys() map[string]bool {
	known := map[string]bool{}
	l.eachArchive(func(name string) {
		if isOffloadName(name) {
			known[l.offloadKey(name)] = true
		}
	})
	return known
}

// offloadKey identifies the offload that created a data set. The key consists of the
// prefix and the sequence number, so PREFIX.A0000012 and PREFIX.B0000012 both have the
// key PREFIX.0000012. It omits the optional date and time in the name (parameter TSTAMP),
// which may differ between the archive log and its BSDS copy.
func (l *memberLog) offloadKey(name string) string {
	number := name[len(name)-sequenceDigits:]
	for _, prefix := range l.member.Searched {
		if isUnderPrefix(prefix, name) {
			return prefix + "." + number
		}
	}
	return name[:len(name)-sequenceDigits-1] + number
}

// isUnderSearchedPrefix reports whether name starts with one of the archive name prefixes
// for which the catalog was completely listed.
func (l *memberLog) isUnderSearchedPrefix(name string) bool {
	return slices.ContainsFunc(l.member.Searched, func(prefix string) bool { return isUnderPrefix(prefix, name) })
}

func isUnderPrefix(prefix, name string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	return ok && strings.HasPrefix(rest, ".")
}

// sequenceDigits is the length of an offload's sequence number.
const sequenceDigits = 7

// isOffloadName reports whether the last part of name is Annnnnnn (an archive log) or
// Bnnnnnnn (the BSDS copy written with it). See IBM's description of ARCPFX1.
func isOffloadName(name string) bool {
	last := name[strings.LastIndexByte(name, '.')+1:]
	return len(last) == sequenceDigits+1 && (last[0] == 'A' || last[0] == 'B') && strings.Trim(last[1:], "0123456789") == ""
}

// isBSDSCopy reports whether an offload name is that of a BSDS copy.
func isBSDSCopy(name string) bool { return name[len(name)-sequenceDigits-1] == 'B' }
