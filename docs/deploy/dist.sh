#!/bin/sh
# Builds the files of a release. `make dist` runs this script at the top of the repository, and sets these variables:
#
#   DIST          the directory for the files
#   DIST_ARCHS    architectures, with the names of Go, which for amd64 and arm64 are those of Debian and Docker
#   DIST_IMAGE    yes or no: whether to build container images, which needs a Docker engine
#   VERSION       what `git describe` prints
#   GO, IMAGE     the Go command, and the name of the images
#
# The same commit and the same versions of Go, tar, gzip and dpkg give the same archives and packages, byte for byte. An image has the
# time at which Docker built it.
set -eu
umask 022
export LC_ALL=C TZ=UTC
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || stat -c %Y docs/changelog.md)}
export SOURCE_DATE_EPOCH

fail() {
	echo "make dist: $*" >&2
	exit 1
}

# release_version prints the newest version in the changelog. Unless VERSION is that version, the build is one on the way to it, and gets a
# suffix that grows with each commit.
release_version() {
	newest=$(sed -n 's/^## \([0-9][0-9.]*\).*/\1/p' docs/changelog.md | head -n 1)
	[ -n "$newest" ] || fail "docs/changelog.md has no heading with a version"
	if [ "${VERSION#v}" = "$newest" ]; then
		echo "$newest"
	elif echo "$VERSION" | grep -qxE 'v?[0-9]+(\.[0-9]+)+'; then
		fail "the newest section of docs/changelog.md is $newest, not ${VERSION#v}: add one for this release"
	else
		echo "$newest-dev.$(git rev-list --count HEAD 2>/dev/null || echo 0).$(printf %s "${VERSION##*-g}" | tr -c 'A-Za-z0-9' .)"
	fi
}

# library_licenses prints the licenses of Go and of the modules that are part of the binary.
library_licenses() {
	{
		echo "go $("$GO" env GOROOT)"
		"$GO" list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/redraft | sort -u
	} | while read -r module dir; do
		printf '\n======== %s\n\n' "$module"
		find "$dir/" -maxdepth 1 -type f \( -iname 'licen[sc]e*' -o -iname 'copying*' -o -iname 'notice*' \) | sort | xargs -r -d '\n' cat
	done
}

# install_files VARIABLE... runs `make install` for $arch, which builds the program unless that exists.
install_files() {
	GOOS=linux GOARCH=$arch make -s install BIN="$work/$arch/redraft" NATIVE_BIN="$native" DESTDIR= "$@"
}

# build_archive puts the manual at the top of the archive, where it is in the repository.
build_archive() {
	install_files PREFIX="$tree" DOCDIR="$tree"
	install -m 644 "$work/library-licenses.txt" "$tree"
	tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -cf "$work/archive.tar" "$name"
	gzip -n <"$work/archive.tar" >"$out/$name.tar.gz"
}

build_package() {
	root=$work/$arch/package doc=$work/$arch/package/usr/share/doc/redraft
	mkdir -p "$root/DEBIAN"
	install_files PREFIX="$root/usr" DOCDIR="$doc"
	gzip -9n "$root/usr/share/man/man1/redraft.1"
	# Debian's zsh looks for site-functions only below /usr/local.
	mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
	install -D -m 644 docs/deploy/redraft@.service "$root/lib/systemd/system/redraft@.service"
	cat LICENSE "$work/library-licenses.txt" >"$doc/copyright"
	gzip -9n <docs/changelog.md >"$doc/changelog.gz"
	install -m 755 docs/deploy/debian/postinst docs/deploy/debian/prerm docs/deploy/debian/postrm "$root/DEBIAN"
	(cd "$root" && find lib usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
	kib=$(find "$root/lib" "$root/usr" -type f -printf '%s\n' | awk '{ n += int(($1 + 1023) / 1024) } END { print n }')
	# For dpkg, 1.0~dev comes before 1.0.
	sed -e "s/@VERSION@/$(echo "$version" | tr - '~')/" -e "s/@ARCH@/$arch/" -e "s/@SIZE@/$kib/" docs/deploy/debian/control >"$root/DEBIAN/control"
	find "$root" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
	dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$out/redraft_${version}_$arch.deb" >/dev/null
}

# build_image leaves an image in Docker, and a file for `docker load`. The Dockerfile only copies files, so no emulator is needed.
build_image() {
	context=$work/$arch/image tag=$IMAGE:$version-$arch
	install -D "$tree/bin/redraft" "$context/bin/redraft"
	install -m 644 Dockerfile LICENSE "$context"
	docker build --quiet --platform "linux/$arch" --target runtime -t "$tag" "$context" >/dev/null
	built=$(docker image inspect --format '{{.Architecture}}' "$tag")
	[ "$built" = "$arch" ] || fail "Docker has marked the image for $arch as one for $built; use BuildKit, or DIST_IMAGE=no"
	docker save -o "$work/image.tar" "$tag"
	gzip -n <"$work/image.tar" >"$out/$name.image.tar.gz"
}

command -v dpkg-deb >/dev/null || fail "dpkg-deb is missing; install the package dpkg"
[ "$DIST_IMAGE" = no ] || docker version >/dev/null 2>&1 || fail "no Docker engine answers; start one, or leave out the images with DIST_IMAGE=no"
version=$(release_version)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=$work/out
mkdir -p "$out" "$DIST"
library_licenses >"$work/library-licenses.txt"
native=$work/$("$GO" env GOHOSTARCH)/redraft
GOOS='' GOARCH='' make -s build BIN="$native"
own=$("$native" version | cut -d ' ' -f 2)
[ "$own" = "$version" ] || [ "${version#"${own%-dev}"-dev.}" != "$version" ] ||
	fail "the program has the version $own, not $version: change Version in server/node/options.go"
for arch in $DIST_ARCHS; do
	name=redraft-$version-linux-$arch
	tree=$work/$name
	build_archive
	build_package
	[ "$DIST_IMAGE" = no ] || build_image
done
install -m 644 docs/changelog.md "$out"
(cd "$out" && sha256sum -- * >"$work/SHA256SUMS")
mv "$out"/* "$work/SHA256SUMS" "$DIST"
sed "s|^[^ ]*  |$DIST/|" "$DIST/SHA256SUMS"
