#!/usr/bin/env bash
# Downloads the binary of a release for this machine into a directory, if it matches the
# release's checksums: download.sh REPOSITORY_URL TAG DIR
set -euo pipefail
usage="usage: download.sh REPOSITORY_URL TAG DIR"
repository=${1:?$usage} tag=${2:?$usage} dir=${3:?$usage}
fail() { echo "$1" >&2; exit 1; }

program=ballast
case $(uname -s) in
  Linux) os=linux ;;
  Darwin) os=darwin ;;
  MINGW* | MSYS*) os=windows program=ballast.exe ;;
  *) fail "ballast has no release for $(uname -s). Build it with Go." ;;
esac
case $(uname -m) in
  x86_64) arch=amd64 ;;
  aarch64 | arm64) arch=arm64 ;;
  *) fail "ballast has no release for $(uname -m). Build it with Go." ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
archive=ballast_${tag#v}_${os}_$arch.tar.gz
for file in SHA256SUMS "$archive"; do
  url=$repository/releases/download/$tag/$file
  curl --fail --silent --show-error --location --retry 3 --output "$work/$file" "$url" ||
    fail "Cannot download $url. Check that the release exists and is public, or name a commit to build."
done

sha256() { if command -v sha256sum > /dev/null; then sha256sum; else shasum -a 256; fi; }
sum=$(sha256 < "$work/$archive")
grep -qxF "${sum%% *}  $archive" "$work/SHA256SUMS" ||
  fail "$archive does not match the checksums of $tag, so it was not installed. Try again, and report it if that fails, too."
tar -xzf - -C "$dir" "$program" < "$work/$archive"
