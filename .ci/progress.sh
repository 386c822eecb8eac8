# What ./check has done so far, so that `--resume` runs only the rest. Sourced, not run.
# shellcheck shell=dash disable=SC2154
#
# A run consists of one or more pieces. build/meson-logs/check-progress has a line for each piece.
# For each stage, earlier-<stage>.log there has Meson's entries of the tests that earlier pieces
# have passed.

logs=build/meson-logs
progress=$logs/check-progress

# forget_progress: removes the results of the previous run.
forget_progress() {
    rm -f $logs/check-* $logs/earlier-* build-asan/meson-logs/check-*
}

# sources_version: a checksum of the commit and of the changes to it.
sources_version() {
    { git rev-parse HEAD && git diff HEAD; } 2>/dev/null | cksum | tr ' ' -
}

# note_piece <mode> <first seed>: records that a piece has begun. The build directory must exist.
note_piece() {
    mkdir -p $logs && echo "$1 $(sources_version) $2" >>$progress
}

# resumed_seed <mode>: prints the first seed of the run; false if the last run had another mode.
resumed_seed() {
    { read -r earlier_mode _ seed <$progress; } 2>/dev/null && [ "$earlier_mode" = "$1" ] &&
        echo "$seed"
}

# pieces_had_one_version: whether all pieces have tested the same sources.
pieces_had_one_version() {
    [ "$(awk '!seen[$2]++ { versions++ } END { print versions }' $progress)" -eq 1 ]
}

# keep_passed <stage> <build directory>: moves the passed tests from the stage's last log to the
# file in `earlier`. Sets `earlier_passed` to the number of tests in that file, and also leaves it in
# the form that .ci/run counts. A test with an unexpected skip does not count as passed.
keep_passed() {
    earlier=$logs/earlier-$1.log
    touch "$earlier"
    for last in "$2/meson-logs/check-$1"*.txt; do
        [ ! -f "$last" ] || awk -f .ci/skipped.awk "$last" | grep -vE -e "$expected_skips" |
            awk -f .ci/passed.awk - "${last%.txt}.json" "$last" >>"$earlier"
        rm -f "$last"
    done
    earlier_passed=$(grep -cE '^=+ [0-9]+/[0-9]+ =+$' "$earlier")
    echo "Ok: $earlier_passed" >"$logs/check-earlier-$1.txt"
}

# remaining_tests <build directory> <option of meson test>...: prints the names of the selected tests
# that are not in the file `earlier`, one a line. False if Meson cannot list them.
remaining_tests() {
    listed=$(meson test -C "$@" --no-rebuild --list 3>&-) || return 1
    # Depending on its version, Meson prints `ovid:<suites> / <name>` or `<suites> - ovid:<name>`.
    printf '%s\n' "$listed" | awk '
        FILENAME != "-" { if (sub(/^test: +/, "")) done[$0]; next }
        !($0 in done) { sub(/^(ovid:[^ ]* \/ |[^ ]* - ovid:)/, ""); print }
    ' "$earlier" -
}
