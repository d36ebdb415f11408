package transcript

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// pseudonymTable holds the names that [Anonymise] collects from one transcript, and their
// pseudonyms: the random-looking names that replace them. Names are stored in upper case,
// because paths and headers may spell a queue manager differently.
type pseudonymTable struct {
	// secret from which the pseudonyms are derived
	key        []byte
	names      map[string]bool   // names to replace
	fragments  map[string]bool   // parts of names, such as SIEMENS in TO.SIEMENS; replaced only as whole words
	segments   map[string]bool   // segment names, which are kept except for any collected name inside them
	words      map[string]bool   // every word of the transcript; pseudonyms avoid these
	pseudonyms map[string]string // by name
	assigned   map[string]bool   // pseudonyms in use
	finder     *nameFinder       // searches for names and fragments; built once all are collected

	// The remaining fields are for z/OS, where a data set name consists of qualifiers
	// separated by periods, as in MQ.QMA1.ARCHLOG1.
	zos      bool            // whether any target is on z/OS
	groups   []string        // names of queue-sharing groups
	managers map[string]bool // queue manager and group names that may occur inside data set names
	// managersLongestFirst lists the keys of managers, longest first.
	managersLongestFirst []string

	qualifiers          map[string]bool // short or common qualifiers, which are replaced only in data set names
	qualifierPseudonyms map[string]string
}

func newPseudonymTable(key []byte) *pseudonymTable {
	return &pseudonymTable{
		key: key, names: map[string]bool{}, fragments: map[string]bool{}, segments: map[string]bool{}, words: map[string]bool{},
		pseudonyms: map[string]string{}, assigned: map[string]bool{}, finder: &nameFinder{},
		managers: map[string]bool{}, qualifiers: map[string]bool{}, qualifierPseudonyms: map[string]string{},
	}
}

// ibmSupplied lists names that are the same on every system.
var ibmSupplied = wordSet(`QSYS QSYS2 QMQM QMQMADM QMQMMSG QSYSOPR QGPL QTEMP QUSRSYS QSECOFR QPGMR QUSER QTCP QSRV
	CSQ_ADMIN CSQSYSAPPL QSYSINC QHST SYSTOOLS SYSIBM SYSPROC MQM LOCALHOST LOCAL ROOT NULL`)

// ibmSuppliedForm matches the names that IBM's software chooses:
//
//   - special values (*ALL)
//   - receivers, journals and the journal information (AMQA000001, AMQAJRN, AMQJRNINF);
//     see IBM Docs "Queue manager journals on IBM i"
//   - log extents (S0000001.LOG)
//   - system queues (SYSTEM.DEAD.LETTER.QUEUE)
//
// It also matches text without any letter or digit.
var ibmSuppliedForm = lazyregexp.New(`^(\*.*|AMQ[A-Z][0-9]{6}|AMQ[A-Z]JRN|AMQJRNINF|[SR][0-9]{7}\.LOG|SYSTEM\..*|[^\pL\pN]*)$`)

// isExempt reports whether an upper-case name is exempt from replacement.
func (l *pseudonymTable) isExempt(name string) bool {
	return ibmSupplied[name] || ibmSuppliedForm.MatchString(name)
}

// collect adds an upper-case name. It also adds, as fragments, the parts of the name that
// are long enough to identify someone, such as SIEMENS in TO.SIEMENS.
func (l *pseudonymTable) collect(name string) {
	l.names[name] = true
	parts := strings.FieldsFunc(name, func(r rune) bool { return !isWordRune(r) })
	for _, part := range parts {
		isRevealing := len([]rune(part)) >= minEmbeddedLength && strings.ContainsFunc(part, unicode.IsLetter)
		if len(parts) > 1 && isRevealing && !vocabulary[part] && !l.isExempt(part) && !numberTimeOrMessageID.MatchString(part) {
			l.fragments[part] = true
		}
	}
}

// addWords records every word of a block, which is a query and its response.
func (l *pseudonymTable) addWords(b *block) {
	for _, text := range []string{b.manager, b.text, string(b.body)} {
		for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !isWordRune(r) }) {
			l.words[strings.ToUpper(word)] = true
		}
	}
}

// assignAll assigns a pseudonym to every collected name, starting with the queue managers
// and their libraries and directories.
func (l *pseudonymTable) assignAll(t *Transcript) error {
	managers := t.managers()
	for manager, hasLibrary := range managers {
		l.names[directoryOf(manager)] = true
		if hasLibrary && !l.isExempt(libraryOf(manager)) {
			l.names[libraryOf(manager)] = true
		}
	}
	l.buildFinder()
	for _, manager := range slices.Sorted(maps.Keys(managers)) {
		if err := l.assignManager(manager); err != nil {
			return err
		}
	}
	for _, set := range []map[string]bool{l.names, l.fragments} {
		for _, name := range slices.Sorted(maps.Keys(set)) {
			if err := l.assignName(name, func(string) bool { return true }); err != nil {
				return err
			}
		}
	}
	l.assignQualifiers()
	return nil
}

// buildFinder adds all names to be replaced to the finder.
func (l *pseudonymTable) buildFinder() {
	for name := range l.names {
		if !l.isExempt(name) {
			const isFragment = false
			l.finder.add(name, isFragment)
		}
	}
	for name := range l.fragments {
		const isFragment = true
		l.finder.add(name, isFragment)
	}
}

// managers returns the upper-case names of all queue managers and groups. The value for a
// name is true if the queue manager is on IBM i and therefore has a library.
func (t *Transcript) managers() map[string]bool {
	found := map[string]bool{}
	add := func(name string, platform mq.Platform) {
		name = strings.ToUpper(name)
		found[name] = found[name] || platform == mq.IBMi
	}
	var undeclared mq.Platform
	for _, e := range t.entries {
		switch e := e.(type) {
		case *target:
			add(e.name, e.platform)
		case *member:
			add(e.manager, mq.ZOS)
			add(e.group, mq.ZOS)
		case *block:
			add(e.manager, undeclared)
		}
	}
	delete(found, "")
	return found
}

// assignManager assigns a queue manager's pseudonym. It derives the pseudonyms of the
// library and the directory from that pseudonym, in the same way as MQ derives the real
// names.
func (l *pseudonymTable) assignManager(manager string) error {
	// The library needs a pseudonym if its name was collected and does not have one yet.
	needsLibraryPseudonym := l.names[libraryOf(manager)] && l.pseudonyms[libraryOf(manager)] == "" && !l.isExempt(libraryOf(manager))
	err := l.assignName(manager, func(pseudonym string) bool {
		const avoidWords = true
		return !needsLibraryPseudonym || l.isFree(libraryOf(manager), libraryOf(pseudonym), avoidWords)
	})
	if err != nil || l.pseudonyms[manager] == "" {
		return err
	}
	pseudonym := l.pseudonyms[manager]
	if needsLibraryPseudonym {
		l.assign(libraryOf(manager), libraryOf(pseudonym))
	}
	if dir := directoryOf(manager); dir != manager {
		l.assign(dir, directoryOf(pseudonym))
	}
	for name := range l.names {
		if suffix, ok := strings.CutPrefix(name, directoryOf(manager)); ok && collisionSuffix.MatchString(suffix) {
			l.assign(name, directoryOf(pseudonym)+suffix)
		}
	}
	return nil
}

// collisionSuffix matches the suffix that MQ adds to a directory name that is already
// taken (IBM Docs "Understanding queue manager names").
var collisionSuffix = lazyregexp.New(`^\.[0-9]{3}$`)

// libraryOf returns the default library of an IBM i queue manager, as CRTMQM
// MQMLIB(*AUTO) derives it if there is no collision. In IBM's example,
// saturn.queue.manager has the library QMSATURN.Q.
func libraryOf(manager string) string { return "QM" + manager[:min(8, len(manager))] }

// directoryOf returns a queue manager's directory name, with "!" for "." and "&" for "/"
// (IBM Docs "Understanding queue manager names").
func directoryOf(manager string) string {
	return strings.NewReplacer(".", "!", "/", "&").Replace(manager)
}

// replaceKnownNames replaces the collected names in text with their pseudonyms. Segment
// names are kept.
func (l *pseudonymTable) replaceKnownNames(text string) string {
	var out strings.Builder
	for _, part := range l.finder.split(text) {
		if part.kind == knownName {
			part.text, _ = l.pseudonym(part.text)
		}
		out.WriteString(part.text)
	}
	return out.String()
}

// Limits on the search for a free pseudonym. The first strictAttempts candidates are
// rejected if they already occur as a word in the transcript. Later candidates may occur
// there, because for a short name every candidate may be such a word.
const (
	maxAttempts    = 2000
	strictAttempts = 1000
)

// assignName assigns a free pseudonym for which accept returns true.
func (l *pseudonymTable) assignName(name string, accept func(string) bool) error {
	if l.pseudonyms[name] != "" || l.isExempt(name) {
		return nil
	}
	for attempt := range uint32(maxAttempts) {
		pseudonym := l.generate(name, attempt)
		if l.isFree(name, pseudonym, attempt < strictAttempts) && accept(pseudonym) {
			l.assign(name, pseudonym)
			return nil
		}
	}
	return fmt.Errorf("no free pseudonym for a name of %d characters: too many names of that length", len(name))
}

// isFree reports whether a pseudonym is unused, contains no real name and has no special
// meaning. If avoidWords is true, it must also differ from every word in the transcript.
func (l *pseudonymTable) isFree(name, pseudonym string, avoidWords bool) bool {
	isRealName := pseudonym == name || l.names[pseudonym] || l.fragments[pseudonym] || l.segments[pseudonym]
	isTaken := l.assigned[pseudonym] || avoidWords && l.words[pseudonym]
	// vocabulary holds the words that anonymisation keeps, such as YES.
	hasMeaning := l.isExempt(pseudonym) || vocabulary[pseudonym] || segmentNameLength([]rune(pseudonym)) != 0
	agreesOnJournalPart := strings.Contains(pseudonym, journalNamePart) == strings.Contains(name, journalNamePart)
	return !isRealName && !isTaken && !hasMeaning && agreesOnJournalPart && !l.finder.containsName(pseudonym)
}

func (l *pseudonymTable) assign(name, pseudonym string) {
	l.pseudonyms[name] = pseudonym
	l.assigned[pseudonym] = true
}

// journalNamePart is kept in the pseudonym of a name that contains it, because plans use
// these letters to recognise messages about journals (CPI70E3).
const journalNamePart = "JRN"

// generate derives a pseudonym from the key. The pseudonym has the same length as name,
// with letters and digits in the same positions. Each attempt gives a different
// candidate.
func (l *pseudonymTable) generate(name string, attempt uint32) string {
	sum := hmac.New(sha256.New, l.key)
	sum.Write([]byte(name))
	seed := binary.BigEndian.AppendUint32(nil, attempt)
	var randomBytes []byte
	out := []rune(name)
	for i, r := range out {
		if i%sha256.Size == 0 {
			sum.Write(seed)
			randomBytes = sum.Sum(nil)
		}
		switch b := rune(randomBytes[i%sha256.Size]); {
		case unicode.IsLetter(r):
			out[i] = 'A' + b%26
		case unicode.IsDigit(r):
			out[i] = '0' + b%10
		}
	}
	if before, _, ok := strings.Cut(name, journalNamePart); ok && len(name) > len(journalNamePart) {
		copy(out[len([]rune(before)):], []rune(journalNamePart))
	}
	return string(out)
}

// pseudonym returns a name's pseudonym in the same letter case. It returns false for an
// unknown or exempt name.
func (l *pseudonymTable) pseudonym(name string) (string, bool) {
	folded := strings.ToUpper(name)
	upper := l.pseudonyms[folded]
	if upper == "" || l.isExempt(folded) {
		return name, false
	}
	out := []rune(upper)
	original := []rune(name)
	for i := range out {
		if i < len(original) && unicode.IsLower(original[i]) {
			out[i] = unicode.ToLower(out[i])
		}
	}
	return string(out), true
}
