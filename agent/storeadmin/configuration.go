package storeadmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/format/qmconfig"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
)

// ConfigurationVersion is a saved configuration of a queue manager.
type ConfigurationVersion struct {
	Version  int       `json:"version"`
	Store    string    `json:"store"`
	QMID     string    `json:"qmid"`
	Saved    time.Time `json:"saved"`
	Verified time.Time `json:"verified,omitzero"` // zero if there is a problem
	Run      string    `json:"run"`
	Problem  string    `json:"problem,omitempty"`
	// Summary and Changes are from the report of the run, if the ledger has it.
	Summary string          `json:"summary,omitempty"`
	Changes []record.Object `json:"changes,omitempty"`

	source Copy
	order  time.Time // Saved, but not before that of an earlier version in the store
}

func (v ConfigurationVersion) String() string {
	return fmt.Sprintf("version %d in store %s, saved %s", v.Version, v.Store, v.Saved.UTC().Format(time.RFC3339))
}

// Compare orders versions from old to new. Within a store, the order depends on no clock.
func (v ConfigurationVersion) Compare(other ConfigurationVersion) int {
	return cmp.Or(v.order.Compare(other.order), cmp.Compare(v.Store, other.Store), cmp.Compare(v.Version, other.Version))
}

// ConfigurationHistory is the saved configurations of a target.
type ConfigurationHistory struct {
	Target     string                 `json:"target"`
	Versions   []ConfigurationVersion `json:"versions"`              // oldest first
	OtherQMIDs []string               `json:"other_qmids,omitempty"` // of the versions that were left out
	Problems   []string               `json:"problems,omitempty"`    // why Versions may be incomplete
	Now        time.Time              `json:"-"`                     // by the clock of the versions

	stores    Stores
	storeName string // as in the query
}

// ConfigurationQuery selects the saved configurations of a queue manager.
type ConfigurationQuery struct {
	Target string
	Store  string // if empty, all stores
	QMID   string // if empty, those that the target is known to have had
	// ReadQMID asks the queue manager for its QMID, and returns "" if that fails.
	ReadQMID func(context.Context) string
}

// ConfigurationHistory lists the versions. It returns false if no store has any under the
// target's name, not even of another queue manager.
func (s Stores) ConfigurationHistory(ctx context.Context, q ConfigurationQuery) (*ConfigurationHistory, bool) {
	var list CopyList
	s.addDocuments(ctx, &list, q.Store)
	h := &ConfigurationHistory{Target: q.Target, Problems: list.Problems, stores: s, storeName: q.Store}
	if err := s.checkNewestConfiguration(ctx, &list, q.Store, q.Target); err != nil && len(h.Problems) == 0 {
		h.Problems = append(h.Problems, err.Error())
	}

	all := configurationVersions(list.Documents, h.Target)
	h.Versions = s.ownVersions(ctx, h.Target, all)
	qmid := q.QMID
	if qmid == "" && len(h.Versions) == 0 && len(all) > 0 {
		qmid = q.ReadQMID(ctx)
		if qmid == "" {
			qmid = h.onlyQMID(ctx, all)
		}
	}
	if qmid != "" {
		h.Versions = slices.DeleteFunc(slices.Clone(all), func(v ConfigurationVersion) bool { return v.QMID != qmid })
	}
	listed := qmidsOf(h.Versions)
	h.OtherQMIDs = slices.DeleteFunc(qmidsOf(all), func(id string) bool { return id == "" || slices.Contains(listed, id) })
	return h, len(all) > 0
}

// AddChanges sets the fields of the versions that come from the reports of their runs.
func (h *ConfigurationHistory) AddChanges(ctx context.Context) { h.stores.addChanges(ctx, h.Versions) }

func qmidsOf(versions []ConfigurationVersion) []string {
	return repeat.Distinct(versions, func(v ConfigurationVersion) string { return v.QMID })
}

// configurationVersions returns the configurations that were saved under a label, oldest first.
func configurationVersions(documents []Copy, target string) []ConfigurationVersion {
	slices.SortStableFunc(documents, func(a, b Copy) int { return cmp.Compare(a.Document.Version, b.Document.Version) })
	versions := []ConfigurationVersion{}
	latest := map[string]time.Time{} // by store
	for _, c := range documents {
		if c.target != target || c.Document.Name != qmconfig.Document {
			continue
		}
		if c.Created.After(latest[c.Store]) {
			latest[c.Store] = c.Created
		}
		versions = append(versions, ConfigurationVersion{
			Version: c.Document.Version, Store: c.Store, QMID: c.Document.QMID, Saved: c.Created, Verified: c.lastVerified(),
			Run: c.Run, Problem: c.Problem, source: c, order: latest[c.Store],
		})
	}
	slices.SortFunc(versions, ConfigurationVersion.Compare)
	return versions
}

// ownVersions returns the versions that this installation knows to be of the target, and those
// that a failover partner has saved with the same QMIDs. Other queue managers may share the store
// and the label. A ledger that cannot be read proves nothing.
func (s Stores) ownVersions(ctx context.Context, target string, all []ConfigurationVersion) []ConfigurationVersion {
	log := s.recordedIncarnation(ctx, target)
	isKnown := func(v ConfigurationVersion) bool {
		match := drivers.SameLog(mq.Multiplatforms, log, v.source.Incarnation, "")
		if match == recovery.Same || v.Store == StateStoreName || v.source.isConfirmed {
			return true
		}
		if s.Ledger == nil {
			return false
		}
		hasRun, err := s.Ledger.MayHaveRun(ctx, v.Run, time.Now()) // no checksum confirms a version after its store was renamed
		return hasRun && err == nil
	}
	isOwn := map[string]bool{}
	for _, v := range all {
		if v.QMID != "" && v.Problem == "" && !isOwn[v.QMID] {
			isOwn[v.QMID] = isKnown(v)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(v ConfigurationVersion) bool { return !isOwn[v.QMID] && !isKnown(v) })
}

// onlyQMID returns the only QMID in the stores if the history of the target is lost, or else "". If
// the queue manager is lost too, that one is accepted, as in a restore.
func (h *ConfigurationHistory) onlyQMID(ctx context.Context, all []ConfigurationVersion) string {
	hasHistory := false
	if h.stores.Ledger != nil {
		hasHistory, _ = h.stores.Ledger.HasObserved(ctx, h.Target) // a damaged ledger is lost too
	}
	if hasHistory || len(qmidsOf(all)) != 1 {
		return ""
	}
	return all[0].QMID
}

func (s Stores) addChanges(ctx context.Context, versions []ConfigurationVersion) {
	if s.Ledger == nil {
		return
	}
	for i := range versions {
		v := &versions[i]
		rec, _ := s.Ledger.Run(ctx, v.Run) // it may have expired, or be in another ledger
		for _, t := range rec.Only(v.source.target).Targets {
			if v.Summary == "" {
				v.Summary, v.Changes = t.SavedConfiguration()
			}
		}
	}
}

// VersionSelector selects a version by its number or, if that is 0, the last one that was saved
// up to a time. The zero value selects the newest.
type VersionSelector struct {
	Number int
	Time   time.Time
}

// find returns the index of a version. It never takes another in place of one that is unusable or
// could not be listed: the operator would replay the wrong definitions.
func (h *ConfigurationHistory) find(selector VersionSelector) (int, error) {
	list := "`mqhk configuration list " + h.Target + "`"
	switch {
	case len(h.Problems) > 0 && (selector.Number == 0 || len(h.Versions) == 0):
		advice := "name a version number from " + list
		if h.storeName == "" {
			advice += ", or another store with --store"
		}
		return 0, fmt.Errorf("some versions of %s cannot be listed: %s; to use the others, %s", h.Target, h.Problems[0], advice)
	case len(h.Versions) == 0 && len(h.OtherQMIDs) > 0:
		return 0, requestErrorf("no saved configuration is known to be of this %s; choose a queue manager with --qmid: %.500s",
			h.Target, strings.Join(h.OtherQMIDs, ", "))
	case len(h.Versions) == 0:
		return 0, requestErrorf("no configuration of %s has been saved; see docs/guides/configbackup.md", h.Target)
	}
	var found []int
	for i, v := range h.Versions {
		isInTime := selector.Time.IsZero() || !v.Saved.After(selector.Time)
		if selector.Number == v.Version || selector.Number == 0 && isInTime {
			found = append(found, i)
		}
	}
	switch {
	case len(found) == 0:
		return 0, requestErrorf("%s has no such version; the oldest is %s; see %s", h.Target, h.Versions[0], list)
	case len(found) > 1 && selector.Number != 0:
		return 0, requestErrorf("%s has several versions with the number %d; add --store or --qmid, or name a time from %s", h.Target, selector.Number, list)
	}
	return found[len(found)-1], nil
}

// read returns a configuration and its dump, after the checks of a restore.
func (h *ConfigurationHistory) read(ctx context.Context, v ConfigurationVersion) (qmconfig.Configuration, []byte, error) {
	fail := func(err error) (qmconfig.Configuration, []byte, error) {
		return nil, nil, fmt.Errorf("reading version %d of %s: %w; `mqhk configuration list %[2]s` shows the other versions", v.Version, h.Target, err)
	}
	content, err := h.stores.documentStores(v.Store)[0].Read(ctx, v.source.stored)
	if err != nil {
		return fail(err)
	}
	files, err := observe.SplitTar(content)
	if err != nil {
		return fail(err)
	}
	configuration, err := qmconfig.Parse(v.source.QueueManager, files)
	if err != nil {
		return fail(err)
	}
	return configuration, files[qmconfig.DumpFile], nil
}

// ConfigurationDiff is the difference between two versions.
type ConfigurationDiff struct {
	Target  string               `json:"target"`
	From    ConfigurationVersion `json:"from"`
	To      ConfigurationVersion `json:"to"`
	Changes []qmconfig.Change    `json:"changes"`
}

// Diff compares two versions. If from is zero, it returns the last change up to the version to.
// If from is before the oldest version, it starts there.
func (h *ConfigurationHistory) Diff(ctx context.Context, from, to VersionSelector) (ConfigurationDiff, error) {
	last, err := h.find(to)
	if err != nil {
		return ConfigurationDiff{}, err
	}
	diff := ConfigurationDiff{Target: h.Target, From: h.Versions[last], To: h.Versions[last], Changes: []qmconfig.Change{}}
	candidates := h.Versions[:last] // neighbours are equal after a change of stores
	switch {
	case !from.Time.IsZero() && from.Time.Before(h.Versions[0].Saved):
		h.stores.Log.Warn("no version is as old as --from; the comparison starts at the oldest")
		candidates = h.Versions[:1]
	case from != VersionSelector{}:
		first, err := h.find(from)
		if err != nil {
			return diff, err
		}
		candidates = h.Versions[first : first+1]
	}
	after, _, err := h.read(ctx, diff.To)
	if err != nil {
		return diff, err
	}
	for _, v := range slices.Backward(candidates) {
		before, _, err := h.read(ctx, v)
		if err != nil {
			return diff, err
		}
		diff.From = v
		if changes := qmconfig.Compare(before, after); len(changes) > 0 {
			diff.Changes = changes
			break
		}
	}
	return diff, nil
}

// ConfigurationScript is the commands that define objects as they were in a version.
type ConfigurationScript struct {
	Target string `json:"target"`
	ConfigurationVersion
	qmconfig.Script
}

// Script returns the commands for an object, or for all; see [qmconfig.Configuration.Script].
func (h *ConfigurationHistory) Script(ctx context.Context, at VersionSelector, object string) (ConfigurationScript, error) {
	i, err := h.find(at)
	if err != nil {
		return ConfigurationScript{}, err
	}
	v := h.Versions[i]
	configuration, dump, err := h.read(ctx, v)
	if err != nil {
		return ConfigurationScript{}, err
	}
	script, err := configuration.Script(dump, object)
	if err != nil {
		return ConfigurationScript{}, fmt.Errorf("%s: %w; get the files with `mqhk archive restore %[1]s --document %[3]s --to restored`",
			h.Target, err, v.source.Document)
	}
	if len(script.Objects) == 0 {
		return ConfigurationScript{}, requestErrorf("%s has no object %q in %s; check its upper and lower case, or name another version from `mqhk configuration list %[1]s` with --at", h.Target, object, v)
	}
	if catalog, ok := h.stores.ByName[v.Store].(store.Catalog); ok && !catalog.HasKey() && !v.source.isConfirmed {
		h.stores.Log.Warn("neither a key nor the ledger confirms this version; read the commands before you run them", "store", v.Store)
	}
	if !script.HasDefinition && !strings.ContainsAny(object, "*?") {
		h.stores.Log.Warn("this version has only records for the object, and no definition; if it was deleted, name an earlier version with --at")
	}
	for _, password := range script.Masked {
		h.stores.Log.Warn("MQ hid a password in the backup; if one was set, set it again", "attribute", password)
	}
	return ConfigurationScript{h.Target, v, script}, nil
}
