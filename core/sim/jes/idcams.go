package jes

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// The first character of a printed record controls the printer: "1" starts a page, "0"
// skips a line, and a blank starts the next line.

var (
	commentPattern = lazyregexp.New(`/\*.*?\*/`)
	ifPattern      = lazyregexp.New(`^IF (LASTCC|MAXCC) ?(EQ|NE|GT|GE|LT|LE|[<>]=?|=) ?(\d{1,5}) THEN ?(.*?)(?: ELSE (.*))?$`)
	setPattern     = lazyregexp.New(`^SET (LASTCC|MAXCC) ?= ?(\d{1,5})$`)
	modalPattern   = lazyregexp.New(`^(IF|THEN|ELSE|DO|END|SET)\b`)
	// sectionPattern matches the lines of IDCAMS that follow an empty line.
	sectionPattern = lazyregexp.New(`^(NONVSAM -|CLUSTER -|   DATA -| +THE NUMBER OF|IDC(0001|0508|0550|3003|3012|3013|3211)I)`)
)

// Condition codes of IDCAMS.
const (
	codeRejected = 12
	codeSevere   = 16 // ends the step
)

// Paginate divides printed records into pages, each of which starts with a heading.
func Paginate(records []string, heading func(page int) string) []string {
	const pageLines = 54
	var all []string
	for i := 0; i < len(records); i += pageLines {
		all = append(all, strings.Split("1"+heading(i/pageLines+1), "\n")...)
		all = append(all, records[i:min(i+pageLines, len(records))]...)
	}
	return all
}

// command is a command of IDCAMS or TSO, with the records that contain it.
type command struct {
	text    string
	records []string
}

// readCommands reads the records from a column up to column 72, removes comments, and
// joins the lines that end with "-" or "+". An incomplete last command keeps its "-", so
// that it is rejected.
func readCommands(records []string, firstColumn int) []command {
	var all []command
	separator := ""
	continued := false
	for _, record := range records {
		if !continued {
			all = append(all, command{})
		}
		c := &all[len(all)-1]
		text := commentPattern.ReplaceAllString(record[min(len(record), firstColumn-1):min(len(record), 72)], " ")
		text = strings.Join(strings.Fields(text), " ")
		c.text = strings.TrimSpace(c.text + separator + text)
		c.records = append(c.records, record)
		separator = ""
		continued = strings.HasSuffix(text, "-") || strings.HasSuffix(text, "+")
		if continued {
			c.text = c.text[:len(c.text)-1]
			if strings.HasSuffix(text, "-") {
				c.text = strings.TrimSpace(c.text)
				separator = " "
			}
		}
	}
	if continued {
		all[len(all)-1].text += " -"
	}
	return all
}

// IDCAMS interprets the input of the utility IDCAMS, and returns its report and condition
// code. It evaluates IF and SET, and calls run for every other command. DO groups and
// nested IF commands end the step.
func IDCAMS(input []string, now time.Time, run func(command string) (lines []string, code int, err error)) ([]string, int, error) {
	report := []string{"0"}
	codes := map[string]int{}
	for _, c := range readCommands(input, 2) {
		for _, record := range c.records {
			report = append(report, " "+record)
		}
		text := c.text
		if parts := ifPattern.FindStringSubmatch(text); parts != nil {
			n, _ := strconv.Atoi(parts[3])
			if compare(codes[parts[1]], parts[2], n) || parts[4] == "DO" {
				text = parts[4]
			} else {
				text = parts[5]
			}
		}
		switch set := setPattern.FindStringSubmatch(text); {
		case text == "":
		case set != nil:
			n, _ := strconv.Atoi(set[2])
			codes[set[1]] = min(n, codeSevere)
			codes["MAXCC"] = max(codes["MAXCC"], codes[set[1]])
			report = append(report, " ")
		case modalPattern.MatchString(text):
			report = append(report, "0IDC3207I REMAINDER OF COMMAND INPUT STREAM IGNORED")
			codes["MAXCC"] = codeSevere
		default:
			lines, code, err := run(text)
			if err != nil {
				return report, 0, err
			}
			codes["LASTCC"] = code
			if code < codeRejected {
				lines = append(lines, fmt.Sprint("IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS ", code))
			}
			report = append(append(report, addCarriageControl(lines)...), "0")
			codes["MAXCC"] = max(codes["MAXCC"], code)
		}
		if codes["MAXCC"] == codeSevere {
			break
		}
	}
	report = append(report, fmt.Sprint("0IDC0002I IDCAMS PROCESSING COMPLETE. MAXIMUM CONDITION CODE WAS ", codes["MAXCC"]))
	return Paginate(report, func(page int) string {
		return fmt.Sprintf("%-66s%s     PAGE %6d", "IDCAMS  SYSTEM SERVICES", now.Format("TIME: 15:04:05        01/02/06"), page)
	}), codes["MAXCC"], nil
}

func addCarriageControl(lines []string) []string {
	for i, line := range lines {
		if sectionPattern.MatchString(line) {
			lines[i] = "0" + line
		} else {
			lines[i] = " " + strings.TrimPrefix(line, " ")
		}
	}
	return lines
}

// summarize appends the statistics with which LISTCAT ends.
func summarize(lines []string) []string {
	counts := map[string]int{}
	for _, line := range lines {
		if kind, _, ok := strings.Cut(line, " ------- "); ok {
			counts[strings.TrimSpace(kind)]++
			counts["TOTAL"]++
		}
	}
	lines = append(lines, "         THE NUMBER OF ENTRIES PROCESSED WAS:")
	for kind := range strings.FieldsSeq("AIX ALIAS CLUSTER DATA GDG INDEX NONVSAM PAGESPACE PATH SPACE USERCATALOG TAPELIBRARY TAPEVOLUME TOTAL") {
		count := strconv.Itoa(counts[kind])
		lines = append(lines, fmt.Sprintf("%20s%s %s%s", "", kind, strings.Repeat("-", 23-len(kind)-len(count)), count))
	}
	return append(lines, "         THE NUMBER OF PROTECTED ENTRIES SUPPRESSED WAS 0")
}
