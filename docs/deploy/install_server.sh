#!/bin/sh
# Sets up a redraft node as the systemd service redraft@PORT. `install_server.sh --help` says how to use it.
#
# The script expects redraft.conf and redraft@.service in its own directory, and the program at ../../bin/redraft. That is so after
# `make install`, in a release archive, in the Debian package, and in the source tree after `make`.
set -eu
umask 022

here=$(dirname "$(readlink -f "$0")")
user=redraft
units=/etc/systemd/system
port='' config='' logfile='' dir='' program='' unattended=no start=yes

usage() {
	cat <<END
Usage: $0 [flags]

Sets up a node as the systemd service redraft@PORT, and starts it. Asks for each value that no flag gives.

  --port PORT        port for clients (6379)
  --config FILE      configuration file (/etc/redraft/PORT.conf)
  --logfile FILE     log file (/var/log/redraft/PORT.log)
  --dir DIRECTORY    data directory (/var/lib/redraft/PORT)
  --program FILE     the redraft binary (the one that was installed with this script)
  --yes              ask nothing, and take the defaults
  --no-start         enable the service, but do not start it

The script may be run again. It changes neither an existing configuration file nor data, and restarts no node.

For a cluster, add the lines "bind 0.0.0.0", "cluster-secret SECRET" and "requirepass PASSWORD" to the file of each node. Give every node
but the first the line "join HOST:PORT" with the address of the first. Then restart the nodes.
END
}

fail() {
	echo "install_server.sh: $*" >&2
	exit 1
}

read_flags() {
	while [ $# -gt 0 ]; do
		flag=$1
		shift
		case $flag in
		--help | -h) usage && exit ;;
		--yes | -y) unattended=yes && continue ;;
		--no-start) start=no && continue ;;
		--*=*) value=${flag#*=} flag=${flag%%=*} ;;
		*) value=${1-} && shift $(($# > 0)) ;;
		esac
		case $flag in
		--port) port=$value ;;
		--config) config=$value ;;
		--logfile) logfile=$value ;;
		--dir) dir=$value ;;
		--program) program=$value ;;
		*) fail "unknown flag $flag; --help lists the flags" ;;
		esac
		[ -n "$value" ] || fail "$flag needs a value"
	done
}

# ask QUESTION DEFAULT prints the operator's answer. An empty answer means the default.
ask() {
	answer=''
	if [ $unattended = no ]; then
		printf '%s [%s]: ' "$1" "$2" >&2
		read -r answer || fail "there is no answer; use --yes to take the defaults"
	fi
	printf '%s\n' "${answer:-$2}"
}

# The cluster port is 10000 higher, and the service may not use ports below 1024.
check_port() {
	case $port in
	0* | *[!0-9]* | ??????*) ;;
	*) [ "$port" -ge 1024 ] && [ "$port" -le 55535 ] && return ;;
	esac
	fail "the port must be a number from 1024 to 55535, not $port"
}

# check_path PATH accepts only paths that need no quotes in a unit or a configuration file.
check_path() {
	case $1 in
	*[!A-Za-z0-9/._+~-]*) fail "$1: a path may only have letters, digits and the characters / . _ + ~ -" ;;
	/tmp/* | /var/tmp/*) fail "$1: the service has a temporary directory of its own, and does not see this path; choose another" ;;
	/?*) ;;
	*) fail "$1: the path must be absolute" ;;
	esac
}

# configured NAME prints the value of the last line of the configuration file that sets a parameter.
configured() {
	sed -n -E "s/^[[:space:]]*$1[[:space:]]+[\"']?([^\"']*[^\"'[:space:]])?[\"']?[[:space:]]*\$/\\1/Ip" "$config" | tail -n 1
}

# from_file NAME GIVEN DEFAULT prints a parameter of an existing configuration file. It fails if the operator has given another value.
from_file() {
	value=$(configured "$1")
	value=${value:-$3}
	[ -z "$2" ] || [ "$2" = "$value" ] ||
		fail "$config exists, and its $1 is \"$value\", not $2. Edit the file and run this script again, or choose another --config"
	printf '%s\n' "$value"
}

# choose sets the port and all paths. What an earlier run has chosen stays. named gets the paths that the operator has given or accepted.
choose() {
	[ -n "$port" ] || port=$(ask "Port for clients" 6379)
	check_port
	service=redraft@$port
	dropin=$units/$service.service.d/install_server.conf
	earlier=$(sed -n 's/^ExecStart=[^ ]* \([^ ]*\) .*/\1/p' "$dropin" 2>/dev/null || true)
	[ -n "$config" ] || config=$(ask "Configuration file" "${earlier:-/etc/redraft/$port.conf}")
	check_path "$config"
	if [ -e "$config" ]; then
		echo "$config exists, and stays as it is."
		named="$config $logfile $dir /var/log/redraft/$port.log /var/lib/redraft/$port"
		port=$(from_file port "$port" 6379)
		logfile=$(from_file logfile "$logfile" '')
		dir=$(from_file dir "$dir" .)
		[ "${dir#/}" != "$dir" ] || fail "$config needs an absolute data directory, such as the line: dir /var/lib/redraft/$port"
	else
		[ -n "$logfile" ] || logfile=$(ask "Log file" "/var/log/redraft/$port.log")
		[ -n "$dir" ] || dir=$(ask "Data directory" "/var/lib/redraft/$port")
		named="$config $logfile $dir"
	fi
	[ -z "$logfile" ] || check_path "$logfile"
	check_path "$dir"
	[ -e "$config" ] || [ -r "$here/redraft.conf" ] || fail "$here/redraft.conf is missing; run the script where make install has put it"
	program=${program:-$(readlink -m "$here/../../bin/redraft")}
	check_path "$program"
	[ -x "$program" ] || fail "$program is missing; run make first, or name the binary with --program"
}

as_user() { (cd / && runuser -u $user -- "$@"); }

create_user() {
	getent group $user >/dev/null || groupadd --system $user
	getent passwd $user >/dev/null || useradd --system --gid $user --home-dir /nonexistent --shell /usr/sbin/nologin $user
	as_user test -x "$program" || fail "the user $user cannot run $program; install it first, for example with make install"
}

is_named() {
	case " $named " in
	*" $1 "*) ;;
	*) return 1 ;;
	esac
}

# root_may_give PATH succeeds if root may give the path to the node. Whoever controls a node can write its configuration file, and put
# links into its directories. He must not get a file in /etc that way. So the operator must have named the path, and no directory above it
# may be the node's.
root_may_give() {
	is_named "$1" || return 1
	above=$1
	while [ "$above" != / ]; do
		above=$(dirname "$above")
		! as_user test -w "$above" -o -O "$above" || return 1
	done
}

# create PATH ARGUMENT... runs install with the arguments, for the sake of the path. The caller checks the result.
create() {
	if root_may_give "$1"; then
		shift
		install -o $user -g $user "$@"
	else
		shift
		as_user install "$@" 2>/dev/null || true
	fi
}

# create_file FILE creates an empty file for the node. A directory that exists keeps its owner, because other programs may use it.
create_file() {
	[ -d "$(dirname "$1")" ] || create "$1" -d -m 750 "$(dirname "$1")"
	[ -e "$1" ] || create "$1" -m 640 /dev/null "$1"
}

# check_writable FLAG PATH fails unless the node can write to the path.
check_writable() {
	! as_user test -w "$2" || return 0
	is_named "$2" || fail "the user $user cannot write to $2, which $config names. If that path is right, run this script with $1 $2"
	fail "the user $user cannot write to $2; choose another path with $1, or give this one to that user"
}

create_directories() {
	[ -d "$dir" ] || create "$dir" -d -m 750 "$dir"
	# An empty directory, such as a new volume, is given to the node.
	if ! as_user test -w "$dir" && root_may_give "$dir" && [ -z "$(find "$dir/" -mindepth 1 -maxdepth 1 ! -name lost+found)" ]; then
		chown $user:$user "$dir"
	fi
	check_writable --dir "$dir"
	[ -n "$logfile" ] || return 0
	create_file "$logfile"
	check_writable --logfile "$logfile"
}

# create_config writes the sample configuration with the chosen values. The Sentinel port keeps its distance from the port for clients,
# so that several nodes can run on one machine.
create_config() {
	sentinel=$((port + 20000 > 65535 ? 0 : port + 20000))
	if [ ! -e "$config" ]; then
		create_file "$config"
		as_user test -w "$config" || rm -f "$config"
		check_writable --config "$config"
		sed -e "s|^port .*|port $port|" -e "s|^dir .*|dir $dir|" -e "s|^logfile .*|logfile $logfile|" \
			-e "s|^sentinel-port .*|sentinel-port $sentinel|" "$here/redraft.conf" | as_user tee "$config" >/dev/null
	fi
	as_user test -r "$config" || fail "the user $user cannot read $config; copy it to /etc/redraft, and give the copy to that user"
	report=$(as_user "$program" "$config" --check-config 2>&1) || fail "$config needs changes: $report"
}

# create_unit installs the template, unless the Debian package has done that, and the drop-in with the paths of this node.
create_unit() {
	mkdir -p "$(dirname "$dropin")"
	[ -e /lib/systemd/system/redraft@.service ] || install -m 644 "$here/redraft@.service" $units/redraft@.service
	writable=$dir
	for file in "$config" $logfile; do
		# CONFIG REWRITE and log rotation replace the file, which is possible only in a directory of the node.
		[ "$(stat -c %U "$(dirname "$file")")" != $user ] || file=$(dirname "$file")
		writable="$writable -$file"
	done
	cat >"$dropin" <<END
# install_server.sh writes this file each time it runs. For your own changes, use: systemctl edit $service
[Service]
ExecStart=
ExecStart=$program $config --supervised systemd
ReadWritePaths=$writable
END
}

start_service() {
	if [ ! -d /run/systemd/system ]; then
		echo "systemd does not run on this machine, so the node was not started. Start it with:"
		echo "    runuser -u $user -- $program $config --daemonize yes"
		echo "and stop it with: redis-cli -p $port SHUTDOWN"
		echo "Where systemd runs later, use: systemctl enable --now $service"
		return
	fi
	systemctl daemon-reload
	systemctl enable --quiet "$service"
	if [ $start = no ]; then
		echo "Start the node with: systemctl start $service"
	elif systemctl start "$service"; then
		echo "$service runs, and starts with the machine. After a change of its configuration, run: systemctl restart $service"
	else
		[ -z "$logfile" ] || as_user tail -n 3 "$logfile" >&2
		fail "$service did not start; \`journalctl -u $service\` says why"
	fi
}

read_flags "$@"
[ "$(id -u)" = 0 ] || fail "run this script as root, for example with sudo"
PATH=$PATH:/usr/sbin:/sbin
choose
create_user
create_directories
create_config
create_unit
cat <<END
Port:           $port
Configuration:  $config
Log:            ${logfile:-the journal}
Data:           $dir
END
start_service
