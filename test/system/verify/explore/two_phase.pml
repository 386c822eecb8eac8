/* TwoPhase.tla, for the comparison with spin. The sets are bit masks. */
#define ALL ((1 << N) - 1)
#define STEPS(r) \
  :: d_step { tm == init_ && (votes & (1 << r)) -> prepared = prepared | (1 << r) } \
  :: d_step { rm[r] == working -> rm[r] = ready; votes = votes | (1 << r) } \
  :: d_step { rm[r] == working -> rm[r] = aborted; CHECK(committed) } \
  :: d_step { tm == committed -> rm[r] = committed; CHECK(aborted) } \
  :: d_step { tm == aborted -> rm[r] = aborted; CHECK(committed) }
#define CHECK(s) assert(rm[0] != s && rm[1] != s && rm[2] != s && rm[3] != s && rm[4] != s && \
                        rm[5] != s && rm[6] != s)
#define N 7

mtype = { init_, working, ready, committed, aborted };
mtype rm[N] = working;
mtype tm = init_;
byte votes, prepared;

active proctype system() {
  do
  :: d_step { tm == init_ && prepared == ALL -> tm = committed }
  :: d_step { tm == init_ -> tm = aborted }
  STEPS(0) STEPS(1) STEPS(2) STEPS(3) STEPS(4) STEPS(5) STEPS(6)
  od
}
