package dmpmqlog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
)

// recordType describes how a type of record is printed.
type recordType struct {
	name string
	// body prints the fields specific to this type. It may be nil.
	body func(*printer, *engine.Entry)
}

// recordTypes maps engine records to IBM's record types. The last group has no IBM
// equivalent. Type numbers and component prefixes are included where they are known.
var recordTypes = map[engine.EntryKind]recordType{
	engine.EntryCheckpoint:      {"ALM Start Checkpoint (1025)", nil},
	engine.EntryCheckpointEnd:   {"ALM End Checkpoint", (*printer).checkpointEnd},
	engine.EntryCheckpointTable: {"Transaction Table", (*printer).table},
	engine.EntryPut:             {"AQM Put Message (257)", (*printer).put},
	engine.EntryPutPart:         {"AQM Put Part", (*printer).putPart},
	engine.EntryGet:             {"AQM Get Message", (*printer).get},
	engine.EntryClear:           {"AQM Purge Queue", nil},
	engine.EntryBegin:           {"Start Transaction", nil},
	engine.EntryPrepare:         {"Prepare Transaction", nil},
	engine.EntryCommit:          {"Commit Transaction", nil},
	engine.EntryBackout:         {"Rollback Transaction", nil},
	engine.EntryEnd:             {"End Transaction", nil},
	engine.EntryDefine:          {"Create Object", (*printer).define},
	engine.EntryDelete:          {"Delete Object", (*printer).object},
	engine.EntryAlter:           {"Object Attributes", (*printer).attributes},

	engine.EntryDamage:    {"Object Damaged", (*printer).object},
	engine.EntryImage:     {"Start Media Image", (*printer).object},
	engine.EntryImagePart: {"Media Image", nil},
	engine.EntryImageEnd:  {"End Media Image", (*printer).imageEnd},
	engine.EntryNote:      {"Note", nil},
	engine.EntryKeep:      {"Keep", nil},
	engine.EntryDrop:      {"Drop", nil},
}

// typeOf returns the type of a record, which may depend on its content.
func typeOf(e *engine.Entry) recordType {
	switch e.Kind {
	case engine.EntryAlter:
		if e.Ref.Kind == engine.Queue {
			return recordType{"AQM Queue Attributes", (*printer).attributes}
		}
	case engine.EntryNote:
		if t, ok := noteType(e); ok {
			return t
		}
	case engine.EntryKeep, engine.EntryDrop:
		if t, ok := globalType(e); ok {
			return t
		}
	}
	return recordTypes[e.Kind]
}

func (p *printer) record(e *engine.Entry) {
	t := typeOf(e)
	p.text("LOG RECORD - LSN ")
	p.lsn(e.LSN)
	p.text("\n**********\n\nHLG Header: lrecsize ")
	p.number(uint64(e.Bytes))
	p.text(", version 1, rmid 0, eyecatcher HLRH\n\n")
	p.field("LogRecdType  . . : ", t.name)
	p.transaction(e)
	p.queue(e)
	p.lsnField("PrevLSN  . . . . : ", e.Prev)
	p.text("\n")
	if t.body != nil {
		t.body(p, e)
		p.text("\n")
	}
	if len(p.buf) >= flushSize {
		_ = p.flush() // the error is kept in p.err
	}
}

// transaction prints the unit of work that a record belongs to.
func (p *printer) transaction(e *engine.Entry) {
	p.text("XTranid  . . . . : ")
	p.xtranid(e.Unit, p.xidOf(e))
	p.text("\n")
}

// xidOf returns the XID of the record's global unit of work, or nil.
func (p *printer) xidOf(e *engine.Entry) []byte {
	if e.Unit == 0 {
		return globalXID(e)
	}
	return p.xids[e.Unit]
}

// xtranid prints the XID of a global unit of work, the number of a local one, or NULL.
func (p *printer) xtranid(unit uint64, xid []byte) {
	switch {
	case len(xid) > 0:
		p.text("TranType: XA    XID{")
		p.hex(xid)
		p.text("}")
	case unit != 0:
		p.text("TranType: MQI    TranNum{High ")
		p.number(unit >> 32)
		p.text(", Low ")
		p.number(unit & 0xFFFFFFFF)
		p.text("}")
	default:
		p.text("TranType: NULL")
	}
}

// queue prints the queue that a record refers to.
func (p *printer) queue(e *engine.Entry) {
	if e.Object == 0 || e.Ref.Kind != engine.Queue {
		p.text("QueueName  . . . : NULL\nQid  . . . . . . : {NULL_QID}\n")
		return
	}
	lines := p.queues[e.Object]
	if lines == nil {
		hash := fnv.New32a()
		_, _ = hash.Write([]byte(e.Ref.Name)) // never fails
		from := len(p.buf)
		p.field("QueueName  . . . : ", e.Ref.Name)
		p.text("Qid  . . . . . . : {Hash ")
		p.number(uint64(hash.Sum32()))
		p.text(", Counter: ")
		p.number(e.Object)
		p.text("}\n")
		p.queues[e.Object] = slices.Clone(p.buf[from:])
		return
	}
	p.bytes(lines)
}

func (p *printer) checkpointEnd(e *engine.Entry) { p.lsnField("ChkPtLSN . . . . : ", e.Begin) }

func (p *printer) imageEnd(e *engine.Entry) { p.lsnField("ImageLSN . . . . : ", e.Begin) }

// table prints the units of work in a checkpoint.
func (p *printer) table(e *engine.Entry) {
	p.numberField("TranCount  . . . : ", uint64(len(e.Units)))
	for i := range e.Units {
		u := &e.Units[i]
		p.text("XTranid  . . . . : ")
		p.xtranid(u.ID, p.xids[u.ID])
		if u.Prepared {
			p.text("    PREPARED")
		}
		p.text("\n")
		p.lsnField("FirstLSN . . . . : ", u.First)
		p.lsnField("LastLSN  . . . . : ", u.Last)
	}
}

func (p *printer) get(e *engine.Entry) {
	p.numberField("SpcIndex . . . . : ", e.Sequence)
	p.numberField("QPriority  . . . : ", uint64(e.Priority))
}

// user is the creator of every object; the simulator has no other users.
const user = "mqm"

// define prints the creation of an object with its initial attributes.
func (p *printer) define(e *engine.Entry) {
	p.object(e)
	p.field("UserId . . . . . : ", user)
	p.values(e.Attributes)
}

func (p *printer) object(e *engine.Entry) {
	p.field("ObjName  . . . . : ", e.Ref.Name)
	p.field("ObjType  . . . . : ", string(e.Ref.Kind))
}

func (p *printer) attributes(e *engine.Entry) {
	p.object(e)
	p.values(e.Attributes)
}

func (p *printer) values(attributes map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		p.text("  ")
		p.text(name)
		p.text("(")
		p.text(attributes[name])
		p.text(")\n")
	}
}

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
