# Every command of a fake installation of IBM MQ. It refuses what MQ refuses, and passes the rest
# to the simulator's command in real/. docs/development/evidence.md has the sources.
#
# $installation and $version describe the installation, and $qm is the last argument. Files:
#
#	associated/NAME  the path and the version of a queue manager's installation
#	password/NAME    the password of mqadmin, if that queue manager has CHCKLOCL(REQUIRED)
#	relocated        exists if the data and mqs.ini are relocated
#	secondary        exists if the host is the secondary of an RDQM pair for disaster recovery
#	arguments, refused   logs of all command lines, and of wrong passwords
name=${0##*/}
echo "$name $*" >>arguments
fail() { echo "$2" >&2; exit "$1"; }

if test -f relocated && test "$name" != dspmqver; then
	test "$MQ_OVERRIDE_DATA_PATH" = "$data" || fail 71 'AMQ6119S: An internal IBM MQ error has occurred.'
	test "$AMQ_MQS_INI_LOCATION" = "$PWD/etc/it's.ini" || fail 72 'AMQ7048E: The queue manager name is either not valid or not known.'
fi

user= previous=
for argument; do
	shift
	case $name:$previous:$argument in
	runmqsc:*:-u | dmpmqcfg:*:-u) ;;
	runmqsc:-u:* | dmpmqcfg:-u:*) user=$argument ;;
	*) set -- "$@" "$argument" ;;
	esac
	test "$previous" = -m && qm=$argument
	previous=$argument
done

case $name in
dspmqver)
	real/dspmqver "$@" | sed "s|^\(InstPath: *\).*|\1$installation|; s|^\(Version: *\).*|\1$version|; s|Yes\$|No|"
	exit
	;;
dspmq)
	if test -f secondary; then
		printf 'QMNAME(QM1) STATUS(Ended immediately)'
		case $* in *'-o all'* | *'-o inst'*) printf ' INSTPATH(%s)' "$installation" ;; esac
		case $* in *'-o all'* | *'-o dr'*) printf ' DRROLE(Secondary)' ;; esac
		echo
		exit
	fi
	output=$(real/dspmq "$@") || exit
	echo "$output" | while IFS= read -r line; do
		case $line in *INSTPATH*)
			listed=${line#QMNAME(}
			read -r path level <"associated/${listed%%)*}"
			line="${line%INSTPATH*}INSTPATH($path) INSTVER($level)"
			;;
		esac
		echo "$line"
	done
	exit
	;;
crtmqm)
	case $qm in $only) ;; *) exit 71 ;; esac
	echo "$installation $version" >"associated/$qm"
	;;
dspmqinf | amqs*) exec "real/$name" "$@" ;;
esac

read -r path level <"associated/$qm"
if test "$path" != "$installation"; then
	test "$name" = runmqsc && status=20 || status=62
	fail $status "AMQ5691E: Queue manager '$qm' is associated with a different installation."
fi
test -f secondary && fail 20 'AMQ8146E: IBM MQ queue manager not available.'

case $name in runmqsc | dmpmqcfg)
	if test -n "$user"; then
		IFS= read -r password
		printf 'Enter password:\n********\n'
	fi
	if test -f "password/$qm" && test "$user:$password" != "mqadmin:$(cat "password/$qm")"; then
		test -z "$user" || echo "$user" >>refused
		printf 'Starting MQSC for queue manager %s.\nAMQ8135E: Not authorized.\n\nNo MQSC commands read.\n' "$qm"
		exit 20
	fi
	;;
esac
if test -f relocated && test "$name" = crtmqm; then # the simulator writes only its own mqs.ini
	real/crtmqm "$@" && real/dspmqinf "$qm" >>"$AMQ_MQS_INI_LOCATION"
	exit
fi
exec "real/$name" "$@"
