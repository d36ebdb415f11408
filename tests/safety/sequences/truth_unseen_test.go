package sequences

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Faults that no command of MQ shows, and that "mqhk sim fault" has no single name for.
const (
	loseCheckpointFile = "lose-checkpoint-file"
	growErrorLog       = "grow-error-log"
	loseTape           = "lose-uncatalogued-tape"
)

var unseenFaults = map[string]func(*truthSite) bool{
	loseCheckpointFile: (*truthSite).loseCheckpointFile,
	growErrorLog:       (*truthSite).growErrorLog,
	loseTape:           (*truthSite).loseTape,
}

func TestTruthOfUnseenFaults(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	cases := [][]fault{
		{{"multiplatforms", loseCheckpointFile, nil}},
		{{"zos", loseTape, nil}},
		// Only the end of the error log shows that the operator's recovery has failed.
		{{"multiplatforms", growErrorLog, nil}, {"multiplatforms", flipByte, []string{"EXTENT", "OFFSET"}}},
	}
	playTruthCases(t, truthCases(t, testrun.Pick(2, 36), 1), func(r *rand.Rand, n int) (truthSetup, []fault) {
		faults := cases[(n-1)%len(cases)]
		return drawTruthSetup(r, faults[0].Platform), faults
	})
}

func (s *truthSite) loseCheckpointFile() bool {
	return s.do("fault", s.name, "lose-file", "var/mqm/qmgrs/"+s.name+"/"+checkpointFile).ok()
}

// growErrorLog puts 65 MiB before the records, and keeps MQ from beginning a new file.
func (s *truthSite) growErrorLog() bool {
	dataDir := systemDir + "var/mqm/qmgrs/" + s.name
	ini, err := os.ReadFile(s.path(dataDir, "qm.ini"))
	s.check(err)
	s.write(dataDir+"/qm.ini", string(ini)+"QMErrorLog:\n   ErrorLogSize=268435456\n")
	s.system.shutDown(s)
	s.restart()

	path := s.path(dataDir, "errors", "AMQERR01.LOG")
	records, err := os.ReadFile(path)
	s.check(err)
	f, err := os.Create(path)
	s.check(err)
	_, err = f.WriteAt(append([]byte("\n-----\n"), records...), 65<<20)
	s.check(err)
	s.check(f.Close())
	s.trace = append(s.trace, "# the error log has grown by 65 MiB")
	return true
}

// loseTape writes archive logs to tapes that are not catalogued, and removes them.
func (s *truthSite) loseTape() bool {
	const archiveLogs = "dasd/MQ.QM01.ARC?.*.A[0-9]*"
	catalogued := map[string]bool{}
	for _, file := range s.systemFiles(archiveLogs) {
		catalogued[file] = true
	}
	s.do("mqsc", "QM01", "SET ARCHIVE UNIT(TAPE) CATALOG(NO) ARCRETN(30)")
	s.system.writeLog(s)
	s.system.writeLog(s)
	isLost := false
	for _, file := range s.systemFiles(archiveLogs) {
		if !catalogued[file] {
			s.trace = append(s.trace, "rm "+systemDir+file)
			s.check(os.Remove(s.path(systemDir, file)))
			isLost = true
		}
	}
	return isLost
}
