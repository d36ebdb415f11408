package connect

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

// able is a connection that could change things: only the gate stops it.
type able struct{ opened *int }

func (a able) Reader(context.Context) (Reader, error) { return player{}, nil }
func (a able) Writer(context.Context) (Writer, error) { *a.opened++; return writer{}, nil }

type writer struct{ Writer }

// Dry run means that nothing can change: no writer can be had in a plan, nor
// before the mode is known, of any connection.
func TestNoWriterInADryRun(t *testing.T) {
	target := mq.Target{Name: "QM1", Platform: mq.IBMi}
	opened := 0
	dial := map[string]Dialer{"QM1": able{&opened}}
	for name, gate := range map[string]Gate{"zero": {}, "no mode": New(NoMode, dial), "plan": New(Plan, dial), "a mode of tomorrow": New(9, dial)} {
		w, err := gate.Writer(t.Context(), target, anyScope{})
		if w != nil || !errors.Is(err, ErrDryRun) {
			t.Errorf("%s: writer %v, error %v; want none and ErrDryRun", name, w, err)
		}
	}
	if opened != 0 {
		t.Errorf("%d connections were opened to write", opened)
	}
	if w, err := New(Apply, dial).Writer(t.Context(), target, anyScope{}); err != nil || w == nil || opened != 1 {
		t.Errorf("applying: writer %v, error %v, opened %d", w, err, opened)
	}
}

func TestTranscriptHasNoWriter(t *testing.T) {
	script, err := transcript.Parse("t", strings.NewReader(">>> QMGR QM1 ibmi\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	gate := New(Apply, map[string]Dialer{"QM1": Transcript(script)})
	if _, err := gate.Writer(t.Context(), mq.Target{Name: "QM1"}, anyScope{}); !errors.Is(err, ErrReadOnly) {
		t.Errorf("error %v, want ErrReadOnly", err)
	}
	if _, err := gate.Reader(t.Context(), mq.Target{Name: "QM2"}); err == nil || !strings.Contains(err.Error(), "QM2") {
		t.Errorf("error %v, want one that names QM2", err)
	}
}
