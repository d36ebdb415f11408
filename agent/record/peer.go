package record

import (
	"maps"
	"slices"
)

// Peer says what another target is to the target of a [Watch]. Both watches have the same entry.
//
// Unless IsClone is set, one of the two targets was a standby while the other had the active instance
// with this QMID. That is only half of the proof that they have the same log, because a standby does
// not tell its QMID, and could belong to another queue manager with the same name. The other half
// comes when the standby has been active too; see [Watch.HasSameLog].
type Peer struct {
	QMID string `json:"qmid"`
	// IsClone is set once both targets have been active at the same time, with this QMID. They do not
	// count as instances of one queue manager afterwards, unless an operator runs "mqhk target accept".
	IsClone bool `json:"is_clone,omitempty"`
	// IsInDoubt is set if the standby could also have belonged to a third target. Such peers obey each
	// other's settings, which can only keep more log, and share nothing else.
	IsInDoubt bool `json:"is_in_doubt,omitempty"`
}

// SetPeer replaces the entry for another target in w.Peers, or removes it if peer is zero.
func (w *Watch) SetPeer(target string, peer Peer) {
	if peer == (Peer{}) {
		delete(w.Peers, target)
		return
	}
	if w.Peers == nil {
		w.Peers = map[string]Peer{}
	}
	w.Peers[target] = peer
}

// OtherInstances returns the peers that are neither clones nor in doubt. They have the same log, or may yet prove to have it.
func (w Watch) OtherInstances() []string {
	names := slices.Sorted(maps.Keys(w.Peers))
	return slices.DeleteFunc(names, func(name string) bool { return w.Peers[name].IsClone || w.Peers[name].IsInDoubt })
}

// IsActive reports whether the last attempt found the active instance on this target.
func (w Watch) IsActive() bool { return w.IsRunning() && !w.Standby }

// HasSameLog reports whether both targets have been seen as the active instance and the standby of
// one QMID. That stays true while either target is stopped or cannot be reached. It ends when one of
// them reports another QMID, or turns out to be a clone.
func (w Watch) HasSameLog(other Watch) bool {
	return w.MayHaveSameLog(other) && !w.Peers[other.Target].IsInDoubt
}

// MayHaveSameLog is like HasSameLog, but includes the peers that are in doubt.
func (w Watch) MayHaveSameLog(other Watch) bool {
	peer, ok := w.Peers[other.Target]
	return ok && !peer.IsClone && peer.QMID == w.Activity.QMID && peer.QMID == other.Activity.QMID
}

// IsCloneOf reports whether both targets are known to have different logs with the same QMID.
func (w Watch) IsCloneOf(other Watch) bool {
	return w.Peers[other.Target] == Peer{QMID: other.Activity.QMID, IsClone: true}
}

// RunsBeside reports whether the watches show two active instances with one QMID. Either they are a
// queue manager and its clone, or one of the watches is from before a failover.
func (w Watch) RunsBeside(other Watch) bool {
	return w.IsActive() && other.IsActive() && w.Activity.isOtherStart(other.Activity)
}

// NextPeers returns w.Peers with what the watches show now. others are the watches of the targets
// whose queue manager has the same name. If w is active, the caller must first have brought up to date
// each watch for which [Watch.RunsBeside] is true, because such a target now counts as a clone.
func (w Watch) NextPeers(others []Watch) map[string]Peer {
	peers := map[string]Peer{}
	maps.Copy(peers, w.Peers)
	all := append(slices.Clone(others), w)
	for _, other := range others {
		switch {
		case w.RunsBeside(other), w.Activity.overlaps(other.Activity):
			peers[other.Target] = Peer{QMID: w.Activity.QMID, IsClone: true}
		case w.mayBeStandbyOf(other, all):
			peers[other.Target] = Peer{QMID: other.Activity.QMID}
		case other.mayBeStandbyOf(w, all):
			peers[other.Target] = Peer{QMID: w.Activity.QMID}
		case w.isStandbyBeside(other) && peers[other.Target].QMID != other.Activity.QMID:
			peers[other.Target] = Peer{QMID: other.Activity.QMID, IsInDoubt: true}
		case other.isStandbyBeside(w) && peers[other.Target].QMID != w.Activity.QMID:
			peers[other.Target] = Peer{QMID: w.Activity.QMID, IsInDoubt: true}
		}
	}
	return peers
}

// mayBeStandbyOf reports whether w is a standby while active has the active instance, and no third target
// could be the one that w stands by for. A clone has the QMID of its original, so nothing else tells
// which of the two w belongs to. The third targets are those in all, and the earlier peers of w.
func (w Watch) mayBeStandbyOf(active Watch, all []Watch) bool {
	if !w.isStandbyBeside(active) {
		return false
	}
	if w.isPeerOf(active.Target, active.Activity.QMID) { // it was decided before
		return true
	}
	thirds := map[string]Watch{}
	for _, name := range w.OtherInstances() {
		thirds[name] = Watch{Target: name} // unless all has its watch
	}
	for _, other := range all {
		thirds[other.Target] = other
	}
	delete(thirds, w.Target)
	delete(thirds, active.Target)
	for _, third := range thirds {
		if third.mayRunOtherLogThan(active) && !w.IsCloneOf(third) {
			return false
		}
	}
	return true
}

func (w Watch) isStandbyBeside(active Watch) bool {
	return w.SharesLog && w.Failures == 0 && active.IsActive() && active.Activity.QMID != ""
}

// isPeerOf reports whether w or the named target was a standby while the other was active with a QMID.
func (w Watch) isPeerOf(target, qmid string) bool { return w.Peers[target] == Peer{QMID: qmid} }

// mayRunOtherLogThan reports whether w is a clone or the original of active, or is not known to be neither.
func (w Watch) mayRunOtherLogThan(active Watch) bool {
	switch {
	case w.IsCloneOf(active), w.RunsBeside(active):
		return true
	case w.Retired != nil, w.Activity.IsOtherManager(active.Activity):
		return false
	case w.At.IsZero(), w.Failures > 0: // it may be active
		return !active.HasSameLog(w)
	}
	return !w.Standby && w.Activity.QMID != "" && !w.IsActive() && !active.HasSameLog(w) // it is stopped
}
