package ledger

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/jsonlimit"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/shell"
)

// Sidecar is the content of the file that mqhk keeps beside a queue manager's log. The
// file fails over with the log and outlives the ledger, so it tells every ledger what the
// others know. See docs/development/decisions/0018-sidecar.md.
//
// Holds and notes are merged by their keys. An entry is active if any side has it and no
// side has ended it, so the order of merges does not matter.
type Sidecar struct {
	// Version is the format of the file. [Sidecar.Encode] sets it, and [ParseSidecar] clears it.
	Version int `json:"version,omitempty"`
	// Lineage identifies a Multiplatforms log by its QMID and timelines.
	Lineage string `json:"lineage,omitempty"`
	// Points has the extent of each kind of recovery point, as last seen before a deletion,
	// and PointsAt when they last moved. A stopped queue manager does not report them, and
	// a standby's ledger has only old ones.
	Points   map[string]string `json:"points,omitempty"`
	PointsAt time.Time         `json:"points_at,omitzero"`
	// ReleasedBefore tells the other ledgers that the log of older backups is not lost, but has
	// left the recovery window. It permits no deletion.
	ReleasedBefore time.Time `json:"released_before,omitzero"`
	// GivenUpBefore tells them that an operator has given up the older backups. It permits no deletion.
	GivenUpBefore time.Time `json:"given_up_before,omitzero"`
	// Promises has the recovery windows that applies have kept, so that a host with another keeps them too.
	Promises []recovery.Promise `json:"promises,omitempty"`
	// Loss tells the other ledgers which backups are not usable.
	Loss recovery.Loss `json:"loss,omitzero"`
	// Stamp is set on Multiplatforms. On IBM i, an older file shows only that the data was restored.
	Stamp Stamp `json:"stamp,omitzero"`
	// Runs lists the latest runs that archived from this log, oldest first. They tell a
	// failover partner's copies from a clone's.
	Runs  []string `json:"runs,omitempty"`
	Holds []Hold   `json:"holds,omitempty"`
	Notes []Note   `json:"notes,omitempty"`
	Ended []string `json:"ended,omitempty"` // keys of lifted holds and ended notes, oldest first
	// Endings describes the entries in Ended, by key. An entry that was added by hand has none.
	Endings map[string]Ending `json:"endings,omitempty"`
}

// Ending says who ended a hold or note. Whoever can write the file can forge it.
type Ending struct {
	By string    `json:"by,omitempty"` // user@host
	At time.Time `json:"at,omitzero"`
	// BackupNotedAt is the time of a backup-done note. The earlier notes of that kind end with it.
	BackupNotedAt time.Time `json:"backup_noted_at,omitzero"`
}

// sidecarVersion is the format that this mqhk writes. Raise it with every new key or meaning, because
// mqhk drops the keys that it does not know when it writes the file.
//
// A file without a version has format 1. It may once have had a later format: mqhk 0.6.0 and earlier
// ignore the version, and drop it together with any later keys. Format 2 has added Promises and
// GivenUpBefore, which the next apply writes again from its ledger. Format 3 has added Loss and Stamp.
const sidecarVersion = 3

// NewerSidecarError reports a sidecar file whose format this mqhk does not know. The file may protect
// log in a way that this mqhk cannot see.
type NewerSidecarError struct {
	Version int
}

func (e *NewerSidecarError) Error() string {
	return fmt.Sprintf("it has version %d, but this mqhk supports up to %d", e.Version, sidecarVersion)
}

// The limits of a sidecar file leave room for daily notes over ten years.
const (
	maxSidecarBytes   = 1 << 20
	maxSidecarEntries = 5000
	maxLineageBytes   = 16 << 10 // about 400 timelines
)

// maxEnded limits [Sidecar.Ended]. An entry whose key was dropped can become active again
// through a ledger that has not run since. That only keeps more log.
const maxEnded = 1000

// maxRuns limits [Sidecar.Runs].
const maxRuns = 50

// newKey returns the key of a hold or note. Unlike its ID, it is the same in every ledger.
func newKey() string { return rand.Text()[:16] }

// ParseSidecar parses a sidecar file, and rejects values that no ledger would have recorded.
// A nil content stands for a file that does not exist. It returns a *NewerSidecarError for a
// file of a later format, whatever else that file contains.
func ParseSidecar(content []byte) (Sidecar, error) {
	var s Sidecar
	if content == nil {
		return s, nil
	}
	var header struct {
		Version    int       `json:"version"`
		RevertedAt time.Time `json:"reverted_at"` // format 3 has it in Loss
	}
	_ = json.Unmarshal(content, &header) // a damaged file is reported below
	if header.Version > sidecarVersion {
		return s, &NewerSidecarError{header.Version}
	}
	if len(content) > maxSidecarBytes {
		return s, fmt.Errorf("it has more than %d bytes", maxSidecarBytes)
	}
	if err := jsonlimit.Unmarshal(content, &s, maxSidecarEntries); err != nil {
		return Sidecar{}, err
	}
	s.Version = 0
	s.Loss = s.Loss.Merge(recovery.Loss{RestoredAt: header.RevertedAt}, time.Time{})
	s.clearLocalFields()
	if err := s.validate(); err != nil {
		return Sidecar{}, err
	}
	return s, nil
}

func (s Sidecar) validate() error {
	texts := slices.Concat(s.Runs, s.Ended, []string{s.Stamp.File, s.Loss.Gap.Segment})
	lineages := []string{s.Lineage}
	for _, p := range []recovery.BackupPoint{s.Loss.Gap.Point, s.Loss.Gap.Usable} {
		texts = append(texts, p.Library, p.Segment, p.Position)
		lineages = append(lineages, p.Lineage)
	}
	for _, k := range s.Loss.Unreadable {
		if !k.IsUnreadable() || k.DamagedAt != "" || k.HoldID != "" || k.IsMessage() || k.IsFile {
			return errors.New("an unreadable segment is invalid") // a damaged receiver would be deleted
		}
		texts = append(texts, k.Library, k.Segment, k.FailedAt, k.SHA256, k.ReadError)
		lineages = append(lineages, k.Position)
	}
	if slices.ContainsFunc(lineages, func(lineage string) bool { return len(lineage) > maxLineageBytes || !shell.Printable(lineage) }) {
		return errors.New("the lineage is invalid")
	}
	for _, h := range s.Holds {
		if err := h.validate(); err != nil {
			return fmt.Errorf("a hold is invalid: %w", err)
		}
		texts = append(texts, h.Key, h.StartID)
	}
	for _, n := range s.Notes {
		if n.Kind != DataBackup && n.Kind != Replayed && !n.isBackupDone() || n.GiveUp != nil { // a "saved" note or a give-up would permit a deletion
			return fmt.Errorf("a note has the kind %.20q", n.Kind)
		}
		if err := n.validate(); err != nil {
			return fmt.Errorf("a note is invalid: %w", err)
		}
		texts = append(texts, n.Key)
	}
	for _, p := range s.Promises {
		if p.Seconds <= 0 || p.Seconds > int64(math.MaxInt64/time.Second) || p.At.IsZero() {
			return fmt.Errorf("the promise of %d seconds is invalid", p.Seconds)
		}
	}
	for _, ending := range s.Endings {
		texts = append(texts, ending.By)
	}
	for kind, segment := range s.Points {
		// Any other kind would pass for a row of the ledger's history; see HistoryResponse.
		if kind != recovery.Restart.String() && kind != recovery.Media.String() {
			return fmt.Errorf("a recovery point has the kind %.20q", kind)
		}
		texts = append(texts, segment)
	}
	for _, text := range texts {
		if err := validateField("a value", text, optionalField); err != nil {
			return err
		}
	}
	return nil
}

// Encode returns the content of the file. It leaves out the holds that have expired at
// now, and the notes that keep no log. It fails if [ParseSidecar] would reject the result.
func (s Sidecar) Encode(now time.Time) ([]byte, error) {
	s.dropIdleEntries(now)
	s.clearLocalFields()
	s.Runs = s.Runs[max(0, len(s.Runs)-maxRuns):]
	s.Ended = s.Ended[max(0, len(s.Ended)-maxEnded):]
	s.Endings = maps.Clone(s.Endings)
	maps.DeleteFunc(s.Endings, func(key string, _ Ending) bool { return !slices.Contains(s.Ended, key) })
	s.Version = sidecarVersion
	content, err := json.MarshalIndent(s, "", " ")
	if err != nil {
		return nil, err
	}
	content = append(content, '\n')
	if _, err := ParseSidecar(content); err != nil {
		return nil, fmt.Errorf("%w; end the holds and notes that are no longer needed", err)
	}
	return content, nil
}

// IsEmptySidecar reports whether a result of [Sidecar.Encode] has nothing but the version.
func IsEmptySidecar(content []byte) bool {
	empty, err := Sidecar{}.Encode(time.Time{})
	return err == nil && bytes.Equal(content, empty)
}

// dropIdleEntries removes the holds that have expired at now, and the notes that keep no log.
func (s *Sidecar) dropIdleEntries(now time.Time) {
	s.Holds = Unexpired(s.Holds, now)
	replays := lastReplays(s.Notes)
	s.Notes = slices.DeleteFunc(slices.Clone(s.Notes), func(n Note) bool { return n.Kind != DataBackup && !n.isBackupDone() && n != replays[n.site()] })
}

// lastReplays returns the last replayed note of each site.
func lastReplays(notes []Note) map[string]Note {
	last := make(map[string]Note)
	for _, n := range notes {
		if n.Kind == Replayed && !n.At.Before(last[n.site()].At) {
			last[n.site()] = n
		}
	}
	return last
}

// site returns the backup queue manager of a replayed note, as the reader of a NOTE response
// sees it.
func (n Note) site() string {
	site := strings.Join(strings.Fields(n.Text), " ")
	if isEmptyCell(site) {
		return ""
	}
	return site
}

// clearLocalFields clears the IDs and labels, which differ between ledgers.
func (s *Sidecar) clearLocalFields() {
	for i := range s.Holds {
		s.Holds[i].ID = 0
		s.Holds[i].Target = ""
	}
	for i := range s.Notes {
		s.Notes[i].ID = 0
		s.Notes[i].Target = ""
	}
}

// Share stores what the other ledgers must know of this one's state. state has all promises of the file that
// have not run out; see [Renewal].
func (s *Sidecar) Share(state WindowState, now time.Time) {
	s.Promises = state.Promises
	if isWrong := s.GivenUpBefore.After(now); isWrong || state.GivenUp.Before.After(s.GivenUpBefore) {
		s.GivenUpBefore = state.GivenUp.Before.UTC()
	}
}

// Observe stores the lineage and the recovery points of an observation on Multiplatforms.
func (s *Sidecar) Observe(obs Observation) {
	points := make(map[string]string)
	for _, p := range obs.Points {
		points[p.Kind.String()] = p.Segment
	}
	if obs.Lineage != "" && obs.Lineage != s.Lineage { // the file of the earlier timeline may return, as after a test
		s.Stamp = Stamp{}
	}
	if obs.Lineage != "" && (obs.Lineage != s.Lineage || len(points) > 0 && !maps.Equal(points, s.Points)) {
		s.Lineage = obs.Lineage
		s.Points = points
		s.PointsAt = normalizeTime(obs.At)
	}
}
