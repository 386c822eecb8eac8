#pragma once

// The Redis commands that a gateway answers itself, because they concern the connection: AUTH,
// HELLO, SELECT, CLIENT, INFO, COMMAND and CONFIG.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kvs/resp.hpp"

namespace ovid::gateways {

/// What the connections of one gateway share.
struct RespServer {
  std::string box;
  std::string agent;
  std::vector<std::string> passwords{};  ///< any of them is accepted; empty: none is required
  std::size_t connections = 0;
};

class ConnectionCommands {
 public:
  /// Borrows the server.
  ConnectionCommands(const RespServer& server, std::uint64_t id)
      : server_(server), id_(id), authenticated_(server.passwords.empty()) {}

  static bool handles(std::string_view command);
  /// Requires handles(). Returns the reply.
  std::string execute(const resp::Arguments& args);

  bool authenticated() const { return authenticated_; }
  bool uses_resp3() const { return resp3_; }

 private:
  std::string auth(const resp::Arguments& args);
  std::string hello(const resp::Arguments& args);
  std::string client(const resp::Arguments& args);
  std::string config(const resp::Arguments& args) const;
  std::string info(const resp::Arguments& args) const;
  std::string set_name(std::string_view name);
  std::string map_header(std::size_t pairs) const;

  const RespServer& server_;
  const std::uint64_t id_;
  bool authenticated_;
  bool resp3_ = false;
  std::string name_;
};

}  // namespace ovid::gateways
