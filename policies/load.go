package policies

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Checks holds the validators and schemas that other packages supply for checking a
// configuration. A nil field disables its check.
type Checks struct {
	// Cron validates a cron expression in a time zone. It may return a warning for a
	// valid expression.
	Cron func(expression, timezone string) (warning string, err error)
	// Blackouts returns an error if the blackouts of a schedule exclude all of its runs.
	Blackouts func(Schedule) error
	// Plugins maps plugin names to the schemas of their config blocks. Connections and
	// Stores do the same by kind.
	Plugins     map[string]schema.Schema
	Connections map[string]schema.Schema
	Stores      map[string]schema.Schema
	// Locked names the third-party plugins in the lock file. Their schemas are unknown
	// until they are started.
	Locked []string
	// Allow holds, for each built-in plugin, the allow list of a task that does not set
	// one. Tasks of other plugins may only raise alerts by default.
	Allow map[string]Capabilities
	// Traits has an entry for each plugin that has any.
	Traits map[string]PluginTraits
	// Store runs the checks that a schema cannot express, such as whether a command is
	// executable.
	Store func(Store) error
	// ChannelSecrets enables reading the env and file secrets of notify blocks. Otherwise
	// they are left empty, so that commands that send nothing work without them.
	ChannelSecrets bool

	skipStores bool // do not check that the stores of policies are defined
}

// PluginTraits is what a policy needs to know of a plugin, without starting it.
type PluginTraits struct {
	BacksUp         bool // as in its description
	ReportsRecovery bool // likewise
	OnlyZOS         bool // it supports no other platform; known only of a built-in plugin
	IsThirdParty    bool // it is in the lock file
	RunsScript      bool // it is built in, and runs the script that its setting "command" names
}

// reader reads the files of one configuration into config, and collects their errors and
// warnings in diags. Its methods for each type of block are in read.go and
// site.go.
type reader struct {
	source *source // the file being read
	checks Checks
	diags  *Diagnostics
	config *Configuration

	// These are the targets, stores and channels whose blocks have no errors, for LoadPartial.
	validChannels []Channel
	validTargets  []Target
	validStores   []Store
	omittedStore  error // see Configuration.OmittedStore

	// These are parts of diags, for LoadLedger.
	ledgerErrors Diagnostics // in a ledger block
	ledgerDoubts Diagnostics // may be hiding a ledger block
}

func newReader(checks Checks) *reader {
	return &reader{checks: checks, diags: new(Diagnostics), config: &Configuration{checks: checks, Inputs: Inputs{}, StoreInputs: Inputs{}}}
}

// Load reads the given files, and the *.hcl files directly in the given directories, as
// one configuration that includes the bundled policies. An empty directory is valid. The
// error is a [Diagnostics] listing every problem in every file.
func Load(checks Checks, paths ...string) (*Configuration, error) {
	r := readAll(checks, paths)
	if err := r.diags.err(); err != nil {
		return nil, err
	}
	r.config.addBundled(r.diags.sorted())
	return r.config, nil
}

// Fingerprint returns a hash of the names and contents of the files that [Load]
// reads for paths. It changes when a file is edited, added, removed or becomes
// unreadable.
func Fingerprint(paths ...string) string {
	hash := sha256.New()
	r := &reader{diags: new(Diagnostics)}
	for _, name := range r.listFiles(paths) {
		fmt.Fprintf(hash, "%q\n", name)
		if s, problem := readSource(name); problem == nil {
			fmt.Fprintf(hash, "%x\n", sha256.Sum256(s.text))
		}
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// readAll reads all files and collects their diagnostics. It is the only function that reads
// a configuration; the Load functions select from its result.
func readAll(checks Checks, paths []string) *reader {
	r := newReader(checks)
	allFilesRead := true
	names := r.listFiles(paths)
	r.ledgerDoubts = slices.Clone(*r.diags)
	for _, name := range names {
		s, problem := readSource(name)
		if problem != nil {
			*r.diags = append(*r.diags, *problem)
			r.ledgerDoubts = append(r.ledgerDoubts, *problem)
			allFilesRead = false
			continue
		}
		allFilesRead = r.readFile(s) && allFilesRead
	}
	r.checkDuplicates()
	r.checkLabels()
	r.checkHosts()
	r.config.sort()
	for _, p := range r.config.Policies {
		*r.diags = append(*r.diags, r.config.checkBase(p)...)
		r.config.markExternalStores(p.Tasks)
	}
	r.explainRemovedArguments()
	if allFilesRead { // an unreadable file may define the names that seem to be missing
		for _, p := range r.config.Policies {
			*r.diags = append(*r.diags, r.config.checkStoreReferences(p)...)
			*r.diags = append(*r.diags, r.config.checkTargetNames(p)...)
		}
		r.checkMembers()
		r.checkChannelTargets()
	} else if r.omittedStore == nil {
		r.omittedStore = errors.New("a configuration file that may define a store cannot be read")
	}
	return r
}

// listFiles expands paths to a sorted list of files without duplicates.
func (r *reader) listFiles(paths []string) []string {
	var files []string
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			r.diags.add(Position{File: path}, "cannot read file", "%v", err)
			continue
		}
		if !info.IsDir() {
			files = append(files, filepath.Clean(path))
			continue
		}
		if err := acl.CheckWriters(path); err != nil {
			r.diags.add(Position{File: path}, "directory is not trusted", "%v", err)
			continue
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			r.diags.add(Position{File: path}, "cannot read directory", "%v", err)
		}
		for _, entry := range entries {
			// Editors leave .#name.hcl and .name.hcl.swp behind.
			if strings.HasSuffix(entry.Name(), ".hcl") && !strings.HasPrefix(entry.Name(), ".") && entry.Name() != LockName {
				files = append(files, filepath.Join(path, entry.Name()))
			}
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// readFile reads the blocks of one file. It returns false if syntax errors may have
// hidden some blocks.
func (r *reader) readFile(s *source) bool {
	body, diags := parse(s)
	firstOfFile := len(*r.diags)
	*r.diags = append(*r.diags, diags...)
	if body == nil {
		r.noteLedgerErrors(s, nil, diags)
		return false
	}
	r.source = s
	r.config.Files = append(r.config.Files, s.name)
	readers := map[string]func(*block){
		"policy": r.readPolicy, "queue_manager": r.readManager, "sharing_group": r.readGroup, "store": r.readStore,
		"plugins": r.readPlugins, "notify": r.readChannel, "ledger": r.readLedger,
	}
	for _, raw := range r.knownBlocks(BlockType{Name: "a file", contains: sortedKeys(readers, nil)}, body) {
		// A block is valid if reading it adds no error. Remember where its diagnostics,
		// targets, stores and channels will start.
		firstDiagnostic := len(*r.diags)
		firstTarget := len(r.config.Targets)
		firstStore := len(r.config.Stores)
		firstChannel := len(r.config.Channels)
		if b := r.open(raw); b != nil {
			r.require(b)
			readers[raw.Type](b)
			r.config.blocks = append(r.config.blocks, b)
		}
		if !s.hasSyntaxError && !hasBackslashError(diags, raw.Range()) && (*r.diags)[firstDiagnostic:].leaveBlockUsable() {
			r.validTargets = append(r.validTargets, r.config.Targets[firstTarget:]...)
			r.validStores = append(r.validStores, r.config.Stores[firstStore:]...)
			r.validChannels = append(r.validChannels, r.config.Channels[firstChannel:]...)
		} else if raw.Type == "store" && r.omittedStore == nil {
			cause := slices.Concat(diags, (*r.diags)[firstDiagnostic:])
			r.omittedStore = fmt.Errorf("store %q is invalid: %w", strings.Join(raw.Labels, " "), cause.sorted())
		}
	}
	r.noteLedgerErrors(s, body, (*r.diags)[firstOfFile:])
	return !s.hasSyntaxError
}

// checkDuplicates reports names that are defined twice, which the HCL parser accepts. All
// targets share one namespace, because runs and holds identify them by name alone.
func (r *reader) checkDuplicates() {
	reportDuplicates(r.diags, "policy", Variants(r.config.Policies), func(p []Policy) (string, Position) { return p[0].Name, p[0].At })
	reportDuplicates(r.diags, "target", r.config.Targets, func(t Target) (string, Position) { return t.Name, t.At })
	reportDuplicates(r.diags, "store", r.config.Stores, func(s Store) (string, Position) { return s.Name, s.At })
	reportDuplicates(r.diags, "notify", r.config.Channels, func(c Channel) (string, Position) { return c.Name, c.At })
}

func reportDuplicates[T any](diags *Diagnostics, kind string, all []T, identify func(T) (string, Position)) {
	seen := map[string]Position{}
	for _, item := range all {
		name, at := identify(item)
		first, duplicate := seen[name]
		if !duplicate {
			seen[name] = at
			continue
		}
		advice := ""
		if t, ok := any(item).(Target); ok && t.Platform != mq.ZOS {
			advice = fmt.Sprintf(`; if this is another queue manager, give it another label: queue_manager "%s-2" { name = %q ... }`, t.Name, t.ManagerName())
		}
		diags.add(at, kind+" defined twice", "the first %s %q is at %s%s", kind, name, first, advice)
	}
}

// checkStoreReferences reports the tasks of p that name an undefined store, or that need
// one in mode apply. A policy in mode plan can be tried before any store exists.
func (c *Configuration) checkStoreReferences(p Policy) (diags Diagnostics) {
	names := mapSlice(c.Stores, func(s Store) string { return s.Name })
	for _, t := range p.AllTasks() {
		switch summary := fmt.Sprintf("unknown store %q", t.Store); {
		case c.checks.skipStores, slices.Contains(names, t.Store):
		case t.Plugin == "" && slices.Contains(p.usedStores(), t.Store): // reported for the task that uses it
		case len(names) == 0 || t.Store == "":
			if p.ModeOf(t) == Apply && t.NeedsStore() && c.mayUseStore(t) {
				diags.add(t.At, "missing store", `policy %q must archive segments before it deletes them; define a store block and name it with store = "NAME", or use conservative`, p.Name)
			}
		case t.args["store"].inherited:
			diags.add(p.extendsAt, summary, "policy %q saves to store %q; define it, or add store = %q to this policy", p.Extends, t.Store, names[0])
		default:
			diags.add(cmp.Or(t.args["store"].value.at, t.At), summary, "%s", suggest(t.Store, names))
		}
	}
	return diags
}

func (c *Configuration) markExternalStores(tasks []Task) {
	for i, t := range tasks {
		store, _ := c.Store(t.Store)
		tasks[i].hasExternalStore = storekind.Of(store.Kind).IsExternal
	}
}

// mayUseStore reports whether t matches a target other than z/OS, or the targets are unknown.
func (c *Configuration) mayUseStore(t Task) bool {
	return len(c.Targets) == 0 ||
		slices.ContainsFunc(c.Targets, func(target Target) bool { return target.Platform != mq.ZOS && t.Selects(target.Target) })
}
