#!/bin/sh
# Runs after an installation or upgrade of the deb or rpm. It does not enable the service.
set -e

getent group mqhk >/dev/null || groupadd --system mqhk
getent passwd mqhk >/dev/null ||
  useradd --system --gid mqhk --home-dir /var/lib/mqhk --no-create-home \
    --shell /usr/sbin/nologin --comment "IBM MQ log housekeeping" mqhk

# An existing directory keeps its owner, which may be mqm.
for dir in /etc/mqhk /var/lib/mqhk; do
  [ -e "$dir" ] || install -d -m 700 -o mqhk -g mqhk "$dir"
done

# Restart the agent only if it is running. A failure is in the journal and must not leave
# the package half installed.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  systemctl try-restart mqhk.service || true
fi
