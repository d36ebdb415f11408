package os400

import (
	"fmt"
	"slices"
)

// A remote journal is a replica of a local journal on another system. The simulator does
// not copy entries; it only tracks how many entries each remote journal has received,
// counted from the first entry of the local journal.

// anyRemoteLacks reports whether any remote journal of j has not yet received all of the
// first count entries.
func anyRemoteLacks(j *journal, count uint64) bool {
	return slices.ContainsFunc(j.Remotes, func(r remote) bool { return r.lacks(count) })
}

// lacks reports whether the remote journal has not yet received all of the first count
// entries. If r.Following is set, the remote journal receives each entry as it is
// written, so it lacks none, whatever r.Received says.
func (r *remote) lacks(count uint64) bool { return !r.Following && r.Received < count }

// AddRemote starts replicating a local journal to a remote journal, from the next entry.
// If the remote journal's library exists on this system, the remote journal also appears
// among this system's journals. AddRemote fails with CPF2112 if the remote journal
// exists.
func (s *System) AddRemote(localID ID, r Remote) error {
	err := s.editRemotes(localID, func(st *state, j *journal, total uint64) error {
		if _, exists := st.journals[r.ID]; exists || j.remoteIndex(r.ID) >= 0 {
			return Escape("CPF2112", r.ID, "JRN")
		}
		if err := r.check(); err != nil {
			return err
		}
		added := remote{Remote: r}
		added.setStatus(r.Active, r.Behind, total)
		j.Remotes = appended(j.Remotes, added)
		if s.HasLibrary(r.Library) {
			st.journals[r.ID] = journal{JournalSpec: JournalSpec{ID: r.ID}, Remote: true}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("adding remote journal %s: %w", r.ID, err)
	}
	return nil
}

// SetRemote sets whether a remote journal is active and by how many entries it is behind.
// An active remote that is not behind receives each new entry.
func (s *System) SetRemote(localID ID, remoteID ID, active bool, behind uint64) error {
	err := s.editRemotes(localID, func(_ *state, j *journal, total uint64) error {
		i := j.remoteIndex(remoteID)
		if i < 0 {
			return notFound(remoteID, "JRN")
		}
		j.Remotes = slices.Clone(j.Remotes)
		j.Remotes[i].setStatus(active, behind, total)
		return nil
	})
	if err != nil {
		return fmt.Errorf("changing remote journal %s: %w", remoteID, err)
	}
	return nil
}

// RemoveRemote stops replication to a remote journal.
func (s *System) RemoveRemote(localID, remoteID ID) error {
	err := s.editRemotes(localID, func(st *state, j *journal, _ uint64) error {
		i := j.remoteIndex(remoteID)
		if i < 0 {
			return notFound(remoteID, "JRN")
		}
		j.Remotes = slices.Delete(slices.Clone(j.Remotes), i, i+1)
		if st.journals[remoteID].Remote {
			delete(st.journals, remoteID)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("removing remote journal %s: %w", remoteID, err)
	}
	return nil
}

// editRemotes calls fn to modify the remote journals of a local journal, and saves the
// result. total is the number of entries ever written to the local journal.
func (s *System) editRemotes(localID ID, fn func(st *state, j *journal, total uint64) error) error {
	writerCounts := s.queryWriters()
	return s.update(func(st *state) error {
		j, ok := st.journals[localID]
		if !ok || j.Remote {
			return notFound(localID, "JRN")
		}
		if err := fn(st, &j, s.totalEntries(st, &j, writerCounts)); err != nil {
			return err
		}
		st.journals[localID] = j
		return nil
	})
}

func (j *journal) remoteIndex(remoteID ID) int {
	return slices.IndexFunc(j.Remotes, func(r remote) bool { return r.ID == remoteID })
}

// setStatus records whether the remote journal is active and that it is behind by the
// given number of entries. total is the number of entries ever written to the local
// journal.
func (r *remote) setStatus(active bool, behind, total uint64) {
	r.Active, r.Following = active, active && behind == 0
	r.Received = total - min(behind, total)
}

// exportedRemotes returns the remote journals of j as [Remote] values, with Behind
// brought up to date. total is the number of entries ever written to j.
func (j *journal) exportedRemotes(total uint64) []Remote {
	var all []Remote
	for _, r := range j.Remotes {
		r.Behind = 0
		if r.lacks(total) {
			r.Behind = total - r.Received
		}
		all = append(all, r.Remote)
	}
	return all
}

// replicate brings the active remote journals of j up to date.
func (s *System) replicate(j journal) error {
	isLagging := func(r remote) bool { return r.Active && !r.Following }
	if !slices.ContainsFunc(j.Remotes, isLagging) {
		return nil
	}
	return s.editRemotes(j.ID, func(_ *state, j *journal, total uint64) error {
		j.Remotes = slices.Clone(j.Remotes)
		for i := range j.Remotes {
			if isLagging(j.Remotes[i]) {
				j.Remotes[i].setStatus(true, 0, total)
			}
		}
		return nil
	})
}
