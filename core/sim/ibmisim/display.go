package ibmisim

import (
	"strconv"

	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// display runs an MQSC DISPLAY command.
func (m *Manager) display(text string) ([]byte, error) {
	session, err := m.session()
	if err != nil {
		return nil, err
	}
	return []byte(session.Query(text)), nil
}

// RunMQSC runs any MQSC commands as a user, and returns the output of RUNMQSC.
func (m *Manager) RunMQSC(user, text string) (string, error) {
	if user != DefaultUser && m.system.Groups[user] != mqGroup {
		return "", escape("AMQ8135")
	}
	session, err := m.session()
	if err != nil {
		return "", err
	}
	output, _ := session.Run([]byte(text), true /* echo */)
	return output, nil
}

func (m *Manager) session() (*mqscsim.Manager, error) {
	if m.Standby {
		return nil, escape("AMQ8478")
	}
	if m.Engine() == nil {
		return nil, escape("AMQ8146", m.Name)
	}
	return &mqscsim.Manager{
		Name: m.Name, QMID: m.Name + m.system.format(m.Created, "_2006-01-02_15.04.05"), IBMi: true, CommandLevel: 930,
		Now: m.Now(), Engine: m.engine, SegmentName: m.receiverName, Status: m.status,
	}, nil
}

// status returns the attributes of DISPLAY QMSTATUS. RECLOG and MEDIALOG are the published
// recovery points.
func (m *Manager) status() mqscsim.Object {
	started := m.Started.In(m.Now().Location())
	startup, media := m.Startup.Receiver, m.Media.Receiver
	if m.system.Variants.Has(variant.IBMiStatusAhead) {
		startup = m.receiverName(m.engine.Status().Restart.Segment)
		media = m.receiverName(m.engine.MediaPoint().Segment)
	}
	return mqscsim.Object{
		"QMNAME", m.Name, "STATUS", m.State, "CHINIT", "RUNNING", "CMDSERV", "RUNNING", "CONNS", strconv.Itoa(len(m.engine.Units())),
		"CURRLOG", m.Attached().Name, "LOGPATH", "", "MEDIALOG", media, "RECLOG", startup,
		"STARTDA", mqscsim.Date(started), "STARTTI", mqscsim.Time(started),
	}
}
