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

# service_property NAME prints a property of the service, or nothing without systemd.
service_property() {
  [ ! -d /run/systemd/system ] || systemctl show --property="$1" --value mqhk.service
}

# Prints the service's environment as lines NAME=VALUE. The files are not sourced, because
# systemd allows characters such as & and $ in a value without quotes.
service_environment() {
  service_property Environment | xargs -r printf '%s\n'
  files="$(service_property EnvironmentFiles | sed 's/ (ignore_errors=.*//')"
  echo "${files:-/etc/default/mqhk}" | while read -r file; do
    [ ! -r "$file" ] || sed -nE "s/^\s*([A-Za-z_][A-Za-z0-9_]*)\s*=\s*(\"(.*)\"|'(.*)'|(.*\S))\s*$/\1=\3\4\5/p" "$file" | awk 1
  done
}

# Prints the errors that this version finds in the configuration, or the line to add if a missing
# recovery window stops the cleaning. The result depends on the user and on the secrets in the
# environment. They go through a pipe, because every user can read a command line. The check starts
# the site's plugins, so it must not have root's terminal.
check_configuration() {
  ls /etc/mqhk/*.hcl >/dev/null 2>&1 || return 0
  user="$(service_property User)"
  user="${user:-$(stat -c %U /var/lib/mqhk)}"
  # shellcheck disable=SC2016 # the inner shell expands it
  validate='while IFS= read -r setting; do [ -z "$setting" ] || export "$setting"; done
    exec /usr/bin/mqhk policy validate --config /etc/mqhk --state /var/lib/mqhk'
  output="$(cd / && service_environment |
    env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
      setsid --wait timeout 60 runuser -u "$user" -- sh -c "$validate" 2>&1)"
  case $? in
  0)
    warning="$(printf '%s\n' "$output" | sed -n '/^Warning: no policy sets recovery_window/,$p')"
    [ -z "$warning" ] || printf 'mqhk: this version deletes log only if a policy has a recovery window:\n\n%s\n\n' "$warning"
    ;;
  4)
    printf 'mqhk: this version finds errors in /etc/mqhk:\n\n%s\n\n' "$output"
    echo "mqhk: correct them now. An agent that cannot load its files deletes nothing, and raises an alarm."
    ;;
  *) printf 'mqhk: cannot check /etc/mqhk; run "mqhk policy validate" as the user %s\n%s\n' "$user" "$output" ;;
  esac
}

check_configuration >&2 || true

# Restart the agent only if it is running. A failure is in the journal and must not leave
# the package half installed.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  systemctl try-restart mqhk.service || true
fi
