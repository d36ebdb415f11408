//go:build unix

package acl

import (
	"errors"
	"io/fs"
	"maps"
	"strings"
	"testing"
)

const (
	self  = 4711 // also the ID of the private group
	other = 1234567
)

// tree is a file system, by absolute path.
type tree map[string]file

func (t tree) checker() checker {
	return checker{
		self:           self,
		isPrivateGroup: func(gid int) bool { return gid == self },
		lstat: func(path string) (file, error) {
			f, ok := t[path]
			if !ok {
				return f, fs.ErrNotExist
			}
			return f, nil
		},
	}
}

func directory(mode fs.FileMode) file { return file{mode: fs.ModeDir | mode} }

func link(target string) file { return file{mode: fs.ModeSymlink | 0o777, link: target} }

// Each change is made to each step of a path in turn.
func TestEveryStepIsChecked(t *testing.T) {
	const path = "/etc/mqhk/../shared/site.hcl"
	steps := tree{
		"/etc":                 directory(0o755),
		"/etc/mqhk":            link("/srv/current"),
		"/srv":                 directory(0o755),
		"/srv/current":         directory(0o755),
		"/srv/shared":          directory(0o755),
		"/srv/shared/site.hcl": link("./../site.hcl"),
		"/srv/site.hcl":        {mode: 0o644},
	}
	for _, change := range []struct {
		uid, gid int
		mode     fs.FileMode
		hasACL   bool
		remedy   string // empty if the change is accepted
	}{
		{uid: self},
		{gid: other},
		{gid: self, mode: groupWrite},
		{uid: other, remedy: "chown -h 4711 "},
		{mode: otherWrite, remedy: "chmod go-w "},
		{gid: other, mode: groupWrite, remedy: "chmod go-w "},
		{gid: self, mode: groupWrite, hasACL: true, remedy: "chmod go-w "},
	} {
		for step, f := range steps {
			changed := maps.Clone(steps)
			changed[step] = file{mode: f.mode | change.mode, uid: change.uid, gid: change.gid, hasACL: change.hasACL, link: f.link}
			err := changed.checker().check(path)
			if change.remedy == "" || f.link != "" && change.uid != other { // the mode of a link means nothing
				if err != nil {
					t.Errorf("%s with %+v: %v", step, change, err)
				}
			} else if !errors.As(err, new(*AccessError)) || !strings.HasSuffix(err.Error(), change.remedy+step) {
				t.Errorf("%s with %+v: got %v", step, change, err)
			}
		}
	}
}

func TestSharedDirectories(t *testing.T) {
	files := tree{
		"/":                          directory(0o755),
		"/tmp":                       directory(fs.ModeSticky | 0o777),
		"/tmp/ours":                  {uid: self},
		"/tmp/theirs":                {uid: other},
		"/tmp/loop":                  link("loop"),
		"/open":                      directory(0o777),
		"/open/..data":               {mode: fs.ModeSymlink, link: "..2026", uid: other},
		"/configmap":                 directory(0o777),
		"/configmap/site.hcl":        link("..data/site.hcl"),
		"/configmap/..data":          link("..2026"),
		"/configmap/..2026":          directory(0o755),
		"/configmap/..2026/site.hcl": {mode: 0o644},
		"/emptydir":                  {mode: fs.ModeDir | 0o777, device: 1},
	}
	for _, test := range []struct {
		path    string
		isInPod bool
		want    string // empty if the path is accepted
	}{
		{path: "/tmp/ours"},
		{path: "/tmp/new/state"},
		{path: "/tmp/theirs", want: "sudo -u '#1234567'"},
		{path: "/tmp/.", want: "mkdir -m 700 /tmp/mqhk"},
		{path: "/tmp/loop", want: "too many symbolic links"},
		{path: "/open/new", isInPod: true, want: "chmod go-w /open"},
		{path: "/configmap"},
		{path: "/configmap/site.hcl"},
		{path: "/emptydir", isInPod: true},
		{path: "/emptydir", want: "chmod go-w /emptydir"},
	} {
		c := files.checker()
		c.isInPod = test.isInPod
		err := c.check(test.path)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}

func TestPrivateGroups(t *testing.T) {
	const groups = "root:x:0:\nusers:x:100:\nmqm:x:900:ann\nann:x:1001:\nbob:x:1002:ann\ncyd:x:1003:\n"
	const users = "root:x:0:0::/root:/bin/bash\nhalt:x:7:0::/sbin:/sbin/halt\nann:x:1000:1001::/:/bin/bash\ndev:x:1004:1003::/:/bin/sh\n"
	ann := account{1000, "ann", []int{1001, 100, 900, 2000, 1500}}
	for _, test := range []struct {
		account account
		gid     int
		want    bool
	}{
		{ann, 1001, true},
		{ann, 0, true},
		{ann, 2000, true}, // fsGroup
		{ann, 2001, false},
		{ann, 1500, false}, // the directory service does not respond
		{ann, 100, false},
		{ann, 900, false},
		{account{900, "mqm", []int{900}}, 900, true},
		{account{1002, "bob", []int{1002}}, 1002, false},
		{account{1003, "cyd", []int{1003}}, 1003, false},
		{account{0, "root", []int{0}}, 1001, false},
	} {
		g := parseGroup(test.gid, groups, users)
		g.isUnassigned = test.gid >= 2000
		if got := g.isPrivateTo(test.account); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
