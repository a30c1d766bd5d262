#!/usr/bin/env bash
# Makes the pictures in docs/images from real output. Needs Chromium, git and cmark-gfm.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
browser=$(command -v chromium || command -v chromium-browser || command -v google-chrome)
work=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; rm -rf "$work"' EXIT

go build -o "$work/ballast" ./cmd/ballast
mkdir -p docs/images

# picture PAGE NAME WIDTH HEIGHT takes a page in light and dark.
picture() {
  for scheme in light dark; do
    "$browser" --headless --no-sandbox --disable-gpu --hide-scrollbars --user-data-dir="$work/profile" \
      --force-device-scale-factor=1.5 --window-size="$3,$4" --virtual-time-budget=4000 \
      --blink-settings=preferredColorScheme=$([ $scheme = dark ] && echo 0 || echo 1) \
      --screenshot="$PWD/docs/images/$2-$scheme.png" "file://$1" 2>/dev/null
  done
}

"$work/ballast" plan -snapshot examples/demo/cluster.json -format html examples/demo > "$work/plan.html" 2>/dev/null
picture "$work/plan.html" plan 1000 950

# The review of a pull request with the README's edit, against the quickstart's cluster.
mkfifo "$work/address"
"$work/ballast" sandbox -snapshot examples/quickstart/snapshot.json > "$work/address" 2> /dev/null &
read -r bootstrap < "$work/address"
git init --quiet "$work/kafka"
commit() {
  git -C "$work/kafka" add .
  git -C "$work/kafka" -c user.name=ballast -c user.email=ballast@example.com commit --quiet --message "$1"
}
sed "s/localhost:9092/${bootstrap%%,*}/" examples/quickstart/cluster.hcl > "$work/kafka/cluster.hcl"
edited=$(sed -n '/^topic "orders"/,/^}/p' README.md)
sed -E 's/[0-9]+ # was //' <<< "$edited" > "$work/kafka/topics.hcl"
commit "Adopt the topic"
"$work/ballast" apply -auto-approve "$work/kafka" > /dev/null 2>&1
echo "$edited" > "$work/kafka/topics.hcl"
commit "Change the topic"
{
  cat docs/images/comment.html
  "$work/ballast" plan -base HEAD~1 -format markdown "$work/kafka" 2> /dev/null | cmark-gfm --unsafe
} > "$work/review.html"
picture "$work/review.html" review 780 200
