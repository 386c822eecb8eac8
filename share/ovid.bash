# Completion in bash for `ovid`, `ovid-bench` and programs that are made with libovid. The program
# itself says which commands and options it has. For a program of your own:
#   . /usr/share/bash-completion/completions/ovid; complete -o default -F _ovid my-program

# Sets COMPREPLY; files are completed where it stays empty.
_ovid() {
    local program=${COMP_WORDS[0]/#\~/$HOME} word=${COMP_WORDS[COMP_CWORD]}
    local before=${COMP_WORDS[COMP_CWORD - 1]} command='' words
    [ "$COMP_CWORD" -eq 1 ] || command=${COMP_WORDS[1]}
    # Lines of the help: "  node  run one node", "  -o, --output FILE  where", "  --draw all|none".
    words=$("$program" ${command:+"$command"} --help-all 2>/dev/null </dev/null |
        awk -v word="$word" -v before="$before" '
            /^[A-Z].*:$/ { section = $NF }
            !/^  [^ ]/ { next }
            section == "commands:" { commands = commands " " $1 }
            section == "Options:" {
                sub(/, --/, ",--")
                gsub(",", " ", $1)
                options = options " " $1
                if (index(" " $1 " ", " " before " ") && $2 ~ /\|/) choices = $2
            }
            END {
                gsub(/\|/, " ", choices)
                print choices ? choices : word ~ /^-/ ? options : commands
            }')
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _ovid ovid ovid-bench
