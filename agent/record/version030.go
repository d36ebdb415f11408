package record

// impliesReportsRecovery stands in for [Target.ReportsRecovery], which the records of 0.3.0 lack.
// Without it, a failed structure backup of 0.3.0 would leave the group's answer at "yes".
//
// This is the only file of the agent that may name a plugin.
func (t Target) impliesReportsRecovery() bool { return t.Plugin == "cfbackup" }
