# Reads a test log of Meson, and prints `<seconds> s  <stage>: <test>` for each test.
/^=+ [0-9]+\/[0-9]+ =+$/ { header = 1 }
header && sub(/^test: +/, "") { test = $0 }
header && /^duration: / { printf "%5.0f s  %s: %s\n", $2 + 0, stage, test; header = 0 }
