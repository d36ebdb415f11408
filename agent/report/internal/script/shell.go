package script

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// On Multiplatforms a script is a POSIX shell script or, for a Windows target, a
// PowerShell script. Control commands (language CTL) are written as they are, and MQSC
// commands are piped to runmqsc.

// shellPrologue is the start of a shell script. It stops the script at the first error,
// and defines the shell function "extent", which is called before each delete to check
// that the file exists and is not a symbolic link.
var shellPrologue = []string{
	`set -eu`,
	`LC_ALL=C; export LC_ALL`,
	`extent() {`,
	`    if test -f "$1" && test ! -L "$1"; then return 0; fi`,
	`    echo "$1 is missing or not a regular file: stopping" >&2; exit 1`,
	`}`,
}

func (wr *writer) writePrologue(plan record.Target) {
	wr.writeBlankLine()
	lines := shellPrologue
	forFiles := shellFilePrologue
	if wr.isPowerShell {
		lines = powerShellPrologue
		forFiles = powerShellFilePrologue
	}
	if slices.ContainsFunc(plan.Actions, func(a record.Action) bool { return a.Kind == sdk.KindDeleteFile }) {
		lines = slices.Concat(lines, forFiles)
	}
	for _, text := range lines {
		wr.writeLine(text)
	}
}

// writeShellInstructions explains where and how to run the script.
func (wr *writer) writeShellInstructions(plan record.Target) {
	howToRun := "Run it with sh"
	if wr.isPowerShell {
		howToRun = "Save it as a .ps1 file and run it with PowerShell"
	}
	wr.writeComment(howToRun + " on the host of " + plan.Name + ", as a member of group mqm, with runmqsc in PATH (setmqenv). It stops at the first failed command or missing extent.")
	for _, action := range plan.Actions {
		if kind := action.Kind; kind == sdk.KindDelete {
			wr.writeComment("First check that RECLOG and MEDIALOG in DISPLAY QMSTATUS have not moved back since they " +
				"were observed, and that the queue manager has not been restored or re-created.")
			break
		}
	}
	for _, action := range plan.Actions {
		if kind := action.Kind; kind == sdk.KindArchive || kind == sdk.KindMarkArchived {
			wr.writeComment("Archive actions and everything that depends on them are commented out, because mqhk archive " +
				"restore can restore only copies that mqhk made. Use mqhk run --apply to perform them.")
			return
		}
	}
}

// queueManagerPattern matches a valid queue manager name.
var queueManagerPattern = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)

// heredocEnd terminates the here-document passed to runmqsc.
const heredocEnd = "MQSC"

// shellBlocker returns the reason why an action cannot be in a shell script, or "".
func shellBlocker(action record.Action) string {
	switch mq.Language(action.Language) {
	case mq.CTL: // a control command is already a shell command
	case mq.MQSC:
		if !queueManagerPattern.MatchString(action.QueueManager) {
			return fmt.Sprintf("%q is not a valid queue manager name.", action.QueueManager)
		}
		if slices.Contains(statements(action), heredocEnd) {
			return "the command would end the here-document."
		}
	default:
		return action.Language + " commands cannot be run from a shell."
	}
	switch action.Kind {
	case sdk.KindMarkArchived: // SET LOG ARCHIVED
		return "the queue manager may reuse the extent immediately, so its copy must be verified first: use mqhk run --apply."
	case sdk.KindDelete:
		if _, ok := quotePath(action.Object); !ok {
			return "the extent path contains a shell metacharacter."
		}
	}
	return ""
}

// quotePath quotes a path for the shell. It returns false if the path is empty, is not
// printable, or contains an apostrophe or a backquote.
func quotePath(path string) (string, bool) {
	word, ok := shell.Word(path)
	return word, ok && path != "" && !strings.ContainsAny(path, "'`")
}

// writeShellStatements writes the statements of an action. MQSC is piped to runmqsc,
// whose exit code reports failure. A delete first checks that the extent exists.
func (wr *writer) writeShellStatements(language mq.Language, action record.Action) {
	if action.Kind == sdk.KindDelete {
		word, _ := quotePath(action.Object)
		wr.writeLine("extent " + word)
	}
	for _, text := range statements(action) {
		if language != mq.MQSC {
			wr.writeLine(text)
			continue
		}
		wr.writeLine("runmqsc " + action.QueueManager + " <<'" + heredocEnd + "'")
		wr.writeLine(text)
		wr.writeLine(heredocEnd)
	}
}

// powerShellPrologue stops the script at the first error and defines the check
// that precedes each delete.
var powerShellPrologue = []string{
	`$ErrorActionPreference = 'Stop'`,
	`function Assert-Extent($Path) {`,
	`    $item = Get-Item -LiteralPath $Path`,
	`    if ($item.PSIsContainer -or $item.LinkType) { throw "$Path is not a regular file" }`,
	`}`,
}

// powerShellBlocker returns the reason why an action cannot be in a PowerShell script, or
// "". Windows PowerShell reads a script in the system code page, in which some bytes of a
// UTF-8 character can be misread as quotation marks.
func powerShellBlocker(action record.Action) string {
	if strings.ContainsFunc(action.Object+strings.Join(statements(action), ""), func(r rune) bool { return r > unicode.MaxASCII }) {
		return "it contains non-ASCII characters, which PowerShell may misread in a script; run it by hand."
	}
	return ""
}

// writePowerShellStatements writes the statements of an action. PowerShell ignores the
// exit code of a program unless the script checks it.
func (wr *writer) writePowerShellStatements(language mq.Language, action record.Action) {
	isDelete := action.Kind == sdk.KindDelete
	if isDelete {
		wr.writeLine("Assert-Extent " + shell.PowerShellString(action.Object))
	}
	for _, text := range statements(action) {
		if language == mq.MQSC {
			text = shell.PowerShellString(text) + " | runmqsc " + shell.PowerShellString(action.QueueManager)
		}
		wr.writeLine(text)
		if !isDelete && action.Kind != sdk.KindDeleteFile {
			wr.writeLine("if ($LASTEXITCODE -ne 0) { exit $LASTEXITCODE }")
		}
	}
}
