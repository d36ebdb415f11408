package varianttest

import (
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// DumpNeedsTerminal leaves no way to take a dump of a queue manager that requires a password.
const DumpNeedsTerminal variant.Name = "dump-needs-terminal"

const (
	authorityDump  = `^dmpmqcfg .*-o setmqaut`
	passwordPrompt = `\AEnter password:\n(\*+)\n`
	setPassword    = `(?m)^   (SSLCRYP|LDAPPWD)\('[^']+'\) \+$`
)

var dumpSites = []string{"dumps"}

var dumps = []Variant{
	{
		Name: variant.SetmqautBare, Sites: dumpSites,
		Doc:    "`dmpmqcfg -o setmqaut` prints no header and no counts.",
		Layout: replace(authorityDump, `(?m)^#.*\n`, ""),
	},
	{
		Name: variant.SetmqautOtherComments, Sites: dumpSites, Excludes: []variant.Name{variant.SetmqautBare},
		Doc:    "The comments of `dmpmqcfg -o setmqaut` begin with `*`, as in MQSC.",
		Layout: on(authorityDump, func(r *variant.Reply) { r.Body = strings.ReplaceAll(r.Body, "#", "*") }),
	},
	{
		Name: variant.DumpFailsOnDamage, Sites: dumpSites,
		Doc: "`dmpmqcfg` fails with AMQ8149 if a queue is damaged.",
	},
	{
		Name: variant.DumpStoppedExitsZero, Sites: dumpSites,
		Doc: "For a stopped queue manager, `dmpmqcfg` prints a reason code and exits with 0.",
	},
	{
		Name: variant.PasswordMasked, Sites: dumpSites,
		Doc:    "A dump has asterisks in place of a password that is set.",
		Layout: replace(`^dmpmqcfg`, setPassword, "   $1('********') +"),
	},
	{
		Name: variant.PasswordInComment, Sites: dumpSites, Excludes: []variant.Name{variant.PasswordMasked},
		Doc:    "A dump has a comment with asterisks in place of a password that is set.",
		Layout: replace(`^dmpmqcfg`, setPassword, "*  $1('********') +"),
	},
	{
		Name: "prompt-omitted", Sites: dumpSites, Excludes: []variant.Name{"prompt-on-stderr", "prompt-without-newline"},
		Doc:    "With `-u` and a pipe, `runmqsc` and `dmpmqcfg` print no prompt and no asterisks.",
		Layout: replace(``, passwordPrompt, ""),
	},
	{
		Name: "prompt-on-stderr", Sites: dumpSites, Excludes: []variant.Name{"prompt-without-newline"},
		Doc: "The password prompt goes to standard error, and the asterisks to standard output.",
		Layout: func(r *variant.Reply) {
			if rest, ok := strings.CutPrefix(r.Body, "Enter password:\n"); ok {
				r.Body = rest
				r.Stderr = "Enter password:\n" + r.Stderr
			}
		},
	},
	{
		Name: "prompt-without-newline", Sites: dumpSites,
		Doc:    "The password prompt has other words, and the output follows on its line.",
		Layout: replace(``, passwordPrompt, "Password: $1"),
	},
	{
		Name: DumpNeedsTerminal, Sites: dumpSites, Fault: finding.BackupIncomplete,
		Doc: "`dmpmqcfg -u` reads the password only from a terminal, and fails with AMQ8135 without one.",
		Layout: on(`^dmpmqcfg -u`, func(r *variant.Reply) {
			r.Body = ""
			r.Stderr = "AMQ8135E: Not authorized.\n"
			r.ExitCode = 20
		}),
	},
	{
		Name: variant.DeleteKeepsOtherFiles, Sites: dumpSites,
		Doc: "`dltmqm` leaves `mqhk.json` and its directory, which `crtmqm` then uses again.",
	},
}
