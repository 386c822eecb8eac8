#pragma once
// Numbers in a row, some of which are taken out. They are put back in the reverse order, which
// costs nothing: D. E. Knuth, "Dancing Links" (2000).

#include <cstddef>
#include <vector>

namespace ovid::history {

class Ring {
 public:
  /// 0..size-1, and `size`, which stands at the end and is never taken out.
  explicit Ring(std::size_t size) : after_(size + 1), before_(size + 1) {
    for (std::size_t i = 0; i <= size; ++i) {
      after_[i] = static_cast<int>(i == size ? 0 : i + 1);
      before_[i] = static_cast<int>(i == 0 ? size : i - 1);
    }
  }

  int first() const { return after_.back(); }
  /// Also of a number that has just been taken out.
  int after(int number) const { return after_[static_cast<std::size_t>(number)]; }

  void take_out(int number) { join(before(number), after(number)); }
  void put_back(int number) {
    after_[static_cast<std::size_t>(before(number))] = number;
    before_[static_cast<std::size_t>(after(number))] = number;
  }

 private:
  int before(int number) const { return before_[static_cast<std::size_t>(number)]; }
  void join(int left, int right) {
    after_[static_cast<std::size_t>(left)] = right;
    before_[static_cast<std::size_t>(right)] = left;
  }

  std::vector<int> after_;
  std::vector<int> before_;
};

}  // namespace ovid::history
