#!/bin/sh
# mqhk collector for Multiplatforms
# queue manager  QM1
#
# Writes a transcript (the queries and responses that mqhk needs for a
# plan) to
#    mqhk-QM1.mqt
# The script is read-only apart from that file. If the file already
# exists, the script fails.
#
# Step 1: run this script on the queue manager's host
#   Use a member of group mqm, preferably mqm itself. Root is not needed:
#     . /opt/mqm/bin/setmqenv -m QM1    # or your own installation
#     sh qm1.sh
#   It works with sh on Linux and AIX and sends only display commands.
#   Each command times out after 60 seconds; set MQHK_SECONDS to change that.
#   If CHCKLOCL is REQUIRED or REQDADM, set MQHK_MQ_USER to a user, and
#   MQHK_MQ_PASSWORD_FILE to the path of a file with the password.
#
# Step 2: review the file, then mail or copy it as UTF-8
#   It contains no message data. It contains names of queues, applications,
#   users and hosts, which mqhk can anonymise (docs/reference/transcript.md).
#
# Required authority
#   runmqsc       connect, inquire and display on the queue manager and
#                 display on its queues, or membership of group mqm
#   files         read qm.ini; list the extent directory and its parent
#
# Errors
#   A failed query is reported and recorded as an ERROR block, and the
#   script continues. The exit status is 1 if neither the recovery points,
#   qm.ini nor the extents could be read; the file then only shows why.
#
# Not verified on a real system
#   AIX: without stat, perl supplies the times and owners of extents;
#     without both, ls is used and times are missing
#   runmqsc: a non-zero exit status is an error, unless AMQ8147 reports
#     that no objects match

LC_ALL=C
export LC_ALL
PATH=$PATH:/opt/mqm/bin:/usr/mqm/bin
export PATH
umask 077
set -u
set -C # never overwrite a file

QM=QM1
OUT=mqhk-QM1.mqt
ROOT=/var/mqm
if [ "$ROOT" = /var/mqm ]; then
	ROOT=${MQ_OVERRIDE_DATA_PATH:-$ROOT}
else
	MQ_OVERRIDE_DATA_PATH=$ROOT
	export MQ_OVERRIDE_DATA_PATH
fi
MQSINI=${AMQ_MQS_INI_LOCATION:-$ROOT/mqs.ini}
[ ! -d "$MQSINI" ] || MQSINI=$MQSINI/mqs.ini
MQUSER=${MQHK_MQ_USER:-}
if [ -n "$MQUSER" ] && { [ ! -r "${MQHK_MQ_PASSWORD_FILE:-}" ] || [ ! -s "$MQHK_MQ_PASSWORD_FILE" ]; }; then
	echo "mqhk collector: set MQHK_MQ_PASSWORD_FILE to a readable file with the password" >&2
	exit 1
fi
QMDIR=QM1 # default name of the queue manager's directories
SECONDS_EACH=${MQHK_SECONDS:-60}
NEWLINE='
'

# ---- running a command with a time limit

# Detect either common form of timeout. AIX has neither.
LIMIT=
if timeout -k 10 5 true >/dev/null 2>&1; then
	LIMIT="timeout -k 10 $SECONDS_EACH"
elif timeout 5 true >/dev/null 2>&1; then
	LIMIT="timeout $SECONDS_EACH"
fi

# run_limited runs a command with a timeout, passing stdin through.
run_limited() {
	if [ -n "$LIMIT" ]; then
		# shellcheck disable=SC2086 # several words
		$LIMIT "$@"
	else
		run_watched "$@" 3<&0
	fi
}

# run_watched emulates timeout with a watchdog process that polls every second.
run_watched() {
	"$@" <&3 3<&- &
	watched_pid=$!
	(
		n=0
		while kill -0 "$watched_pid"; do
			[ "$n" -ne "$SECONDS_EACH" ] || kill "$watched_pid"
			[ "$n" -le $((SECONDS_EACH + 10)) ] || kill -9 "$watched_pid"
			n=$((n + 1))
			sleep 1
		done
	) >/dev/null 2>&1 </dev/null 3<&- &
	wait "$watched_pid"
}

# ---- writing blocks

# check_write STATUS exits after a write error, since a partial transcript
# is unusable.
check_write() {
	[ "$1" -eq 0 ] && return
	echo "mqhk collector: cannot write $OUT; discard the file" >&2
	exit 1
}

# Use iconv only if it can distinguish valid from invalid UTF-8.
UTF8=no
if printf '\303\244' | iconv -f UTF-8 -t UTF-8 >/dev/null 2>&1 &&
	! printf '\344\344' | iconv -f UTF-8 -t UTF-8 >/dev/null 2>&1; then
	UTF8=yes
fi

# is_text tests that stdin has no control characters or undecodable bytes.
is_text() {
	invalid=$(tr -d '\011\012\015\040-\176' | {
		if [ "$UTF8" = yes ]; then tr -d '\200-\377'; else cat; fi
	} | wc -c)
	[ "${invalid##* }" -eq 0 ]
}

# is_utf8 tests that stdin is UTF-8. Without iconv, is_text allows only ASCII.
is_utf8() {
	[ "$UTF8" != yes ] || iconv -f UTF-8 -t UTF-8 >/dev/null 2>&1
}

# to_base64 encodes stdin as BASE64.
to_base64() {
	if printf x | base64 >/dev/null 2>&1; then
		base64
	else
		od -An -v -tu1 | awk '
			BEGIN { set = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/" }
			function out(a, b, c, k) {
				line = line substr(set, int(a / 4) + 1, 1) substr(set, (a % 4) * 16 + int(b / 16) + 1, 1)
				line = line (k > 1 ? substr(set, (b % 16) * 4 + int(c / 64) + 1, 1) : "=") (k > 2 ? substr(set, c % 64 + 1, 1) : "=")
				if (length(line) > 75) { print line; line = "" }
			}
			{ for (i = 1; i <= NF; i++) { byte[k++] = $i; if (k == 3) { out(byte[0], byte[1], byte[2], 3); k = 0 } } }
			END { if (k) out(byte[0], k > 1 ? byte[1] : 0, 0, k); if (line != "") print line }'
	fi
}

# escape_body escapes lines that begin with >>> or a backslash.
escape_body() { awk '{ if (/^>>>/ || /^\\/) print "\\" $0; else print }'; }

# header TEXT writes a header line.
header() {
	printf '>>> %s\n' "$1" >&4
	check_write $?
}

FAILED=0

# block HEADER TEXT writes a block with TEXT as its body.
block() {
	case $1 in
	ERROR*)
		FAILED=$((FAILED + 1))
		echo "mqhk collector: not answered: ${1#ERROR }" >&2
		;;
	esac
	if is_text <<END && is_utf8 <<END2; then
$2
END
$2
END2
		header "$1"
		[ -z "$2" ] && return
		escape_body >&4 <<END
$2
END
	else
		header "$1 BASE64"
		to_base64 >&4 <<END
$2
END
	fi
	check_write $?
}

# write_result HEADER STATUS TEXT writes a command's output, or an ERROR block.
write_result() {
	case $2 in
	0) block "$1" "$3" ;;
	124 | 137 | 143 | 265 | 271) # ksh93 adds 256 to the number of a signal, not 128
		block "ERROR $1" "mqhk collector: no answer within $SECONDS_EACH seconds$NEWLINE$3"
		;;
	127) block "ERROR $1" "mqhk collector: no such command$NEWLINE$3" ;;
	*) block "ERROR $1" "$3${NEWLINE}mqhk collector: exit status $2" ;;
	esac
}

# valid_path tests that a path can be written in a header.
valid_path() {
	case $1 in
	*[[:cntrl:]]* | *" #"* | *" = "* | *" BASE64") ;;
	/*) return 0 ;;
	esac
	echo "mqhk collector: skipping a path that a transcript cannot represent: $1" >&2
	return 1
}

# clock writes the current time.
clock() {
	now=$(date '+%Y-%m-%dT%H:%M:%S%z')
	case $now in
	*[-+][0-9][0-9][0-9][0-9]) now=${now%??}:${now#"${now%??}"} ;;
	*) now=$(date -u '+%Y-%m-%dT%H:%M:%SZ') ;;
	esac
	header "CLOCK $QM $now"
}

# ---- queries

# repeats_password tests whether a line of $reply is the password, alone or as the first command.
repeats_password() {
	{ awk 'NR == 1' <"$MQHK_MQ_PASSWORD_FILE"; printf '%s\n' "$reply"; } |
		awk '{ sub(/^ *(1 : *)?/, ""); sub(/[ \r]*$/, "") } NR == 1 { password = $0 ""; next } $0 == password { found = 1 } END { exit !found }'
}

# mqsc COMMAND runs one DISPLAY command and leaves its output in $reply.
# "Object not found" (AMQ8147) is a valid response.
mqsc() {
	reply=$(
		if [ -n "$MQUSER" ]; then
			{ awk 'NR == 1' <"$MQHK_MQ_PASSWORD_FILE"; printf '%s\n' "$1"; } | run_limited runmqsc -u "$MQUSER" "$QM" 2>&1
		else
			printf '%s\n' "$1" | run_limited runmqsc "$QM" 2>&1
		fi
	)
	status=$?
	if [ -n "$MQUSER" ] && repeats_password; then
		reply="runmqsc repeated the password, so its output was discarded; check that it accepts -u"
		status=20
		MQUSER=
	fi
	case $status:$reply in
	20:*AMQ8135*) MQUSER= ;; # more attempts could lock the account
	10:*AMQ8405* | 10:*AMQ8135*) ;;
	10:*AMQ8147*) status=0 ;;
	esac
	write_result "MQSC $QM: $1" "$status" "$reply"
	return "$status"
}

# query_points queries the recovery points.
query_points() {
	mqsc 'DISPLAY QMSTATUS ALL' || mqsc 'DISPLAY QMSTATUS LOG'
}

# ctl COMMAND [ARGUMENT]... runs a control command and leaves its output in $reply.
ctl() {
	reply=$(run_limited "$@" 2>&1 </dev/null)
	status=$?
	write_result "CTL $QM: $*" "$status" "$reply"
	return "$status"
}

# file PATH [NAME] records the contents of a file, under NAME if given.
file() {
	label=${2-$1}
	valid_path "$label" || return 1
	error=$( (run_limited cat "$1") 2>&1 >/dev/null </dev/null)
	status=$?
	if [ "$status" -ne 0 ]; then
		write_result "FILE $QM: $label" "$status" "$error"
		return 1
	fi
	if is_text <"$1" && is_utf8 <"$1"; then
		header "FILE $QM: $label"
		escape_body <"$1" >&4
	else
		header "FILE $QM: $label BASE64"
		to_base64 <"$1" >&4
	fi
	check_write $?
}

# value NAME prints the value of an attribute in $reply.
value() {
	awk -v name="$1" '{
		at = index(" " $0, " " name "(")
		if (at) { rest = substr($0, at + length(name) + 1); if (end = index(rest, ")")) { print substr(rest, 1, end - 1); exit } }
	}' <<END
$reply
END
}

# stanza INI KEY KIND [NAME] prints the value of a key in a stanza. INI is the
# text of an ini file or the output of dspmqinf.
stanza() {
	awk -v key="$2" -v kind="$3" -v name="${4-}" '
		function trim(s) { sub(/^[ \t]+/, "", s); sub(/[ \t\r]+$/, "", s); return s }
		function ends() { if (inside && (name == "" || found == name) && got != "" && !done) { print got; done = 1 } }
		/^[ \t]*[#;]/ { next }
		/^[ \t]*[A-Za-z]+:[ \t\r]*$/ { ends(); inside = tolower(trim($0)) == tolower(kind) ":"; found = ""; got = ""; next }
		(at = index($0, "=")) {
			k = tolower(trim(substr($0, 1, at - 1))); v = trim(substr($0, at + 1))
			if (k == "name") found = v
			if (k == tolower(key)) got = v
		}
		END { ends() }' <<END
$1
END
}

# data_dir INI prints the queue manager's data directory. INI is the text of
# mqs.ini or the output of dspmqinf.
data_dir() {
	path=$(stanza "$1" DataPath QueueManager "$QM")
	if [ -z "$path" ]; then
		prefix=$(stanza "$1" Prefix QueueManager "$QM")
		qmdir=$(stanza "$1" Directory QueueManager "$QM")
		[ -z "$prefix" ] || [ -z "$qmdir" ] || path=$prefix/qmgrs/$qmdir
	fi
	printf '%s\n' "$path"
}

# ---- directory listings: lines of "name size mtime owner mode"

# QUOTED is an awk function that quotes a name with blanks as in Go or C.
QUOTED='function quoted(s) {
	if (s !~ /[ \t"\\]/) return s
	for (out = ""; s != ""; s = substr(s, 2)) {
		c = substr(s, 1, 1)
		out = out (c == "\t" ? "\\t" : c == "\\" || c == "\"" ? "\\" c : c)
	}
	return "\"" out "\""
}'

# format_lines converts slash-separated fields to listing lines. The fields are
# size, epoch seconds, timestamp, mode, numeric owner, owner and path.
format_lines() {
	awk -F/ "$QUOTED"'
		function utc(s,   d, y, era, doe, yoe, doy, mp) {
			d = int(s / 86400); s -= d * 86400; d += 719468
			era = int(d / 146097); doe = d - era * 146097
			yoe = int((doe - int(doe / 1460) + int(doe / 36524) - int(doe / 146096)) / 365)
			doy = doe - (365 * yoe + int(yoe / 4) - int(yoe / 100)); mp = int((5 * doy + 2) / 153)
			y = yoe + era * 400; d = doy - int((153 * mp + 2) / 5) + 1; mp += mp < 10 ? 3 : -9
			return sprintf("%04d-%02d-%02dT%02d:%02d:%02d", y + (mp < 3), mp, d, int(s / 3600), int(s / 60) % 60, s % 60)
		}
		{
			fraction = match($3, /\.[0-9]+/) ? substr($3, RSTART, RLENGTH) : ""
			sub(/0+$/, "", fraction); if (fraction == ".") fraction = ""
			print quoted($NF) " " $1 " " utc($2) fraction "Z " ($6 ~ /[ \t]/ ? $5 : $6) " " $4
		}'
}

# stat_dir lists the current directory as input for format_lines.
stat_dir() {
	if stat -c '%s/%Y' . >/dev/null 2>&1; then
		run_limited find . ! -name . -prune -exec stat -c '%s/%Y/%y/%A/%u:%g/%U:%G/%n' {} +
	else
		run_limited perl -e '
			opendir(my $d, ".") or die "$!\n";
			for my $n (readdir $d) {
				next if $n eq "." || $n eq "..";
				my @s = lstat($n) or die "$n: $!\n";
				my $m = substr("?pc?d?b?-?l?s???", $s[2] >> 12 & 15, 1);
				for my $i (6, 3, 0) { my $b = $s[2] >> $i & 7; $m .= ($b & 4 ? "r" : "-") . ($b & 2 ? "w" : "-") . ($b & 1 ? "x" : "-"); }
				substr($m, 3, 1) =~ tr/x-/sS/ if $s[2] & 04000;
				substr($m, 6, 1) =~ tr/x-/sS/ if $s[2] & 02000;
				substr($m, 9, 1) =~ tr/x-/tT/ if $s[2] & 01000;
				my $u = getpwuid($s[4]); my $g = getgrgid($s[5]);
				$u = $s[4] unless defined $u; $g = $s[5] unless defined $g;
				print "$s[7]/$s[9]//$m/$s[4]:$s[5]/$u:$g/./$n\n";
			}'
	fi 2>&1 </dev/null
}

# stat_dir_retry retries in case an extent was removed during the listing.
stat_dir_retry() {
	for attempt in 1 2 3; do
		found=$(stat_dir)
		status=$?
		case $attempt$status in ?0 | ?124 | ?127 | ?137 | ?143) break ;; esac
	done
	printf '%s\n' "$found"
	return "$status"
}

# ls_dir is the fallback using ls, which does not show exact times.
ls_dir() {
	found=$(run_limited ls -lA 2>&1 </dev/null) || return
	awk "$QUOTED"'
	NF > 8 && /^[-dlps]/ {
		name = $0
		for (i = 1; i < 9; i++) sub(/^ *[^ ]+/, "", name)
		name = substr(name, 2)
		if (/^l/) sub(/ -> .*$/, "", name)
		print quoted(name) " " $5 " - " $3 ":" $4 " " $1
	}' <<END
$found
END
}

# list_dir prints the listing of the current directory.
list_dir() {
	if stat -c '%s/%Y' . >/dev/null 2>&1 || perl -e 1 >/dev/null 2>&1; then
		raw=$(stat_dir_retry)
		status=$?
		[ "$status" -ne 0 ] || raw=$(format_lines <<END
$raw
END
		)
	else
		raw=$(ls_dir)
		status=$?
	fi
	[ -z "$raw" ] || printf '%s\n' "$raw"
	return "$status"
}

# directory PATH records a listing. It records an error instead if a name
# contains a newline, which could forge a line.
directory() {
	valid_path "$1" || return 1
	reply=$(
		cd "$1" 2>&1 || exit 1
		(run_limited ls -A) 2>&1 >/dev/null </dev/null || exit
		if [ -n "$(run_limited find . ! -name . -prune -name "*$NEWLINE*" </dev/null)" ]; then
			echo 'mqhk collector: a name in it has a line end'
			exit 1
		fi
		all=$(list_dir)
		status=$?
		[ -z "$all" ] || sort <<END
$all
END
		exit "$status"
	)
	status=$?
	write_result "LOGDIR $QM: $1" "$status" "$reply"
	return "$status"
}

# disk_space PATH records file system usage, excluding space reserved for root.
disk_space() {
	valid_path "$1" || return 1
	reply=$(run_limited df -Pk "$1" 2>&1 </dev/null)
	status=$?
	if [ "$status" -eq 0 ]; then
		reply=$(awk 'NR > 1 { for (i = 5; i <= NF; i++) if ($i ~ /^[0-9]+%$/) { free = ($(i - 1) > 0 ? $(i - 1) : 0); printf "size %.0f\nfree %.0f\n", ($(i - 2) + free) * 1024, free * 1024; exit } }' <<END
$reply
END
		)
	fi
	write_result "SPACE $QM: $1" "$status" "$reply"
}

# ---- main: run the queries in the same order as a plan

case $OUT in /*) ;; *) OUT=$(pwd)/$OUT ;; esac
exec 4>"$OUT" || exit 1
printf '# mqhk transcript, written by the collector for Multiplatforms\n# %s\n' "$(uname -sr)" >&4
check_write $?
header "QMGR $QM multiplatforms"
header "ZONE $QM "Europe/Berlin
clock

DATA=
if file "$MQSINI" /var/mqm/mqs.ini; then
	DATA=$(data_dir "$(cat "$MQSINI")")
fi
if ctl dspmqinf "$QM" && [ -z "$DATA" ]; then
	DATA=$(data_dir "$reply")
fi
[ -n "$DATA" ] || DATA=$ROOT/qmgrs/$QMDIR
while [ "$DATA" != "${DATA%/}" ]; do DATA=${DATA%/}; done
ctl dspmq -m "$QM" -o status -x
COLLECTED=no
case $reply in
*'STATUS(Replica)'*) ctl dspmq -m "$QM" -o nativeha -x ;;
*'STATUS(Running '* | *'not available)'*) COLLECTED=yes ;; # a passive node has no files
esac
case $reply in
*'STATUS(Ended '* | *'not available)'*) ctl dspmq -m "$QM" -o all ;;
esac
case $reply in
*'DRROLE(Secondary)'*) COLLECTED=yes ;; # nor has the secondary of an RDQM pair
esac
ctl id
file "$DATA/qm.ini" && COLLECTED=yes
INI=$DATA/qm.ini

query_points && COLLECTED=yes
QMSTATUS=$reply
LOG=$(value LOGPATH)
if [ -z "$LOG" ] && [ -r "$INI" ]; then
	LOG=$(stanza "$(cat "$INI")" LogPath Log)
	while [ "$LOG" != "${LOG%/}" ]; do LOG=${LOG%/}; done
	[ -z "$LOG" ] || LOG=$LOG/active
fi
[ -n "$LOG" ] || LOG=$ROOT/log/$QMDIR/active
while [ "$LOG" != "${LOG%/}" ]; do LOG=${LOG%/}; done

clock
directory "$LOG" && COLLECTED=yes
directory "${LOG%/*}"
query_points

# If the queue manager did not report its recovery points, copy the error logs.
case $QMSTATUS in
*RECLOG\(S[0-9]*MEDIALOG\(S[0-9]* | *MEDIALOG\(S[0-9]*RECLOG\(S[0-9]*) ;;
*)
	for n in 1 2 3; do
		file "$DATA/errors/AMQERR0$n.LOG"
		[ ! -f "$DATA/errors/AMQERR0$n.json" ] || file "$DATA/errors/AMQERR0$n.json"
	done
	;;
esac
disk_space "$LOG"
[ ! -r "$INI" ] || disk_space "$INI"
mqsc 'DISPLAY QMGR QMID'
mqsc 'DISPLAY CONN(*) ALL'
mqsc 'DISPLAY QSTATUS(*) TYPE(QUEUE) ALL'
mqsc 'DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE'
echo "mqhk collector: wrote $OUT; failed queries: $FAILED" >&2
if [ "$COLLECTED" = no ]; then
	echo "mqhk collector: no data was collected for queue manager $QM; check its name and that it is on this host" >&2
	exit 1
fi
