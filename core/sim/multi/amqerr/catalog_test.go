package amqerr

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

var (
	idPattern     = regexp.MustCompile(`^AMQ\d{4}$`)
	insertPattern = regexp.MustCompile(`\{[^}]*\}`)
)

// The catalog is sorted by ID without duplicates, and every entry has a valid severity
// and uses only known placeholders.
func TestCatalog(t *testing.T) {
	if !slices.IsSortedFunc(Catalog, func(a, b Template) int { return strings.Compare(a.ID, b.ID) }) {
		t.Error("the table is not sorted by id")
	}
	for i, template := range Catalog {
		if i > 0 && Catalog[i-1].ID == template.ID {
			t.Errorf("duplicate ID %s", template.ID)
		}
		if !idPattern.MatchString(template.ID) || template.Text == "" || template.Source == "" || logLevels[template.Severity] == "" {
			t.Errorf("invalid catalog entry: %+v", template)
		}
		for _, found := range insertPattern.FindAllString(template.Text+template.Explanation+template.Action, -1) {
			if !slices.Contains([]string{"{A1}", "{A2}", "{C1}", "{C2}", "{C3}", "{P}"}, found) {
				t.Errorf("%s uses unknown insert %s", template.ID, found)
			}
		}
	}
	if Known("AMQ0000") || !Known("AMQ7467") {
		t.Error("Known disagrees with the catalog")
	}
}

// Every message in the catalog must be used, because an unused one would not be
// maintained.
func TestEveryMessageIsUsed(t *testing.T) {
	var source strings.Builder
	err := filepath.WalkDir("..", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.HasPrefix(entry.Name(), "catalog") {
			return err
		}
		content, err := os.ReadFile(name)
		source.Write(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, template := range Catalog {
		if !strings.Contains(source.String(), `"`+template.ID+`"`) {
			t.Errorf("%s is unused", template.ID)
		}
	}
}

// Message IDs end in a severity letter from release 9.0.4, and the product is called IBM
// MQ from 9.0.
func TestFormat(t *testing.T) {
	for release, want := range map[string]string{
		"9.4.0": "AMQ8005I: IBM MQ queue manager changed.", "9.0.0": "AMQ8005: IBM MQ queue manager changed.", "7.5.0": "AMQ8005: WebSphere MQ queue manager changed.",
	} {
		level, err := mqversion.Parse(release)
		if err != nil {
			t.Fatal(err)
		}
		if got := Format(level, "AMQ8005", Inserts{}); got != want {
			t.Errorf("%s: Format() = %q, want %q", release, got, want)
		}
	}
	level := mqversion.Level{Version: 7, Release: 5}
	if got := FormatWithoutID(level, "AMQ7086", Inserts{C1: "QL.A", C2: "qlocal"}); got != "Media image for object QL.A, type qlocal recorded." {
		t.Errorf("FormatWithoutID() = %q, want the text of AMQ7086 alone", got)
	}
}

// The messages about the recovery log match the published output of real queue managers.
func TestLogMessageTexts(t *testing.T) {
	level := mqversion.Level{Version: 9, Release: 4}
	for _, test := range []struct {
		id      string
		inserts Inserts
		want    string
	}{
		{"AMQ7467", Inserts{C1: "NHARAPP", C2: "S0000011.LOG"}, "AMQ7467I: The oldest log file required to start queue manager NHARAPP is S0000011.LOG."},
		{"AMQ7468", Inserts{C1: "NHARAPP", C2: "S0000000.LOG"}, "AMQ7468I: The oldest log file required to perform media recovery of queue manager NHARAPP is S0000000.LOG."},
		{"AMQ7490", Inserts{A1: 1, A2: 8, C1: "0"}, "AMQ7490I: Log extent statistics: 1 created. 8 reused. 0 deleted."},
		{"AMQ7472", Inserts{C1: "QL.A", C2: "qlocal"}, "AMQ7472E: Object QL.A, type qlocal damaged."},
		{"AMQ5782", Inserts{Percent: 14.49, A2: 512, C1: "/var/mqm/log"}, "AMQ5782I: The file system containing '/var/mqm/log' is 14.49% used, with 512 MB free."},
	} {
		if got := Format(level, test.id, test.inserts); got != test.want {
			t.Errorf("Format(%s) = %q, want %q", test.id, got, test.want)
		}
	}
}
