#pragma once
// A folder for what a benchmark writes.

#include <string>

namespace ovid::bench {

/// New, and removed with all that is in it when destroyed.
class Folder {
 public:
  /// BenchError if no folder can be made in `in`.
  explicit Folder(const std::string& in);
  ~Folder();
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  const std::string& path() const { return path_; }
  /// The path of a new folder in it.
  std::string make(const std::string& name) const;

 private:
  std::string path_;
};

}  // namespace ovid::bench
