"""What `help` prints for each lab."""

_START = """\
  <id> start <n> <port>    run ./process <id> <n> <port>; port 10000..65535, n 1..1000
"""
_SHARED = """\
  <id> pause, resume       send SIGSTOP or SIGCONT to the node's process group
  sleep <ms>               wait; at most 3600000
  help                     print this list, if the commands come from a terminal or a pipe
  exit                     kill all nodes and exit; implied by the end of the script
"""
_LATER_LABS = """\
  <id> crash               tell the node to exit
  <id> send <line>         send any line
"""

CHATROOM = _START + """\
  <id> get                 print the node's reply verbatim, such as `messages m1,m2`
  <id> alive               likewise: `alive 0,2`
  <id> count               likewise: `count 5`
  <id> broadcast <text>    broadcast the rest of the line; only an error reply is printed
  <id> crash               send SIGKILL to the node's process group
""" + _SHARED

BOXES = """\
With --config FILE, the nodes are the boxes of that configuration and <id> is a box name:
  127.0.0.1:5000 start <port>     run ./process FILE 127.0.0.1:5000 <port>
  127.0.0.1:5000 alive            lists names: `alive 127.0.0.1:5000,127.0.0.1:5001`
"""

THREE_PHASE = _START + """\
  <id> add <song> <url>    add or replace a song; here and below, id -1 is the coordinator
  <id> delete <song>       delete a song
  <id> get <song>          print the song's URL, or NONE
  <id> vote NO             vote NO in the next transaction
  <id> crashBeforeVote, crashAfterVote, crashAfterAck
                           exit at that point of the next transaction
  <id> crashVoteREQ <ids>, crashPartialPreCommit <ids>, crashPartialCommit <ids>
                           as the coordinator, send that message only to these nodes, and exit
""" + _LATER_LABS + _SHARED

PAXOS = _START + """\
  <id> msg <mid> <text>    propose a message with the integer id <mid>
  <id> waitForAck <mid>    wait until it is decided; after 2 s, send it again to node <id>
  -1 waitForAck <mid>      wait without naming another node
  <id> get chatLog         print the log, such as `m1,m2`
  <id> crashAfterP1b, crashAfterP2b
                           exit after sending the next such message
  <id> crashP1a <ids>, crashP2a <ids>, crashDecision <ids>
                           send the next such message only to these nodes, and exit
""" + _LATER_LABS + _SHARED
