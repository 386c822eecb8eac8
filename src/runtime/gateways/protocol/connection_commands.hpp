#pragma once

// The settings of one Redis connection, and the commands that the gateway answers from them at
// once. Each command has passed the arity check, and returns its reply.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/resp.hpp"
#include "runtime/gateways/protocol/resp_server.hpp"

namespace ovid::gateways {

class ConnectionCommands {
 public:
  /// Borrows the server.
  ConnectionCommands(RespServer& server, std::uint64_t id) : server_(server), id_(id) { reset(); }

  std::string auth(const resp::Arguments& args);
  std::string hello(const resp::Arguments& args);
  std::string client(const resp::Arguments& args);
  std::string script(const resp::Arguments& args);
  void reset();
  /// See StreamSession::review_password().
  bool review_password();

  std::uint64_t id() const { return id_; }
  const std::string& name() const { return name_; }
  bool authenticated() const { return authenticated_; }
  bool uses_resp3() const { return resp3_; }
  std::string_view null() const { return resp3_ ? "_\r\n" : resp::kNull; }
  std::string_view null_array() const { return resp3_ ? "_\r\n" : "*-1\r\n"; }
  /// The header of what a subscriber receives.
  std::string push_header(std::size_t size) const { return resp::header(resp3_ ? '>' : '*', size); }

 private:
  std::string set_name(std::string_view name);

  RespServer& server_;
  const std::uint64_t id_;
  bool authenticated_ = false;
  std::string password_;  // with which it has authenticated, if it has needed one
  bool resp3_ = false;
  std::string name_;
};

}  // namespace ovid::gateways
