package dmpmqlog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
)

// noteType returns the type of a queue manager start or stop record.
func noteType(e *engine.Entry) (recordType, bool) {
	switch e.Key {
	case logformat.Started:
		return recordType{"Start Queue Manager", (*printer).started}, true
	case logformat.Stopped:
		return recordType{"Stop Queue Manager", (*printer).stopped}, true
	}
	return recordType{}, false
}

const (
	dateLayout = "20060102"
	timeLayout = "15.04.05"
)

func (p *printer) started(e *engine.Entry) {
	at := e.Time.In(p.opts.Zone)
	p.field("StartDate  . . . : ", at.Format(dateLayout))
	p.field("StartTime  . . . : ", at.Format(timeLayout))
}

func (p *printer) stopped(e *engine.Entry) {
	at := e.Time.In(p.opts.Zone)
	p.field("StopDate . . . . : ", at.Format(dateLayout))
	p.field("StopTime . . . . : ", at.Format(timeLayout))
	p.field("ForceFlag  . . . : ", string(e.Value))
}

// globalType returns the type of an XA transaction manager record.
func globalType(e *engine.Entry) (recordType, bool) {
	participant, prepared := strings.HasPrefix(e.Key, logformat.Participant), strings.HasPrefix(e.Key, logformat.Prepared)
	switch {
	case participant && e.Kind == engine.EntryKeep:
		return recordType{"Transaction Participants", (*printer).participant}, true
	case prepared && e.Kind == engine.EntryKeep:
		return recordType{"Transaction Prepared", (*printer).prepared}, true
	case prepared && e.Kind == engine.EntryDrop:
		return recordType{"Transaction Forget", nil}, true
	}
	return recordType{}, false
}

// globalXID returns the XID in the key of a prepared record, or nil.
func globalXID(e *engine.Entry) []byte {
	text, ok := strings.CutPrefix(e.Key, logformat.Prepared)
	if !ok {
		return nil
	}
	xid, err := hex.DecodeString(text)
	if err != nil {
		return nil
	}
	return xid
}

// participant prints a participating resource manager. A value that cannot be parsed is
// printed verbatim.
func (p *printer) participant(e *engine.Entry) {
	var r logformat.Resource
	if err := json.Unmarshal(e.Value, &r); err != nil {
		r.Name = string(e.Value)
	}
	p.field("RMName . . . . . : ", r.Name)
	p.field("RMID . . . . . . : ", strings.TrimPrefix(e.Key, logformat.Participant))
	p.field("SwitchFile . . . : ", r.SwitchFile)
	p.field("XAOpenString . . : ", r.OpenString)
	p.field("XACloseString  . : ", r.CloseString)
}

// prepared prints the resource managers that must be told to commit. 0 is the queue
// manager.
func (p *printer) prepared(e *engine.Entry) {
	for id := range bytes.SplitSeq(bytes.Trim(e.Value, "[] \n"), []byte(",")) {
		p.field("RMID . . . . . . : ", string(bytes.TrimSpace(id)))
	}
}
