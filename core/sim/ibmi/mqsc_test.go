package ibmi

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// The output of the simulated MQSC DISPLAY commands is checked with the parser that is
// used for real runmqsc responses.
func TestDisplays(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "A", map[string]string{"DESCR": "orders (of the day)"}))
	fx.must(m.DefineQueue(fx.ctx, "A.VERY.LONG.NAME.OF.A.QUEUE.THAT.TAKES.A.LINE", nil))
	for _, test := range []struct {
		query       string
		wantObjects int               // number of objects shown
		wantFirst   map[string]string // attributes of the first object
		wantAbsent  string            // an attribute that must not be shown
	}{
		{"DISPLAY QMSTATUS", 1, map[string]string{"QMNAME": "TEST", "STATUS": "RUNNING", "CURRLOG": "AMQA000000", "LOGPATH": "", "STARTDA": "2026-05-28", "STARTTI": "02.00.00"}, ""},
		{"DISPLAY QMSTATUS ALL", 1, map[string]string{"RECLOG": "AMQA000000", "MEDIALOG": "AMQA000000"}, ""},
		{"display qmstatus log", 1, map[string]string{"QMNAME": "TEST", "CURRLOG": "AMQA000000"}, "STARTDA"},
		{"DIS QMSTATUS CURRLOG", 1, map[string]string{"QMNAME": "TEST", "STATUS": "RUNNING"}, "RECLOG"},
		{"DISPLAY QMGR", 1, map[string]string{"QMNAME": "TEST", "PLATFORM": "OS400"}, ""},
		{"DISPLAY QLOCAL(A)", 1, map[string]string{"QUEUE": "A", "DESCR": "orders (of the day)", "MAXDEPTH": "5000"}, ""},
		{"DISPLAY QUEUE(A.*) TYPE(QLOCAL)", 1, map[string]string{"QUEUE": "A.VERY.LONG.NAME.OF.A.QUEUE.THAT.TAKES.A.LINE"}, ""},
		// MQSC converts unquoted values to upper case, so this filter matches nothing.
		{"DISPLAY QLOCAL(A*) WHERE(DESCR LK orders*)", 0, nil, ""},
		{"DISPLAY QLOCAL(A*) WHERE(DESCR LK 'orders*')", 1, map[string]string{"QUEUE": "A"}, ""},
		{"DISPLAY QSTATUS(A*) TYPE(QUEUE) WHERE(CURDEPTH LT 10)", 2, map[string]string{"UNCOM": "NO", "CURDEPTH": "0"}, ""},
		{"DISPLAY QSTATUS(A*) WHERE(CURDEPTH GT 9)", 0, nil, ""},
		// Likewise, the unquoted name a selects queue A, but the quoted name does not.
		{"DISPLAY QLOCAL(a)", 1, map[string]string{"QUEUE": "A"}, ""},
		{"DISPLAY QLOCAL('a')", 0, nil, ""},
		{"DISPLAY CONN(*) ALL", 0, nil, ""},
	} {
		resp, err := mqsc.ParseResponse([]byte(fx.mustQuery(mq.MQSC, "TEST", test.query)))
		if err != nil {
			t.Fatalf("%s: %v", test.query, err)
		}
		if len(resp.Objects) != test.wantObjects || resp.SyntaxError() {
			t.Errorf("%s: wrong number of objects, or a syntax error: %+v", test.query, resp)
			continue
		}
		if test.wantObjects == 0 {
			if len(resp.Messages) != 1 {
				t.Errorf("%s: got messages %+v, want one \"not found\" message", test.query, resp.Messages)
			}
			continue
		}
		for name, want := range test.wantFirst {
			if got, shown := resp.Objects[0].Get(name); got != want || !shown {
				t.Errorf("%s: got %s(%s), want %s", test.query, name, got, want)
			}
		}
		if _, shown := resp.Objects[0].Get(test.wantAbsent); shown {
			t.Errorf("%s shows %s", test.query, test.wantAbsent)
		}
	}
}

func TestDisplaySyntaxErrors(t *testing.T) {
	fx := newFixture(t)
	fx.startManager("TEST")
	for _, query := range []string{
		"DISPLAY QMSTATUS(X)", "DISPLAY QLOCAL", "DISPLAY QMSTATUS COLOUR", "DISPLAY QLOCAL(A) CURDEPTH(3)", "DISPLAY QSTATUS(A) TYPE(HANDLE)",
		"DISPLAY QLOCAL(A) WHERE(CURDEPTH GT)", "DISPLAY QLOCAL(A) WHERE(COLOUR EQ RED)", "DISPLAY QLOCAL(A) WHERE(CURDEPTH IS 3)",
		"DISPLAY CHSTATUS(*)",
	} {
		body := fx.mustQuery(mq.MQSC, "TEST", query)
		resp, err := mqsc.ParseResponse([]byte(body))
		if err != nil || !resp.SyntaxError() || !strings.Contains(body, "AMQ8405I: ") {
			t.Errorf("%s: %v\n%s", query, err, body)
		}
	}
}

// Attribute values formatted by display.layout are parsed back unchanged. Values with
// quotes or parentheses are excluded because runmqsc prints them ambiguously.
func TestLayoutRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Each value has up to 46 characters and no leading or trailing blank.
		values := rapid.SliceOfN(rapid.StringMatching(`([A-Za-z0-9*.,/-]([A-Za-z0-9 *.,/-]{0,44}[A-Za-z0-9*.,/-])?)?`), 1, 8).Draw(t, "values")
		d := displayCommand{headline: "AMQ8409I: Display Queue details."}
		selected := make([]bool, len(values))
		for i := range values {
			d.attributes = append(d.attributes, "ATTR"+string(rune('A'+i)))
			selected[i] = true
		}
		resp, err := mqsc.ParseResponse([]byte(d.headline + "\n" + d.layout(values, selected)))
		if err != nil || len(resp.Objects) != 1 {
			t.Fatalf("%q: %+v, %v", values, resp, err)
		}
		for i, value := range values {
			if got, shown := resp.Objects[0].Get(d.attributes[i]); got != value || !shown {
				t.Errorf("%s = %q, want %q", d.attributes[i], got, value)
			}
		}
	})
}

// display.layout prints two attributes per line, except that an attribute too wide for
// the first column gets a line of its own.
func TestLayoutTwoColumns(t *testing.T) {
	d := displayCommand{attributes: []string{"QMNAME", "STATUS", "CURRLOG", "LOGPATH", "DESCR", "MEDIALOG"}}
	wide := strings.Repeat("x", 40)
	got := d.layout([]string{"PAYROLL", "RUNNING", "AMQA100045", "", wide, "AMQA000043"}, []bool{true, true, true, true, true, true})
	want := "   QMNAME(PAYROLL)                         STATUS(RUNNING)\n" +
		"   CURRLOG(AMQA100045)                     LOGPATH( )\n" +
		"   DESCR(" + wide + ")\n" +
		"   MEDIALOG(AMQA000043)\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
