package cliutil

import (
	"strings"
	"testing"
	"time"
)

// Colour does not change the alignment, and cells cannot add lines or escape sequences.
func TestTable(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	table := Table{Indent: " "}
	table.Row("NAME", "STATE", "TEXT")
	table.Row("a\x1b[2J", Bad("failed"), "")
	table.Detailf("a long %s", "detail\nline")
	table.Row("", "", "")
	table.Row("監査\n", Good("ok\a"), "é\x1b\nx")
	const want = ` NAME      STATE   TEXT
 a\x1b[2J  <failed>
     a long detail line

 監査      [ok\x07>  é\x1b x
`
	for colour, codes := range map[bool]*strings.Replacer{
		false: strings.NewReplacer("<", "", "[ok", "ok", ">", ""),
		true:  strings.NewReplacer("<", "\x1b[31m", "[ok", "\x1b[32mok", ">", "\x1b[0m"),
	} {
		out := Text{colour: colour}
		out.Table(&table)
		if got, want := out.String(), codes.Replace(want); got != want {
			t.Errorf("colour %t: got\n%q\nwant\n%q", colour, got, want)
		}
	}
}

func TestCommonZone(t *testing.T) {
	east := time.Date(2026, 1, 5, 6, 0, 0, 0, time.FixedZone("east", 3600))
	if got := CommonZone([]time.Time{east, east.Add(time.Hour)}); got != east.Location() {
		t.Errorf("one zone: got %s", got)
	}
	if got := CommonZone([]time.Time{east, east.In(time.FixedZone("west", -3600))}); got != time.UTC {
		t.Errorf("two zones: got %s", got)
	}
}
