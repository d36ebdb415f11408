package transcript

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// No damage to the beginning of a header makes its block a part of other text.
func TestStrayHeaders(t *testing.T) {
	prefixes := []string{
		" >>> ", "\t>>>", "\ufeff>>> ", "\u00a0>>> ", "\u3000>>> ", "\u200b>>> ", ">\u200b>> ", "\f>>> ", "1>>> ",
		">> ", "> ", "> > > ", "> >>> ", "&gt;&gt;&gt; ", "»> ", "＞＞＞ ", "the last line>>> ", "the last line\ufeff>>> ",
	}
	headers := []string{"HOLD QM1", "NOTE QM1: notes # mine", "ERROR MQSC QM1: DISPLAY LOG", "CLOCK 2026-05-28T02:00:00Z", "QMGR QM2 ibmi"}
	lines := []string{" >>> hold QM1", " >>> HOLDS QM1", ">> HOLD", " >>> HOLD: QM1"}
	for _, prefix := range prefixes {
		for _, header := range headers {
			lines = append(lines, prefix+header)
		}
	}
	const declaration = ">>> QMGR QM1 ibmi\n"
	for _, line := range lines {
		for _, before := range []string{"words\n", ">>> FILE QM1: /x\n", ">>> FILE QM1: /x = BODY\n"} {
			_, err := parseText(declaration+before+line+"\n", map[string]string{"BODY": ""})
			syntax, ok := errors.AsType[*SyntaxError](err)
			if !ok || syntax.Line != 3 || !strings.Contains(syntax.Msg, "looks like a header") {
				t.Errorf("%q after %q: got %v, want an error about line 3", line, before, err)
			}
		}

		// A response may still have such a line, and mqhk reads it back after writing it.
		escaped, err := parseText(declaration+">>> FILE QM1: /x\n\\"+line+"\n", nil)
		if err != nil {
			t.Fatal(err)
		}
		var written strings.Builder
		if _, err := escaped.WriteTo(&written); err != nil {
			t.Fatal(err)
		}
		again, err := parseText(written.String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if body := mustQuery(t, again.Player(), mq.File, "QM1", "/x"); body != line+"\n" {
			t.Errorf("%q is read back as %q", line, body)
		}
	}
}
