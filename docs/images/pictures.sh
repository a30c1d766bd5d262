#!/usr/bin/env bash
# Makes the pictures in docs/images from real output. Needs Chromium.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
browser=$(command -v chromium || command -v chromium-browser || command -v google-chrome)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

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
