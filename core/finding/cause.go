package finding

import (
	"slices"
	"strings"
	"sync"
)

// Effects are findings that another one on the same target explains. List an effect only if the
// cause's remedy is the next step for it too. An outage, such as a stopped queue manager or a full
// log, is never the effect of another code, because it must raise its own alarm.
type Effects struct {
	codes   []Code
	applies func(cause, effect Finding) bool
}

func when(applies func(cause, effect Finding) bool, codes ...Code) Effects {
	return Effects{codes, applies}
}

// Explains reports whether f is the cause of another finding on the same target.
func (f Finding) Explains(effect Finding) bool {
	if f.Object == GroupMembers && dependsOnMembers(effect) {
		return true
	}
	return slices.ContainsFunc(byCode()[f.Code].Explains, func(e Effects) bool {
		return slices.Contains(e.codes, effect.Code) && e.applies(f, effect)
	})
}

// CauseRank is higher for a cause than for its effects with other codes. It is 0 if f explains nothing.
func (f Finding) CauseRank() int {
	if f.Object == GroupMembers {
		return len(byCode())
	}
	return causeRanks()[f.Code]
}

var causeRanks = sync.OnceValue(func() map[Code]int {
	ranks := map[Code]int{}
	for code := range byCode() {
		ranks[code] = longestChain(code)
	}
	return ranks
})

// longestChain counts the steps from a code to its most distant effect. Two different codes must
// not explain each other.
func longestChain(cause Code) int {
	longest := 0
	for _, effects := range byCode()[cause].Explains {
		for _, effect := range effects.codes {
			steps := 1
			if effect != cause {
				steps += longestChain(effect)
			}
			longest = max(longest, steps)
		}
	}
	return longest
}

func dependsOnMembers(f Finding) bool {
	switch f.Code {
	case TaskFailed:
		return f.Object == Watch
	case BackupUnusable: // that of a member or structure has another reason
		return f.Object == ""
	}
	return f.Code.Has(DependsOnMembers)
}

func always(_, _ Finding) bool { return true }

func activeLogFull(cause, _ Finding) bool { return cause.Object == ActiveLog }

func lacksRoomOnLogDisk(cause, effect Finding) bool {
	return !strings.HasSuffix(cause.Object, OtherDiskSuffix) && effect.Object == DiskSpace
}

func warningWithoutAuthority(cause, effect Finding) bool {
	return cause.Object == Authority && effect.Severity < Critical
}

func diskOfStore(cause, effect Finding) bool {
	return effect.Object == "store "+cause.Object+OtherDiskSuffix
}

func aboutStructure(_, effect Finding) bool { return effect.Object != PageSets }

func lessSevere(cause, effect Finding) bool { return effect.Severity < cause.Severity }

func sameObject(cause, effect Finding) bool { return cause.Object == effect.Object }

func sameMember(cause, effect Finding) bool {
	return cause.Object != "" && sameObject(cause, effect)
}

// sameOrPart also accepts a part of the cause's object, such as a data set of a structure.
func sameOrPart(cause, effect Finding) bool {
	return cause.Object == "" || strings.HasPrefix(effect.Object+"/", cause.Object+"/")
}

func sameStep(cause, effect Finding) bool {
	return sameObject(cause, effect) && cause.Remedy == effect.Remedy
}

// sameStepForImages disregards the object [DiskSpace], which only says why the images were left out.
func sameStepForImages(cause, effect Finding) bool {
	if cause.Object == DiskSpace {
		cause.Object = ""
	}
	return sameStep(cause, effect)
}

func warningOfSameObject(cause, effect Finding) bool {
	return effect.Severity < Critical && sameObject(cause, effect)
}

// warningOfSameManager also accepts the data sets of a member, whose object is STRUCTURE/OWNER.
func warningOfSameManager(cause, effect Finding) bool {
	isOwner := cause.Object != "" && strings.HasSuffix(effect.Object, "/"+cause.Object)
	return effect.Severity < Critical && (isOwner || sameObject(cause, effect))
}

// messageOfSameStructure accepts the console messages about a structure, which each member
// repeats. A structure that is filling has a measurement, and is a problem of its own.
func messageOfSameStructure(cause, effect Finding) bool {
	if effect.Measurement.Unit != "" {
		return false
	}
	isAboutConnection := strings.HasPrefix(cause.Object, effect.Object+"/")
	return sameStep(cause, effect) || isAboutConnection && lessSevere(cause, effect)
}

// earlierUsage accepts the warning of a run about an object that a watch has since found fuller.
func earlierUsage(cause, effect Finding) bool {
	return cause.Measurement.Unit == Percent && effect.Measurement.Unit == Percent && warningOfSameObject(cause, effect)
}
