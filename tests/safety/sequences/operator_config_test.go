package sequences

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
)

// configuration is what the operator has written, and what has happened to the files since.
type configuration struct {
	nightly   policy  // for all targets
	strict    *policy // for the first target; nil if there is none
	storePath string
	keys      []string // newest first

	damage  map[string]damage // by the keys of configFiles
	written map[string]string // the text of each file before any damage
}

var configFiles = map[string]string{
	"target1": "first.hcl", "target2": "second.hcl", "policy": "nightly.hcl", "strict": "strict.hcl",
	"store": "store.hcl", "key": "store.key",
}

type damage int

const (
	intact  damage = iota
	lost           // the file, or all that it defined, is gone
	invalid        // it cannot be parsed
)

type policy struct {
	name, mode, strategy string
	targets              string        // a pattern
	exclude              string        // a name, or empty
	period               time.Duration // an hour, a day, or 0 without a schedule
	blackoutEnd          time.Time     // midnight, or zero
	recordsImages        bool
	keepNewest           int
	generations          int // of page set backups
}

// keptGenerations is the number of page set backups whose log the policy keeps.
func (p policy) keptGenerations() int {
	if p.strategy == "conservative" {
		return p.generations + 1 // a spare one
	}
	return p.generations
}

// bundledPolicy is what the model needs to know of the bundled policy "conservative".
var bundledPolicy = policy{name: "conservative", mode: "apply", strategy: "conservative", targets: "*", generations: 1000}

func (p policy) covers(target string) bool {
	return (p.targets == "*" || p.targets == target) && p.exclude != target
}

// isDue reports whether a scheduled time is after from, and not after to.
func (p policy) isDue(from, to time.Time) bool {
	if p.period == 0 {
		return false
	}
	const offset = -2 * time.Hour // a daily policy runs at 02:00
	return to.Add(offset).Truncate(p.period).After(from.Add(offset))
}

// isFrozen reports whether the agent must change nothing at that time.
func (p policy) isFrozen(now time.Time) bool { return p.period > 0 && now.Before(p.blackoutEnd) }

func (p policy) text(kind systemKind) string {
	lines := []string{fmt.Sprintf("policy %q {", p.name), fmt.Sprintf("mode = %q", p.mode), `recovery_window = "0s"`}
	if p.period > 0 {
		cron := map[time.Duration]string{time.Hour: "0 * * * *", day: "0 2 * * *"}[p.period]
		lines = append(lines, "schedule {", fmt.Sprintf("cron = %q", cron), `timezone = "UTC"`)
		if !p.blackoutEnd.IsZero() {
			lastDay := p.blackoutEnd.Add(-day).Format(time.DateOnly)
			lines = append(lines, "blackout {", `from = "2026-01-01"`, fmt.Sprintf("to = %q", lastDay), "}")
		}
		lines = append(lines, "}")
	}
	selection := fmt.Sprintf("targets = [%q]", kind.platform()+"/"+p.targets)
	if p.exclude != "" {
		selection += fmt.Sprintf("\nexclude = [%q]", kind.platform()+"/"+p.exclude)
	}
	retention := fmt.Sprintf("strategy = %q\nkeep_newest = %d", p.strategy, p.keepNewest)
	return strings.Join(append(lines, kind.tasks(p, selection, retention), "}"), "\n")
}

// policiesOf returns the policies on disk that cover a target on disk.
func (o *operator) policiesOf(t *target) []policy {
	if !o.isConfigured(t) {
		return nil
	}
	var all []policy
	if o.damage["policy"] == intact && o.nightly.covers(t.name) {
		all = append(all, o.nightly)
	}
	if o.strict != nil && o.damage["strict"] == intact && o.strict.covers(t.name) {
		all = append(all, *o.strict)
	}
	return all
}

func (o *operator) isConfigured(t *target) bool {
	for file, d := range o.damage {
		if d == invalid && file != "key" {
			return false
		}
	}
	return o.damage[t.file] == intact
}

// excludesLostTarget reports whether "exclude" has an unknown name, as it would after a renaming.
func (o *operator) excludesLostTarget() bool {
	return slices.ContainsFunc(o.targets[:], func(t *target) bool { return t.name == o.nightly.exclude && o.damage[t.file] != intact && !t.retired })
}

// canRun reports whether mqhk has no excuse for refusing the configuration.
func (o *operator) canRun() bool {
	isInvalid := slices.Contains(slices.Collect(maps.Values(o.damage)), invalid)
	strictLostTarget := o.strict != nil && o.damage["target1"] != intact
	return !isInvalid && !strictLostTarget && o.damage["store"] == intact && o.damage["key"] == intact
}

// writeConfiguration writes the files that the operator has changed, except damaged ones.
func (o *operator) writeConfiguration() {
	texts := map[string]string{"policy": o.nightly.text(o.kind)}
	for _, t := range o.targets {
		texts[t.file] = o.kind.targetBlock(t.name)
	}
	if o.strict != nil {
		texts["strict"] = o.strict.text(o.kind)
	}
	if o.kind.hasStore() {
		texts["store"] = o.kind.storeBlock(o.storePath)
		texts["key"] = strings.Join(o.keys, "\n")
	}
	for _, file := range slices.Sorted(maps.Keys(configFiles)) {
		if o.damage[file] != intact || texts[file] == o.written[file] {
			continue
		}
		o.written[file] = texts[file]
		if texts[file] == "" {
			o.remove(configPath(file))
		} else {
			o.write(configPath(file), texts[file])
		}
	}
}

func configPath(file string) string { return "mqhk.d/" + configFiles[file] }

// firstKey is shared, because all sequences start from one copy of the site.
var firstKey = newKey()

func newKey() string {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		panic(err)
	}
	return key.String()
}
