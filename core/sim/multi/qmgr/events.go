package qmgr

import (
	"context"
	"encoding/binary"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

const loggerEventQueue = "SYSTEM.ADMIN.LOGGER.EVENT"

// A logger event is a message that tells monitoring tools which extents the queue manager
// is writing and which it needs for recovery. It uses IBM's programmable command format
// (PCF): a header structure, MQCFH, followed by string parameters, MQCFST.
//
// These are the constants of the two structures. The header constants and MQCA_Q_MGR_NAME
// have not been checked against IBM's documentation.
const (
	pcfEvent            = 7    // MQCFT_EVENT
	pcfString           = 4    // MQCFT_STRING
	pcfLast             = 1    // MQCFC_LAST
	pcfWarning          = 1    // MQCC_WARNING
	pcfHeaderSize       = 36   // bytes of MQCFH
	pcfStringHeaderSize = 20   // bytes of MQCFST before the string
	loggerEvent         = 91   // MQCMD_LOGGER_EVENT
	loggerStatus        = 2411 // MQRC_LOGGER_STATUS
	ccsidUTF8           = 1208 // coded character set ID of UTF-8
)

// IDs of the parameters of a logger event.
const (
	pcfManager    = 2015 // MQCA_Q_MGR_NAME
	pcfCurrentLog = 3071 // MQCACF_CURRENT_LOG_EXTENT_NAME
	pcfRestartLog = 3072 // MQCACF_RESTART_LOG_EXTENT_NAME
	pcfMediaLog   = 3073 // MQCACF_MEDIA_LOG_EXTENT_NAME
	pcfLogPath    = 3074 // MQCACF_LOG_PATH
	pcfArchiveLog = 3208 // MQCACF_ARCHIVE_LOG_EXTENT_NAME
)

// pcfParameter is a string parameter of an event.
type pcfParameter struct {
	id    uint32
	value string
}

// loggerEventsEnabled reports whether the queue manager attribute LOGGEREV is enabled and
// the log is linear.
func (m *Manager) loggerEventsEnabled() bool {
	return m.isLinear() && m.attribute("LOGGEREV") == "ENABLED"
}

// putLoggerEvent puts a logger event on the event queue. MQ does so when it starts a new
// extent, at startup, when events are enabled, and after recording media images. As in
// MQ, an event that cannot be put is lost without affecting applications.
func (m *Manager) putLoggerEvent(ctx context.Context, e *engine.Engine) {
	if !m.loggerEventsEnabled() {
		return
	}
	msg := engine.Message{PersistenceAsQueue: true, Priority: engine.PriorityAsQueue, Body: encodeEvent(m.loggerEventParameters(e))}
	persistent := e.IsPersistent(loggerEventQueue, msg)
	if !persistent {
		_, _ = e.Put(ctx, loggerEventQueue, msg)
		return
	}
	size := m.putCost(msg)
	ok, wasFull := m.tryReserveSpace(e, size)
	if !ok {
		return // drop the event instead of rolling back work to free log space
	}
	defer m.releaseSpace(size)
	if wasFull {
		// AMQ7464 says that the log is no longer full.
		m.logOwner.deferError(m.logMessage("AMQ7464", Inserts{C1: m.name}))
	}
	_, err := e.Put(ctx, loggerEventQueue, msg)
	m.countOperation(err, persistent)
}

// putPendingEvent writes a logger event if one has become due, for example because a new
// extent was started.
func (m *Manager) putPendingEvent(ctx context.Context, e *engine.Engine) {
	if m.logOwner.eventPending.Swap(false) {
		m.putLoggerEvent(ctx, e)
	}
}

func (m *Manager) loggerEventParameters(e *engine.Engine) []pcfParameter {
	log := m.logOwner.log.Status(e.Position())
	points, _ := m.logOwner.published()
	params := []pcfParameter{
		{pcfManager, m.name}, {pcfCurrentLog, log.Current},
		{pcfRestartLog, points.Restart.Extent}, {pcfMediaLog, points.Media.Extent}, {pcfLogPath, m.LogPath()},
	}
	if log.Management == extents.Archive {
		params = append(params, pcfParameter{pcfArchiveLog, log.Archived})
	}
	return params
}

// encodeEvent returns an event message: an MQCFH followed by one MQCFST per parameter,
// little-endian, each padded to a multiple of four bytes.
func encodeEvent(parameters []pcfParameter) []byte {
	// The fields of MQCFH: Type, StrucLength, Version, Command, MsgSeqNumber, Control,
	// CompCode, Reason, ParameterCount.
	b := appendUint32s(nil, pcfEvent, pcfHeaderSize, 1, loggerEvent, 1, pcfLast, pcfWarning, loggerStatus, uint32(len(parameters)))
	for _, p := range parameters {
		padding := (4 - len(p.value)%4) % 4
		b = appendUint32s(b, pcfString, uint32(pcfStringHeaderSize+len(p.value)+padding), p.id, ccsidUTF8, uint32(len(p.value)))
		b = append(append(b, p.value...), strings.Repeat("\x00", padding)...)
	}
	return b
}

func appendUint32s(b []byte, values ...uint32) []byte {
	for _, n := range values {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return b
}
