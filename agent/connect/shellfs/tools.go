package shellfs

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
)

// Shell functions for what POSIX has no single tool for. They hide the differences between
// hosts from the scripts.
const (
	// describeFunc defines "describe FILE...", which prints a line for each file, such as
	//
	//	S0000001.LOG/-1/16785408/1779926400.000000000
	//
	// with the name, the type and link count, the size and the modification time. If $long is
	// set, /INODE/MODE/UID:GID/USER:GROUP follows.
	//
	// The time identifies a version of a file, so it never comes from ls, which prints only
	// the minute or the day. It comes from the stat of GNU or BusyBox, from perl, which is part
	// of AIX, or from the header of an archive. pax is slow, and gives 0 for an unreadable file.
	describeFunc = `long=
case $(stat -c %.9Y / 2>/dev/null || perl -e 'print "perl"' 2>/dev/null) in
[0-9]*.*) describe() { stat -c "%n/%.1A%h/%s/%.9Y${long:+/%i/%A/%u:%g/%U:%G}" -- "$@"; };;
[0-9]*) describe() {
	lines=$(stat -c "%n/%.1A%h/%s/%Y//%y${long:+/%i/%A/%u:%g/%U:%G}" -- "$@"); code=$?
	printf '%s\n' "$lines" | sed 's|//[^.]*\(\.[0-9]*\)[^/]*|\1|' && return $code
};;
perl) describe() { perl -e '` + describePerl + `' -- "$long" "$@"; };;
*) describe() {
	command -v pax >/dev/null || { echo "the host needs stat, perl or pax" >&2; return 1; }
	code=0; for file in "$@"; do (from_header) || code=1; done; return $code
}
from_header() {
	set -f; numeric=$(ls -ldin -- "$file") && named=$(ls -ld -- "$file") || exit 1
	octal=$({ pax -w -d -x ustar "./$file" | dd bs=1 skip=136 count=12 | tr -cd 01234567; } 2>/dev/null)
	set -- $named; owner=$3:$4; set -- $numeric
	printf '%s/%.1s%s/%s/%d.000000000%s\n' "$file" "$2" "$3" "$6" "0$octal" "${long:+/$1/$2/$4:$5/$owner}"
};;
esac
`
	describePerl = `BEGIN { eval { require Time::HiRes; Time::HiRes->import("lstat") } }
$long = shift;
for $name (@ARGV) {
	(undef, $inode, $bits, $links, $uid, $gid, undef, $size, undef, $time) = lstat($name) or do { $name =~ tr/\n/?/; warn "$name: $!\n"; $code = 1; next };
	$mode = substr("?pc?d?b?-?l?s???", $bits >> 12 & 15, 1);
	printf "%s/%s%s/%s/%.9f", $name, $mode, $links, $size, $time;
	$mode .= $bits & 0400 >> $_ ? substr("rwx", $_ % 3, 1) : "-" for 0..8;
	$bits & 010000 >> $_ and substr($mode, 3 * $_, 1) =~ tr/x-/sS/ for 1..3;
	substr($mode, 9) =~ tr/sS/tT/;
	print "/$inode/$mode/$uid:$gid/", $owners{$uid, $gid} ||= getpwuid($uid) . ":" . getgrgid($gid) if $long;
	print "\n";
}
exit $code`

	// flushFunc defines "flush PATH", which makes a file or directory durable. On AIX, sync
	// does not wait, and fsync needs a file that is open for writing. If sync also fails for
	// the root directory, the cause is not the disk.
	flushFunc = `flush() {
	if test -f "$1" && test -w "$1" && perl -MIO::Handle -e 1 2>/dev/null
	then perl -MIO::Handle -e 'open(F, "+<", $ARGV[0]) && F->sync or warn("$ARGV[0]: $!\n"), exit 1' -- "$1"
	else reason=$(sync "$1" 2>&1) || if sync / 2>/dev/null; then echo "$reason" >&2; return 1; else sync; fi
	fi
}
`

	// sha256Func defines "sha256", which prints a line with the SHA-256 of its input, or exits with exitNoTool.
	// $low is the prefix for a low priority, or empty. Linux and BusyBox have sha256sum, and AIX has the other two.
	sha256Func = `sha256() {
	if command -v sha256sum >/dev/null; then $low sha256sum
	elif command -v openssl >/dev/null; then $low openssl dgst -sha256
	elif perl -MDigest::SHA -e 1 2>/dev/null; then $low perl -MDigest::SHA -e 'print Digest::SHA->new(256)->addfile(*STDIN)->hexdigest, "\n"'
	else exit 66
	fi
}
`

	// firstBytesFunc defines "first_bytes COUNT FILE FILE...", which precedes each file with
	// "\n==> FILE <==\n". POSIX has had head -c only since 2024.
	firstBytesFunc = `if head -c 1 /dev/null >/dev/null 2>&1
then first_bytes() { echo; head -c "$@" 2>/dev/null; }
else first_bytes() {
	count=$1; shift
	for file in "$@"; do test -r "$file" && printf '\n==> %s <==\n' "$file" && { dd if="$file" bs="$count" count=1 2>/dev/null || echo unreadable; }; done
}
fi
`

	// ignoreVanishedFunc defines "ignore_vanished COMMAND...", which also succeeds if the
	// command only reports that files ./NAME are gone. Other users can remove files at any time.
	ignoreVanishedFunc = `ignore_vanished() {
	{ reason=$("$@" 2>&1 >&3); code=$?; } 3>&1
	test $code = 0 && return
	test $code = 1 && test -n "$reason" &&
		reason=$(printf '%s\n' "$reason" | sed -e '/\.\/.*No such file or directory$/d' -e '/\.\/.*does not exist\.$/d') &&
		test -z "$reason" && return
	printf '%s\n' "$reason" >&2; return 1
}
`

	// requireFunc defines "require PATH", which exits unless the path exists: with
	// exitNotExist if it is missing and not merely inaccessible. AIX's ls has other messages
	// than Linux, and they may not distinguish the two.
	requireFunc = `require() {
	test -e "$1" && return
	reason=$(ls -dL -- "$1" 2>&1) && return
	parent=$1
	until test -e "$parent/" || test "$parent" = "${parent%/*}"; do parent=${parent%/*}; done
	case $reason in *"No such file or directory" | *"$1 does not exist." | *"$1 not found") test -x "$parent/." && exit 65;; esac
	printf '%s\n' "$reason" >&2; exit 1
}
`
)

// describeFile returns what "describe" prints for a regular file with one link.
func describeFile(name string, size int64, modified time.Time) string {
	return fmt.Sprintf("%s/-1/%d/%d.%09d", name, size, modified.Unix(), modified.Nanosecond())
}

// cutEntry parses the first file in the long output of "describe ./NAME...". A name can contain
// a newline, but no slash.
func cutEntry(text string) (e connect.DirEntry, rest string, err error) {
	rest, hasPrefix := strings.CutPrefix(text, "./")
	e.Name, rest, _ = strings.Cut(rest, "/")
	line, rest, isComplete := strings.Cut(rest, "\n")
	fields := strings.SplitN(line, "/", 7)
	if !hasPrefix || !isComplete || len(fields) != 7 || len(fields[4]) < len("-rwxrwxrwx") {
		return e, "", fmt.Errorf("unexpected description of a file: %.200q", text)
	}
	integer, fraction, _ := strings.Cut(fields[2], ".")
	size, sizeErr := strconv.ParseInt(fields[1], 10, 64)
	seconds, secondsErr := strconv.ParseInt(integer, 10, 64)
	if errors.Is(secondsErr, strconv.ErrRange) { // perl rounds the largest times up
		secondsErr = nil
	}
	nano, nanoErr := strconv.ParseUint(fraction, 10, 32)
	isDevice := strings.ContainsAny(fields[4][:1], "bc") // ls prints no size for it
	if sizeErr != nil && !isDevice || size < 0 || secondsErr != nil || nanoErr != nil || len(fraction) != 9 {
		return e, "", fmt.Errorf("unexpected size or time of %q: %q", e.Name, line)
	}
	if seconds != 0 {
		e.Modified = time.Unix(seconds, int64(nano))
	}
	uid, gid, _ := strings.Cut(fields[5], ":")
	user, group, _ := strings.Cut(fields[6], ":")
	e.Size = size
	e.Mode = fields[4][:len("-rwxrwxrwx")]
	e.Owner = nameOrID(user, uid) + ":" + nameOrID(group, gid)
	return e, rest, nil
}

func nameOrID(name, id string) string {
	if name == "" || name == "UNKNOWN" {
		return id
	}
	return strings.ReplaceAll(name, " ", "_") // as in "domain users"
}

// checkScript prints "begin", the tools that do not work, and "end". A tool
// that changes files gets a path that cannot exist. If its error names that path, it has
// accepted the options.
const checkScript = describeFunc + flushFunc + firstBytesFunc + `cd / || exit 1
echo begin
expect() { case $2 in $3) ;; *) echo "$1,";; esac; }
none=/dev/null/mqhk-check zero='\000' script='echo "$1"'
for tool in "rm --" "mv -f -- $none" "ln -- $none" "chmod u=rw,g=,o=" "chown 0:0" "ls -ldn --"; do
	expect "${tool%% *}" "$($tool $none 2>&1)" "*$none*"
done
expect "stat (or perl or pax)" "$(describe dev)" 'dev/d*/*/[1-9]*.?????????'
expect "head (or dd)" "$(first_bytes 2 /dev/null /dev/zero | tr "$zero" x)" '*/dev/zero <==?xx'
expect cat "$(echo x | cat)" x
expect date "$(date +%H:%M)" '??:??'
expect df "$(df -Pk -- /dev)" '*[0-9] *'
expect find "$(find . -prune -exec sh -c "$script" sh {} +)" .
expect sed "$(echo x | sed s/x/y/)" y
expect sleep "$(sleep 0 && echo x)" x
expect sync "$(flush / && echo x)" x
expect tr "$(printf "x${zero}y" | tr -d "$zero")" xy
expect wc "$(echo x | wc -c)" '*2'
echo end`

// CheckTools returns an error if a tool that the file operations need is missing or does not
// work. It changes nothing.
func CheckTools(ctx context.Context, shell connect.Executor) error {
	result, err := shell.Run(ctx, []string{"sh", "-c", checkScript}, nil)
	broken, isComplete := strings.CutSuffix(strings.ReplaceAll(string(result.Stdout), "\n", " "), "end ")
	greeting, broken, _ := strings.Cut(broken, "begin ")
	switch {
	case err != nil:
		return err
	case !isComplete:
		return fmt.Errorf("sh does not work: %w", connect.NewExitError(result))
	case greeting != "":
		return fmt.Errorf("a startup file of sh prints %.80q; let it print only to a terminal", greeting)
	case broken != "":
		return fmt.Errorf("missing or not working: %s; install them, or correct PATH on the host", strings.TrimSuffix(broken, ", "))
	}
	return nil
}
