package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
)

// SavedDocument is the result of the save-document action whose intent precedes it.
type SavedDocument struct {
	Store   string        `json:"store"`
	Version string        `json:"version"`           // as NAME@NUMBER
	QMID    string        `json:"qmid,omitempty"`    // empty if the queue manager did not report it
	Expired []record.File `json:"expired,omitempty"` // the earlier versions that were deleted
	// Replaces has the paths of the manifests of the unreadable versions that it makes up for.
	Replaces []string `json:"replaces,omitempty"`
}

// RecordDocument records a new version of a document.
func (l *Ledger) RecordDocument(ctx context.Context, run, target string, document SavedDocument) error {
	return l.update(ctx, "recording "+document.Version+" of "+target, func(w *writeTx) error {
		_, err := w.appendJSON(row{Kind: kindDocument, Target: target, Run: run}, document)
		return err
	})
}

// SavedVersion is what [Ledger.RecordDocument] has recorded.
type SavedVersion struct {
	SavedDocument
	Target, Run string
	Number      int
	At          time.Time
	IsNewest    bool // no later run has saved the target's document
}

// SavedVersions returns the versions of the named document, newest first. An empty target
// stands for all.
func (l *Ledger) SavedVersions(ctx context.Context, target, name string) ([]SavedVersion, error) {
	query := "SELECT " + rowColumns + " FROM audit_log WHERE kind = ?"
	args := []any{kindDocument}
	if target != "" {
		query += " AND target = ?"
		args = append(args, target)
	}
	var versions []SavedVersion
	newestRun := map[string]string{} // by target
	err := forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		if err != nil {
			return err
		}
		v := SavedVersion{Target: r.Target, Run: r.Run, At: r.timestamp()}
		if err := json.Unmarshal(r.Body, &v.SavedDocument); err != nil {
			return err
		}
		number, hasName := strings.CutPrefix(v.Version, name+"@")
		if !hasName {
			return nil
		}
		if newestRun[v.Target] == "" {
			newestRun[v.Target] = v.Run
		}
		v.IsNewest = v.Run == newestRun[v.Target]
		v.Number, err = strconv.Atoi(number)
		versions = append(versions, v)
		return err
	}, query+" ORDER BY seq DESC", args...)
	if err != nil {
		return nil, fmt.Errorf("reading the versions of %s in the ledger: %w", name, err)
	}
	return versions, nil
}

// WasPruned reports whether mqhk has deleted a version. It reads all the history since.
func (l *Ledger) WasPruned(ctx context.Context, v SavedVersion) (bool, error) {
	list, err := l.Deletions(ctx, Filter{Target: v.Target, Since: v.At.Truncate(time.Second)}) // a record has whole seconds
	return slices.ContainsFunc(list.Deletions, func(d *Deletion) bool { return d.Store == v.Store && d.Object == v.Version }), err
}
