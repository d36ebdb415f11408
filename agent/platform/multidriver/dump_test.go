package multidriver

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

func TestDump(t *testing.T) {
	fx := newFixture(t, defaultManager(), withTimeout(time.Nanosecond)) // a dump has its own timeout
	if body, err := fx.query(mq.CTL, "dmpmqcfg -m QM.1 -a -o mqsc"); err != nil || !strings.Contains(string(body), "ALTER QMGR") {
		t.Errorf("got %q, %v", body, err)
	}
	for _, args := range []string{"-a", "-m OTHER", "-m QM.1 -m OTHER", "-m QM.1 -c default", "-m QM.1 -rOTHER", "-m QM.1 -q PAY", "-m QM.1 -s 1", "-m QM.1 -o -c"} {
		if _, err := fx.query(mq.CTL, "dmpmqcfg "+args); !errors.As(err, new(*mq.RefusedError)) {
			t.Errorf("%s: got %v, want a refusal", args, err)
		}
	}
	program := filepath.Join(fx.host.Bin, "dmpmqcfg")
	for ending, want := range map[string]string{
		"echo 'AMQ9999E: Failed.' >&2":         "AMQ9999E",
		"echo 'AMQ9999E: Failed.'; exit 20":    "AMQ9999E",
		"exit 20":                              "exit code 20",
		"echo 'Defaulted container qmgr.' >&2": "",
	} {
		fx.must(os.Remove(program))
		fx.must(os.WriteFile(program, []byte("#!/bin/sh\necho 'LDAPPWD(hunter2)'\n"+ending+"\n"), 0o700))
		_, err := fx.query(mq.CTL, "dmpmqcfg -m QM.1")
		var body string
		if failed, ok := errors.AsType[*mq.QueryError](err); ok {
			body = string(failed.Body)
		}
		if (err == nil) != (want == "") || !strings.Contains(body, want) || strings.Contains(body, "hunter2") {
			t.Errorf("%s: got %v with %q, want %q", ending, err, body, want)
		}
	}
}
