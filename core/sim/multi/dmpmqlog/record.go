package dmpmqlog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
)

// This file prints single log records, each given as an [engine.Entry]. An LSN (log
// sequence number) is the position of a record. A global unit of work is one that spans
// several resource managers (RMs), such as the queue manager and a database, using the XA
// protocol. Its ID is called an XID.

// recordType describes how a type of record is printed.
type recordType struct {
	name string
	// printBody prints the fields specific to this type. It may be nil.
	printBody func(*printer, *engine.Entry)
}

// recordTypes maps the kinds of engine records to IBM's record types. Where known, a name
// includes IBM's type number and the prefix of the component that writes it (ALM: log
// manager, AQM: queue manager kernel). The kinds from EntryDamage on have no IBM
// equivalent.
var recordTypes = map[engine.EntryKind]recordType{
	engine.EntryCheckpoint:      {"ALM Start Checkpoint (1025)", nil},
	engine.EntryCheckpointEnd:   {"ALM End Checkpoint", (*printer).printCheckpointEnd},
	engine.EntryCheckpointTable: {"Transaction Table", (*printer).printTransactionTable},
	engine.EntryPut:             {"AQM Put Message (257)", (*printer).printPut},
	engine.EntryPutPart:         {"AQM Put Part", (*printer).printPutPart},
	engine.EntryGet:             {"AQM Get Message", (*printer).printGet},
	engine.EntryClear:           {"AQM Purge Queue", nil},
	engine.EntryBegin:           {"Start Transaction", nil},
	engine.EntryPrepare:         {"Prepare Transaction", nil},
	engine.EntryCommit:          {"Commit Transaction", nil},
	engine.EntryBackout:         {"Rollback Transaction", nil},
	engine.EntryBackoutEnd:      {"End Transaction", nil},
	engine.EntryDefine:          {"Create Object", (*printer).printCreateObject},
	engine.EntryDelete:          {"Delete Object", (*printer).printObject},
	engine.EntryAlter:           {"Object Attributes", (*printer).printAlterObject},

	engine.EntryDamage:      {"Object Damaged", (*printer).printObject},
	engine.EntryImage:       {"Start Media Image", (*printer).printObject},
	engine.EntryImagePart:   {"Media Image", nil},
	engine.EntryImageEnd:    {"End Media Image", (*printer).printImageEnd},
	engine.EntryNote:        {"Note", nil},
	engine.EntrySetValue:    {"Keep", nil},
	engine.EntryDeleteValue: {"Drop", nil},
}

// recordTypeOf returns the type of a record, which may depend on its content.
func recordTypeOf(e *engine.Entry) recordType {
	switch e.Kind {
	case engine.EntryAlter:
		if e.Ref.Kind == engine.Queue {
			return recordType{"AQM Queue Attributes", (*printer).printAlterObject}
		}
	case engine.EntryNote:
		if t, ok := lifecycleRecordType(e); ok {
			return t
		}
	case engine.EntrySetValue, engine.EntryDeleteValue:
		if t, ok := xaRecordType(e); ok {
			return t
		}
	}
	return recordTypes[e.Kind]
}

func (p *printer) printRecord(e *engine.Entry) {
	t := recordTypeOf(e)
	p.write("LOG RECORD - LSN ")
	p.writeLSN(e.LSN)
	p.write("\n**********\n\nHLG Header: lrecsize ")
	p.writeNumber(uint64(e.Bytes))
	p.write(", version 1, rmid 0, eyecatcher HLRH\n\n")
	p.printField("LogRecdType  . . : ", t.name)
	p.printTransaction(e)
	p.printQueue(e)
	p.printLSNField("PrevLSN  . . . . : ", e.Prev)
	p.write("\n")
	if t.printBody != nil {
		t.printBody(p, e)
		p.write("\n")
	}
	if len(p.buf) >= flushSize {
		_ = p.flush() // the error is kept in p.err
	}
}

// printTransaction prints the unit of work that a record belongs to.
func (p *printer) printTransaction(e *engine.Entry) {
	p.write("XTranid  . . . . : ")
	p.writeTransactionID(e.Unit, p.xidOf(e))
	p.write("\n")
}

// xidOf returns the XID of the record's global unit of work, or nil.
func (p *printer) xidOf(e *engine.Entry) []byte {
	// The record is not part of one of the engine's units of work.
	if e.Unit == 0 {
		return xidFromKey(e)
	}
	return p.xids[e.Unit]
}

// writeTransactionID writes the value of an XTranid field: the XID of a global unit of
// work, the number of a local one, or NULL.
func (p *printer) writeTransactionID(unit uint64, xid []byte) {
	switch {
	case len(xid) > 0:
		p.write("TranType: XA    XID{")
		p.writeHex(xid)
		p.write("}")
	case unit != 0:
		p.write("TranType: MQI    TranNum{High ")
		p.writeNumber(unit >> 32)
		p.write(", Low ")
		p.writeNumber(unit & 0xFFFFFFFF)
		p.write("}")
	default:
		p.write("TranType: NULL")
	}
}

// printQueue prints the name and ID of the queue that a record refers to. The lines are
// cached for each queue.
func (p *printer) printQueue(e *engine.Entry) {
	if e.Object == 0 || e.Ref.Kind != engine.Queue {
		p.write("QueueName  . . . : NULL\nQid  . . . . . . : {NULL_QID}\n")
		return
	}
	lines := p.queues[e.Object]
	if lines == nil {
		hash := fnv.New32a()
		_, _ = hash.Write([]byte(e.Ref.Name)) // never fails
		start := len(p.buf)
		p.printField("QueueName  . . . : ", e.Ref.Name)
		p.write("Qid  . . . . . . : {Hash ")
		p.writeNumber(uint64(hash.Sum32()))
		p.write(", Counter: ")
		p.writeNumber(e.Object)
		p.write("}\n")
		p.queues[e.Object] = slices.Clone(p.buf[start:])
		return
	}
	p.writeBytes(lines)
}

func (p *printer) printCheckpointEnd(e *engine.Entry) {
	p.printLSNField("ChkPtLSN . . . . : ", e.Begin)
}

func (p *printer) printImageEnd(e *engine.Entry) { p.printLSNField("ImageLSN . . . . : ", e.Begin) }

// printTransactionTable prints the units of work in a checkpoint.
func (p *printer) printTransactionTable(e *engine.Entry) {
	p.printNumberField("TranCount  . . . : ", uint64(len(e.Units)))
	for i := range e.Units {
		u := &e.Units[i]
		p.write("XTranid  . . . . : ")
		p.writeTransactionID(u.ID, p.xids[u.ID])
		if u.Prepared {
			p.write("    PREPARED")
		}
		p.write("\n")
		p.printLSNField("FirstLSN . . . . : ", u.First)
		p.printLSNField("LastLSN  . . . . : ", u.Last)
	}
}

func (p *printer) printGet(e *engine.Entry) {
	p.printNumberField("SpcIndex . . . . : ", e.Sequence)
	p.printNumberField("QPriority  . . . : ", uint64(e.Priority))
}

// objectCreator is the user who creates every object; the simulator has no other users.
const objectCreator = "mqm"

// printCreateObject prints the creation of an object with its initial attributes.
func (p *printer) printCreateObject(e *engine.Entry) {
	p.printObject(e)
	p.printField("UserId . . . . . : ", objectCreator)
	p.printAttributes(e.Attributes)
}

func (p *printer) printObject(e *engine.Entry) {
	p.printField("ObjName  . . . . : ", e.Ref.Name)
	p.printField("ObjType  . . . . : ", string(e.Ref.Kind))
}

func (p *printer) printAlterObject(e *engine.Entry) {
	p.printObject(e)
	p.printAttributes(e.Attributes)
}

func (p *printer) printAttributes(attributes map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		p.write("  ")
		p.write(name)
		p.write("(")
		p.write(attributes[name])
		p.write(")\n")
	}
}

// lifecycleRecordType returns the type of a queue manager start or stop record.
func lifecycleRecordType(e *engine.Entry) (recordType, bool) {
	switch e.Key {
	case logformat.Started:
		return recordType{"Start Queue Manager", (*printer).printStart}, true
	case logformat.Stopped:
		return recordType{"Stop Queue Manager", (*printer).printStop}, true
	}
	return recordType{}, false
}

const (
	dateLayout = "20060102"
	timeLayout = "15.04.05"
)

func (p *printer) printStart(e *engine.Entry) {
	local := e.Time.In(p.opts.Zone)
	p.printField("StartDate  . . . : ", local.Format(dateLayout))
	p.printField("StartTime  . . . : ", local.Format(timeLayout))
}

func (p *printer) printStop(e *engine.Entry) {
	local := e.Time.In(p.opts.Zone)
	p.printField("StopDate . . . . : ", local.Format(dateLayout))
	p.printField("StopTime . . . . : ", local.Format(timeLayout))
	p.printField("ForceFlag  . . . : ", string(e.Value))
}

// xaRecordType returns the type of an XA transaction manager record.
func xaRecordType(e *engine.Entry) (recordType, bool) {
	isParticipant, isPrepared := strings.HasPrefix(e.Key, logformat.Participant), strings.HasPrefix(e.Key, logformat.Prepared)
	switch {
	case isParticipant && e.Kind == engine.EntrySetValue:
		return recordType{"Transaction Participants", (*printer).printParticipant}, true
	case isPrepared && e.Kind == engine.EntrySetValue:
		return recordType{"Transaction Prepared", (*printer).printPrepared}, true
	case isPrepared && e.Kind == engine.EntryDeleteValue:
		return recordType{"Transaction Forget", nil}, true
	}
	return recordType{}, false
}

// xidFromKey returns the XID in the key of a Transaction Prepared or Transaction Forget
// record, or nil.
func xidFromKey(e *engine.Entry) []byte {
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

// printParticipant prints a participating resource manager. A value that cannot be parsed
// is printed verbatim.
func (p *printer) printParticipant(e *engine.Entry) {
	var r logformat.Resource
	if err := json.Unmarshal(e.Value, &r); err != nil {
		r.Name = string(e.Value)
	}
	p.printField("RMName . . . . . : ", r.Name)
	p.printField("RMID . . . . . . : ", strings.TrimPrefix(e.Key, logformat.Participant))
	p.printField("SwitchFile . . . : ", r.SwitchFile)
	p.printField("XAOpenString . . : ", r.OpenString)
	p.printField("XACloseString  . : ", r.CloseString)
}

// printPrepared prints the IDs of the resource managers that must commit. The record's
// value lists them, as in "[0,1]". ID 0 is the queue manager.
func (p *printer) printPrepared(e *engine.Entry) {
	for id := range bytes.SplitSeq(bytes.Trim(e.Value, "[] \n"), []byte(",")) {
		p.printField("RMID . . . . . . : ", string(bytes.TrimSpace(id)))
	}
}
