#pragma once
// Conditions that hold whatever input arrives. A failed check is a bug in Ovid. Active in every
// build.

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace ovid::base {

class CheckFailed : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

/// While it lives, a failed check on its thread throws CheckFailed instead of ending the process.
/// For the simulator, which discards the run and reports its seed.
class CheckTrap {
 public:
  CheckTrap() : outer_(std::exchange(current_, this)) {}
  ~CheckTrap() { current_ = outer_; }
  CheckTrap(const CheckTrap&) = delete;
  CheckTrap& operator=(const CheckTrap&) = delete;

  /// The first failure, whoever has caught its exception.
  const std::optional<std::string>& failure() const { return failure_; }

  [[noreturn, gnu::cold, gnu::noinline]] static void fail(const char* what, const char* file,
                                                          int line) {
    if (current_ == nullptr) {
      std::fprintf(stderr, "%s:%d: bug: %s\n", file, line, what);
      std::abort();
    }
    const std::string text = std::string(file) + ":" + std::to_string(line) + ": bug: " + what;
    if (!current_->failure_) current_->failure_ = text;
    throw CheckFailed(text);
  }

 private:
  static inline thread_local CheckTrap* current_ = nullptr;
  CheckTrap* outer_;
  std::optional<std::string> failure_;
};

/// Ends the process with one line on standard error if `holds` is false. `file` and `line` are the
/// caller's. (clang 14 cannot compile std::source_location of libstdc++ 12.)
inline void check(bool holds, const char* what, const char* file = __builtin_FILE(),
                  int line = __builtin_LINE()) {
  if (!holds) [[unlikely]]
    CheckTrap::fail(what, file, line);
}

}  // namespace ovid::base
