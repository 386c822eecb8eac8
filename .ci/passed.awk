# Reads lines of skipped.awk from standard input, a test log of Meson in JSON, and then the same log
# as text. Prints the text's entries of the tests that have passed, and that have none of those
# skips. Only the JSON has Meson's verdict: a test that has timed out can have the exit status 0.
# An entry that an interruption has cut short is left out.
FILENAME == "-" { skips = skips "\n" $0; next }
FILENAME ~ /\.json$/ {
    if (index($0, "\", \"result\": \"OK\", ") && split($0, quoted, "\"") > 4) is_ok[quoted[4]]
    next
}
/^=+ [0-9]+\/[0-9]+ =+$/ { entry = ""; header = 1; passed = 0 }
{ entry = entry $0 "\n" }
header && sub(/^test: +/, "") { passed = $0 in is_ok && !index(skips, "\n" $0 " ("); header = 0 }
/^=+$/ && length($0) == 78 && passed { print entry; passed = 0 }
