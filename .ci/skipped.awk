# Reads a test log of Meson, and prints a line for everything that was skipped: `<test> (<reason>)`
# for each line `skipped: <reason>` of a test, and `<test>` for a test that gave no reason.
# test/support makes unittest and pytest print such lines. If their own totals are higher, the
# difference gets a line too, so that no skipped case goes unnoticed.
/^=+ [0-9]+\/[0-9]+ =+$/ { finish(); header = 1 }
header && /^test: / { sub(/^test: +/, ""); test = $0 }
header && /^result: +exit status 77$/ { unexplained = 1 }
/^command: / { header = 0 }
header { next }
/^skipped: / || unexplained && /skipped[:,] / {
    match($0, /skipped[:,] /)
    print test " (" substr($0, RSTART + RLENGTH) ")"
    unexplained = 0
    listed++
}
/^\[  SKIPPED \] .* ms\)$/ { print test " (" $4 ")" }  # a case of GoogleTest
/^(OK|FAILED) \(/ && match($0, /skipped=[0-9]+/) { total += substr($0, RSTART + 8, RLENGTH - 8) }
/^=+ .* in [0-9.]+s.* =+$/ && match($0, /[0-9]+ skipped/) { total += substr($0, RSTART, RLENGTH - 8) }
END { finish() }

function finish() {
    if (unexplained) print test
    if (total > listed) print test " (cases without a reason: " total - listed ")"
    unexplained = total = listed = 0
}
