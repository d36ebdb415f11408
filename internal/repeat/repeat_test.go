package repeat

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
)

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
		warnings.Add("cannot read", syscall.EACCES, fmt.Errorf("S000000%d.LOG: permission denied", i))
	}
	warnings.Add("cannot read", syscall.EIO, errors.New("S0000003.LOG: input/output error"))
	var out bytes.Buffer
	warnings.Log(t.Context(), slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	for text, want := range map[string]int{"level=WARN": 2, "level=DEBUG": 2, `count=3 last="S0000002.LOG`: 1, `WARN msg="cannot read" err="S0000003.LOG`: 1} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}
