#pragma once

// The values of Paxos as fields (core/base/fields.hpp).

#include <cstdint>
#include <string>

#include "core/base/fields.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

using base::FieldWriter;

inline std::string text_of(const Ballot& ballot) {
  return std::to_string(ballot.round) + '.' + std::to_string(ballot.leader.value);
}

class FieldReader : public base::FieldReader {
 public:
  using base::FieldReader::FieldReader;

  MemberId member() { return {number_in<std::uint16_t>(word())}; }
  Ballot ballot() {
    const auto [round, leader] = base::halves_of(word(), '.');
    return {number_in(round), {number_in<std::uint16_t>(leader)}};
  }
  Command command() { return Command(string()); }
};

}  // namespace ovid::paxos
