//go:build !unix

package pgtest

import (
	"os/exec"
	"testing"
)

func serverAccount(tb testing.TB, _ string) *account {
	tb.Helper()
	tb.Skip("the PostgreSQL tests need a Unix system")
	return nil
}

func runAs(*exec.Cmd, *account) {}
