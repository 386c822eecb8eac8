"""The modules of master.py, grading.py and demo.py.

master        the program master.py
grading       the program grading.py
tool          what each program does first and last: streams, failures of the machine in one line
arguments     command lines: numbers, options given once, the base port
text          texts as any editor saves them -> lines
boxes         the boxes of a configuration, which a script may start instead of numbered nodes
script        the language: a line of the script -> a command, or the error to print
commands_help the commands of each lab, as `help` prints them
loop          the only place that waits: descriptors, signals, deadlines
child         processes: groups that end as a whole, orphans, signals
words         the output of a child
connection    a connected master port: lines out, answers in
node          one started node: its process group
grid          the nodes of one run and what a script can do to them
settle        how long to wait after a node was started or ended
deliveries    how long to wait after a broadcast
labs          the labs: for each its language, its actions, and how it is graded
actions       what the commands of Lab 0 do
later_lab     what the commands of the later labs have in common
three_phase   the rest of Lab 1
paxos         the rest of Lab 2
caught_up     how long to wait for the nodes of a later lab
fixed_delays  Labs 1 and 2 by the rules of the course's masters
chat_sets     compares expected and actual output of Lab 2
checkout      this checkout: folders, version, free ports
namespace     namespaces for the network, processes and mounts
job           work in a child process with namespaces of its own
grader        one script through the master, and its verdict
extras        which scripts go beyond a handout
progress      what the grader prints about one submission
classroom     one submission of a class, in a job
gradebook     the verdicts of all submissions as JSON and CSV
side_by_side  scripts of a grader, several at a time
store         the replicated store of the demo
building      runs the `build` of the directory under test
submission    copies of the directory under test; missing interpreters
verdict       compares expected and actual output, shows differences
"""
