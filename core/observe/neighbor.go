package observe

import (
	"crypto/sha256"
	"encoding/hex"
)

// Neighborhood is what a host's mqs.ini says about the queue managers that are not targets there.
type Neighborhood struct {
	// Digest is that of the whole file, so it is the same at each address of a host.
	Digest    string     `json:"digest"`
	Neighbors []Neighbor `json:"neighbors,omitempty"`
}

// NewNeighborhood returns the neighborhood of a host with this mqs.ini.
func NewNeighborhood(mqsIni []byte, neighbors []Neighbor) Neighborhood {
	sum := sha256.Sum256(mqsIni)
	return Neighborhood{Digest: hex.EncodeToString(sum[:8]), Neighbors: neighbors}
}

// Neighbor is a queue manager that is defined on the host of a target, and is not itself a target there.
type Neighbor struct {
	Name string `json:"name"`
	// LogGrows is set if MQ is known never to remove the log by itself.
	LogGrows bool `json:"log_grows,omitempty"`
	// RunsElsewhere is set if MQ says that another host has the active instance, with the same log.
	RunsElsewhere bool `json:"runs_elsewhere,omitempty"`
}
