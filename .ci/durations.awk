# Reads a test log of Meson, and prints `<seconds> s <seconds of CPU> s  <stage>: <test>` for each
# test. test/isolate.py reports the CPU time.
/^=+ [0-9]+\/[0-9]+ =+$/ { finish(); header = 1 }
header && sub(/^test: +/, "") { test = $0 }
header && /^duration: / { duration = $2 + 0; header = 0 }
/^cpu: [0-9.]+ s$/ { cpu = $2 }
END { finish() }

function finish() {
    if (test != "") printf "%5.0f s %5.0f s  %s: %s\n", duration, cpu, stage, test
    test = ""; duration = cpu = 0
}
