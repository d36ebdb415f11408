package qmgr

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// runLoad advances the log and the clock. Each round leaves one more message on Q.
func (s *fixture) runLoad(rounds int) {
	s.Helper()
	for range rounds {
		s.put("Q", payload(60_000))
		s.put("LOAD", payload(60_000))
		_, err := s.m.Get(s.ctx, "LOAD")
		s.must(err)
		s.clock.advance(time.Minute)
		s.must(s.m.Tick(s.ctx))
	}
}

// No message is lost if an outdated log control file is restored after a crash. Newer
// extents are found by their headers, even in a circular log that has reused its files.
func TestStaleControlFile(t *testing.T) {
	for _, kind := range logKinds {
		for _, rounds := range []int{1, 4, 8, 12, 16, 40} {
			settings := extents.Settings{Kind: kind, Primary: 6, Secondary: 4, FilePages: 64}
			s := newMemoryFixture(t, Spec{Log: settings})
			s.start()
			s.define("Q", "LOAD")
			s.runLoad(5)
			control := s.m.LogDir() + "/" + extents.ControlName
			old, err := s.crashDisk.Contents(control)
			s.must(err)
			s.runLoad(rounds)
			s.must(s.m.Crash())
			s.crashDisk.Put(control, old)
			s.reopen()
			s.start()
			if depth, err := s.m.Depth("Q"); err != nil || depth != 5+rounds {
				t.Errorf("%s, %d rounds: %d messages of %d, %v", kind, rounds, depth, 5+rounds, err)
			}
			s.runLoad(12) // must not overwrite records that the next start needs
			s.must(s.m.Crash())
			s.reopen()
			s.start()
			if depth, err := s.m.Depth("Q"); err != nil || depth != 17+rounds {
				t.Errorf("%s, %d rounds: %d messages of %d at the next start, %v", kind, rounds, depth, 17+rounds, err)
			}
		}
	}
}

// If an extent newer than the outdated control file is missing, the start fails and names
// it. Once it is restored, the start recovers all messages.
func TestStaleControlFileWithMissingExtent(t *testing.T) {
	for _, kind := range logKinds {
		s := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: kind, Primary: 20, Secondary: 4, FilePages: 64}})
		s.start()
		s.define("Q", "LOAD")
		s.runLoad(5)
		control := s.m.LogDir() + "/" + extents.ControlName
		old, err := s.crashDisk.Contents(control)
		s.must(err)
		listed := s.m.logOwner.log.Current()
		u, err := s.m.Begin("LONG") // holds back the restart point
		s.must(err)
		_, err = u.Put(s.ctx, "Q", persistent("uncommitted"))
		s.must(err)
		s.runLoad(8)
		all := s.m.logOwner.log.Segments()
		missing := all[len(all)-2].Name
		if strings.HasSuffix(missing, listed) {
			t.Fatal("the log did not advance")
		}
		s.must(s.m.Crash())
		content, err := s.crashDisk.Contents(missing)
		s.must(err)
		s.must(s.crashDisk.Remove(missing))
		s.crashDisk.Put(control, old)
		s.reopen()
		_, err = s.m.Start(s.ctx)
		s.wantMessageID(err, "AMQ7017")
		if kind == extents.Linear && !strings.Contains(err.Error(), missing[strings.LastIndex(missing, "/")+1:]) {
			t.Errorf("%v does not name %s", err, missing)
		}
		s.crashDisk.Put(missing, content)
		s.reopen()
		s.start()
		if depth, err := s.m.Depth("Q"); err != nil || depth != 13 {
			t.Errorf("%s: %d messages, %v", kind, depth, err)
		}
	}
}

// A foreign file with the name of the next extent is left untouched. Applications get
// reason 2102, the error log names the file once, and ticks and a clean end still
// succeed. Work resumes when the file is removed.
func TestNextExtentNameTaken(t *testing.T) {
	for name, content := range map[string]string{"note": "some note", "long": strings.Repeat("junk", 1300)} {
		s := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 20, FilePages: 64}})
		s.start()
		s.define("Q")
		taken := s.m.LogDir() + "/active/S0000004.LOG"
		s.crashDisk.Put(taken, []byte(content))
		n := len(s.loggedIDs(0))
		var err error
		for range 40 {
			if _, err = s.m.Put(s.ctx, "Q", persistent(payload(60_000))); err != nil {
				break
			}
		}
		s.wantReason(err, ResourceProblem)
		s.wantMessageID(err, "AMQ6767")
		s.clock.advance(time.Hour)
		s.must(s.m.Tick(s.ctx))
		_, err = s.m.Put(s.ctx, "Q", persistent(payload(60_000)))
		s.wantReason(err, ResourceProblem)
		if logged := strings.Join(s.loggedIDs(n), " "); strings.Count(logged, "AMQ6767") != 1 {
			t.Errorf("%s: logged %s", name, logged)
		}
		depth, err := s.m.Depth("Q")
		s.must(err)
		s.end()
		if got, err := s.crashDisk.Contents(taken); err != nil || string(got) != content {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		s.reopen()
		s.start()
		s.must(s.crashDisk.Remove(taken))
		s.must(s.m.Checkpoint(s.ctx))
		for range 10 {
			s.put("Q", payload(60_000))
		}
		if newDepth, err := s.m.Depth("Q"); err != nil || newDepth != depth+10 {
			t.Errorf("%s: %d messages, %v", name, newDepth, err)
		}
		if _, err := s.crashDisk.Contents(taken); errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the log did not advance", name)
		}
	}
}
