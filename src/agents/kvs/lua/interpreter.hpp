#pragma once

// Runs the Lua scripts of EVAL. A result depends only on the script, its arguments and the host's
// answers: each script starts from the same memory image, and its budget counts work, never time.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "agents/kvs/resp.hpp"

namespace ovid::lua {

/// The store, as a script sees it.
class Host {
 public:
  virtual ~Host() = default;
  /// Executes a command and returns its reply. nullopt ends the script.
  virtual std::optional<std::string> call(const resp::Arguments& command, bool resp3) = 0;
  /// In units of roughly a nanosecond. False ends the script.
  virtual bool charge(std::size_t work) = 0;
  virtual std::uint64_t random() = 0;
};

/// A logged script is replayed with the memory image, charges and mistakes of its first run.
enum class Edition : std::uint8_t {
  Original,  ///< level 2
  Revised,   ///< level 3
  Portable,  ///< level 4: like Revised, but no result comes from the approximations of libm
};

struct Script {
  std::string_view body;
  std::span<const std::string_view> keys{};
  std::span<const std::string_view> arguments{};
  bool resp3 = false;  ///< the protocol of the reply
  Edition edition = Edition::Portable;
};

struct Outcome {
  std::string reply{};   ///< an error if the script has failed; empty if the host has ended it
  bool aborted = false;  ///< the script was ended from outside, and its writes must be undone
};

/// Runs fixed scripts, and says how this process's Lua differs from the one that logged scripts
/// require. If it does, run() and syntax_error() must not be called. Throws std::bad_alloc.
std::optional<std::string> nonconformity();

Outcome run(const Script& script, Host& host);

/// The error reply for a script that does not compile. Gives up, without one, at the work limit.
std::optional<std::string> syntax_error(std::string_view body);

/// Whether the script begins with "#!lua flags=no-writes".
bool declares_no_writes(std::string_view body);

}  // namespace ovid::lua
