package platform

import (
	"errors"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// ErrNotInstalled means that a host has no IBM MQ installation in the places searched.
var ErrNotInstalled = errors.New("IBM MQ was not found on this host")

// QueueManager describes a queue manager or queue-sharing group that was found behind a
// connection. Properties that could not be determined are empty.
type QueueManager struct {
	Name          string `json:"name"`
	Status        string `json:"status,omitempty"`         // as dspmq prints it
	Version       string `json:"version,omitempty"`        // of its installation
	Bin           string `json:"bin,omitempty"`            // directory of its installation's commands
	LogType       string `json:"log_type,omitempty"`       // linear, circular or replicated
	LogManagement string `json:"log_management,omitempty"` // of a linear log: manual, automatic or archive
	Problem       string `json:"problem,omitempty"`        // why a plan for it would fail now

	Platform mq.Platform `json:"platform"`
	Library  string      `json:"library,omitempty"` // on IBM i
	Members  []string    `json:"members,omitempty"` // of a queue-sharing group
	Backup   string      `json:"backup_queue_manager,omitempty"`
	Zone     string      `json:"zone,omitempty"` // as Area/City
}

// ZoneName returns the first time zone that one of the candidates names, or "". A candidate
// is a name or a path in the time zone database.
func ZoneName(candidates ...string) string {
	for _, name := range candidates {
		if _, after, ok := strings.Cut(name, "zoneinfo/"); ok {
			name = strings.TrimPrefix(after, "posix/")
		}
		if _, err := time.LoadLocation(name); err == nil && name != "" && name != "Local" {
			return name
		}
	}
	return ""
}
