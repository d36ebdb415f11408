package script

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// withFileCommands returns the plans with a statement for each file to delete. The record has
// none, because they would triple its size.
func withFileCommands(plans []record.Target) []record.Target {
	plans = slices.Clone(plans)
	for p := range plans {
		plan := &plans[p]
		plan.Actions = slices.Clone(plan.Actions)
		// Only a task that reads the log has recorded the operating system.
		plan.Windows = slices.ContainsFunc(plans, func(other record.Target) bool { return other.Windows && other.Name == plan.Name }) ||
			slices.ContainsFunc(plan.Actions, func(a record.Action) bool { return mq.IsWindowsPath(a.Directory) })
		for i := range plan.Actions {
			a := &plan.Actions[i]
			if a.Kind != sdk.KindDeleteFile || len(a.Files) == 0 {
				continue
			}
			var texts []string
			for _, f := range a.Files {
				language, text := deleteFileStatement(*plan, a.Directory, f)
				a.Language = string(language)
				texts = append(texts, text)
			}
			a.Prepare = texts[:len(texts)-1]
			a.Command = texts[len(texts)-1]
		}
	}
	return plans
}

// deleteFileStatement returns a statement that deletes a file. Except in CL, it skips a file
// that is gone, has another size or is too new; see [shellFilePrologue].
func deleteFileStatement(plan record.Target, dir string, f record.File) (mq.Language, string) {
	path := mq.JoinPath(dir, f.Name)
	observed, _ := time.Parse(time.RFC3339, plan.Observed)
	days := max(0, int(observed.Sub(f.Modified).Hours()/24)-1)
	switch {
	case mq.Platform(plan.Platform) == mq.IBMi:
		return mq.CL, "RMVLNK OBJLNK('" + strings.ReplaceAll(path, "'", "''") + "')"
	case plan.Windows:
		return mq.CTL, fmt.Sprintf("Remove-OldFile %s %d %d", shell.PowerShellString(path), f.Bytes, days)
	}
	line, _ := shell.Line("old_file", dir, f.Name, fmt.Sprint(f.Bytes), fmt.Sprint(days)) // an empty statement is blocked
	return mq.CTL, line
}

// shellFilePrologue defines "old_file DIRECTORY NAME BYTES DAYS".
var shellFilePrologue = []string{
	`old_file() { (`, // ksh88 documents only braces as the body of a function
	`    cd "$1"`,
	`    test "$(pwd -P)" = "$1" || { echo "$1 is a symbolic link: stopping" >&2; exit 1; }`,
	`    if test -f "$2" && test "$(find "$2" -type f -links 1 -size "$3"c ! -mtime -"$4")"`,
	`    then rm -f -- "$2"; else echo "$1/$2 has changed: skipped" >&2; fi`,
	`) || exit 1; }`,
}

var powerShellFilePrologue = []string{
	`function Remove-OldFile($Path, [long]$Bytes, [int]$Days) {`,
	`    $item = Get-Item -LiteralPath $Path -ErrorAction SilentlyContinue`,
	`    if ($item -is [IO.FileInfo] -and !$item.LinkType -and $item.Length -eq $Bytes -and $item.LastWriteTime -le (Get-Date).AddDays(-$Days)) {`,
	`        Remove-Item -LiteralPath $Path`,
	`    } else { Write-Warning "$Path has changed: skipped" }`,
	`}`,
}
