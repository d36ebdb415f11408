#!/bin/sh
# Unpacks $ARCHIVE, or the named parts of it, and edits its policies as the changelog says.
set -e
tar -xzf "$ARCHIVE" "$@"
find . -path '*/mqhk.d/policy.hcl' | while read -r policy; do
  sed -i 's/min_age/recovery_window/' "$policy"
  grep -q 'mode *= "apply"' "$policy" || sed -i '/extends/a\  mode = "apply"' "$policy"
  # A window in a task overrides this one.
  grep -q '^  recovery_window ' "$policy" || sed -i '/extends/a\  recovery_window = "0s"' "$policy"
done
