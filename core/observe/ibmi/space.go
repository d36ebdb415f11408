package ibmi

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// An auxiliary storage pool (ASP) is a group of disks on IBM i. systemPool is the number
// of the system ASP, and maxPool is the highest ASP number.
const (
	systemPool   = 1
	maxBasicPool = 32 // the higher ones are independent ASPs
	maxPool      = 255
)

// ReadSpace returns the size and free space of an ASP (1 to 255). It first sends a query
// in the language [mq.Space]. If that fails, it uses IBM's SQL service QSYS2.ASP_INFO.
func ReadSpace(ctx context.Context, querier mq.Querier, target mq.Target, asp int) (disk.Space, error) {
	if asp < systemPool || asp > maxPool {
		return disk.Space{}, errors.New("the receivers' auxiliary storage pool is not known (JOURNAL_RECEIVER_ASP_NUMBER)")
	}
	name := strconv.Itoa(asp)
	if asp == systemPool {
		name = "*SYSTEM"
	}
	spaceQuery := mq.Query{Language: mq.Space, QueueManager: target.Name, Text: name}
	response, err := querier.Query(ctx, spaceQuery)
	if err == nil {
		space, err := observe.ParseSpace(response.Body)
		if err != nil {
			return disk.Space{}, fmt.Errorf("%s: %w", spaceQuery, err)
		}
		return space, nil
	}
	sqlQuery := mq.Query{Language: mq.SQL, QueueManager: target.Name, Text: fmt.Sprintf("QSYS2.ASP_INFO ASP_NUMBER='%d'", asp)}
	response, sqlErr := querier.Query(ctx, sqlQuery)
	if sqlErr != nil {
		return disk.Space{}, fmt.Errorf("%w; %w", err, sqlErr)
	}
	space, err := readPool(response.Body, asp)
	if err != nil {
		return disk.Space{}, fmt.Errorf("%s: %w", sqlQuery, err)
	}
	return space, nil
}

// ReadJournalSpace returns the size and free space of the ASP that holds the attached
// receiver of a queue manager's journal.
func ReadJournalSpace(ctx context.Context, querier mq.Querier, target mq.Target) (disk.Space, error) {
	journal, err := locateJournal(ctx, querier, target)
	if err != nil {
		return disk.Space{}, err
	}
	return ReadSpace(ctx, querier, target, journal.ASP)
}

// ReadDisks measures each role, and returns the journal's location. Unless that is given, the
// receivers are listed to find its ASP. A second query is needed only if it is not the system ASP.
func ReadDisks(ctx context.Context, querier mq.Querier, target mq.Target, journal observe.JournalLocation) (disk.List, observe.JournalLocation) {
	var err error
	if journal.ASP == 0 || journal.Journal == "" {
		journal, err = locateJournal(ctx, querier, target)
	}
	if errors.Is(err, errors.ErrUnsupported) { // a standby
		return nil, observe.JournalLocation{}
	}
	asp := journal.ASP
	log := disk.New(disk.Log, disk.JournalASP, disk.Space{}, err)
	if err == nil {
		space, err := ReadSpace(ctx, querier, target, asp)
		log = disk.New(disk.Log, disk.JournalASP, space, err)
		log.FileSystem = fmt.Sprint("ASP ", asp)
	}
	system := log
	if asp != systemPool {
		system = observe.OptionalDisk(ReadSpace(ctx, querier, target, systemPool))
		system.Name = disk.SystemASP
		system.FileSystem = fmt.Sprint("ASP ", systemPool)
	}
	data := system
	if asp > maxBasicPool { // the queue manager moves with it to another system
		data = log
	}
	return disk.List{log, data.As(disk.Data), system.As(disk.Errors), system.As(disk.Trace)}, journal
}

// ReadLibraryASP returns the number of the ASP that holds a library, from QSYS2.LIBRARY_INFO.
// It returns false if the release lacks that service, or the user may not read the library.
func ReadLibraryASP(ctx context.Context, querier mq.Querier, target mq.Target, library string) (int, bool) {
	text := fmt.Sprintf("QSYS2.LIBRARY_INFO LIBRARY_NAME='%s'", strings.ToUpper(library))
	response, err := querier.Query(ctx, mq.Query{Language: mq.SQL, QueueManager: target.Name, Text: text})
	if err != nil {
		return 0, false
	}
	table, err := mq.ReadTable(response.Body)
	if err != nil || len(table.Rows()) != 1 {
		return 0, false
	}
	number, err := mq.ReadNumber(table.Rows()[0], "IASP_NUMBER")
	if err != nil || number > maxPool {
		return 0, false
	}
	return max(int(number), systemPool), true // some services show the system ASP as 0
}

// locateJournal finds the journal and its ASP. After an error, the result may still name the journal.
func locateJournal(ctx context.Context, querier mq.Querier, target mq.Target) (observe.JournalLocation, error) {
	jr := &journalReader{Observer: observe.NewObserver(ctx, querier, target)}
	jr.Inventory = &jr.state.Inventory
	isFound := jr.findJournal()
	location := observe.JournalLocation{Library: jr.state.Journal.Library, Journal: jr.state.Journal.Name}
	if isFound && jr.listReceivers() && len(jr.chain.receivers) > 0 {
		location.ASP = jr.chain.receivers[len(jr.chain.receivers)-1].ASP
		return location, nil
	}
	jr.checkStandby()
	if jr.Inventory.IsStandby() {
		return location, fmt.Errorf("finding the ASP of a standby: %w", errors.ErrUnsupported)
	}
	reason := "the journal has no receivers"
	if findings := jr.Inventory.Findings; len(findings) > 0 {
		reason = findings[len(findings)-1].Message
	}
	return location, fmt.Errorf("finding the ASP of the journal receivers: %s", reason)
}

// million is the number of bytes in the unit that ASP_INFO uses for capacities. IBM calls
// it a megabyte, which could also mean 1,048,576 bytes. Assuming the smaller value means
// that free space is never overestimated.
const million = 1_000_000

// maxPlausibleCapacity is the largest capacity accepted, in millions of bytes. It keeps
// the size in bytes within an int64.
const maxPlausibleCapacity = 1 << 40

// readPool reads one pool from an ASP_INFO response.
func readPool(body []byte, asp int) (disk.Space, error) {
	t, err := mq.ReadTable(body)
	if err != nil {
		return disk.Space{}, err
	}
	if missing := t.Missing("ASP_NUMBER", "TOTAL_CAPACITY", "TOTAL_CAPACITY_AVAILABLE"); len(missing) > 0 {
		return disk.Space{}, &mq.MissingColumnsError{Columns: missing}
	}
	for _, row := range t.Rows() {
		if number, err := mq.ReadNumber(row, "ASP_NUMBER"); err != nil || number != uint64(asp) {
			continue
		}
		size, errSize := mq.ReadNumber(row, "TOTAL_CAPACITY")
		free, errFree := mq.ReadNumber(row, "TOTAL_CAPACITY_AVAILABLE")
		if err := errors.Join(errSize, errFree); err != nil {
			return disk.Space{}, fmt.Errorf("line %d: %w", row.Line, err)
		}
		if size == 0 || free > size || size > maxPlausibleCapacity {
			return disk.Space{}, fmt.Errorf("line %d: implausible capacity: %d of %d million bytes free", row.Line, free, size)
		}
		return disk.Space{Size: int64(size) * million, Free: int64(free) * million}, nil
	}
	return disk.Space{}, fmt.Errorf("no row for ASP %d", asp)
}
