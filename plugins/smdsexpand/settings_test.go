package smdsexpand

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Describe must document every setting, and its schema must reject unknown settings and
// values out of range. The default limits are those of z/OS; see [limits].
func TestDescribe(t *testing.T) {
	d := Plugin{Version: "1.2.3"}.Describe()
	if d.Name != Name || d.Version != "1.2.3" || !strings.HasSuffix(d.Doc, ".") || len(d.Platforms) != 1 || d.Platforms[0] != mq.ZOS {
		t.Errorf("description: %+v", d)
	}
	for _, f := range d.Schema.Fields {
		bounded := f.Kind == schema.Int || f.Kind == schema.Size || f.Kind == schema.Duration
		if f.Name == "" || !strings.HasSuffix(f.Doc, ".") || f.Default == nil || bounded && f.Min >= f.Max {
			t.Errorf("setting lacks a name, documentation, default or range: %+v", f)
		}
	}
	c := defaultConfig(t)
	if c.limits != (limits{maxExtents: 255, maxExtentsPerVolume: 123, maxVolumes: 59, reservedExtents: 4, maxExtentsPerExpansion: 5, maxBytes: 4 << 30, maxBytesExtended: 16 << 40}) {
		t.Errorf("default limits: %+v", c.limits)
	}
	// 7257 is the limit on extents with extent constraint removal; see [limits].
	if c.limits.maxExtentsPerVolume*c.limits.maxVolumes != 7257 || c.alterBuffers || len(c.expandAgain) > 0 || c.horizon != 7*day || c.recentWindow != day {
		t.Errorf("default settings: %+v", c)
	}
	// The first five values are out of range, expand_again must be a list, and shrink is
	// not a setting.
	for _, invalid := range []map[string]any{
		{"extents": int64(0)}, {"full_percent": int64(101)}, {"recent": time.Minute}, {"horizon": 61 * day}, {"buffer_storage": int64(1)},
		{"expand_again": "APPSTR1/QMA1"}, {"shrink": true},
	} {
		if _, err := schema.New(d.Schema, invalid); err == nil {
			t.Errorf("the invalid settings %v were accepted", invalid)
		}
	}
}

// Check must name the invalid setting; an empty want means that the settings are valid.
func TestCheck(t *testing.T) {
	tests := []struct {
		settings map[string]any
		want     string
	}{
		{nil, ""},
		{map[string]any{"expand_again": []string{"APPSTR1/QMA1"}}, ""},
		{map[string]any{"expand_again": []string{"APPSTR1"}}, "expand_again"},
		{map[string]any{"expand_again": []string{"APPSTR1/QMA1) CMDSCOPE(*"}}, "expand_again"},
		{map[string]any{"largest_extended": int64(1 << 30)}, "largest_extended"},
		{map[string]any{"volumes": int64(60)}, "volumes"},
	}
	_, target := replay(t, exampleText(t))
	for _, test := range tests {
		var paths []string
		for _, diagnostic := range (Plugin{}).Check(t.Context(), newRequest(t, target, test.settings)) {
			paths = append(paths, diagnostic.Path)
		}
		if got := strings.Join(paths, " "); got != test.want {
			t.Errorf("settings %v: diagnostics for %q, want %q", test.settings, got, test.want)
		}
	}
}
