package policies

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// DecodeConfig converts the config block in testdata/valid/orders.hcl to typed values,
// and supplies defaults.
func TestDecodeConfig(t *testing.T) {
	p, _ := loadValid(t).Policy("orders")
	v, err := DecodeConfig(p.Tasks[0].Config, testChecks().Plugins["journal"])
	if err != nil {
		t.Fatal(err)
	}
	if !v.Bool("record_images") || v.Duration("image_within") != 90*time.Minute || v.Int("space") != 10<<30 ||
		!slices.Equal(v.Strings("objects"), []string{"ORDERS.*", "PAY.*"}) || v.String("password") != testSecret {
		t.Error("decoded settings differ from the file")
	}
	// A task without a config block has the defaults.
	v, err = DecodeConfig(p.Tasks[1].Config, testChecks().Plugins["journal"])
	if err != nil || v.Duration("image_within") != time.Hour {
		t.Errorf("default %v, %v; want 1h", v.Duration("image_within"), err)
	}
	if v, err = DecodeConfig(Settings{}, schema.Schema{}); err != nil || len(v.Settings()) != 0 {
		t.Errorf("empty settings decode to %v, %v", v.Settings(), err)
	}
}

// DecodeConfig enforces a field's Min and Max. The example is a setting that must be 30
// to 600 seconds; an expected value of 0 means that the text is rejected.
func TestDecodeConfigBounds(t *testing.T) {
	fields := schema.Schema{Fields: []schema.Field{
		{Name: "exclint", Kind: schema.Duration, Min: int64(30 * time.Second), Max: int64(10 * time.Minute)},
	}}
	for text, want := range map[string]time.Duration{"10s": 0, "15m": 0, "30s": 30 * time.Second, "10m": 600 * time.Second} {
		settings := Settings{block: declaredBlock("config"), arguments: []setting{{name: "exclint", value: value{kind: stringValue, text: text}}}}
		v, err := DecodeConfig(settings, fields)
		if (err == nil) != (want > 0) || v.Duration("exclint") != want {
			t.Errorf("exclint = %q: %v, %v; want %v", text, v.Duration("exclint"), err, want)
		}
		var diags Diagnostics
		if err != nil && !errors.As(err, &diags) {
			t.Errorf("exclint = %q: %T, want Diagnostics", text, err)
		}
	}
}

// A plugin names the setting that a diagnostic is about by its path. LocateDiagnostics
// converts the path to a position (":line:column" in testdata/valid/orders.hcl), and
// falls back to the enclosing list or block if the file does not contain that setting.
func TestLocateDiagnostics(t *testing.T) {
	p, _ := loadValid(t).Policy("orders")
	got := map[string]string{}
	for _, d := range LocateDiagnostics(p.Tasks[0], []PluginDiagnostic{
		{"", "the task"}, {"objects", "a list"}, {"config.objects[1]", "an element"}, {"objects[7]", "no element"},
		{"strategy", "an argument"}, {"limits.max_deletes", "not written here"}, {"level", "a default"},
	}) {
		got[d.Detail] = Position{Line: d.Line, Column: d.Column}.String()
	}
	want := map[string]string{
		"the task":                             ":18:18",
		"objects: a list":                      ":36:23",
		"config.objects[1]: an element":        ":36:36",
		"objects[7]: no element":               ":36:23",
		"strategy: an argument":                ":20:19",
		"limits.max_deletes: not written here": ":32:5",
		"level: a default":                     ":32:5",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("positions (-want +got):\n%s", diff)
	}
}
