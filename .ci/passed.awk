# Reads test logs of Meson, and prints the entries of the tests that have passed or were skipped. An
# entry that an interruption has cut short is left out, and so is a second entry of the same test.
FNR == 1 || /^=+ [0-9]+\/[0-9]+ =+$/ { entry = test = ""; header = 1; passed = 0 }
{ entry = entry $0 "\n" }
header && /^test: / { test = $0 }
header && /^result: +exit status (0|77)$/ { passed = 1 }
/^command: / { header = 0 }
/^=+$/ && length($0) == 78 && passed && !seen[test]++ { printf "%s\n", entry }
