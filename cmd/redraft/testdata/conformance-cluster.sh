#!/usr/bin/env bash
# conformance-cluster.sh REDRAFT: the tests of Redis Cluster, file by file, each on new processes. It prints a line for each test, and
# then a table. The files are not changed; conformance-cluster.tcl runs them. A test that fails does not change the exit status.
#
#   REDIS_SRC=    source of Redis 7.0.15; without it apt-get source fetches it, which takes a deb-src line and dpkg-dev
#   LATER_SRC=    source of Redis 7.4.1, for the files that 7.0.15 lacks; without it git fetches it
#   FILES=        files, as in "cli 02 28"; without it all that apply
#   SERVER=redis  test redis-server instead, which checks this script
#   OPTIONS=      options for each node, as in "--profile wan" on a busy machine
#   NODES=        processes for a file of tests/cluster; without it as many as the file uses. Redis always starts 20
#   WAIT=50       seconds that a test waits for a condition, unless it asks for more than a minute
#   AT_MOST=      upper limits for variables of the files, as in "numops 2000 iterations 5", which shortens 04 and 03
#   LIMIT=3600    seconds that a file may take
#   PORT=21000    the first of 100 ports; the nodes also use those that are 10000 higher
#   KEEP=         directory in which to leave the output and the logs of the nodes
set -euo pipefail
export LC_ALL=C.UTF-8 TERM=dumb

server=$(realpath "${1:?usage: conformance-cluster.sh REDRAFT}")
starter=$(dirname "$(realpath "$0")")/conformance-cluster.tcl
files=${FILES:-cli misc multi-slot-operations scripting sharded-pubsub slot-ownership 00 02 03 04 09 15 16 18 19 26 28}
limit=${LIMIT:-3600}
fail() { echo "conformance-cluster.sh: $*" >&2; exit 1; }
for tool in tclsh redis-cli ps; do
  command -v "$tool" >/dev/null || fail "$tool is missing (Debian: tcl, redis-tools, procps)"
done
[ "${SERVER:-}" != redis ] || server=$(command -v redis-server) || fail "redis-server is missing"

source_tree() { # prints where the source of Redis is
  if [ -n "${REDIS_SRC:-}" ]; then realpath "$REDIS_SRC"; return; fi
  mkdir -p .cache/redis
  compgen -G '.cache/redis/redis-*/tests' >/dev/null || (cd .cache/redis && apt-get source redis >&2) ||
    fail "no source of Redis: set REDIS_SRC"
  realpath .cache/redis/redis-*/
}
later_tree() { # prints where the source of the later version is
  if [ -n "${LATER_SRC:-}" ]; then realpath "$LATER_SRC"; return; fi
  [ -d .cache/redis-later ] || git clone -q --depth 1 --branch 7.4.1 https://github.com/redis/redis .cache/redis-later >&2 ||
    fail "no source of Redis 7.4.1: set LATER_SRC"
  realpath .cache/redis-later
}
tree=$(source_tree)
grep -q '"7.0.15"' "$tree/src/version.h" || fail "$tree is not the source of Redis 7.0.15"

path_of() { # FILE
  case $1 in
    [0-9]*) compgen -G "$tree/tests/cluster/tests/$1-*.tcl" ;;
    cli) echo "$tree/tests/unit/cluster.tcl" ;; # later versions call it unit/cluster/cli.tcl
    *) compgen -G "$tree/tests/unit/cluster/$1.tcl" || compgen -G "$(later_tree)/tests/unit/cluster/$1.tcl" ;;
  esac
}

nodes_of() { # FILE: how many processes a file of tests/cluster uses
  case $1 in
    16 | 18) echo 2 ;;
    19) echo 4 ;;
    26) echo 6 ;;
    00 | 02 | 03 | 04 | 09) echo 10 ;;
    *) echo 20 ;;
  esac
}

dir=$(mktemp -d)
group= # the process that leads the process group of the present file; the nodes are in that group
stop() {
  [ -z "$group" ] || kill -9 -- "-$group" 2>/dev/null || true
  while [ -n "$group" ] && ps -e -o pgid=,stat= | grep -Eq "^ *$group +[^Z]"; do sleep 0.1; done
  group=
}
trap 'stop; rm -rf "$dir"' EXIT
if [ -n "${KEEP:-}" ]; then mkdir -p "$KEEP"; out=$(realpath "$KEEP"); else out=$dir/out; mkdir "$out"; fi

# prepare: makes a directory of links in which a file runs, because the tests write to it and look for tools in src.
prepare() {
  rm -rf "$dir/suite"
  mkdir -p "$dir/suite/src" "$dir/suite/tests/cluster/"{tmp,tests/includes}
  ln -s "$(command -v redis-cli)" "$dir/suite/src/"
  ln -s "$tree"/tests/{support,helpers,instances.tcl,test_helper.tcl} "$dir/suite/tests/"
  ln -s "$tree/tests/cluster/cluster.tcl" "$dir/suite/tests/cluster/"
  ln -s "$tree/tests/cluster/tests/helpers" "$dir/suite/tests/cluster/tests/"
  echo form_cluster >"$dir/suite/tests/cluster/tests/includes/init-tests.tcl"
}

total=0 passed=0
for file in $files; do
  path=$(path_of "$file") || fail "there is no file $file"
  prepare
  mkdir -p "$out/$file"
  results=$out/$file/results
  : >"$results"
  timeout -k 5 "$limit" tclsh "$starter" "$dir/suite" "$path" "$server" "${NODES:-$(nodes_of "$file")}" "$out/$file" \
    >"$out/$file/output" 2>&1 </dev/null &
  group=$!
  tail -n +1 -f --pid "$group" "$results" | sed -u "s|^|$file: |" &
  how=
  wait "$group" || if [ $? = 124 ]; then how="cut off after $limit s"; else how="ended early"; fi
  stop
  wait
  n=$(grep -c '^ok ' "$results") || true
  of=$(grep -cE '^(ok|FAIL) ' "$results") || true
  passed=$((passed + n)) total=$((total + of))
  printf '%-28s %7d %7d  %s\n' "$file" "$n" "$of" "$how" >>"$dir/table"
done
printf '\n%-28s %7s %7s\n' file passed of
cat "$dir/table"
printf '%-28s %7d %7d\n' all "$passed" "$total"
