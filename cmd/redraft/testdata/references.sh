#!/usr/bin/env bash
# references.sh DIR: unpacks Redis 8.6 and Valkey 9.1 from Debian's sid and experimental, for the tests and benchmarks that compare with
# them. It uses the mirror that apt is set up for, needs no root, and changes nothing outside of DIR.
#
#   DIR/redis-8.6/redis-server, redis-cli …      DIR/redis-8.6/source
#   DIR/valkey-9.1/valkey-server, valkey-cli …   DIR/valkey-9.1/source
#
# A directory that exists is left alone. So where Debian no longer has a version, build it and put it there.
set -euo pipefail

mkdir -p "${1:?usage: references.sh DIR}"
top=$(realpath "$1")
fail() { echo "references.sh: $*" >&2; exit 1; }

# private TOOL ARGUMENTS: apt-get or apt-cache with the lists in $work, as if no package were installed.
private() {
  "$1" -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists" \
    -o Dir::State::Status=/dev/null -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)" -o Debug::NoLocking=1 "${@:2}"
}

update_lists() {
  local mirror kind suite
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || fail "apt knows no mirror of Debian: run apt-get update"
  mkdir -p "$work/lists/partial" "$work/archives/partial"
  for kind in deb deb-src; do
    for suite in sid experimental; do
      echo "$kind [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
    done
  done >"$work/sources.list"
  private apt-get update -qq
}

unpack() { # FAMILY VERSION
  local target=$top/$1-$2 new=$work/$1 version package loader tool
  [ ! -d "$target" ] || return 0
  [ -d "$work/lists" ] || update_lists
  version=$(private apt-cache madison "$1-tools" | awk -v v="^([0-9]+:)?$2[.]" '$3 ~ v && !found++ { print $3 }')
  [ -n "$version" ] || fail "Debian no longer has $1 $2: put its programs into $target, and its source into $target/source"
  private apt-get install -qq --download-only --no-install-recommends "$1-tools=$version"
  mkdir -p "$new/source"
  for package in "$work"/archives/*.deb; do dpkg -x "$package" "$new/root"; done
  (cd "$work" && private apt-get source -qq --download-only "$1-tools=$version")
  tar xf "$work/$1"_*.orig.tar.* -C "$new/source" --strip-components 1

  # The programs need a newer C library than the system's, so they start through their own loader.
  ln "$new/root/usr/bin/$1-check-rdb" "$new/root/usr/bin/$1-server" # one program, which looks at its name
  loader=$target/$(cd "$new" && echo root/usr/lib/*-linux-gnu/ld-linux*)
  for tool in server cli benchmark check-rdb check-aof; do
    printf '#!/bin/bash\nexec %q --library-path %q %q "$@"\n' "$loader" "${loader%/*}" "$target/root/usr/bin/$1-$tool" >"$new/$1-$tool"
    chmod +x "$new/$1-$tool"
  done
  mv "$new" "$target"
  "$target/$1-server" --version
}

work=$(mktemp -d "$top/unpacking.XXXXXX")
trap 'rm -rf "$work"' EXIT
unpack redis 8.6
unpack valkey 9.1
