#!/bin/sh
# Stops and disables the service before a removal, but not before an upgrade.
set -e

case "$1" in
remove | 0) # from dpkg and rpm
  if [ -d /run/systemd/system ]; then systemctl stop mqhk.service; fi
  if command -v systemctl >/dev/null; then systemctl --no-reload disable mqhk.service || true; fi
  ;;
esac
