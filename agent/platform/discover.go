package platform

import (
	"errors"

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
	Members  []string    `json:"members,omitempty"` // of a queue-sharing group
	Backup   string      `json:"backup_queue_manager,omitempty"`
	Zone     string      `json:"zone,omitempty"` // as Area/City
}
