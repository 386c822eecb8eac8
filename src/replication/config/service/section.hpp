#pragma once
// Typed access to one table of a service file. Every problem is recorded, and reading continues.

#include <string>
#include <string_view>
#include <vector>

#include "replication/config/complaints.hpp"

namespace ovid::config {

/// Borrows the table and the complaints.
class Section {
 public:
  /// Reports any key that is not in `keys`. `path` prefixes the keys in messages: "boxes.a.".
  Section(const Json& table, std::string path, const std::vector<std::string>& keys,
          Complaints& complaints);

  /// Null if it is absent.
  const Json* find(std::string_view key) const;
  /// Like find(), but absence is an error.
  const Json* require(const std::string& key, const std::string& expected) const;
  /// An empty table if it is absent; null after an error.
  const Json* table(const std::string& key) const;
  /// One of `choices`; empty after an error.
  std::string choice(const std::string& key, const std::vector<std::string>& choices) const;
  /// Returns the value if is_name() holds for it, and otherwise an empty string.
  std::string name(const std::string& key) const;
  /// From 1 to `max`; 1 if it is absent, or after an error.
  int count(const std::string& key, int max) const;
  /// Reports an error at the line of the dotted key, or of its longest prefix that exists.
  void reject(const std::string& key, std::string problem, std::string expected) const;

 private:
  const Json& table_;
  Json empty_;
  std::string path_;
  Complaints& complaints_;
};

/// A string, or the items of a list of strings.
std::vector<const Json*> strings_in(const Json& value, const std::string& key,
                                    const std::string& expected, Complaints& complaints);

/// Names become directory names, command-line arguments and parts of "agent:port".
bool is_name(const std::string& name);
void check_name(const std::string& name, int line, const std::string& key, Complaints& complaints);

/// 32 bytes in Z85 (https://rfc.zeromq.org/spec/32/).
bool is_public_key(std::string_view key);

/// The first few of them, for a message.
std::string some_of(std::vector<std::string> names);

}  // namespace ovid::config
