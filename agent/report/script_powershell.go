package report

import (
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins"
)

// powerShellPrologue stops the script at the first error and defines the check
// that precedes each delete.
var powerShellPrologue = []string{
	`$ErrorActionPreference = 'Stop'`,
	`function Assert-Extent($Path) {`,
	`    $item = Get-Item -LiteralPath $Path`,
	`    if ($item.PSIsContainer -or $item.LinkType) { throw "$Path is not a regular file" }`,
	`}`,
}

// powerShellObjection returns why an action cannot be in a PowerShell script, or
// "". Windows PowerShell reads a script in the system code page, where bytes of
// UTF-8 text can become quotes.
func powerShellObjection(action record.Action) string {
	if strings.ContainsFunc(action.Object+strings.Join(statements(action), ""), func(r rune) bool { return r > unicode.MaxASCII }) {
		return "it contains non-ASCII characters, which PowerShell may misread in a script; run it by hand."
	}
	return ""
}

// powerShellStatements writes the statements of an action. PowerShell ignores
// the exit code of a program unless the script checks it.
func (s *scriptWriter) powerShellStatements(language mq.Language, action record.Action) {
	isDelete := plugins.Kind(action.Kind) == plugins.KindDelete
	if isDelete {
		s.line("Assert-Extent " + shell.PowerShellString(action.Object))
	}
	for _, text := range statements(action) {
		if language == mq.MQSC {
			text = shell.PowerShellString(text) + " | runmqsc " + shell.PowerShellString(action.QueueManager)
		}
		s.line(text)
		if !isDelete {
			s.line("if ($LASTEXITCODE -ne 0) { exit $LASTEXITCODE }")
		}
	}
}
