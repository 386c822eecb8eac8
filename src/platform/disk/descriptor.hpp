#pragma once
// Ownership of a file descriptor of any kind: file, directory, socket, pipe or eventfd.

#include <cerrno>
#include <string_view>
#include <utility>

#include <unistd.h>

namespace ovid::disk {

/// Closes the descriptor on destruction, preserving errno. A negative number means none.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    const Descriptor previous(std::exchange(number_, other.release()));
    return *this;
  }
  ~Descriptor() {
    const int error = errno;
    if (number_ >= 0) close(number_);
    errno = error;
  }

  explicit operator bool() const { return number_ >= 0; }
  int number() const { return number_; }
  /// Transfers ownership to the caller.
  int release() { return std::exchange(number_, -1); }

 private:
  int number_ = -1;
};

/// Writes to a blocking descriptor. False on an error, which errno then names.
inline bool write_all(const Descriptor& file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(file.number(), bytes.data(), bytes.size());
    if (count >= 0)
      bytes.remove_prefix(static_cast<std::size_t>(count));
    else if (errno != EINTR)
      return false;
  }
  return true;
}

}  // namespace ovid::disk
