#include "core/record/reader.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "recorded.hpp"

#include "core/record/codec.hpp"

namespace ovid::test {
namespace {

using observe::Event;
using observe::RecordsSent;
using record::Closed;
using record::Entry;
using record::Missing;

RecordsSent sent(std::uint64_t first) {
  return {{3}, first, 1, 20, first};
}

/// Ten events, the first of which tells the incarnation.
Events ten_events() {
  Events events{{stamp(1, 0s), observe::IncarnationDrawn{{77}}}};
  for (std::uint64_t i = 1; i < 10; ++i) events.emplace_back(stamp(i, 1ms * i), sent(i));
  return events;
}

/// More than fit into one segment.
Events many_events() {
  Events events;
  for (std::uint64_t i = 1; i <= 20000; ++i) events.emplace_back(stamp(i, 1ms * i), sent(i));
  return events;
}

/// Each segment of a recording.
std::vector<std::string> segments_of(const Events& events) {
  std::vector<std::string> segments;
  record::Writer writer({2}, 5, [&](std::string_view each) { segments.emplace_back(each); });
  for (const auto& [at, event] : events) writer.write(at, event);
  writer.finish();
  return segments;
}

TEST(Reader, KnowsWhoseRecordingItIs) {
  const std::string bytes = recording_of(ten_events());
  const auto read = record::Run::of({{"x.ovr", bytes}});
  const auto& processes = std::get<record::Run>(read).processes();
  ASSERT_EQ(processes.size(), 1u);
  EXPECT_EQ(processes[0].node, base::NodeId{2});
  EXPECT_EQ(processes[0].nodes, 5);
  EXPECT_EQ(processes[0].incarnation, base::Incarnation{77});
  EXPECT_EQ(processes[0].began, stamp(1, 0s).wall);
}

TEST(Reader, ReadsARecordingUpToACutAtAnyByte) {
  const Events events = ten_events();
  const std::string whole = recording_of(events, true);
  std::size_t most = 0;
  for (std::size_t bytes = 1; bytes <= whole.size(); ++bytes) {
    const std::vector<Entry> entries = entries_in(whole.substr(0, bytes));
    ASSERT_GE(entries.size(), most);
    most = entries.size();
    for (std::size_t i = 0; i < std::min(most, events.size()); ++i)
      ASSERT_EQ(entries[i], (Entry{events[i].first, events[i].second}));
  }
  ASSERT_EQ(most, events.size() + 1);
  // Only the last entry is missing if the last byte is.
  EXPECT_EQ(entries_in(whole.substr(0, whole.size() - 1)).size(), events.size());
}

TEST(Reader, SeesWhetherARecordingWasClosed) {
  EXPECT_EQ(entries_in(recording_of(ten_events(), true)).back().what,
            (decltype(Entry::what)(Closed())));
  EXPECT_EQ(entries_in(recording_of(ten_events())).back().what, (decltype(Entry::what)(sent(9))));
}

TEST(Reader, NamesWhatAFileIsInstead) {
  EXPECT_EQ(complaint_about(""), "x.ovr is empty");
  EXPECT_EQ(complaint_about("<html>"), "x.ovr is not a recording");
  std::string other = recording_of(ten_events());
  other[3] = 2;
  EXPECT_EQ(complaint_about(other), "x.ovr is a recording of another version of Ovid");
  const std::string good = recording_of(ten_events());
  EXPECT_EQ(complaint_about(good + "more"),
            "x.ovr is damaged at byte " + std::to_string(good.size()));
}

TEST(Reader, SurvivesDamageAtAnyByte) {
  const std::string good = recording_of(ten_events());
  for (std::size_t at = 0; at < good.size(); ++at) {
    std::string bytes = good;
    bytes[at] = static_cast<char>(bytes[at] ^ 0x81);
    const auto read = record::Run::of({{"x.ovr", bytes}});
    const auto* run = std::get_if<record::Run>(&read);
    if (!run) continue;
    for (const record::Process& process : run->processes()) {
      record::Reader reader(process);
      std::size_t entries = 0;
      while (reader.next()) ++entries;
      ASSERT_LE(entries, 2 * ten_events().size()) << at;
    }
  }
}

TEST(Reader, TellsWhereAnEntryIsDamaged) {
  std::string bytes = recording_of(ten_events());
  bytes[bytes.size() - 1] = '\x80';  // a number that does not end
  const auto read = record::Run::of({{"x.ovr", bytes}});
  record::Reader reader(std::get<record::Run>(read).processes().front());
  std::size_t entries = 0;
  while (reader.next()) ++entries;
  EXPECT_EQ(entries, 9u);
  EXPECT_TRUE(reader.damage().starts_with("x.ovr is damaged at byte ")) << reader.damage();
}

TEST(Reader, ReadsManySegmentsAsOneRecording) {
  const Events events = many_events();
  ASSERT_GT(segments_of(events).size(), 2u);
  const std::vector<Entry> entries = entries_in(recording_of(events));
  ASSERT_EQ(entries.size(), events.size());
  EXPECT_EQ(entries.back(), (Entry{events.back().first, events.back().second}));
}

TEST(Reader, MarksWhatIsMissing) {
  std::vector<std::string> segments = segments_of(many_events());
  const std::size_t first = entries_in(segments[0]).size();
  const std::size_t second = entries_in(segments[1]).size() - 1;  // begins with a mark itself
  const std::vector<Entry> without_first = entries_in(segments[1] + segments[2]);
  EXPECT_EQ(without_first[0].what, (decltype(Entry::what)(Missing{"records_sent", first})));
  EXPECT_EQ(without_first[1].stamp.seq, first + 1);
  const std::vector<Entry> without_second = entries_in(segments[0] + segments[2]);
  EXPECT_EQ(without_second[first].what, (decltype(Entry::what)(Missing{"records_sent", second})));
}

TEST(Reader, PutsSegmentsInOrder) {
  const std::vector<std::string> segments = segments_of(many_events());
  EXPECT_EQ(entries_in(segments[2] + segments[0] + segments[1]),
            entries_in(segments[0] + segments[1] + segments[2]));
}

TEST(Reader, SkipsWhatWasReservedAndNotUsed) {
  const std::string good = recording_of(ten_events());
  const std::string reserved(5000, '\0');
  EXPECT_EQ(entries_in(good + reserved).size(), 10u);
  EXPECT_EQ(entries_in(reserved + good).size(), 10u);
}

TEST(Reader, TellsProcessesApart) {
  const std::string a = recording_of({{stamp(1, 0s), sent(1)}});
  const std::string b = recording_of({{stamp(1, 1s), sent(1)}});
  std::string other;
  record::Writer writer({1}, 5, [&](std::string_view segment) { other += segment; });
  writer.write(stamp(1, 0s), sent(1));
  writer.finish();
  const std::string joined = b + a;
  const auto read = record::Run::of({{"x.ovr", joined}, {"y.ovr", other}});
  const auto& processes = std::get<record::Run>(read).processes();
  ASSERT_EQ(processes.size(), 3u);
  EXPECT_EQ(processes[0].node, base::NodeId{1});
  EXPECT_LT(processes[1].began, processes[2].began);
}

TEST(Reader, FindsTheBrokenPromiseOfASimulation) {
  std::string bytes = recording_of(ten_events());
  record::Writer writer(record::kNobody, 5, [&](std::string_view segment) { bytes += segment; });
  writer.write_broken(observe::WallTime(3s), "node 1 has lost a record");
  writer.finish();
  const auto read = record::Run::of({{"x.ovr", bytes}});
  const auto& run = std::get<record::Run>(read);
  EXPECT_EQ(run.processes().size(), 1u);
  ASSERT_TRUE(run.verdict());
  EXPECT_EQ(run.verdict()->at, observe::WallTime(3s));
  EXPECT_EQ(run.verdict()->why, "node 1 has lost a record");
}

TEST(Reader, FindsTheInputsOfASimulation) {
  const record::Inputs inputs{"ovid sim --seeds 7", std::string(5000, 'x')};
  std::string bytes = recording_of(ten_events());
  EXPECT_FALSE(std::get<record::Run>(record::Run::of({{"x.ovr", bytes}})).inputs());
  record::Writer writer(record::kNobody, 0, [&](std::string_view segment) { bytes += segment; });
  writer.write_inputs(inputs);
  writer.finish();
  const auto read = record::Run::of({{"x.ovr", bytes}});
  EXPECT_EQ(std::get<record::Run>(read).processes().size(), 1u);
  EXPECT_EQ(std::get<record::Run>(read).inputs(), inputs);
}

TEST(Reader, ShowsKindsThatItDoesNotKnow) {
  record::Schema theirs{{"new_kind",
                         {{"peer", record::Type::Count},
                          {"late_ms", record::Type::Duration},
                          {"state", record::Type::Choice, false, {"up", "down"}},
                          {"what", record::Type::Text, true}}}};
  std::string bytes = record::encode({1, {2}, 5, {}, {}, {}, {}}, record::encode(theirs), 0);
  std::string entry{0, 0};  // kind 0, no time has passed
  for (const std::uint64_t number :
       {std::uint64_t{4}, record::folded(1'500'000), std::uint64_t{1}, std::uint64_t{0}})
    record::append_number(entry, number);
  record::append_text(bytes, entry);
  record::set_size(bytes);
  const std::vector<Entry> entries = entries_in(bytes);
  ASSERT_EQ(entries.size(), 1u);
  EXPECT_EQ(std::get<record::Unknown>(entries[0].what),
            (record::Unknown{
                "new_kind", {{"peer", "4"}, {"late_ms", "1.5"}, {"state", "down"}, {"what", ""}}}));
}

}  // namespace
}  // namespace ovid::test
