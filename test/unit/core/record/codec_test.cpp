// Every kind of event comes back from a recording as it was.

#include "core/record/codec.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "recorded.hpp"

namespace ovid::test {
namespace {

using observe::Event;

/// Gives each field a value of its own, which is not that of a new event.
class Fill {
 public:
  template <typename T>
  void operator()(std::string_view, const T& member) {
    set(const_cast<T&>(member));
  }

 private:
  template <typename T>
  void set(T& value) {
    ++next_;
    if constexpr (std::is_enum_v<T>)
      value = static_cast<T>(1);
    else if constexpr (requires { value.value; })
      value = T{static_cast<decltype(T::value)>(next_ * 251)};
    else if constexpr (std::is_same_v<T, std::int64_t>)
      value = -next_;
    else
      value = static_cast<T>(next_);
  }
  void set(base::Duration& value) { value = base::Duration(-++next_ * 1'000'000); }
  void set(std::string& value) { value = "text " + std::to_string(++next_); }
  void set(std::vector<observe::NotReached::Peer>& value) {
    value = {{{7}, "10.0.0.1:3007", "refused"}, {{8}, "", "timed out"}};
  }
  template <typename T>
  void set(std::optional<T>& value) {
    set(value.emplace());
  }

  int next_ = 0;
};

template <std::size_t... Index>
std::vector<Event> one_of_each(std::index_sequence<Index...>) {
  std::vector<Event> all{Event(std::in_place_index<Index>)...};
  for (Event& event : all)
    std::visit(
        [](auto& e) {
          Fill fill;
          e.fields(fill);
        },
        event);
  return all;
}

Events stamped(const std::vector<Event>& events) {
  Events all;
  for (const Event& event : events) all.emplace_back(stamp(1, 1ms * all.size()), event);
  return all;
}

void expect_read_back(const Events& events) {
  const std::vector<record::Entry> entries = entries_in(recording_of(events));
  ASSERT_EQ(entries.size(), events.size());
  for (std::size_t i = 0; i < events.size(); ++i)
    EXPECT_EQ(entries[i], (record::Entry{events[i].first, events[i].second}))
        << name_of(events[i].second);
}

TEST(Codec, GivesBackEveryKindOfEvent) {
  expect_read_back(stamped(one_of_each(std::make_index_sequence<record::kEventKinds>())));
}

TEST(Codec, GivesBackEventsWithoutValues) {
  expect_read_back({{stamp(1, 0s), observe::Dropped{}},
                    {stamp(1, 0s), observe::SocketEvent{}},
                    {stamp(1, 0s), observe::NotReached{}}});
}

TEST(Codec, GivesBackTheLevelOfANote) {
  expect_read_back({{stamp(1, 0s), observe::AgentNote{"a", base::Severity::Warning, "b"}}});
}

TEST(Codec, CutsALongTextOff) {
  const observe::LineRead line{{7}, std::string(record::kTextBytesMax + 1, 'x')};
  const auto entries = entries_in(recording_of({{stamp(1, 0s), line}}));
  ASSERT_EQ(entries.size(), 1u);
  EXPECT_EQ(std::get<observe::LineRead>(std::get<Event>(entries[0].what)).text,
            std::string(record::kTextBytesMax, 'x') + "...");
}

TEST(Codec, NeedsFewBytesForEventsOfRecords) {
  Events events;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    const auto at = [&](base::Duration more) { return stamp(i, 200us * i + more); };
    const std::uint64_t record = 1'000'000 + i;
    events.emplace_back(at(0us), observe::RecordsOffered{{3}, record, 1});
    events.emplace_back(at(1us), observe::RecordsSent{{3}, record, 1, 100, record});
    events.emplace_back(at(100us), observe::RecordsDelivered{{3}, record, 1, record});
    events.emplace_back(at(101us), observe::RecordsAcknowledged{{3}, record, record});
  }
  EXPECT_LT(recording_of(events).size(), 15 * events.size());
}

}  // namespace
}  // namespace ovid::test
