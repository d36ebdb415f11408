//go:build unix

package scriptfiles_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/scriptfiles"
)

func TestRead(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"check_age": ". ./mq-util.sh", "check_depth": "", "mq-util.sh": "check_age", "helper.py": "", "helper.py.bak": "", "binary": "\x00 helper",
		"lib/__init__.py": "", "lib/.swap.py": "", "functions": "", "last_run": "helper", "lib/__pycache__/a.pyc": "", "lib/MQ/Util.pm": "",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		mode := os.FileMode(0o600)
		if strings.HasPrefix(name, "check_") || name == "binary" {
			mode = 0o700
		}
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(".", dir+"/loop"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ text, argument, want string }{
		{"echo OK # \n  # see check_age", "", ""},
		{`exec "$(dirname "$0")/check_depth"`, "", "check_depth"},
		{`"${0%/*}/${1:-check_age}"`, "", "check_age mq-util.sh"},
		{`"$dir/$1"`, "check_depth", "check_depth"},
		{`"$dir/check_$1"`, "", "check_age check_depth mq-util.sh"},
		{"from helper import ask", "", "helper.py"},
		{"import lib.queues", "", "lib/__init__.py"},
		{`use lib "$Bin/lib"; use MQ::Util;`, "", "lib/__init__.py lib/MQ/Util.pm"},
		{`cd "$dir" && . ./functions` + "\ndate > ./last_run", "", "functions"},
		{"./binary; ./loop/own", "", "binary"},
	} {
		if err := os.WriteFile(dir+"/own", []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		script, err := scriptfiles.Read(dir+"/own", []string{c.argument})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, file := range script.Programs[1:] {
			names = append(names, strings.TrimPrefix(file.Path, dir+"/"))
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.text, got, c.want)
		}
	}
}
