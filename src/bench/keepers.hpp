#pragma once
// What keeps values on the disk: the store of a node, with its thread, and what it is compared
// with.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::bench {

class Keeper {
 public:
  virtual ~Keeper() = default;
  /// Makes so many copies of the value durable with one sync. May return earlier, but not before
  /// those of the last call are durable.
  virtual void keep(std::string_view value, int copies) = 0;
  /// Returns when everything is durable.
  virtual void settle() {}
};

struct KeeperKind {
  std::string name;
  /// Its files are in this folder, which exists. `bytes`: of all values that it will be given.
  std::function<std::unique_ptr<Keeper>(const std::string& folder, std::size_t bytes)> make;
};

/// The others; SQLite only if the benchmark was built with it.
inline constexpr const char* kOvidStore = "ovid";
inline constexpr const char* kAllocatedFile = "allocated file";
inline constexpr const char* kSqlite = "SQLite";
std::vector<KeeperKind> keepers();
std::unique_ptr<Keeper> allocated_file(const std::string& folder, std::size_t bytes);

}  // namespace ovid::bench
