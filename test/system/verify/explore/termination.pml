/* RingNode of live_protocols.py. Each timer and each channel is a process, and so weakly fair. */
#define NONE 0
#define NEW 1
#define WHITE 2
#define BLACK 3
#define WORK 4
#define me (_pid % 3)
#define out inbox[(_pid + 1) % 3]
chan inbox[3] = [2] of { byte };
byte token[3] = { NEW, NONE, NONE };
bool busy[3] = true;
bool black[3], detected;
byte in_flight;

inline pass_token() {
  if
  :: !busy[me] && token[me] != NONE ->
     if
     :: me != 0 -> out ! (black[me] -> BLACK : token[me])
     :: me == 0 && token[me] == WHITE && !black[me] -> detected = true
     :: else -> if :: token[me] == NEW || BUG != 2 -> out ! WHITE :: else fi
     fi;
     token[me] = NONE;
     black[me] = black[me] && BUG == 1
  :: else
  fi
}

active [3] proctype work() {
  atomic { if :: busy[me] -> black[me] = true; in_flight++; out ! WORK :: else fi }
}

active [3] proctype rest() {
  do :: atomic { busy[me] -> busy[me] = false; pass_token() } od
}

active [3] proctype deliver() {
  byte message;
  do
  :: atomic { inbox[me] ? message ->
       if
       :: message == WORK -> busy[me] = true; in_flight--
       :: else -> token[me] = message; pass_token()
       fi }
  od
}

ltl detects { [] ((!busy[0] && !busy[1] && !busy[2] && in_flight == 0) -> <> detected) }
