package observe

// Neighbor is a queue manager that is defined on the host of a target, and is not itself a target there.
type Neighbor struct {
	Name string `json:"name"`
	// LogGrows is set if MQ is known never to remove the log by itself.
	LogGrows bool `json:"log_grows,omitempty"`
	// HasDataPath is set if its data is outside MQ's data directory, so that other hosts may share it.
	HasDataPath bool `json:"has_data_path,omitempty"`
}
