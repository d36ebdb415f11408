package diagnostics_test

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/diagnostics"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

type entry struct {
	name, owner string
	bytes       int64
	modified    time.Time
	mode        fs.FileMode
	header      fdc.Header
}

type silentHost struct {
	sdk.Host
	site *site
}

func (h silentHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	return h.site.Query(ctx, q)
}

func (silentHost) Progress(string) {}

func planEntries(t rapid.TB, store string, entries []entry) sdk.Plan {
	var listed, headers strings.Builder
	for _, e := range entries {
		fmt.Fprintln(&listed, e.name, e.bytes, e.modified.UTC().Format(time.RFC3339), e.owner+":mqm", e.mode)
		fmt.Fprintln(&headers, e.name, fdc.FormatProbes([]fdc.Probe{{Header: e.header, Records: 1}}))
	}
	return planResponses(t, store, listed.String(), headers.String())
}

func planResponses(t rapid.TB, store, listed, probes string) sdk.Plan {
	var plugin diagnostics.Plugin
	config, err := schema.New(plugin.Describe().Schema, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{responses: map[string]string{listing: listed, heads: probes, status: "!AMQ8478E: Standby queue manager."}}
	request := sdk.Request{Config: config, Store: store, Directories: []sdk.Directory{{Path: "/e"}}}
	plan, err := plugin.Plan(context.Background(), request, silentHost{site: s})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// outcome returns the deleted files of mqm, whose names begin with AMQ1, and all new probes.
func outcome(plan sdk.Plan) (deleted, newProbes []string) {
	for _, a := range plan.Actions {
		for _, f := range a.Files {
			if a.Kind == sdk.KindDeleteFile && strings.HasPrefix(f.Name, "AMQ1") {
				deleted = append(deleted, f.Name)
			}
		}
	}
	for _, f := range plan.Findings {
		if f.Code == finding.NewProbe {
			newProbes = append(newProbes, f.Object)
		}
	}
	slices.Sort(deleted)
	return deleted, newProbes
}

func TestFilesOfOtherUserChangeNothing(t *testing.T) {
	extensions := rapid.SampledFrom([]string{"FDC", "FDC", "TRC", "dmp"})
	probes := rapid.SampledFrom([]string{"AA000001", "BB000001", ""})
	usual := []time.Time{now.Add(-90 * day), now.Add(-70 * day), now.Add(-time.Hour)}
	forged := rapid.SampledFrom(append([]time.Time{now.Add(-999 * day), {}, time.Unix(0, 0), time.Unix(-1, 0), now.AddDate(900, 0, 0)}, usual...))
	sizes := rapid.SampledFrom([]int64{1, 1 << 30, 1 << 29, 0, 1 << 35, math.MaxInt64 / 2})
	modes := rapid.SampledFrom([]fs.FileMode{0, 0, 0, fs.ModeNamedPipe, fs.ModeDir})
	rapid.Check(t, func(t *rapid.T) {
		store := rapid.SampledFrom([]string{"vault", ""}).Draw(t, "store")
		var entries []entry
		for i, at := range rapid.SliceOfN(rapid.SampledFrom(usual), 1, 10).Draw(t, "times") {
			name := fmt.Sprintf("AMQ1%d.0.%s", i, extensions.Draw(t, "extension"))
			entries = append(entries, entry{name, "mqm", 9000, at, 0, fdc.Header{Probe: probes.Draw(t, "probe"), Time: at}})
		}
		wantDeleted, wantProbes := outcome(planEntries(t, store, entries))

		for i, at := range rapid.SliceOfN(forged, 5, 30).Draw(t, "forged times") {
			name := fmt.Sprintf("AMQ0%d.0.%s", i, extensions.Draw(t, "extension"))
			header := fdc.Header{Probe: probes.Draw(t, "probe"), Time: forged.Draw(t, "time")}
			entries = append(entries, entry{name, "app", sizes.Draw(t, "size"), at, modes.Draw(t, "mode"), header})
		}
		plan := planEntries(t, store, entries)
		deleted, newProbes := outcome(plan)
		if !slices.Equal(deleted, wantDeleted) {
			t.Errorf("deleted %v, want %v", deleted, wantDeleted)
		}
		for _, id := range wantProbes {
			if !slices.Contains(newProbes, id) {
				t.Errorf("probe %s is no longer new", id)
			}
		}
		var saved int64
		for _, a := range plan.Actions {
			if a.Kind != sdk.KindSaveDocument {
				continue
			}
			for _, f := range a.Files {
				saved += f.Bytes
				if strings.HasPrefix(f.Name, "AMQ1") != (a.Owner == "mqm") {
					t.Errorf("%s is in a batch of %q", f.Name, a.Owner)
				}
			}
		}
		if saved > 1<<30 {
			t.Errorf("%d bytes are saved", saved)
		}
	})
}

func TestOnlyFilesWithoutNewProbeAreDeleted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &site{responses: map[string]string{}}
		counts := map[string]int{}
		var want []string
		for i, ids := range rapid.SliceOfN(rapid.SliceOfNDistinct(rapid.IntRange(0, 5), 1, 4, rapid.ID), 1, 9).Draw(t, "files") {
			age := time.Duration(99-i) * day
			known := len(counts)
			var probes []fdc.Probe
			for _, id := range ids {
				probe := records(fmt.Sprintf("AA%06d", id), rapid.IntRange(1, 9).Draw(t, "records"), age, age)
				counts[probe.Probe] += probe.Records
				probes = append(probes, probe)
			}
			s.fdcWith(age, rapid.IntRange(1, 1<<30).Draw(t, "bytes"), probes...)
			if len(counts) == known {
				want = append(want, fmt.Sprintf("AMQ%d.0.FDC", i+1))
			}
		}
		plan := planResponses(t, "", s.responses[listing], s.responses[heads])
		if got := strings.TrimPrefix(summarize(plan), "delete-file-1 "); got != strings.Join(want, " ") {
			t.Errorf("plan %s, want to delete %v", got, want)
		}
		for id, count := range counts {
			if !slices.ContainsFunc(plan.Objects, func(o sdk.Object) bool { return o.Name == id && o.Attributes["count"] == fmt.Sprint(count) }) {
				t.Errorf("want %d records of %s in %v", count, id, plan.Objects)
			}
		}
	})
}

func TestFloodIsBounded(t *testing.T) {
	entries := []entry{
		{name: "AMQ1.0.TRC", owner: "mqm", modified: now.Add(-20 * day)},
		{name: "AMQ1.0.FDC", owner: "mqm", modified: now, bytes: 1, header: fdc.Header{Probe: "ZZ000001"}},
	}
	for i := range 1000 {
		header := fdc.Header{Probe: fmt.Sprintf("AA%06d", i)}
		entries = append(entries, entry{name: fmt.Sprintf("AMQ0%d.0.FDC", i), owner: "app", modified: now, bytes: 1, header: header})
	}
	for i := range 50_009 {
		entries = append(entries, entry{name: fmt.Sprintf("AMQ0%d.0.TRC", i), owner: "app", modified: now.Add(-99 * day)})
	}
	plan := planEntries(t, "", entries)
	deleted, newProbes := outcome(plan)
	if len(deleted) != 1 || len(plan.Actions[0].Files) != 50_000 {
		t.Errorf("%d files are deleted, and of mqm %v", len(plan.Actions[0].Files), deleted)
	}
	if len(newProbes) != 200 || !slices.Contains(newProbes, "ZZ000001") {
		t.Errorf("new probes: %v", newProbes)
	}
	message := plan.Findings[len(plan.Findings)-1].Message
	if !strings.Contains(message, "801 files of more probes") || !strings.Contains(message, "10 files for a later run") || len(message) > 500 {
		t.Errorf("the last finding is %.600q", message)
	}
}

func TestFloodOfRecordsHidesNoProbe(t *testing.T) {
	testrun.Integration(t)
	var many []fdc.Probe
	for i := range fdc.MaxProbes - 1 {
		many = append(many, fdc.Probe{Probe: fmt.Sprintf("AA%06d", i), Records: 1})
	}
	forged := fdc.FormatProbes(many)
	modified := now.UTC().Format(time.RFC3339)
	var listed, probes strings.Builder
	for i := range 3600 {
		fmt.Fprintf(&listed, "AMQ0%d.0.FDC 1 %s app:mqm -rw-r-----\n", i, modified)
		fmt.Fprintf(&probes, "AMQ0%d.0.FDC %s\n", i, forged)
	}
	fmt.Fprintln(&listed, "AMQ1.0.FDC 9000", modified, "mqm:mqm -rw-r-----")
	fmt.Fprintln(&probes, "AMQ1.0.FDC", fdc.FormatProbes([]fdc.Probe{{Probe: "ZZ000001", Records: 1}}))
	if _, newProbes := outcome(planResponses(t, "", listed.String(), probes.String())); !slices.Contains(newProbes, "ZZ000001") {
		t.Errorf("the probe of mqm is not among the %d new ones", len(newProbes))
	}
}

// A process keeps its FDC file for as long as it runs, which can be months.
func TestBurstInOldFile(t *testing.T) {
	for _, days := range []int{10, 37, 307} {
		for _, interval := range []time.Duration{30 * time.Minute, 1000 * day} {
			for _, burstAge := range []time.Duration{time.Hour, 20 * time.Hour, 50 * time.Hour} {
				var times []time.Time
				for at := now.AddDate(0, 0, -days); at.Before(now); at = at.Add(interval) {
					times = append(times, at)
				}
				times = append(times, slices.Repeat([]time.Time{now.Add(-burstAge)}, 500)...)
				slices.SortFunc(times, time.Time.Compare)
				var counter fdc.Counter
				for _, at := range times {
					counter.Add([]byte("| IBM MQ First Failure Symptom Report |"))
					counter.Add(fmt.Appendf(nil, "| UTC Time :- %d.000000 |", at.Unix()))
					counter.Add([]byte("| Probe Id :- AA000001 |"))
				}
				listed := fmt.Sprintln("AMQ1.0.FDC 9000", now.UTC().Format(time.RFC3339), "mqm:mqm -rw-r-----")
				plan := planResponses(t, "", listed, fmt.Sprintln("AMQ1.0.FDC", fdc.FormatProbes(counter.End())))
				got := slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool { return f.Code == finding.FDCBurst })
				if got != (burstAge < day) {
					t.Errorf("%d days, a record every %v, a burst %v ago: reported %t", days, interval, burstAge, got)
				}
			}
		}
	}
}
