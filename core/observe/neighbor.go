package observe

// Neighbor is a queue manager that is defined on the host of a target, and is not itself a target there.
type Neighbor struct {
	Name string `json:"name"`
	// LogGrows is set if MQ is known never to remove the log by itself.
	LogGrows bool `json:"log_grows,omitempty"`
	// RunsElsewhere is set if MQ says that another host has the active instance, with the same log.
	RunsElsewhere bool `json:"runs_elsewhere,omitempty"`
}
