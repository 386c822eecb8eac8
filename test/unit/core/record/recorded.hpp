#pragma once
// Small recordings in memory, and what is read from them.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "core/record/reader.hpp"
#include "core/record/writer.hpp"

namespace ovid::test {

using namespace std::chrono_literals;

/// So long after the beginning of a recording.
inline observe::Stamp stamp(std::uint64_t seq, base::Duration since) {
  return {seq, base::Time(1000s + since), observe::WallTime(1'700'000'000s + since)};
}

using Events = std::vector<std::pair<observe::Stamp, observe::Event>>;

/// A recording of node 2 of 5.
inline std::string recording_of(const Events& events, bool closed = false) {
  std::string bytes;
  record::Writer writer({2}, 5, [&](std::string_view segment) { bytes += segment; });
  for (const auto& [at, event] : events) writer.write(at, event);
  if (closed) writer.close();
  writer.finish();
  return bytes;
}

inline std::vector<record::Entry> entries_of(const record::Process& process) {
  std::vector<record::Entry> all;
  record::Reader reader(process);
  while (auto entry = reader.next()) all.push_back(*std::move(entry));
  EXPECT_EQ(reader.damage(), "");
  return all;
}

/// All of the first process; none if there is no process.
inline std::vector<record::Entry> entries_in(std::string_view bytes) {
  const auto read = record::Run::of({{"x.ovr", bytes}});
  const auto* run = std::get_if<record::Run>(&read);
  if (!run) ADD_FAILURE() << std::get<std::string>(read);
  if (!run || run->processes().empty()) return {};
  return entries_of(run->processes().front());
}

/// Empty if the file is a recording.
inline std::string complaint_about(std::string_view bytes) {
  const auto read = record::Run::of({{"x.ovr", bytes}});
  const auto* wrong = std::get_if<std::string>(&read);
  return wrong ? *wrong : "";
}

}  // namespace ovid::test
