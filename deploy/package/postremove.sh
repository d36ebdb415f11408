#!/bin/sh
# Runs after a removal. Even a purge keeps the ledger and the configuration, and the user
# that owns them: they are needed to restore logs from a store.
set -e

if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi

case "$1" in
purge | 0) # from dpkg and rpm
  for dir in /etc/mqhk /var/lib/mqhk; do
    if [ -d "$dir" ] && ! rmdir "$dir" 2>/dev/null; then
      echo "mqhk: kept $dir; delete it when you no longer need to restore logs from a store"
    fi
  done
  ;;
esac
