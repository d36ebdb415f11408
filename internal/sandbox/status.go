package sandbox

import "strings"

// Status says how far a program is confined.
type Status struct {
	InForce bool     `json:"in_force"`          // every denial holds; it does not if Reason or Network is set
	Reason  string   `json:"reason,omitempty"`  // why the program runs without a sandbox
	Read    []string `json:"read,omitempty"`    // further directories that the site lets it read
	Network bool     `json:"network,omitempty"` // the site lets it use the network
}

// String returns the status for an operator, with what is open.
func (s Status) String() string {
	if s.Reason != "" {
		return "none, because " + s.Reason + ". It can do all that mqhk's user can, even in a dry run: " +
			"change files, read keys, use the network and run the real runmqsc"
	}
	text := "in force"
	if s.Network {
		text = "open to the network"
	}
	if len(s.Read) > 0 {
		text += "; it may also read " + strings.Join(s.Read, ", ")
	}
	return text
}
