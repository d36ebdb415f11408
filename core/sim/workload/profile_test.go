package workload

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Each bundled profile has a name and a description, and survives a round trip through
// JSON. The error for an unknown name lists the valid names.
func TestBundledProfiles(t *testing.T) {
	want := []string{"busy", "deep", "documents", "night-batch", "office", "quiet"}
	if got := Profiles(); !slices.Equal(got, want) {
		t.Fatalf("bundled profiles: %q", got)
	}
	for _, name := range want {
		p := mustProfile(t, name)
		if p.Name != name || p.Description == "" {
			t.Errorf("profile %s has the name %q and description %q", name, p.Name, p.Description)
		}
		content, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		reparsed, err := Parse(content)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(p, reparsed); diff != "" {
			t.Error(diff)
		}
	}
	_, err := BundledProfile("noisy")
	if !errors.Is(err, ErrNoProfile) || !strings.Contains(err.Error(), "night-batch") {
		t.Error(err)
	}
}

func TestBundledProfileValues(t *testing.T) {
	busy, deep, office, night := mustProfile(t, "busy"), mustProfile(t, "deep"), mustProfile(t, "office"), mustProfile(t, "night-batch")
	if busy.Messages.Persistent != 100_000 {
		t.Errorf("busy: messages per day %v, want 100000 persistent", busy.Messages)
	}
	if deep.Queues[0].MinDepth != 20_000 {
		t.Errorf("deep: queues %+v, want a minimum depth of 20000", deep.Queues)
	}
	peak := slices.Max(office.Hours)
	if office.Hours[10] < peak || office.Hours[15] < peak || office.Hours[12] >= peak {
		t.Errorf("office: hourly weights %v, want peaks at 10:00 and 15:00", office.Hours)
	}
	if night.Hours[2] <= 10*night.Hours[14] {
		t.Errorf("night-batch: hourly weights %v, want most work at night", night.Hours)
	}
}

// Each case changes the valid "office" profile. want is the exact error text, or empty if
// the profile stays valid. Errors name fields by their JSON keys, which can differ from
// the Go names: "alone" is NoSyncpoint, for example.
func TestValidate(t *testing.T) {
	cases := []struct {
		change func(*Profile)
		want   string
	}{
		{func(p *Profile) { p.Name = "a b" }, `name: "a b" must consist of letters, digits and hyphens`},
		{func(p *Profile) { p.Name = "" }, `name: "" must consist of letters, digits and hyphens`},
		{func(p *Profile) { p.Messages.Persistent = -1 }, "messages.persistent: -1 is out of range 0 to 1e+08"},
		{func(p *Profile) { p.Messages.NonPersistent = math.NaN() }, "messages.non_persistent: NaN is out of range 0 to 1e+08"},
		{func(p *Profile) { p.Hours = p.Hours[:23] }, "hours: got 23 weights, want 24"},
		{func(p *Profile) { p.Hours[7] = -2 }, "hours[7]: -2 is out of range 0 to 1e+09"},
		{func(p *Profile) { p.Hours = make([]float64, 24) }, "hours: at least one weight must be positive"},
		{func(p *Profile) { p.Weekend = 11 }, "weekend: 11 is out of range 0 to 10"},
		{func(p *Profile) { p.Sizes.Min = 16 }, "sizes: 16 to 20000 is not within 17 to 4194304"},
		{func(p *Profile) { p.Sizes.Typical = 50 }, "sizes.typical: 50 is not between min 60 and max 20000"},
		{func(p *Profile) { p.UnitSize.Max = 3001 }, "unit: 1 to 3001 is not within 1 to 3000"},
		{func(p *Profile) { p.NoSyncpoint = 1.5 }, "alone: 1.5 is out of range 0 to 1"},
		{func(p *Profile) { p.Backouts = -0.5 }, "backouts: -0.5 is out of range 0 to 1"},
		{func(p *Profile) { p.Queues = nil }, "queues: got 0 queues, want 1 to 1000"},
		{func(p *Profile) { p.Queues[1].Name = "ORDERS IN" }, `queues[1].name: invalid queue name "ORDERS IN": use 1 to 48 letters, digits, and . / _ %`},
		{func(p *Profile) { p.Queues[2].Name = "ORDERS.IN" }, `queues[2].name: "ORDERS.IN" is already used by queues[0]`},
		{func(p *Profile) { p.Queues[0].Share = -1 }, "queues[0].share: -1 is out of range 0 to 1e+09"},
		{func(p *Profile) { p.Queues = []Queue{{Name: "A"}} }, "queues: at least one weight must be positive"},
		{func(p *Profile) { p.Queues[0].MeanWait = -1 }, "queues[0].stays: -1ns is out of range 0s to 8784h0m0s"},
		{func(p *Profile) { p.Queues[0].MinDepth = 1_000_001 }, "queues[0].keep: 1.000001e+06 is out of range 0 to 1e+06"},
		{func(p *Profile) { p.Long.PerDay = -1 }, "long.per_day: -1 is out of range 0 to 1e+08"},
		{func(p *Profile) { p.Long.MeanDuration = 0 }, "long.lasts: is missing"},
		{func(p *Profile) { p.Long.InDoubt = 2 }, "long.in_doubt: 2 is out of range 0 to 1"},
		{func(p *Profile) { p.Long.MeanInDoubt = 0 }, "long.prepared: is missing"},
		{func(p *Profile) { p.Bursts.PerDay = -1 }, "bursts.per_day: -1 is out of range 0 to 1e+08"},
		{func(p *Profile) { p.Bursts.Factor = 0.5 }, "bursts.times: 0.5 is out of range 1 to 1000"},
		{func(p *Profile) { p.Bursts.MeanDuration = Duration(9000 * time.Hour) }, "bursts.lasts: 9000h0m0s is out of range 0s to 8784h0m0s"},
		{func(p *Profile) { p.Long, p.Bursts = LongUnits{}, Bursts{} }, ""},
		{func(p *Profile) { p.Weekend, p.NoSyncpoint = -1, 2 }, "weekend: -1 is out of range 0 to 10\nalone: 2 is out of range 0 to 1"},
	}
	for _, c := range cases {
		p := mustProfile(t, "office")
		c.change(&p)
		got := ""
		if err := p.Validate(); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("got  %q\nwant %q", got, c.want)
		}
		if _, err := New(p, 1, time.Now()).Run(t.Context(), newFakeManager(t, time.UTC), time.Now(), nil); (err == nil) != (c.want == "") {
			t.Errorf("case %q: Run = %v; want an error exactly if the profile is invalid", c.want, err)
		}
	}
}

// Each case replaces old with new in a valid profile, and expects an error that contains
// want.
func TestParseErrors(t *testing.T) {
	content, err := bundled.ReadFile("profiles/quiet.json")
	if err != nil {
		t.Fatal(err)
	}
	valid := string(content)
	for _, c := range []struct{ old, new, want string }{
		{`"weekend"`, `"week_end"`, `unknown field "week_end"`},
		{`"20m"`, `"20"`, `invalid duration "20": use a value such as 90s or 1h30m`},
		{`"20m"`, `20`, "cannot unmarshal number"},
		{`"weekend": 0.2`, `"weekend": -1`, "weekend: -1 is out of range 0 to 10"},
		{"{\n", "[]{\n", "cannot unmarshal array"},
		{"{\n", "{} {\n", "unexpected data after the profile"},
	} {
		if _, err := Parse([]byte(strings.Replace(valid, c.old, c.new, 1))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.new, err, c.want)
		}
	}
}
