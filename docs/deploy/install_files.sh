#!/bin/sh
# Installs the program with all that belongs to it. `make install` runs this script at the top of the repository, and sets these variables:
#
#   BIN          the program
#   NATIVE_BIN   the same program for this machine, which writes the man page and the completions
#   PREFIX       the directory that gets bin and share
#   DOCDIR       the directory for the manual
set -eu
umask 022

output=$(mktemp)
trap 'rm -f "$output"' EXIT

# generate FILE ARGUMENT... installs the output of a subcommand as a file below share.
generate() {
	file=$1
	shift
	"$(realpath "$NATIVE_BIN")" "$@" >"$output"
	install -D -m 644 "$output" "$PREFIX/share/$file"
}

# manual_files lists the pages and all that they link to, which includes a package of the source. TestOperationsDist follows the links.
manual_files() {
	find README.md CONTRIBUTING.md SECURITY.md LICENSE docs fsm/internal/dialect -type f ! -name '*_test.go' ! -name '*.sh' ! -path '*/debian/*'
}

install -D -m 755 "$BIN" "$PREFIX/bin/redraft"
install -D -m 755 docs/deploy/install_server.sh "$PREFIX/share/redraft/install_server.sh"
install -m 644 docs/deploy/redraft.conf docs/deploy/redraft@.service "$PREFIX/share/redraft"

generate man/man1/redraft.1 man
generate bash-completion/completions/redraft completion bash
generate zsh/site-functions/_redraft completion zsh
generate fish/vendor_completions.d/redraft.fish completion fish

# The files keep their paths, so the links need no change.
manual_files | tar -cf "$output" --mode=644 -T -
mkdir -p "$DOCDIR"
tar -xf "$output" --no-same-owner -C "$DOCDIR"
