// Included before Lua's sources. For a negative argument, the log() of glibc 2.28, to which the
// wheel binds on every system, returns a NaN with another sign than later versions do. A script can
// print that sign, so replicas from the wheel and from Debian would diverge.
#include <math.h>

#define log(x) current_log(x)

static inline double current_log(double x) {
  return x < 0 ? (x - x) / (x - x) : (log)(x);
}
