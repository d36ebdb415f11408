package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// SharingGroup has the figures of a queue-sharing group. What is unknown is nil or empty.
type SharingGroup struct {
	// OldestBackup is the oldest among the last backups of the structures, as the last run knew them.
	OldestBackup *StructureBackup `json:"oldest_backup,omitempty"`
	FullestSMDS  *Use             `json:"fullest_smds,omitempty"`
	// These are from the last watch that could read each.
	Structures []Use `json:"structures,omitempty"`
	DataSets   []Use `json:"data_sets,omitempty"`
}

// StructureBackup is the last backup of a structure.
type StructureBackup struct {
	Structure  string    `json:"structure"`
	Ended      time.Time `json:"ended"`
	AgeSeconds int64     `json:"age_seconds"`
}

// Age returns the age of the backup for people, such as "1h35m".
func (b StructureBackup) Age() string {
	age := time.Duration(b.AgeSeconds) * time.Second
	return humanize.Duration(cmp.Or(age.Truncate(time.Minute), age))
}

// Use is the used share of a structure or, if it has an owner, of a shared message data set.
type Use struct {
	Structure   string `json:"structure"`
	Owner       string `json:"owner,omitempty"`
	UsedPercent int    `json:"used_percent"`
}

// Name returns the name under which findings report the structure or data set.
func (u Use) Name() string { return strings.TrimSuffix(u.Structure+"/"+u.Owner, "/") }

// String returns the oldest backup and the fullest data set, or "" if neither is known.
func (g SharingGroup) String() string {
	var parts []string
	if b := g.OldestBackup; b != nil {
		parts = append(parts, fmt.Sprintf("the oldest structure backup (%s) is %s old", b.Structure, b.Age()))
	}
	if u := g.FullestSMDS; u != nil {
		parts = append(parts, fmt.Sprintf("the fullest SMDS (%s) is %d%% full", u.Name(), u.UsedPercent))
	}
	return strings.Join(parts, "; ")
}

// newSharingGroup takes the runs of all tasks on a group, and the present time by the clock of [record.Watch].
func newSharingGroup(storage observe.SharedStorage, runsByTask map[string]*taskRuns, now time.Time) *SharingGroup {
	g := &SharingGroup{OldestBackup: oldestStructureBackup(runsByTask, now)}
	for _, s := range storage.Structures {
		g.Structures = append(g.Structures, Use{Structure: s.Structure, UsedPercent: int(s.UsedPercent)})
	}
	for _, d := range storage.DataSets {
		g.DataSets = append(g.DataSets, Use{Structure: d.Structure, Owner: d.Owner, UsedPercent: int(d.UsedPercent)})
	}
	if len(g.DataSets) > 0 {
		g.FullestSMDS = new(slices.MaxFunc(g.DataSets, func(a, b Use) int { return cmp.Compare(a.UsedPercent, b.UsedPercent) }))
	}
	return g
}

// oldestStructureBackup relies on the newest run that has seen any backups, so that an outage does not hide their age.
func oldestStructureBackup(runsByTask map[string]*taskRuns, now time.Time) *StructureBackup {
	newest := &Run{}
	var backups []backup
	for _, runs := range runsByTask {
		for _, r := range runs.latest {
			ofStructures := slices.DeleteFunc(slices.Clone(r.backups), func(b backup) bool { return b.kind != sdk.ObjectStructure })
			if len(ofStructures) > 0 && r.Compare(newest) > 0 {
				newest = r
				backups = ofStructures
			}
		}
	}
	if len(backups) == 0 {
		return nil
	}
	oldest := slices.MinFunc(backups, func(a, b backup) int { return a.at.Compare(b.at) })
	return &StructureBackup{Structure: oldest.object, Ended: oldest.at, AgeSeconds: int64(max(now.Sub(oldest.at), 0).Seconds())}
}
