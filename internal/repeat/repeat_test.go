package repeat

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestPattern(t *testing.T) {
	const (
		full = "store vault: archiving S0000016.LOG: write /vault/QM1.qm/=.S0000016=2ELOG.=.68293DFBB2D65D01.content.part: no space left on device"
		save = "saving receiver QM/AMQA000000: CRTSAVF FILE(SAVLIB/MQHKNGLW4Y): CPF9810"
	)
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{full, strings.NewReplacer("016", "017", "68293DFB", "0A0A0A0A").Replace(full), true},
		{save, strings.NewReplacer("000000", "000001", "NGLW4Y", "WQQ2HX").Replace(save), true},
		{"it depends on archive-1, whose outcome is failed", "it depends on archive-113, whose outcome is failed", true},
		{"MQ.ARC1.D26005.T0600001.A0000001 is in use", "MQ.ARC1.D26006.T0712345.A0000002 is in use", true},
		{"detected 2026-01-05T06:00:00Z: it has 1 bytes instead of 4", "detected 2026-01-05T06:00:01Z: it has 20 bytes instead of 8", true},
		{full, strings.Replace(full, "no space left on device", "input/output error", 1), false},
		{full, strings.Replace(full, "store vault", "store vault2", 1), false},
		{save, strings.Replace(save, "CPF9810", "CPF9820", 1), false},
		{"AMQ7017E", "AMQ7018E", false},
		{"exit status 1", "exit status 2", false},
		{"reason 00C5101A", "reason 00C5101B", false},
	} {
		if got := Pattern(test.a) == Pattern(test.b); got != test.same {
			t.Errorf("patterns %q and %q: equal is %t, want %t", Pattern(test.a), Pattern(test.b), got, test.same)
		}
	}
}

func TestRangesHaveNoGaps(t *testing.T) {
	var got []string
	for _, names := range Split(strings.Fields("S0000099.LOG S0000100.LOG S0000101.LOG S0000103.LOG A/AMQA000104 B/AMQA000105 B/AMQA000106 x x"), Follows) {
		got = append(got, Range(names, func(name string) string { return name }))
	}
	if want := "S0000099.LOG..S0000101.LOG S0000103.LOG A/AMQA000104 B/AMQA000105..B/AMQA000106 x x"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestWarnings(t *testing.T) {
	var warnings Warnings
	for i := range 3 {
		warnings.Add("cannot read", fmt.Errorf("S000000%d.LOG: permission denied", i))
	}
	warnings.Add("cannot read", errors.New("S0000003.LOG: input/output error"))
	var out bytes.Buffer
	warnings.Log(t.Context(), slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	for text, want := range map[string]int{"level=WARN": 2, "level=DEBUG": 2, `count=3 last="S0000002.LOG`: 1, `WARN msg="cannot read" err="S0000003.LOG`: 1} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}
