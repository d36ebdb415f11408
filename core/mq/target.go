package mq

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
)

// Platform is a family of IBM MQ platforms with its own kind of recovery log.
type Platform string

// Supported platforms.
const (
	IBMi           Platform = "ibmi"
	Multiplatforms Platform = "multiplatforms"
	ZOS            Platform = "zos"
)

// ParsePlatform parses a platform name, ignoring case.
func ParsePlatform(word string) (Platform, error) {
	switch p := Platform(strings.ToLower(word)); p {
	case IBMi, Multiplatforms, ZOS:
		return p, nil
	default:
		return "", fmt.Errorf("unknown platform %q; use ibmi, multiplatforms or zos", word)
	}
}

// Target is the queue manager or queue-sharing group that a task works on.
//
// Name is the target's label. Users type and see it, and it is the key of the ledger. IBM MQ
// and the stores know only [Target.ManagerName]. Observers and plugins are given
// [Target.Unlabelled], in which the two are the same.
type Target struct {
	Name     string   `json:"name"`
	Manager  string   `json:"manager,omitzero"` // the queue manager's name; may be empty if it equals Name
	Platform Platform `json:"platform"`
	Group    bool     `json:"group,omitzero"`   // a queue-sharing group
	Members  []string `json:"members,omitzero"` // queue managers of a group
	Library  string   `json:"library,omitzero"` // IBM i: the queue manager library; discovered if empty
	Zone     string   `json:"zone,omitzero"`    // time zone (Area/City) of the system's local timestamps; empty if unknown
	Backup   string   `json:"backup,omitzero"`  // the group member that backs up the coupling facility structures; empty if not configured

	// A stopped member is an alarm if it is in SeenRunning, which comes from the ledger, and not
	// in Spares, which the site declares.
	SeenRunning []string `json:"seen_running,omitzero"`
	Spares      []string `json:"spares,omitzero"`

	IsTranscript bool `json:"is_transcript,omitzero"` // its responses are read from a transcript, or recorded to one

	// HACluster is set if an HA cluster moves the queue manager's disks between hosts.
	HACluster bool `json:"ha_cluster,omitzero"`
	// RecoveryWindow is the longest of any task on the target, whatever its mode. An observation
	// reaches that far back.
	RecoveryWindow time.Duration `json:"recovery_window,omitzero"`
	// LacksWindow is set if no policy gives the target a recovery window, not even "0s". mqhk then
	// removes none of its log. It is never set on z/OS, where a note can take the place of a window.
	LacksWindow bool `json:"lacks_window,omitzero"`
}

// String returns platform/name, the form that [Target.Matches] compares with patterns.
func (t Target) String() string { return string(t.Platform) + "/" + t.Name }

// ManagerName returns the name of the queue manager or group in IBM MQ.
func (t Target) ManagerName() string { return cmp.Or(t.Manager, t.Name) }

// Unlabelled returns the target under its name in IBM MQ.
func (t Target) Unlabelled() Target {
	t.Name = t.ManagerName()
	t.Manager = ""
	return t
}

// Owns reports whether the queue manager is the target or one of its members.
func (t Target) Owns(queueManager string) bool {
	return queueManager == t.ManagerName() || t.Group && slices.Contains(t.Members, queueManager)
}

// DisplayName returns the platform's name for use in a sentence, such as "z/OS".
func (p Platform) DisplayName() string {
	switch p {
	case IBMi:
		return "IBM i"
	case Multiplatforms:
		return "Multiplatforms"
	case ZOS:
		return "z/OS"
	default:
		return string(p)
	}
}

// SegmentNoun returns the platform's term for a log segment: "receiver", "extent" or "log
// data set". For an unknown platform it returns "segment".
func (p Platform) SegmentNoun() string {
	switch p {
	case IBMi:
		return "receiver"
	case Multiplatforms:
		return "extent"
	case ZOS:
		return "log data set"
	default:
		return "segment"
	}
}

// CountSegments formats a number of segments: "1 extent", "3 receivers".
func (p Platform) CountSegments(n int) string {
	return humanize.Count(n, p.SegmentNoun())
}

// Matches reports whether the target matches any of the platform/name patterns, in which
// * matches any sequence of characters. Only the first slash is a separator, because a
// queue manager name may contain slashes.
func (t Target) Matches(patterns []string) bool {
	for _, pattern := range patterns {
		if ok, err := path.Match(maskSlashes(pattern), maskSlashes(t.String())); err == nil && ok {
			return true
		}
	}
	return false
}

// maskSlashes replaces all slashes but the first by zero bytes, so that * in path.Match
// matches them.
func maskSlashes(text string) string {
	afterSlash := strings.IndexByte(text, '/') + 1
	return text[:afterSlash] + strings.ReplaceAll(text[afterSlash:], "/", "\x00")
}

// JoinTargets formats targets as a comma-separated list for messages.
func JoinTargets(targets []Target) string {
	if len(targets) == 0 {
		return "no targets"
	}
	var names []string
	for _, t := range targets {
		names = append(names, t.String())
	}
	return strings.Join(names, ", ")
}
