package sequences

import (
	"fmt"
	"time"
)

// instances are the targets of a multi-instance queue manager.
var instances = [2]string{"QM1-0", "QM1-1"}

// failOver moves a multi-instance queue manager to its other instance, and does nothing at other sites.
// The old host is either a standby afterwards, or is lost until the next failover.
func (s *truthSite) failOver() {
	if !s.setup.isPair {
		return
	}
	if s.isPassiveLost { // it must be back, and be seen as a standby, before it can take over
		s.isPassiveLost = false
		s.ask()
	}
	s.trace = append(s.trace, "# a failover")
	s.counts["failovers"]++
	// A host that mqhk has never seen active must come back, or its successor cannot delete.
	s.isPassiveLost = oneOf(s.rand, s.wasSeenActive, false)
	s.wasSeenActive = false
	if s.isPassiveLost {
		s.do("fault", s.name, "crash")
	} else {
		s.system.shutDown(s)
	}
	s.do("advance", "1m")
	s.label = s.passiveLabel()
	s.writeInstances()
	s.restart()
}

func (s *truthSite) passiveLabel() string {
	if s.label == instances[0] {
		return instances[1]
	}
	return instances[0]
}

// writeInstances connects the active target to the estate. The simulator has no standby instances, so
// a transcript with the estate's present time answers for the other target.
func (s *truthSite) writeInstances() {
	const block = "queue_manager %q {\nname = \"QM1\"\nplatform = \"multiplatforms\"\nzone = \"UTC\"\n%s\n}\n"
	passive := `connection "transcript" { path = "../standby.mqt" }`
	s.write("mqhk.d/target.hcl", fmt.Sprintf(block, s.label, `connection "sim" { estate = "../estate" }`)+fmt.Sprintf(block, s.passiveLabel(), passive))

	transcript := fmt.Sprintf(">>> CLOCK %s\n>>> QMGR QM1 multiplatforms\n", s.clock().Format(time.RFC3339))
	if !s.isPassiveLost {
		transcript += ">>> ERROR MQSC QM1: DISPLAY QMSTATUS ALL\nAMQ8478E: Standby queue manager.\n" +
			">>> CTL QM1: dspmq -m QM1 -o status -x\nQMNAME(QM1) STATUS(Running as standby)"
	}
	s.write("standby.mqt", transcript)
}
