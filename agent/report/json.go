package report

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// JSONReport is the JSON report of a run.
type JSONReport struct {
	record.Record
	Targets []JSONTarget `json:"targets"` // one entry for each task of each policy on each target
}

// JSONTarget is the result of one task of one policy on one target.
type JSONTarget struct {
	record.Target
	Health      monitor.Health `json:"health"`      // according to this task; a target has the worst state of its tasks
	Recoverable string         `json:"recoverable"` // according to this task: no, unknown, unverified, after-restore, yes or not-assessed; a target has the first of these that a task has
}

// encodeJSON encodes a record as indented JSON, without HTML escaping.
func encodeJSON(rec record.Record) (string, error) {
	Normalize(&rec)
	report := JSONReport{Record: rec, Targets: []JSONTarget{}}
	for _, t := range rec.Targets {
		if w := monitor.TaskWindow(t); w != nil && w.UsableSince.IsZero() {
			t.Recovery.Window = &record.Window{Seconds: w.Seconds, Promise: t.Recovery.Window.Promise, LastBackup: t.Recovery.Window.LastBackup}
		}
		for i, f := range t.Findings {
			if shown, instructions := t.WithInstructions(f); len(t.Edits) > 0 { // an old remedy already has them
				t.Findings[i].Remedy = instructions.After(shown.Remedy)
			}
		}
		report.Targets = append(report.Targets, JSONTarget{t, healthOf(rec, t), monitor.RecoverabilityOf(t).String()})
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(report); err != nil {
		return "", err
	}
	return plaintext.EscapeJSON(out.String()), nil
}

// Normalize replaces nil slices and maps in rec with empty ones, so that the JSON has []
// and {} instead of null, and sets the schema if it is missing. It copies slices before
// modifying them, so records that share them are not affected.
func Normalize(rec *record.Record) {
	if rec.Schema == "" {
		rec.Schema = record.Schema
	}
	rec.Run.Plugins = cloneNonNil(rec.Run.Plugins)
	rec.Targets = cloneNonNil(rec.Targets)
	for i := range rec.Targets {
		normalizeTarget(&rec.Targets[i])
	}
}

func normalizeTarget(target *record.Target) {
	target.Recovery.Points = cloneNonNil(target.Recovery.Points)
	target.Segments = cloneNonNil(target.Segments)
	target.Findings = cloneNonNil(target.Findings)
	target.Unanswered = cloneNonNil(target.Unanswered)
	target.Objects = cloneNonNil(target.Objects)
	for i := range target.Objects {
		if target.Objects[i].Attributes == nil {
			target.Objects[i].Attributes = map[string]string{}
		}
	}
	target.Actions = cloneNonNil(target.Actions)
	for i := range target.Actions {
		target.Actions[i].DependsOn = cloneNonNil(target.Actions[i].DependsOn)
	}
	if target.Reclaim != nil {
		reclaim := *target.Reclaim
		reclaim.Steps = cloneNonNil(reclaim.Steps)
		reclaim.Retained = cloneNonNil(reclaim.Retained)
		target.Reclaim = &reclaim
	}
	target.Charts = cloneNonNil(target.Charts)
}

// cloneNonNil returns a copy of list that is never nil.
func cloneNonNil[E any](list []E) []E {
	if len(list) == 0 {
		return []E{}
	}
	return slices.Clone(list)
}
