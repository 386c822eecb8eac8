#pragma once
// The processes of this machine, as far as the user may look into them (/proc, proc(5)).

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "platform/zeromq/connection.hpp"

namespace ovid::app {

struct Process {
  int id = 0;
  std::string program;                 ///< the name that the kernel shows, printable
  std::vector<std::string> arguments;  ///< the program's name is the first
  std::vector<std::string> variables;  ///< its environment, NAME=value
  bool stopped = false;                ///< by SIGSTOP, Ctrl-Z or a debugger
  bool out_of_descriptors = false;
  std::set<std::uint64_t> sockets;  ///< their inodes

  /// The value of an environment variable, empty if there is none.
  std::string variable(const std::string& name) const;
  /// As typed, shortened, printable.
  std::string command() const;
};

/// Those with open sockets. Left out are processes of other networks, as in containers, and those
/// of other users unless root asks.
std::vector<Process> processes_with_sockets();

/// Who listens at this address, for people: "process 4711 (nc -l 4000)". Empty if that is not
/// known.
std::string holder_of(const net::Address& address);

}  // namespace ovid::app
