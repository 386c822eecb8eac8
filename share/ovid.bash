# Completion in bash for `ovid`, `ovid-bench` and programs that are made with libovid. The program
# itself says which commands and options it has. For a program of your own:
#   . /usr/share/bash-completion/completions/ovid; complete -o default -F _ovid my-program

# Sets COMPREPLY; files are completed where it stays empty.
_ovid() {
    local program=${COMP_WORDS[0]/#\~/$HOME} word=${COMP_WORDS[COMP_CWORD]}
    local before=${COMP_WORDS[COMP_CWORD - 1]} command='' words
    local typed=("${COMP_WORDS[@]:0:COMP_CWORD}")
    [ "$COMP_CWORD" -eq 1 ] || command=${COMP_WORDS[1]}
    # Lines of the help: "  node  run one node", "  -o, --output FILE  where", "  --draw all|none".
    words=$("$program" ${command:+"$command"} --help-all 2>/dev/null </dev/null |
        typed=${typed[*]:2} awk -v word="$word" -v before="$before" '
            /^[A-Z].*:$/ { section = $NF }
            !/^  [^ ]/ { next }
            section == "commands:" { commands = commands " " $1 }
            section == "Actions:" { actions = actions " " $1 }
            section == "Options:" {
                sub(/, --/, ",--")
                gsub(",", " ", $1)
                options = options " " $1
                if (index(" " $1 " ", " " before " ") && $2 ~ /\|/) choices = $2
                if ($2 ~ /^[A-Z0-9]/) valued = valued " " $1
            }
            END {
                # An action follows FILE, or FILE and AGENT.
                for (i = 1; i <= (count = split(ENVIRON["typed"], typed, " ")); i++)
                    if (index(valued " ", " " typed[i] " ")) i++
                    else if (typed[i] !~ /^-/) { arguments++; last = typed[i] }
                is_value = i > count + 1
                if (is_value || arguments < 1 || arguments > 2 || index(actions " ", " " last " "))
                    actions = ""
                gsub(/\|/, " ", choices)
                print choices ? choices : word ~ /^-/ ? options : commands actions
            }')
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _ovid ovid ovid-bench
