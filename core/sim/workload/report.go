package workload

import "slices"

// Report summarizes one call of [State.Run]. Puts and gets count even if they were later
// backed out, but not if they failed.
type Report struct {
	// Units counts the committed units of work.
	Units Units `json:"units"`
	// NoSyncpoint counts persistent puts and gets outside a unit of work.
	NoSyncpoint int `json:"outside"`
	Puts        int `json:"puts"`
	Gets        int `json:"gets"`
	// Persistent counts the puts of persistent messages.
	Persistent int `json:"persistent"`
	// Bytes is the total size of the bodies put.
	Bytes int64 `json:"bytes"`
	// Backouts counts the units of work backed out for any reason.
	Backouts int `json:"backouts"`
	// EmptyGets counts gets that found no message.
	EmptyGets int `json:"empty"`
	Bursts    int `json:"bursts"`
	// These fields count the long-running units of work (see [LongUnits]) that were
	// begun, prepared, ended and lost. A unit is lost if it no longer exists when the
	// workload wants to continue it, usually because a restart backed it out.
	LongBegun    int `json:"long_begun"`
	LongPrepared int `json:"long_prepared"`
	LongEnded    int `json:"long_ended"`
	LongLost     int `json:"long_lost"`
	// Failures lists the failed operations in order of first occurrence.
	Failures []Failure `json:"failures,omitempty"`
}

// Units counts committed units of work by purpose.
type Units struct {
	Put int `json:"put"`
	Get int `json:"get"`
	// Load counts the units of work that filled a queue to its minimum depth.
	Load int `json:"load"`
	Long int `json:"long"`
}

// Failure counts the failures of one operation on one queue.
type Failure struct {
	// Operation names the method of [QueueManager] or [Unit] that failed: define, depth,
	// begin, put, get, commit, backout, prepare, unit or force.
	Operation string `json:"operation"`
	// Queue is the queue used by the operation or its unit of work, if any.
	Queue string `json:"queue,omitempty"`
	Count int    `json:"count"`
	// FirstError is the text of the first error.
	FirstError string `json:"first"`
}

func (r *Report) addFailure(f Failure) {
	i := slices.IndexFunc(r.Failures, func(known Failure) bool {
		return known.Operation == f.Operation && known.Queue == f.Queue
	})
	if i < 0 {
		r.Failures = append(r.Failures, f)
		return
	}
	r.Failures[i].Count += f.Count
}

// Add adds the counts of a later run to r.
func (r *Report) Add(later Report) {
	r.Units.Put += later.Units.Put
	r.Units.Get += later.Units.Get
	r.Units.Load += later.Units.Load
	r.Units.Long += later.Units.Long
	r.NoSyncpoint += later.NoSyncpoint
	r.Puts += later.Puts
	r.Gets += later.Gets
	r.Persistent += later.Persistent
	r.Bytes += later.Bytes
	r.Backouts += later.Backouts
	r.EmptyGets += later.EmptyGets
	r.Bursts += later.Bursts
	r.LongBegun += later.LongBegun
	r.LongPrepared += later.LongPrepared
	r.LongEnded += later.LongEnded
	r.LongLost += later.LongLost
	for _, f := range later.Failures {
		r.addFailure(f)
	}
}
