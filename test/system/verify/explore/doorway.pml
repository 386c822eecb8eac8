/* Walker of live_protocols.py. Each timer and each channel is a process, and so weakly fair. */
mtype = { idle, asking, through, ask, yes, no };
mtype state[2] = idle;
chan inbox[2] = [4] of { mtype };
#define me (_pid % 2)

active [2] proctype timer() {
  do :: atomic { state[me] == idle -> state[me] = asking; inbox[1 - me] ! ask } od
}

active [2] proctype deliver() {
  do
  :: atomic { inbox[me] ? yes -> state[me] = through }
  :: atomic { inbox[me] ? no -> state[me] = idle }
  :: atomic { inbox[me] ? ask ->
       if
       :: state[me] != asking || (BUG == 0 && me == 1) -> inbox[1 - me] ! yes
       :: else -> if :: BUG != 2 -> inbox[1 - me] ! no :: else fi
       fi }
  od
}

ltl passes { [] ((state[1] == asking) -> <> (state[1] == through)) }
