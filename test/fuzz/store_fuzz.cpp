// The store target: a log of a few transactions is written, its files are damaged, and a process
// starts on them. It must find whole transactions in their order, or refuse the store.
//
// Input: how (bit 0: headers are forged too), number of values, and for each value
//   agent and kind (1 byte: bit 0 agent, bit 1 checkpoint, bit 2 end of the transaction), size (1)
// then, until the input ends, damages:
//   file (1), offset (2), and the byte that is added there (1), or if headers are forged and the
//   byte is 0, a header with a valid checksum at this offset times 8:
//   transaction (1, added to the last one), number (1), bytes (4), agent (1), kind (1), last (1)

#include <algorithm>
#include <string>
#include <vector>

#include "../unit/core/store/machine.hpp"
#include "input.hpp"

namespace ovid::fuzz {
namespace {

using store_test::kFirst;
using store_test::kSecond;
using store_test::Machine;
using Values = std::vector<std::string>;  // of both agents

struct Log {
  std::vector<Values> states;  // after each transaction
  std::vector<std::string> names;
  std::vector<std::string> bytes;  // of each file

  std::vector<store::File> files() const {
    std::vector<store::File> files;
    for (std::size_t i = 0; i < names.size(); ++i) files.push_back({names[i], bytes[i]});
    return files;
  }
};

Values values_of(const store::Contents& contents) {
  Values values{"", ""};
  for (const auto& [agent, kept] : contents.agents)
    if (agent.value < 2) values[agent.value] = store_test::text_of(kept);
  return values;
}

Log written(Input& input, Machine& machine) {
  machine.start();
  Log log{{{"", ""}}, {}, {}};
  for (int left = input.byte() % 32; left > 0; --left) {
    const std::uint8_t how = input.byte();
    const store::AgentNumber agent = (how & 1) != 0 ? kSecond : kFirst;
    const std::string value(input.byte(), static_cast<char>('a' + left % 26));
    if ((how & 2) != 0)
      machine.checkpoint(value, agent);
    else
      machine.append(value, agent);
    if ((how & 4) == 0 && left > 1) continue;
    machine.sync();
    log.states.push_back(values_of(std::get<store::Contents>(store::read(machine.folder.files()))));
  }
  for (const store::File& file : machine.folder.files()) {
    log.names.push_back(file.name);
    log.bytes.emplace_back(file.bytes);
  }
  return log;
}

/// Writes a header that nobody but the store can write.
void forge(Input& input, std::string& file, std::uint64_t offset) {
  const auto decoded = store::decode_segment(file);
  const auto* const segment = std::get_if<store::SegmentHeader>(&decoded);
  if (!segment || offset + store::kValueHeaderBytes > file.size()) return;
  store::ValueHeader header;
  const store::Position position{segment->segment, segment->salt, offset};
  if (const auto old = store::decode_value(file, position)) header = *old;
  header.transaction += input.byte();
  header.number += input.byte();
  header.bytes += static_cast<std::uint32_t>(input.number(4));
  header.agent.value = input.byte();
  header.kind = static_cast<store::Kind>(input.byte() % 4);
  header.last = input.byte() % 2 == 1;
  store::encode(header, position, file.data() + offset);
}

/// Returns how often a byte was changed.
std::size_t damage(Input& input, bool forged, Log& log) {
  std::size_t changes = 0;
  while (!input.ended()) {
    std::string& file = log.bytes[input.byte() % log.bytes.size()];
    const std::uint64_t offset = input.number(2);
    const std::uint8_t added = input.byte();
    if (added == 0 && forged)
      forge(input, file, store::kValueStep * offset);
    else if (offset < file.size())
      file[offset] = static_cast<char>(file[offset] + added), ++changes;
  }
  return changes;
}

/// How many transactions came after the last one that left these values; all if none did.
std::size_t lost_after(const Values& values, const std::vector<Values>& states) {
  const auto found = std::find(states.rbegin(), states.rend(), values);
  return static_cast<std::size_t>(found - states.rbegin());
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ovid;
  fuzz::Input input(data, size);
  const bool forged = (input.byte() & 1) != 0;
  fuzz::Machine machine;
  fuzz::Log log = fuzz::written(input, machine);
  const std::size_t changes = fuzz::damage(input, forged, log);

  auto opened = store::open(store_test::kIdentity, log.files(), machine.settings, 1);
  auto* const good = std::get_if<store::Opened>(&opened);
  if (!good) {
    fuzz::check(!std::get<store::Refusal>(opened).why.empty(), "a refusal has a reason");
    return 0;
  }
  const fuzz::Values values = fuzz::values_of(good->contents);
  const auto& states = log.states;
  fuzz::check(forged || std::ranges::find(states, values) != states.end(),
              "whole transactions are found");
  // What has nothing valid behind it looks torn: the last transaction, and those before it if each
  // of them is damaged too.
  fuzz::check(forged || fuzz::lost_after(values, states) <= std::max<std::size_t>(1, changes),
              "no transaction is lost but the last ones, if all of them are damaged");

  // What was found once is found again, and the log goes on.
  fuzz::Machine next;
  for (std::size_t i = 0; i < log.names.size(); ++i)
    next.carry_out(
        {store::CreateFile{log.names[i]}, store::WriteBytes{log.names[i], 0, log.bytes[i]}});
  fuzz::check(next.carry_out(good->plan), "the plan can be carried out");
  good->log.append({9}, "new");
  next.carry_out(good->log.seal());
  good->log.done();
  const auto again = store::read(next.folder.files());
  const auto* const contents = std::get_if<store::Contents>(&again);
  fuzz::check(contents && fuzz::values_of(*contents) == values, "what was found is found again");
  fuzz::check(contents->agents.at({9}).count() > 0, "the log goes on");
  return 0;
}
