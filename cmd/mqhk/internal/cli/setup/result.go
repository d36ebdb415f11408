package setup

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/internal/shell"
)

// result is the output of mqhk init.
type result struct {
	Targets  []target  `json:"targets"`
	Files    []string  `json:"files"`            // that were written now
	Policy   string    `json:"policy,omitempty"` // the one of Files that has the policy
	Failed   []failure `json:"failed,omitempty"`
	Estate   string    `json:"estate,omitempty"`
	State    string    `json:"state,omitempty"` // set only for a simulated estate
	Timezone string    `json:"timezone"`
	Next     []step    `json:"next"`
}

// step is a command to run next.
type step struct {
	Command     string `json:"command"`
	Description string `json:"description"`
}

func (r *result) addFile(created *createdPaths, path, text string) error {
	if err := created.writeFile(path, text); err != nil {
		return fmt.Errorf("writing the configuration: %w", err)
	}
	r.Files = append(r.Files, path)
	return nil
}

// nextSteps returns the commands to run next, with the flags that select the configuration.
func (a *app) nextSteps(r result) []step {
	flag := func(name, value, defaultValue string) string {
		if value == "" || filepath.Clean(value) == defaultValue {
			return ""
		}
		word, _ := shell.Word(value)
		return " " + name + " " + word
	}
	defaultConfig := cmp.Or(os.Getenv(cliutil.EnvConfig), service.DefaultConfigDir)
	configFlag := flag("--config", a.ConfigPath, defaultConfig)
	stateFlag := flag("--state", a.StateDir, "")
	if svc := a.Service(); svc.UsesPackage() {
		if svc.DefaultStateDir == "" && service.IsSameDir(a.StateDir, a.Package.State) {
			stateFlag = ""
		}
		svc.ConfigPath = ""
		if svc.UsesPackage() {
			configFlag = ""
		}
	}
	flags := configFlag + stateFlag
	plan := step{"mqhk plan" + flags, "show what is eligible for deletion, and why"}
	check := step{"mqhk target check" + flags, "check that this user has the access that mqhk needs"}
	agent := step{"mqhk agent" + flags, "run the policy on its schedule, as dry runs"}
	switch {
	case a.simulator:
		return []step{plan, {"mqhk sim advance 24h --agent" + flag("--estate", a.estate, defaultEstateDir) + flags, "run the policy for a simulated day"}, agent}
	case r.Policy != "":
		return []step{plan, check, agent}
	case slices.ContainsFunc(r.Targets, func(t target) bool { return t.Enabled }):
		return []step{{"mqhk target list" + flags, "show which policy covers each target"}, check}
	}
	return []step{}
}

func (r result) writeText(out *cliutil.Text) {
	for i, targets := range repeat.Group(r.Targets, func(t target) string { return t.Address }) {
		if i > 0 {
			out.Printf("\n")
		}
		switch address := targets[0].Address; {
		case r.Estate != "":
			out.Printf("Created a simulated estate with a day of history in %s:\n", r.Estate)
		case address == "":
			out.Printf("Found %s on this host:\n", humanize.Count(len(targets), "queue manager"))
		default:
			out.Printf("Found at %s:\n", address)
		}
		var rows [][]string
		for _, t := range targets {
			rows = append(rows, t.columns())
		}
		writeColumns(out, rows)
	}
	if slices.ContainsFunc(r.Targets, func(t target) bool { return t.isUnavailable }) {
		out.Printf("\nTo add those that are not running or cannot be queried, run this command again with --all.\n")
	}
	r.writeFiles(out)
	r.writePolicyBlocks(out)
	var steps [][]string
	for _, s := range r.Next {
		steps = append(steps, []string{s.Command, s.Description})
	}
	if len(steps) > 0 {
		out.Printf("\nNext:\n")
		writeColumns(out, steps)
	}
	if r.Policy != "" {
		out.Printf("\nNothing is deleted until you set mode = \"apply\" in %s.\n", r.Policy)
	} else if len(steps) > 0 {
		out.Printf("\nNo policy of this configuration changes the new targets yet.\n")
	}
	if len(steps) > 0 {
		out.Printf("Follow %s first, so that the log of your backups is kept.\n", guidesFor(r.Targets, r.Estate != ""))
	}
}

func (r result) writeFiles(out *cliutil.Text) {
	if len(r.Files) == 0 {
		out.Printf("\nNo file was written.\n")
		return
	}
	var rows [][]string
	for _, path := range r.Files {
		description := "the targets"
		if path == r.Policy {
			description = fmt.Sprintf("policy \"nightly\": a dry run at 04:00 (%s)", r.Timezone)
		} else if i := slices.IndexFunc(r.Targets, func(t target) bool { return t.File == path }); i >= 0 {
			description = "the target " + r.Targets[i].label()
			if !r.Targets[i].Enabled {
				description += ", commented out"
			}
		}
		rows = append(rows, []string{path, description})
	}
	out.Printf("\nWrote:\n")
	writeColumns(out, rows)
}

func (r result) writePolicyBlocks(out *cliutil.Text) {
	var blocks []policyBlock
	var files []string
	for _, t := range r.Targets {
		blocks = append(blocks, t.PolicyBlocks...)
		if len(t.PolicyBlocks) > 0 {
			files = append(files, t.File)
		}
	}
	for _, group := range repeat.Group(blocks, func(b policyBlock) string { return b.At }) {
		out.Printf("\nTo begin with dry runs, put this inside the policy %q at %s, in place of any block with the same name:\n\n", group[0].Policy, group[0].At)
		for _, b := range group {
			out.Printf("  %s\n", strings.ReplaceAll(b.HCL, "\n", "\n  "))
		}
	}
	if len(blocks) > 0 {
		out.Printf("\nThen remove the first # from each line of the block in %s.\n", strings.Join(files, ", "))
		out.Printf("Make both edits together: a policy deletes no log while it has a block for an unknown target.\n")
	}
}

var guides = map[mq.Platform]string{
	mq.Multiplatforms: "docs/guides/going-live.md",
	mq.IBMi:           "docs/platforms/ibmi.md",
	mq.ZOS:            "docs/platforms/zos.md",
}

// guidesFor names the pages that take the targets live.
func guidesFor(targets []target, isSimulated bool) string {
	if isSimulated {
		return guides[mq.Multiplatforms]
	}
	return strings.Join(repeat.Distinct(usable(targets), func(t target) string { return guides[t.Platform] }), " and ")
}

// writeColumns writes the rows as indented lines with aligned columns.
func writeColumns(out *cliutil.Text, rows [][]string) {
	table := cliutil.Table{Indent: "  "}
	for _, row := range rows {
		cells := make([]any, len(row))
		for i, cell := range row {
			cells[i] = cell
		}
		table.Row(cells...)
	}
	out.Table(&table)
}
