package idcams_test

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var ignoreLinesAndMessages = cmp.Options{
	cmpopts.IgnoreFields(idcams.NonVSAM{}, "Line"), cmpopts.IgnoreFields(idcams.Cluster{}, "Line"), cmpopts.IgnoreFields(idcams.Listing{}, "Messages"),
}

func dayOfYear(year, day int) time.Time { return time.Date(year, 1, day, 0, 0, 0, 0, time.UTC) }

func number(value int64) idcams.Number { return idcams.Number{Value: value, Known: true} }

// Each key names a file in testdata with the output of LISTCAT, the command that lists
// z/OS catalog entries: archive logs on disk and tape, an archive log that was migrated
// to cheaper storage, and a shared message data set (SMDS). listing.go explains the
// fields.
func TestParse(t *testing.T) {
	cases := map[string]idcams.Listing{
		"archives": {
			NonVSAM: []idcams.NonVSAM{
				{Name: "QMA1.ARC1.A0000006", Catalog: "UCAT.MQP", Creation: dayOfYear(2026, 28), Expiration: idcams.Expiration{Known: true, Day: dayOfYear(2026, 42)},
					Classes: idcams.Classes{Storage: "SCMQ", Management: "MC14"},
					Volumes: []idcams.Volume{{Serial: "ARC001", Device: "3010200F", Sequence: number(0)}, {Serial: "ARC002", Device: "3010200F", Sequence: number(0)}}},
				{Name: "QMA1.ARC1.A0000007", Catalog: "UCAT.MQP", Creation: dayOfYear(2026, 29), Expiration: idcams.Expiration{Known: true, Never: true},
					Volumes: []idcams.Volume{{Serial: "T00017", Device: "78048083", Sequence: number(2)}}},
			},
			Missing: []string{"QMA1.ARC1.A0000008"}, Code: 4, HasCode: true,
		},
		"migrated": {
			NonVSAM: []idcams.NonVSAM{{Name: "QMA1.ARC1.A0000001", Catalog: "UCAT.MQP", Creation: dayOfYear(2025, 360), Expiration: idcams.Expiration{Known: true},
				Volumes: []idcams.Volume{{Serial: "MIGRAT", Device: "3010200F", Sequence: number(0)}}}},
			HasCode: true,
		},
		"smds": {
			Clusters: []idcams.Cluster{{
				Name: "MQP.QMA1.APPSTR1.SMDS", Data: "MQP.QMA1.APPSTR1.SMDS.DATA", Catalog: "UCAT.MQP", Creation: dayOfYear(2025, 148), Expiration: idcams.Expiration{Known: true},
				Linear: idcams.Yes, Classes: idcams.Classes{Storage: "SCMQ", Management: "MCMQ", Data: "DCSMDS"},
				SpaceType: "CYLINDER", Primary: number(1000), Secondary: number(0), Extents: number(250), CISize: number(4096),
				Allocated: number(6039797760), Used: number(6039797760), Extended: idcams.Yes, Addressable: idcams.Yes, ShareRegions: 2, ShareSystems: 3,
				Volumes: []idcams.ClusterVolume{
					{Serial: "MQV001", Device: "3010200F", Flag: "PRIME", Extents: number(123), Allocated: number(737280000), Used: number(737280000)},
					{Serial: "MQV002", Device: "3010200F", Flag: "PRIME", Extents: number(127), Allocated: number(6039797760), Used: number(6039797760)},
					{Serial: "*", Device: "00000000", Flag: "CANDIDATE", Extents: number(0), Allocated: number(0), Used: number(0)},
				}}},
			HasCode: true,
		},
	}
	for name, want := range cases {
		t.Run(name, func(t *testing.T) {
			got, err := idcams.Parse(readSample(t, name))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got, ignoreLinesAndMessages); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// Messages and entries record the line of the listing on which they start.
func TestParseMessages(t *testing.T) {
	got, err := idcams.Parse(readSample(t, "archives"))
	if err != nil || len(got.Messages) != 5 || got.Messages[0].ID != "IDC3012I" || got.Messages[0].Line != 28 || got.NonVSAM[1].Line != 20 {
		t.Errorf("got %+v, entry in line %d, %v", got.Messages, got.NonVSAM[1].Line, err)
	}
}

// The device type tells tape (78048083) from disk (3010200F), and the volume serial
// MIGRAT identifies a migrated data set.
func TestVolumes(t *testing.T) {
	got, err := idcams.Parse(readSample(t, "archives"))
	if err != nil {
		t.Fatal(err)
	}
	if got.NonVSAM[0].OnTape() != idcams.No || got.NonVSAM[1].OnTape() != idcams.Yes || (idcams.NonVSAM{}).OnTape() != idcams.Unknown {
		t.Error("OnTape: want No for disk, Yes for tape and Unknown without volumes")
	}
	migrated, err := idcams.Parse(readSample(t, "migrated"))
	if err != nil || !migrated.NonVSAM[0].Migrated() || got.NonVSAM[0].Migrated() {
		t.Errorf("Migrated: want true only for volume MIGRAT; error: %v", err)
	}
	for device, want := range map[string]idcams.YesNo{"3010200F": idcams.No, "78048083": idcams.Yes, "00000000": idcams.Unknown, "": idcams.Unknown, "XXXXXXXX": idcams.Unknown} {
		if got := (idcams.Volume{Device: device}).Tape(); got != want {
			t.Errorf("%q: tape %q, want %q", device, got, want)
		}
	}
}

// A listing does not show whether extent constraint removal, which lifts the limit of 255
// extents, is enabled. It must be enabled if there are more than 255 extents, and it is
// reported as disabled if the data set is not in extended format.
func TestConstraintRemoval(t *testing.T) {
	text := string(readSample(t, "smds"))
	cases := []struct {
		name, old, new string
		want           idcams.YesNo
	}{
		{"unchanged sample with 250 extents", "", "", idcams.Unknown},
		{"256 extents", "EXTENTS--------------250", "EXTENTS--------------256", idcams.Yes},
		{"not extended", "EXTENDED     EXT-ADDR", "", idcams.No},
	}
	for _, c := range cases {
		got, err := idcams.Parse([]byte(strings.Replace(text, c.old, c.new, 1)))
		if err != nil || got.Clusters[0].ConstraintRemoval != c.want {
			t.Errorf("%s: %q, %v, want %q", c.name, got.Clusters[0].ConstraintRemoval, err, c.want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	text := string(readSample(t, "smds"))
	cases := []struct {
		name, text string
		// line on which the error must be reported
		line int
	}{
		{"empty input", "", 1},
		{"a job that did not run", "IEF453I MQJOB - JOB FAILED - JCL ERROR\n", 2},
		{"no completion message", strings.Replace(text, "0IDC0001I", "0", 1), 55},
		{"completion message without a condition code", strings.Replace(text, "CODE WAS 0", "CODE", 1), 54},
		{"truncated at 80 columns", truncateLines(text, 80), 31},
		{"truncated inside a number", strings.Replace(text, "EXTENTS--------------250\n        REC-INS", "EXTENTS--------------2\n        REC-INS", 1), 31},
		{"truncated after the dashes", strings.Replace(text, "EXTENTS--------------250", "EXTENTS--------------", 1), 31},
		{"invalid name", "NONVSAM ------- QMA1..A\nIDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0\n", 1},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			got, err := idcams.Parse([]byte(c.text))
			var parseErr *idcams.Error
			if !errors.As(err, &parseErr) || parseErr.Line != c.line {
				t.Errorf("got %v, want an Error of line %d", err, c.line)
			}
			if diff := cmp.Diff(idcams.Listing{}, got); diff != "" {
				t.Errorf("non-empty listing returned with the error: %s", diff)
			}
		})
	}
}

// A listing truncated anywhere before its end is rejected.
func TestParseTruncated(t *testing.T) {
	for _, name := range []string{"archives", "smds", "migrated"} {
		body := readSample(t, name)
		end := strings.Index(strings.ToUpper(string(body)), "CONDITION CODE WAS")
		if at := strings.Index(string(body), "THE NUMBER OF ENTRIES"); at >= 0 {
			end = at
		}
		for i := 0; i < end; i += testrun.Pick(7, 1) {
			if _, err := idcams.Parse(body[:i]); err == nil {
				t.Fatalf("%s: no error for a listing truncated after %q", name, body[max(0, i-40):i])
			}
		}
	}
}

// A field that is wrapped across two lines is rejoined.
func TestParseWrappedField(t *testing.T) {
	text := strings.Replace(string(readSample(t, "smds")), "EXTENTS--------------250", "EXTENTS--------\n------250", 1)
	got, err := idcams.Parse([]byte(text))
	if err != nil || got.Clusters[0].Extents != number(250) {
		t.Errorf("got %+v, %v", got.Clusters, err)
	}
}

// If the catalog search fails, entries are reported as neither catalogued nor missing.
func TestParseCatalogFailure(t *testing.T) {
	got, err := idcams.Parse([]byte("0IDC3009I ** VSAM CATALOG RETURN CODE IS 4 - REASON CODE IS IGG0CLA3-6\n0IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 12\n"))
	if err != nil || got.Missing != nil || got.NonVSAM != nil || got.Code != 12 {
		t.Errorf("got %+v, %v", got, err)
	}
}

// For any input, an error comes with an empty listing, and every parsed entry has a valid
// name and a line number.
func FuzzParse(f *testing.F) {
	for _, name := range []string{"archives", "migrated", "smds"} {
		f.Add(readSample(f, name))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		listing, err := idcams.Parse(body)
		if err != nil {
			if diff := cmp.Diff(idcams.Listing{}, listing); diff != "" {
				t.Fatal(diff)
			}
			return
		}
		for _, entry := range listing.NonVSAM {
			if _, err := idcams.Quote(entry.Name); err != nil || entry.Line == 0 {
				t.Fatalf("%+v: %v", entry, err)
			}
		}
	})
}

func readSample(tb testing.TB, name string) []byte {
	tb.Helper()
	body, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		tb.Fatal(err)
	}
	return body
}

// truncateLines truncates each line, as some editors and terminals do.
func truncateLines(text string, columns int) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if len(line) > columns+1 {
			line = line[:columns] + "\n"
		}
		b.WriteString(line)
	}
	return b.String()
}

// The shortcuts for repeated lines must not change the result. Trailing blanks make each line differ.
func TestRepeatedLines(t *testing.T) {
	var repeated, distinct strings.Builder
	for i, day := range []string{"001", "002", "001", "001"} {
		for _, line := range []string{
			"0NONVSAM ------- MQ.A" + day, " CREATION--------2026." + day, " EXPIRATION------", " 2027." + day,
			" VOLSER------------VOL" + day, " VOLSER------------MIGRAT", " DEVTYPE------X'3010200F'",
		} {
			repeated.WriteString(line + "\n")
			distinct.WriteString(line + strings.Repeat(" ", i+1) + "\n")
		}
	}
	const end = "IDC0001I FUNCTION COMPLETED, HIGHEST CONDITION CODE WAS 0"
	want, _ := idcams.Parse([]byte(distinct.String() + end))
	got, err := idcams.Parse([]byte(repeated.String() + end))
	if err != nil || len(got.NonVSAM) != 4 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
