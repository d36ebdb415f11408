package zosoutput

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Condition codes (exit statuses) of IDCAMS.
const (
	codeNotFound = 4
	codeRejected = 12
)

var (
	// continuation matches the "-" or "+" that continues a command on the next line.
	continuation = lazyregexp.New(`[-+] *\r?\n`)
	// listcatParameter matches a keyword with optional values, such as ALL or
	// LEVEL(MQ.QM01).
	listcatParameter = lazyregexp.New(`([^\s(]+)\s*(?:\(([^)]*)\))?`)
)

// listcatRequest is a parsed LISTCAT command.
type listcatRequest struct {
	patterns          []string // names to list; a LEVEL (name prefix) ends with a period, and "" selects everything
	details           bool     // print the attributes of each entry, not only its name
	clusters, nonVSAM bool     // the kinds of entry to list
}

// parseListcat returns the request, or the first keyword that is not valid.
func parseListcat(command string) (req listcatRequest, invalid string) {
	for i, p := range listcatParameter.FindAllStringSubmatch(continuation.ReplaceAllString(strings.ToUpper(command), " "), -1) {
		keyword := p[1]
		values := strings.Fields(strings.NewReplacer("'", "", ",", " ").Replace(p[2]))
		switch {
		case i == 0 && (keyword == "LISTCAT" || keyword == "LISTC"), keyword == "NAME", keyword == "CATALOG", keyword == "CAT": // accepted and ignored
		case slices.Contains([]string{"ENTRIES", "ENTRY", "ENT"}, keyword) && len(values) > 0 && req.patterns == nil:
			req.patterns = values
		case (keyword == "LEVEL" || keyword == "LVL") && len(values) == 1 && req.patterns == nil:
			req.patterns = []string{values[0] + "."}
		case slices.Contains([]string{"ALL", "HISTORY", "HIST", "VOLUME", "VOL", "ALLOCATION", "ALLOC"}, keyword):
			req.details = true
		case keyword == "CLUSTER" || keyword == "CL":
			req.clusters = true
		case keyword == "NONVSAM" || keyword == "NVSAM":
			req.nonVSAM = true
		default:
			return req, keyword
		}
	}
	if req.patterns == nil {
		req.patterns = []string{""}
	}
	if !req.clusters && !req.nonVSAM {
		req.clusters = true
		req.nonVSAM = true
	}
	return req, ""
}

// matchDataSet matches a data set name against a pattern of a listcatRequest. An asterisk
// in the pattern stands for one qualifier, that is, one period-separated part of the
// name. For example, MQ.QM01.ARC1 matches both "MQ.*.ARC1" and the prefix "MQ.".
func matchDataSet(pattern, name string) bool {
	for pattern != "" {
		want, patternRest, patternMore := strings.Cut(pattern, ".")
		got, nameRest, nameMore := strings.Cut(name, ".")
		if want != "*" && want != got || patternMore != nameMore {
			return false
		}
		pattern = patternRest
		name = nameRest
	}
	return true
}

// Listcat formats the output of a LISTCAT command. The command may select entries of
// catalog with ENTRIES or LEVEL; they are listed in catalog order. The keywords HISTORY,
// VOLUME and ALLOCATION are treated like ALL.
func Listcat(catalog idcams.Listing, command string, now time.Time) []string {
	lines := []string{"IDCAMS  SYSTEM SERVICES                                           " + now.Format("TIME: 15:04:05        01/02/06") + "     PAGE      1"}
	for line := range strings.Lines(command) {
		lines = append(lines, "  "+strings.TrimRight(line, "\r\n"))
	}
	entries, code := ListEntries(catalog, command)
	completion := "IDC0001I FUNCTION COMPLETED, HIGHEST"
	if code == codeRejected {
		completion = "IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM"
	}
	return append(append(lines, entries...), fmt.Sprintf("%s CONDITION CODE WAS %d", completion, code))
}

// ListEntries returns the entries and error messages of [Listcat], and the condition code.
func ListEntries(catalog idcams.Listing, command string) (lines []string, code int) {
	req, invalid := parseListcat(command)
	if invalid != "" {
		return append(lines, "IDC3211I KEYWORD '"+invalid+"' IS IMPROPER",
			fmt.Sprintf("IDC3202I ABOVE TEXT BYPASSED UNTIL NEXT COMMAND. CONDITION CODE IS %d", codeRejected)), codeRejected
	}
	for _, pattern := range req.patterns {
		before := len(lines)
		for i := range catalog.Clusters {
			if c := &catalog.Clusters[i]; req.clusters && matchDataSet(pattern, c.Name) {
				lines = appendCluster(lines, c, req.details)
			}
		}
		for i := range catalog.NonVSAM {
			if e := &catalog.NonVSAM[i]; req.nonVSAM && matchDataSet(pattern, e.Name) {
				lines = appendNonVSAM(lines, e, req.details)
			}
		}
		if len(lines) == before && pattern != "" {
			code = codeNotFound
			reason := "IDC3009I ** VSAM CATALOG RETURN CODE IS 8 - REASON CODE IS IGG0CLEG-42"
			if strings.HasSuffix(pattern, ".") {
				reason = "IDC3007I ** VSAM CATALOG RETURN CODE IS 8"
			}
			lines = append(lines, "IDC3012I ENTRY "+pattern+" NOT FOUND", reason, "IDC1566I ** "+pattern+" NOT LISTED")
		}
	}
	return lines, code
}

// field joins a name and a value with dashes, as in "RELEASE----------------2".
func field(name, value string) string {
	const width = 24
	value = cmp.Or(value, "(NULL)")
	return name + strings.Repeat("-", max(1, width-len(name)-len(value))) + value
}

func numberField(name string, n idcams.Number) string {
	return field(name, strconv.FormatInt(n.Value, 10))
}

func fieldRow(fields ...string) string { return "        " + strings.Join(fields, "     ") }

// inCatalogLine returns the line that names the catalog in which an entry was found.
func inCatalogLine(name string) string { return "      IN-CAT --- " + cmp.Or(name, "(NULL)") }

// julianDate formats a date as year and day of the year, such as 2026.148.
func julianDate(date time.Time) string {
	if date.IsZero() {
		return "0000.000"
	}
	return date.Format("2006.002")
}

func appendHistory(lines []string, created time.Time, expiration idcams.Expiration, classes idcams.Classes) []string {
	expires := julianDate(expiration.Day)
	if expiration.Never {
		expires = "9999.999"
	}
	lines = append(lines, "      HISTORY",
		fieldRow(field("DATASET-OWNER", ""), field("CREATION", julianDate(created))),
		fieldRow(field("RELEASE", "2"), field("EXPIRATION", expires)))
	if !classes.Managed() {
		return lines
	}
	return append(lines, "      SMSDATA",
		fieldRow("STORAGECLASS ---"+classes.Storage, "MANAGEMENTCLASS---"+cmp.Or(classes.Management, "(NULL)")),
		fieldRow("DATACLASS ------"+cmp.Or(classes.Data, "(NULL)"), "LBACKUP ---0000.000.0000"))
}

func appendNonVSAM(lines []string, e *idcams.NonVSAM, details bool) []string {
	lines = append(lines, "NONVSAM ------- "+e.Name, inCatalogLine(e.Catalog))
	if !details {
		return lines
	}
	lines = append(appendHistory(lines, e.Creation, e.Expiration, e.Classes), "      VOLUMES")
	for _, v := range e.Volumes {
		lines = append(lines, fieldRow(field("VOLSER", v.Serial), field("DEVTYPE", "X'"+v.Device+"'"), numberField("FSEQN", v.Sequence)))
	}
	return append(lines, "      ASSOCIATIONS--------(NULL)")
}

func appendCluster(lines []string, c *idcams.Cluster, details bool) []string {
	data := cmp.Or(c.Data, c.Name+".DATA")
	lines = append(lines, "CLUSTER ------- "+c.Name, inCatalogLine(c.Catalog))
	if !details {
		return append(lines, "   DATA ------- "+data, inCatalogLine(c.Catalog))
	}
	format := []string{"NONSPANNED"}
	if c.Extended == idcams.Yes {
		format = append(format, "EXTENDED")
	}
	if c.Addressable == idcams.Yes {
		format = append(format, "EXT-ADDR")
	}
	lines = append(appendHistory(lines, c.Creation, c.Expiration, c.Classes),
		"      ASSOCIATIONS", "        DATA-----"+data,
		"   DATA ------- "+data, inCatalogLine(c.Catalog),
		"      ASSOCIATIONS", "        CLUSTER--"+c.Name,
		"      ATTRIBUTES",
		fieldRow(field("KEYLEN", "0"), field("AVGLRECL", "0"), field("BUFSPACE", "8192"), numberField("CISIZE", c.CISize)),
		fieldRow(fmt.Sprintf("SHROPTNS(%d,%d)", c.ShareRegions, c.ShareSystems), "RECOVERY", "UNIQUE", "NOERASE", "LINEAR", "NOWRITECHK", "UNORDERED", "NOREUSE"),
		fieldRow(format...),
		"      STATISTICS",
		fieldRow(field("REC-TOTAL", "0"), field("SPLITS-CI", "0"), field("EXCPS", "0")),
		fieldRow(field("REC-DELETED", "0"), field("SPLITS-CA", "0"), numberField("EXTENTS", c.Extents)),
		"      ALLOCATION",
		fieldRow(field("SPACE-TYPE", c.SpaceType), numberField("HI-A-RBA", c.Allocated)),
		fieldRow(numberField("SPACE-PRI", c.Primary), numberField("HI-U-RBA", c.Used)),
		fieldRow(numberField("SPACE-SEC", c.Secondary)))
	for _, v := range c.Volumes {
		lines = append(lines, "      VOLUME",
			fieldRow(field("VOLSER", v.Serial), field("PHYREC-SIZE", "4096"), numberField("HI-A-RBA", v.Allocated), numberField("EXTENT-NUMBER", v.Extents)),
			fieldRow(field("DEVTYPE", "X'"+v.Device+"'"), field("PHYRECS/TRK", "12"), numberField("HI-U-RBA", v.Used), field("EXTENT-TYPE", "X'40'")),
			fieldRow(field("VOLFLAG", v.Flag), field("TRACKS/CA", "15")))
	}
	return lines
}
