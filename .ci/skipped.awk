# Reads a test log of Meson. Prints `<test> (<reason>)` for each line `skipped: <reason>` of a test,
# which may have skipped only some cases, and `<test>` for one that was skipped without a reason.
/^=+ [0-9]+\/[0-9]+ =+$/ { finish(); header = 1 }
header && /^test: / { sub(/^test: +/, ""); test = $0 }
header && /^result: +exit status 77$/ { unexplained = 1 }
/^command: / { header = 0 }
!header && (/^skipped: / || unexplained && /skipped[:,] /) {
    match($0, /skipped[:,] /)
    print test " (" substr($0, RSTART + RLENGTH) ")"
    unexplained = 0
}
!header && /^\[  SKIPPED \] .* ms\)$/ { print test " (" $4 ")" }  # a case of GoogleTest
!header && sub(/.*\.\.\. skipped ["']/, "") {  # a case of `unittest -v`
    if (!listed[test, $0]++) print test " (" substr($0, 1, length($0) - 1) ")"
}
END { finish() }

function finish() {
    if (unexplained) print test
    unexplained = 0
}
