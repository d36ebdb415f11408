package transcript_test

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

// groupExample is a sample transcript of a z/OS queue-sharing group.
const groupExample = "../../examples/qsg1.mqt"

// readGroup reads the state of the only queue-sharing group in a transcript.
func readGroup(t *testing.T, source *transcript.Transcript) zos.Group {
	t.Helper()
	g, err := zos.Read(t.Context(), source.Player(), source.Targets()[0], zos.Everything)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// valuesWithoutNames returns the statuses, log positions, times and sizes observed in a
// queue-sharing group, as sorted lines of text. Anonymising must not change these.
func valuesWithoutNames(g zos.Group) []string {
	var all []string
	add := func(parts ...string) { all = append(all, strings.Join(parts, " ")) }
	for _, s := range g.Structures {
		add("backup", string(s.Backup.Status), s.Backup.Start.String(), s.Backup.End.String(), s.Backup.EndedAt.String())
	}
	for _, m := range g.Members {
		add("log", string(m.Status), m.Log.Latest.String(), m.Usage.Structures.From.String(), m.Archive["ARCRETN"])
		for _, log := range m.BSDS.Archive[0] {
			add("archive", log.Start.String(), log.End.String(), log.EndLRSN.String())
		}
		for _, entry := range m.Archives.NonVSAM {
			add("entry", entry.Creation.String(), entry.Expiration.Day.String())
		}
	}
	for _, d := range g.DataSets {
		// Nothing is compared here: the difference from the zero value is used as the
		// text form of a value.
		add("data set", cmp.Diff(zos.SpaceUsage{}, d.Usage), cmp.Diff(zos.BufferUsage{}, d.Buffers), cmp.Diff(int64(0), d.Catalog.Extents.Value))
	}
	for _, s := range g.History {
		add("sample", s.At.String(), s.Kind)
	}
	for _, a := range g.Allocated {
		add("allocated", a.Status, cmp.Diff(zos.Number{}, a.SizeKB))
	}
	slices.Sort(all)
	return all
}

// Anonymising removes the names of queue managers, structures, data sets, volumes,
// systems and connections, but keeps all values and the relations between names. For
// example, the name prefix of a member's archive logs still contains the member's name.
func TestAnonymiseGroup(t *testing.T) {
	source, err := transcript.Open(groupExample)
	if err != nil {
		t.Fatal(err)
	}
	anonymised, err := transcript.Anonymise(source, []byte("a key"))
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := anonymised.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`APPSTR|QMA[12]|QMBK|\bMQP\b|MQA00|MQV00|\bCF01\b|DB2P|UCAT|SCMQ|MCMQ|DCSMDS|MVS[AB]\b|QSG1|\bSYSA\b|QSYSAPPL\.`)
	if found := names.FindAllString(text.String(), 3); found != nil {
		t.Errorf("names leaked: %v", found)
	}
	before, after := readGroup(t, source), readGroup(t, anonymised)
	for _, f := range after.Findings {
		t.Errorf("unexpected finding after anonymising: %s: %s", f.Code, f.Message)
	}
	if diff := cmp.Diff(valuesWithoutNames(before), valuesWithoutNames(after)); diff != "" {
		t.Error(diff)
	}
	for i, m := range after.Members {
		if !slices.ContainsFunc(m.Searched, func(prefix string) bool { return strings.Contains(prefix, "."+m.Name+".") }) || len(m.Archives.NonVSAM) != len(before.Members[i].Archives.NonVSAM) {
			t.Errorf("member %d: searched the prefixes %v; want the member's name in a prefix and as many archive logs as before", i, m.Searched)
		}
	}
	if len(after.Allocated) != len(before.Allocated) {
		t.Errorf("%d structures in the coupling facility, want %d", len(after.Allocated), len(before.Allocated))
	}
}

// Replaying the recording of a group gives the same observations as the original.
func TestRecordGroup(t *testing.T) {
	source, err := transcript.Open(groupExample)
	if err != nil {
		t.Fatal(err)
	}
	target := source.Targets()[0]
	recorder := transcript.NewRecorder(source.Player(), source.Targets())
	before, err := zos.Read(t.Context(), recorder, target, zos.Everything)
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := recorder.Transcript().WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	reparsed, err := transcript.Parse("again.mqt", &text, nil)
	if err != nil {
		t.Fatal(err)
	}
	after := readGroup(t, reparsed)
	if diff := cmp.Diff(valuesWithoutNames(before), valuesWithoutNames(after)); diff != "" || len(after.Findings) > 0 {
		t.Errorf("replay has findings %v or different values:\n%s", after.Findings, diff)
	}
	if diff := cmp.Diff([]string{"QMA1", "QMA2", "QMBK"}, reparsed.Targets()[0].Members); diff != "" {
		t.Error(diff)
	}
}

// The backup member of a group survives recording, anonymising, writing and parsing.
func TestBackupMember(t *testing.T) {
	source, err := transcript.Open(groupExample)
	if err != nil {
		t.Fatal(err)
	}
	if got := source.Targets()[0].Backup; got != "QMBK" {
		t.Fatalf("backup member %q, want QMBK", got)
	}
	anonymised, err := transcript.Anonymise(transcript.NewRecorder(source.Player(), source.Targets()).Transcript(), []byte("a key"))
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := anonymised.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	parsed, err := transcript.Parse("copy.mqt", &text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if group := parsed.Targets()[0]; group.Backup != group.Members[2] {
		t.Errorf("backup member %q, want the last of %q", group.Backup, group.Members)
	}
}
