package idcams

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Parse parses the output of LISTCAT. It returns an [*Error] if the listing or one of its
// lines is truncated, because values or entries could then be missing.
func Parse(body []byte) (Listing, error) {
	p := parser{interned: map[string]string{}, knownLines: map[string][]field{}}
	const minEntryBytes = 200
	p.listing.NonVSAM = slices.Grow(p.listing.NonVSAM, min(bytes.Count(body, []byte(nonVSAMStart)), len(body)/minEntryBytes))
	for line := range bytes.SplitSeq(body, []byte("\n")) {
		p.lineNumber++
		if err := p.addLine(line); err != nil {
			return Listing{}, err
		}
	}
	switch {
	case p.pendingField != "":
		return Listing{}, p.missingValueError()
	case !p.complete:
		return Listing{}, &Error{p.lineNumber, "listing is truncated: no completion message"}
	}
	for i := range p.clusters {
		p.clusters[i].ConstraintRemoval = p.clusters[i].inferConstraintRemoval()
	}
	p.listing.Clusters = p.clusters
	return p.listing, nil
}

// parser holds the state of [Parse] between lines. Each catalog entry starts with a line
// such as "NONVSAM ------- NAME". The following lines hold fields, which are a name,
// dashes and a value (EXTENTS------250), and attributes, which are single words (LINEAR).
// testdata has samples.
type parser struct {
	listing    Listing
	clusters   []Cluster
	lineNumber int  // from 1
	complete   bool // a completion message followed the last entry

	nonVSAM  *NonVSAM // current entry, if it is non-VSAM
	cluster  *Cluster // current entry, if it is a VSAM cluster
	inVolume bool     // fields belong to the last volume of the current entry

	pendingField string // field whose value is expected on the next line
	pendingLine  int    // line number of pendingField

	words    []string // reused storage for the words of a line
	interned map[string]string

	// The entries of thousands of archive logs differ in little but their names, so each
	// distinct line within such entries is parsed only once.
	knownLines  map[string][]field
	fields      []field // of the current line
	lastDayText string
	lastDay     time.Time
}

// field is a value, with the function that stores it in the current entry.
type field struct {
	set   func(p *parser, value string)
	value string
}

const (
	maxKnownLines = 10000
	nonVSAMStart  = "NONVSAM ------- "
)

// addLine is parseLine with shortcuts for the usual entries of archive logs.
func (p *parser) addLine(line []byte) error {
	if rest, ok := bytes.CutPrefix(bytes.TrimLeft(bytes.TrimPrefix(line, []byte("0")), " "), []byte(nonVSAMStart)); ok {
		if name := string(rest); isDataSetName(name) {
			return p.startEntry("NONVSAM", name)
		}
	}
	entry := p.nonVSAM
	isReusable := entry != nil && p.pendingField == ""
	if fields, ok := p.knownLines[string(line)]; ok && isReusable {
		for _, f := range fields {
			f.set(p, f.value)
		}
		return nil
	}
	p.fields = p.fields[:0]
	text := string(line)
	if err := p.parseLine(blankControlChar(strings.TrimRight(strings.ToUpper(text), " \r\t\f"))); err != nil { // ToUpper replaces invalid UTF-8
		return err
	}
	if isReusable && p.nonVSAM == entry && p.pendingField == "" && len(p.knownLines) < maxKnownLines {
		p.knownLines[text] = slices.Clone(p.fields)
	}
	return nil
}

// day is [parseDay], which is slow. Neighbouring entries mostly have the same date.
func (p *parser) day(text string) time.Time {
	if text != p.lastDayText {
		p.lastDayText = text
		p.lastDay = parseDay(text)
	}
	return p.lastDay
}

// intern returns a shared copy of value, so that the result does not keep the input in
// memory.
func (p *parser) intern(value string) string {
	shared, ok := p.interned[value]
	if !ok {
		shared = strings.Clone(value)
		p.interned[shared] = shared
	}
	return shared
}

// entryKinds are the words that start a new entry.
var entryKinds = map[string]bool{
	"NONVSAM": true, "CLUSTER": true, "DATA": true, "INDEX": true, "AIX": true, "PATH": true, "GDG": true, "ALIAS": true, "USERCATALOG": true, "PAGESPACE": true,
}

var (
	messageID     = lazyregexp.New(`^IDC[0-9]{4}[A-Z]\b`)
	conditionCode = lazyregexp.New(`CONDITION CODE WAS ([0-9]{1,4})`)
	// notFound matches the text of IDC3012I, "ENTRY name NOT FOUND", even if the line
	// ends before NOT or FOUND.
	notFound = lazyregexp.New(`\bENTRY (\S+) NOT FOUND|\bENTRY (\S+) NOT$|\bENTRY (\S+)$`)
)

// blankControlChar replaces a printer (ASA) control character in the first column by a
// blank.
func blankControlChar(line string) string {
	if len(line) > 1 && strings.ContainsRune("01+-", rune(line[0])) && strings.ContainsRune(" ABCDEFGHIJKLMNOPQRSTUVWXYZ", rune(line[1])) {
		return " " + line[1:]
	}
	return line
}

// splitFields is like strings.Fields but reuses buf, which must be empty. A listing can
// have hundreds of thousands of lines.
func splitFields(text string, buf []string) []string {
	from := -1
	for i := range len(text) {
		c := text[i]
		switch blank := c == ' ' || '\t' <= c && c <= '\r'; {
		case c >= utf8.RuneSelf:
			return append(buf[:0], strings.Fields(text)...)
		case blank && from >= 0:
			buf = append(buf, text[from:i])
			from = -1
		case !blank && from < 0:
			from = i
		}
	}
	if from >= 0 {
		buf = append(buf, text[from:])
	}
	return buf
}

func isPageHeading(text string, wordCount int) bool {
	return wordCount >= 3 && (strings.Contains(text, "IDCAMS  SYSTEM SERVICES") || strings.Contains(text, "LISTING FROM CATALOG"))
}

func (p *parser) parseLine(text string) error {
	p.words = splitFields(text, p.words[:0])
	words := p.words
	switch {
	case len(words) == 0 || isPageHeading(text, len(words)):
		return nil
	case strings.HasPrefix(words[0], "IDC") && messageID.MatchString(words[0]):
		return p.addMessage(strings.Clone(words[0]), strings.Join(words[1:], " "))
	case words[0] == "THE" && strings.HasPrefix(strings.TrimSpace(text), "THE NUMBER OF ENTRIES PROCESSED WAS"):
		p.complete = true
		return p.endEntry()
	}
	if kind, name, ok := parseEntryStart(words); ok {
		return p.startEntry(kind, strings.Clone(name))
	}
	return p.parseFields(text, words)
}

// addMessage records a message and extracts missing entries and the condition code.
func (p *parser) addMessage(id, text string) error {
	if err := p.endEntry(); err != nil {
		return err
	}
	p.listing.Messages = append(p.listing.Messages, Message{id, text, p.lineNumber})
	switch id {
	case "IDC3012I":
		if match := notFound.FindStringSubmatch(text); match != nil {
			p.listing.Missing = append(p.listing.Missing, strings.Trim(match[1]+match[2]+match[3], "'"))
		}
	case "IDC0001I", "IDC0002I":
		match := conditionCode.FindStringSubmatch(text)
		if match == nil {
			return &Error{p.lineNumber, id + " has no condition code"}
		}
		code, _ := strconv.Atoi(match[1]) // the pattern allows only a few digits
		p.listing.Code = max(p.listing.Code, code)
		p.listing.HasCode = true
		p.complete = true
	}
	return nil
}

func (p *parser) endEntry() error {
	p.nonVSAM = nil
	p.cluster = nil
	p.inVolume = false
	if p.pendingField != "" {
		return p.missingValueError()
	}
	return nil
}

// parseEntryStart parses the first line of an entry, such as "NONVSAM ------- NAME": its
// kind, a separate run of dashes, and its name. The lines under ASSOCIATIONS, which list
// related entries, do not match, because they have no blank before the name
// ("DATA-----NAME").
func parseEntryStart(words []string) (kind, name string, ok bool) {
	if len(words) == 4 && words[0] == "GDG" && words[1] == "BASE" {
		words = append([]string{"GDG"}, words[2:]...)
	}
	if len(words) != 3 || !entryKinds[words[0]] || strings.Trim(words[1], "-") != "" {
		return "", "", false
	}
	return words[0], words[2], true
}

// startEntry starts an entry. A VSAM data set is listed as a CLUSTER entry followed by a
// DATA entry for its data component; the two are merged into one [Cluster].
func (p *parser) startEntry(kind, name string) error {
	isComponent := kind == "DATA" && p.cluster != nil && p.cluster.Data == ""
	cluster := p.cluster
	if err := p.endEntry(); err != nil {
		return err
	}
	if kind != "INDEX" && !isDataSetName(name) {
		return &Error{p.lineNumber, strconv.Quote(name) + " is not a valid data set name"}
	}
	p.complete = false
	switch {
	case kind == "NONVSAM":
		p.listing.NonVSAM = append(p.listing.NonVSAM, NonVSAM{Name: name, Line: p.lineNumber})
		p.nonVSAM = &p.listing.NonVSAM[len(p.listing.NonVSAM)-1]
	case isComponent:
		p.cluster = cluster
		cluster.Data = name
	case kind == "CLUSTER", kind == "DATA":
		p.clusters = append(p.clusters, Cluster{Line: p.lineNumber})
		p.cluster = &p.clusters[len(p.clusters)-1]
		if kind == "DATA" {
			p.cluster.Data = name
		} else {
			p.cluster.Name = name
		}
	}
	return nil
}

func (p *parser) missingValueError() error {
	return &Error{p.pendingLine, fmt.Sprintf("line is truncated: %s has no value", p.pendingField)}
}

// LISTCAT pads each field (name, dashes, value) to fieldWidth. If a line has at least
// longLine characters and ends in a shorter numeric field, the line has been truncated.
const (
	fieldWidth = 24
	longLine   = 70
)

// fieldSpec describes how to store a field.
type fieldSpec struct {
	numeric bool
	set     func(r *parser, value string)
}

var fieldSpecs = map[string]fieldSpec{
	"CREATION":        {set: func(r *parser, value string) { *r.creation() = r.day(value) }},
	"EXPIRATION":      {set: func(r *parser, value string) { *r.expiration() = parseExpiration(value) }},
	"STORAGECLASS":    {set: func(r *parser, value string) { r.classes().Storage = value }},
	"MANAGEMENTCLASS": {set: func(r *parser, value string) { r.classes().Management = value }},
	"DATACLASS":       {set: func(r *parser, value string) { r.classes().Data = value }},
	"IN-CAT":          {set: func(r *parser, value string) { r.setCatalog(value) }},

	"SPACE-TYPE": {set: func(r *parser, value string) { r.currentCluster().SpaceType = value }},
	"SPACE-PRI":  {numeric: true, set: func(r *parser, value string) { r.currentCluster().Primary = parseNumber(value) }},
	"SPACE-SEC":  {numeric: true, set: func(r *parser, value string) { r.currentCluster().Secondary = parseNumber(value) }},
	"EXTENTS":    {numeric: true, set: func(r *parser, value string) { r.currentCluster().Extents = parseNumber(value) }},
	"CISIZE":     {numeric: true, set: func(r *parser, value string) { r.currentCluster().CISize = parseNumber(value) }},
	"HI-A-RBA":   {numeric: true, set: func(r *parser, value string) { *r.allocatedBytes() = parseNumber(value) }},
	"HI-U-RBA":   {numeric: true, set: func(r *parser, value string) { *r.usedBytes() = parseNumber(value) }},

	"VOLSER":        {set: func(r *parser, value string) { r.startVolume(value) }},
	"DEVTYPE":       {set: func(r *parser, value string) { r.currentVolume().Device = hexDigits(value) }},
	"VOLFLAG":       {set: func(r *parser, value string) { r.currentClusterVolume().Flag = value }},
	"EXTENT-NUMBER": {numeric: true, set: func(r *parser, value string) { r.currentClusterVolume().Extents = parseNumber(value) }},
	"FSEQN":         {numeric: true, set: func(r *parser, value string) { r.currentVolume().Sequence = parseNumber(value) }},
}

// parseFields parses the fields and attributes in a line. Lines outside an entry, such as
// the echoed command and the totals, are ignored.
func (p *parser) parseFields(text string, words []string) error {
	// The previous line ended in a field without a value, so this line must start with
	// that value.
	if p.pendingField != "" {
		rest := strings.TrimLeft(words[0], "-")
		// The value is present if the line starts with dashes and more text, or without
		// dashes with a digit, "(NULL)" or a hexadecimal literal.
		if rest == "" || rest == words[0] && !strings.ContainsRune("0123456789(", rune(rest[0])) && !strings.HasPrefix(rest, "X'") {
			return p.missingValueError()
		}
		words = append([]string{p.pendingField + "--" + rest}, words[1:]...)
		p.pendingField = ""
	}
	for i := 0; i < len(words); i++ {
		word := words[i]
		// Rejoin a field that has blanks around its dashes, such as "IN-CAT --- NAME".
		if i+1 < len(words) && strings.HasPrefix(words[i+1], "-") && fieldSpecs[word].set != nil {
			i++
			word += " -" + words[i]
			if strings.Trim(words[i], "-") == "" && i+1 < len(words) {
				i++
				word += words[i]
			}
		}
		if err := p.parseField(text, word, i == len(words)-1); err != nil {
			return err
		}
	}
	return nil
}

// parseField parses word, which is one field or attribute of the line text. endsLine
// tells whether it is the last word of the line.
func (p *parser) parseField(text, word string, endsLine bool) error {
	name, value := splitField(word)
	spec := fieldSpecs[name]
	switch {
	case p.nonVSAM == nil && p.cluster == nil:
		return nil
	case spec.set == nil || !strings.Contains(word, "-"):
		p.parseAttribute(word)
		return nil
	case value == "" && endsLine:
		p.pendingField = name
		p.pendingLine = p.lineNumber
		return nil
	case value == "" || value == "(NULL)":
		return nil
	case spec.numeric && endsLine && len(text) >= longLine && len(word) < fieldWidth:
		return &Error{p.lineNumber, fmt.Sprintf("line is truncated in field %s", name)}
	}
	if !spec.numeric {
		value = p.intern(value)
	}
	spec.set(p, value)
	p.fields = append(p.fields, field{spec.set, value})
	return nil
}

// splitField returns the name and value of a field such as EXTENTS------250. If the value
// is long, only one dash separates them.
func splitField(word string) (name, value string) {
	dashes := strings.Index(word, "--")
	if dashes < 0 {
		dashes = strings.LastIndexByte(word, '-')
	}
	if dashes < 0 {
		return word, ""
	}
	return strings.TrimSpace(word[:dashes]), strings.TrimLeft(word[dashes:], "-")
}

// parseAttribute handles a word without a value. The ATTRIBUTES section lists every
// attribute that is set, so its heading resets the attributes to No.
func (p *parser) parseAttribute(word string) {
	c := p.cluster
	if c == nil {
		return
	}
	if regions, systems, ok := parseShareOptions(word); ok {
		c.ShareRegions = regions
		c.ShareSystems = systems
		return
	}
	switch word {
	case "ATTRIBUTES":
		c.Linear = No
		c.Extended = No
		c.Addressable = No
	case "LINEAR":
		c.Linear = Yes
	case "EXTENDED":
		c.Extended = Yes
	case "EXT-ADDR":
		c.Addressable = Yes
	case "VOLUME", "VOLUMES", "STATISTICS", "ALLOCATION":
		p.inVolume = false
	}
}

// parseShareOptions parses a word such as SHROPTNS(2,3).
func parseShareOptions(word string) (regions, systems int, ok bool) {
	inside, found := strings.CutPrefix(word, "SHROPTNS(")
	if !found {
		return 0, 0, false
	}
	inside, closed := strings.CutSuffix(inside, ")")
	first, second, comma := strings.Cut(inside, ",")
	regions, err := strconv.Atoi(first)
	systems, systemsErr := strconv.Atoi(second)
	return regions, systems, closed && comma && err == nil && systemsErr == nil
}

// creation returns where the current entry stores its creation date. expiration and
// classes do the same for the expiration date and the storage, management and data
// classes.
func (p *parser) creation() *time.Time {
	if p.nonVSAM != nil {
		return &p.nonVSAM.Creation
	}
	return &p.cluster.Creation
}

func (p *parser) expiration() *Expiration {
	if p.nonVSAM != nil {
		return &p.nonVSAM.Expiration
	}
	return &p.cluster.Expiration
}

func (p *parser) classes() *Classes {
	if p.nonVSAM != nil {
		return &p.nonVSAM.Classes
	}
	return &p.cluster.Classes
}

func (p *parser) setCatalog(name string) {
	if p.nonVSAM != nil {
		p.nonVSAM.Catalog = name
	} else {
		p.cluster.Catalog = name
	}
}

// currentCluster returns the current cluster, or a throwaway value if there is none.
func (p *parser) currentCluster() *Cluster {
	if p.cluster == nil {
		return &Cluster{}
	}
	return p.cluster
}

func (p *parser) startVolume(serial string) {
	volume := Volume{Serial: serial}
	if p.nonVSAM != nil {
		p.nonVSAM.Volumes = append(p.nonVSAM.Volumes, volume)
	} else {
		p.cluster.Volumes = append(p.cluster.Volumes, ClusterVolume{Volume: volume})
	}
	p.inVolume = true
}

// currentVolume returns the current volume, or a throwaway value if there is none.
func (p *parser) currentVolume() *Volume {
	if p.inVolume && p.nonVSAM != nil {
		return &p.nonVSAM.Volumes[len(p.nonVSAM.Volumes)-1]
	}
	return &p.currentClusterVolume().Volume
}

// currentClusterVolume is like currentVolume, for the volumes of a cluster only.
func (p *parser) currentClusterVolume() *ClusterVolume {
	if !p.inVolume || p.cluster == nil {
		return &ClusterVolume{}
	}
	return &p.cluster.Volumes[len(p.cluster.Volumes)-1]
}

// allocatedBytes returns where to store the field HI-A-RBA (bytes allocated): in the
// current volume if there is one, otherwise in the cluster.
func (p *parser) allocatedBytes() *Number {
	if p.inVolume {
		return &p.currentClusterVolume().Allocated
	}
	return &p.currentCluster().Allocated
}

// usedBytes is like allocatedBytes, but for HI-U-RBA (bytes used).
func (p *parser) usedBytes() *Number {
	if p.inVolume {
		return &p.currentClusterVolume().Used
	}
	return &p.currentCluster().Used
}

// hexDigits returns the digits of a literal such as X'3010200F'.
func hexDigits(text string) string {
	return strings.TrimSuffix(strings.TrimPrefix(text, "X'"), "'")
}

// parseDay parses a year and day of the year, such as 2026.028. It returns the zero time
// if text is invalid.
func parseDay(text string) time.Time {
	day, err := time.Parse("2006.002", text)
	if err != nil {
		return time.Time{}
	}
	return day
}

// parseExpiration parses an expiration date. 0000.000 means none; 1999.365, 1999.366 and
// the year 9999 mean never (JCL, EXPDT).
func parseExpiration(text string) Expiration {
	switch {
	case text == "0000.000":
		return Expiration{Known: true}
	case text == "1999.365", text == "1999.366", strings.HasPrefix(text, "9999."):
		return Expiration{Known: true, Never: true}
	}
	day := parseDay(text)
	return Expiration{Known: !day.IsZero(), Day: day}
}
