package setup

import (
	"embed"
	"path"
	"runtime"
	"slices"
	"strings"
	"text/template"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
)

//go:embed *.hcl.tmpl
var templateFiles embed.FS

const policyFileStem = "policy"

// simulatorData is the data of simulator.hcl.tmpl.
type simulatorData struct {
	Targets       []target
	Estate, State string // relative to the configuration directory, or absolute
}

// policyData is the data of policy.hcl.tmpl.
type policyData struct {
	Timezone    string
	Guides      string
	IsSimulated bool
	FirstTarget string // the target that the commented block is for
	StorePath   string

	HasExtents, HasReceivers, HasArchiveLogs, HasGroup bool
}

// simulatorStoreDir is the directory in a simulated estate for the policy's commented store.
const simulatorStoreDir = "vault"

// newPolicyData needs at least one usable target. estate is empty unless the targets are simulated.
func newPolicyData(found []target, estate, timezone string) policyData {
	targets := usable(found)
	has := func(p mq.Platform) bool {
		return slices.ContainsFunc(targets, func(t target) bool { return t.Platform == p })
	}
	data := policyData{
		Timezone: timezone, Guides: guidesFor(targets, estate != ""), IsSimulated: estate != "", StorePath: "/backup/mqhk",
		HasExtents: has(mq.Multiplatforms), HasReceivers: has(mq.IBMi), HasArchiveLogs: has(mq.ZOS),
		HasGroup: slices.ContainsFunc(targets, func(t target) bool { return len(t.Members) > 0 }),
	}
	switch {
	case data.IsSimulated:
		data.StorePath = path.Join(estate, simulatorStoreDir)
	case runtime.GOOS == "windows":
		data.StorePath = "D:/backup/mqhk"
	}
	// A target whose log mqhk does not clean is a poor first one, and one that is commented out is worse.
	isConfigured := func(t target) bool { return t.Enabled || t.Configured }
	i := slices.IndexFunc(targets, func(t target) bool { return isConfigured(t) && t.LogManagement == "manual" })
	if i < 0 {
		i = slices.IndexFunc(targets, func(t target) bool { return isConfigured(t) && t.LogType == "" })
	}
	if i < 0 {
		i = max(slices.IndexFunc(targets, isConfigured), 0)
	}
	data.FirstTarget = targets[i].label()
	return data
}

// usable returns the targets that are in the configuration after init, even if commented out.
func usable(targets []target) []target {
	return slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return !t.Enabled && !t.Configured && !t.isWanted })
}

// commonZone returns the time zone of the targets, or "" unless they all have the same.
func commonZone(targets []target) string {
	zones := repeat.Distinct(usable(targets), func(t target) string { return t.Zone })
	if len(zones) != 1 {
		return ""
	}
	return zones[0]
}

func render[T policyData | simulatorData](name string, data T) (string, error) {
	templates, err := template.New("").Funcs(template.FuncMap{"quote": quote}).ParseFS(templateFiles, name)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = templates.ExecuteTemplate(&text, name, data)
	return text.String(), err
}
