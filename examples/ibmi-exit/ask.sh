#!/QOpenSys/usr/bin/sh
# ask.sh QUEUE-MANAGER LIBRARY RECEIVER TRANSCRIPT
#
# Exits with 77 if mqhk allows the deletion. Success is not 0, because an empty
# script or a login shell would also exit with 0.
umask 077
host=mqhk@mqhk.example.com # EDIT
log=/QOpenSys/var/mqhk/ask.log
[ $# -eq 4 ] && [ -s "$4" ] || exit 1
answer=$(/QOpenSys/usr/bin/ssh -T -o BatchMode=yes -o StrictHostKeyChecking=yes \
  -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=4 \
  "$host" "eligible $1 $2/$3" < "$4" 2>> "$log")
status=$?
echo "$(date '+%Y-%m-%d %H:%M:%S') $1 $2/$3 status $status: $answer" >> "$log"
[ "$status" -eq 0 ] || exit 1
case "$answer" in
  *"ELIGIBLE $1 $2/$3") exit 77 ;;
esac
exit 1
