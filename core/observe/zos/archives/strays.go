package archives

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// findStrays finds what is catalogued like an archive log and is in no BSDS of the
// group. Members may share a prefix, so that nobody can say while one is missing.
func (b *builder) findStrays(logs []Log) {
	known := map[string]bool{}
	for _, l := range b.lines {
		if l.logs == nil {
			return
		}
		l.eachArchive(func(name string) { known[name] = true })
	}
	for i, l := range b.lines {
		var offloads map[string]bool
		for _, entry := range l.member.Archives.NonVSAM {
			name := strings.ToUpper(entry.Name)
			if known[name] || !l.searched(name) || !isOffloaded(name) {
				continue
			}
			if offloads == nil {
				offloads = l.offloads()
			}
			if copyOfBSDS(name) && offloads[l.offload(name)] {
				continue
			}
			known[name] = true // told by the first of those that share the prefix
			logs[i].Strays = append(logs[i].Strays, entry)
		}
	}
}

// eachArchive calls do with the name of every archive log of the BSDS.
func (l *line) eachArchive(do func(name string)) {
	for c := range bsds.Copies {
		for i := range l.logs.Print.Archive[c] {
			do(strings.ToUpper(l.logs.Print.Archive[c][i].DataSet))
		}
	}
}

// offloads gives the offloads of which the BSDS has the archive log.
func (l *line) offloads() map[string]bool {
	known := map[string]bool{}
	l.eachArchive(func(name string) {
		if isOffloaded(name) {
			known[l.offload(name)] = true
		}
	})
	return known
}

// offload names the offload that made a data set: by the prefix of its copy and its
// number. What a time stamp puts in between (TSTAMP) may differ.
func (l *line) offload(name string) string {
	number := name[len(name)-numberLength:]
	for _, prefix := range l.member.Searched {
		if below(prefix, name) {
			return prefix + "." + number
		}
	}
	return name[:len(name)-numberLength-1] + number
}

// searched tells whether a name is below a prefix of the member's archives under
// which everything was listed.
func (l *line) searched(name string) bool {
	return slices.ContainsFunc(l.member.Searched, func(prefix string) bool { return below(prefix, name) })
}

func below(prefix, name string) bool {
	rest, ok := strings.CutPrefix(name, prefix)
	return ok && strings.HasPrefix(rest, ".")
}

// numberLength is how many digits the number of an offload has.
const numberLength = 7

// isOffloaded tells whether a name is one that an offload gives: the last part of
// that of an archive log is Annnnnnn, and that of the copy of the BSDS beside it
// Bnnnnnnn with the same number (CSQ6ARVP, reference of ARCPFX1).
func isOffloaded(name string) bool {
	last := name[strings.LastIndexByte(name, '.')+1:]
	return len(last) == numberLength+1 && (last[0] == 'A' || last[0] == 'B') && strings.Trim(last[1:], "0123456789") == ""
}

// copyOfBSDS tells the copy of the BSDS from the archive log.
func copyOfBSDS(name string) bool { return name[len(name)-numberLength-1] == 'B' }
