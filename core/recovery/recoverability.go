package recovery

// recoverability describes whether each kind of recovery could start after the verdicts have
// been carried out. If only the older of the restart and media recovery points is known
// (see [Published]), both recoveries are assumed to start there.
func (d *decider) recoverability() Recoverability {
	restart := d.recoveryStart(Restart)
	media := d.recoveryStart(Media)
	older := min(restart, media)
	return Recoverability{
		Restart: d.recoveryFrom(restart),
		Media:   d.recoveryFrom(media),
		// A startup that finds a damaged object performs both kinds of recovery.
		StartupDamage: d.recoveryFrom(older),
	}
}

// WithVerdicts returns the decision with other verdicts, and the recoverability that follows
// from them.
func (m ManagerDecision) WithVerdicts(verdicts []Verdict) ManagerDecision {
	d := newDecider(m.Inventory, RetentionRule{})
	d.decide()
	d.verdicts = verdicts
	m.Verdicts = verdicts
	m.Recoverability = d.recoverability()
	return m
}

// unknownIndex stands for a recovery point that was not reported. It is not -1, which
// stands for a recovery point that is older than all known segments.
const unknownIndex = -2

// recoveryStart returns the index of the first segment that a recovery of this kind,
// Restart or Media, reads. It returns -1 if the recovery point is older than all known
// segments, and unknownIndex if there is no recovery point.
func (d *decider) recoveryStart(kind RangeKind) int {
	start := unknownIndex     // start of the oldest range that this recovery reads
	published := unknownIndex // fallback: start of the oldest range of kind Published
	for _, required := range d.Required {
		switch i := d.segmentIndex(required.From); {
		case required.Kind.isReadBy(kind):
			if start == unknownIndex || i < start {
				start = i
			}
		case required.Kind == Published && (published == unknownIndex || i < published):
			published = i
		}
	}
	if start == unknownIndex {
		return published
	}
	return start
}

// isReadBy reports whether a recovery, Restart or Media, reads the ranges of kind k.
// Besides its own range, a restart reads those of open units of work, and media recovery
// those of its z/OS equivalents.
func (k RangeKind) isReadBy(recovery RangeKind) bool {
	return k == recovery || recovery == Restart && k == UnitOfWork || recovery == Media && k.isZOSMedia()
}

// isZOSMedia reports whether the kind is one of the z/OS equivalents of media recovery:
// recovering a page set or a structure from its backup.
func (k RangeKind) isZOSMedia() bool { return k == PageSet || k == Structure }

// recoveryFrom counts the segments that a recovery reads if it starts at the segment with
// index from, and derives its readiness. It returns the zero Recovery if the readiness
// cannot be determined.
func (d *decider) recoveryFrom(from int) Recovery {
	var r Recovery
	if from == unknownIndex || d.segmentsUnknown() {
		return r
	}
	if from < 0 {
		// At least one unknown older segment.
		r.Missing = 1
		r.Total = 1
	}
	unchecked := false
	for i := max(from, 0); i < len(d.Segments); i++ {
		if s := &d.Segments[i]; s.hasEntries() {
			// z/OS can keep two archive logs with the same records. If this one is
			// unreadable, only the other is counted.
			if _, hasDuplicate := d.findDuplicate(i); hasDuplicate && !s.State.Readable() {
				continue
			}
			if d.isUnchecked(s) {
				unchecked = true
				continue
			}
			r.Total++
			d.countSegment(i, &r)
			unchecked = unchecked || !s.State.Readable() && d.copies[s.ID].Offline // only a retrieval can show
		}
	}
	switch {
	case r.Missing > 0 && d.copiesUnknown:
		return Recovery{} // the missing segments may be in a store that could not be read
	case r.Missing > 0:
		r.Readiness = Impossible
	case unchecked:
		return Recovery{}
	case r.InStore > 0:
		r.Readiness = RestoreFirst
	default:
		r.Readiness = Immediate
	}
	return r
}

// countSegment adds segment i to r according to where the segment will be after the
// verdicts have been carried out.
func (d *decider) countSegment(i int, r *Recovery) {
	s := &d.Segments[i]
	_, hasStoredCopy := d.copies[s.ID]
	stays := !d.verdicts[i].Kind.Deletes()
	switch {
	case d.isUnreadable(s.ID):
		r.Missing++
	case stays && s.State.Readable():
		r.OnSystem++
	case hasStoredCopy || d.verdicts[i].Kind == ArchiveDelete && s.State.Readable(): // is in a store, or will be copied to one
		if r.InStore == 0 {
			r.First = s.ID.Name
		}
		r.Last = s.ID.Name
		r.InStore++
	default:
		r.Missing++
	}
}

// Guarantee returns the readiness that the strategy guarantees for each recovery. Only
// the Readiness fields are set.
func (s Strategy) Guarantee() Recoverability {
	// NoStrategy keeps everything.
	restart := Immediate
	media := Immediate
	startup := Immediate
	switch s {
	case FastStartup:
		// Startup recovers a damaged object from its media image, which may be older than
		// the restart point.
		media = RestoreFirst
		startup = RestoreFirst
	case Aggressive:
		restart = RestoreFirst
		media = RestoreFirst
		startup = RestoreFirst
	}
	return Recoverability{
		Restart:       Recovery{Readiness: restart},
		Media:         Recovery{Readiness: media},
		StartupDamage: Recovery{Readiness: startup},
	}
}
