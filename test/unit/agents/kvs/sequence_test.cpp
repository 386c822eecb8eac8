#include "core/table/sequence.hpp"

#include <algorithm>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::table {
namespace {

using Model = std::vector<std::pair<std::string, std::string>>;

Model entries_of(const Sequence& sequence, std::size_t first, std::size_t end, bool reverse) {
  Model entries;
  sequence.visit(first, end, reverse, [&](Sequence::Entry entry) {
    entries.emplace_back(entry.key, entry.value);
    return true;
  });
  if (reverse) std::ranges::reverse(entries);
  return entries;
}

base::Rope pages_of(const Sequence& sequence) {
  return sequence.stream().take_all();
}

Sequence reloaded(const Sequence& sequence) {
  Sequence copy;
  for (const base::Bytes& page : pages_of(sequence)) copy.load_page(page.view());
  return copy;
}

Sequence numbers_below(std::size_t count) {
  Sequence sequence;
  for (std::size_t i = 0; i < count; ++i) sequence.insert(i, {"", std::to_string(i)});
  return sequence;
}

/// Applies one edit, which keeps the keys in order, to the model and to both sequences.
void edit_randomly(std::mt19937& random, bool grows, Model& model, Sequence& one, Sequence& two) {
  const std::string key = (random() % 2 ? "a long prefix " : "") + std::to_string(random() % 9000);
  const std::string value(random() % (random() % 20 == 0 ? 3000 : 200), key.back());
  const auto place = std::ranges::lower_bound(model, key, {}, &Model::value_type::first);
  const auto rank = static_cast<std::size_t>(place - model.begin());
  ASSERT_EQ(one.lower_bound(key), rank);
  if (random() % 10 < (grows ? 1U : 7U)) {
    const std::size_t count = std::min<std::size_t>(model.size() - rank, random() % 8);
    model.erase(place, place + static_cast<std::ptrdiff_t>(count));
    for (Sequence* each : {&one, &two}) each->erase(rank, rank + count);
  } else if (place != model.end() && place->first == key) {
    place->second = value;
    for (Sequence* each : {&one, &two}) each->replace(rank, {each->at(rank).key, value});
  } else {
    model.emplace(place, key, value);
    for (Sequence* each : {&one, &two}) each->insert(rank, {key, value});
  }
}

TEST(Sequence, AgreesWithAVectorWhileCopiesStayUnchangedAndReloadsKeepTheSamePages) {
  std::mt19937 random(1);
  Model model;
  Sequence sequence;
  Sequence restarted;
  for (int round = 0; round < 40; ++round) {
    const Sequence copy = sequence;
    const Model before = model;
    for (int i = 0; i < 300; ++i)
      edit_randomly(random, round % 30 < 20, model, sequence, restarted);
    ASSERT_EQ(entries_of(copy, 0, copy.size(), false), before);
    ASSERT_EQ(entries_of(sequence, 0, sequence.size(), round % 2 == 0), model);
    ASSERT_EQ(entries_of(sequence, model.size() / 3, model.size() / 2, round % 2 == 1),
              Model(model.begin() + std::ssize(model) / 3, model.begin() + std::ssize(model) / 2));
    ASSERT_TRUE(pages_of(sequence) == pages_of(restarted));
    restarted = reloaded(restarted);
    ASSERT_EQ(sequence.bytes(), restarted.bytes());
  }
  sequence.erase(0, sequence.size());
  EXPECT_EQ(sequence.bytes(), 0U);
  EXPECT_TRUE(pages_of(sequence).empty());
}

TEST(Sequence, AnEditCopiesOnlyThePageThatItTouches) {
  const Sequence before = numbers_below(20'000);
  Sequence after = before;
  after.replace(10'000, {"", "other"});
  std::set<const char*> shared;
  for (const base::Bytes& page : pages_of(before)) shared.insert(page.view().data());
  EXPECT_EQ(std::ranges::count_if(
                pages_of(after),
                [&](const base::Bytes& page) { return !shared.contains(page.view().data()); }),
            1);
}

TEST(Sequence, PagesAreJoinedAsEntriesAreErased) {
  Sequence sequence = numbers_below(20'000);
  for (std::size_t rank = 1; rank <= 200; ++rank) sequence.erase(rank, rank + 99);
  EXPECT_EQ(sequence.at(199).value, "19900");
  EXPECT_LE(pages_of(sequence).size(), 6U);
}

TEST(Sequence, ErasingALongRangeLeavesTheOtherEntriesAndAllCopiesIntact) {
  std::mt19937 random(1);
  Sequence whole;
  for (std::size_t i = 0; i < 3000; ++i)
    whole.insert(random() % (i + 1), {std::to_string(i), std::string(random() % 400, 'x')});
  const Model all = entries_of(whole, 0, whole.size(), false);
  for (int round = 0; round < 20; ++round) {
    Model model = all;
    for (Sequence one = whole, two = reloaded(whole); one.size() > 0;) {
      const std::size_t first = random() % 4 == 0 ? 0 : random() % one.size();
      const std::size_t end = std::min(one.size(), first + 1 + random() % one.size());
      model.erase(model.begin() + static_cast<std::ptrdiff_t>(first),
                  model.begin() + static_cast<std::ptrdiff_t>(end));
      for (Sequence* each : {&one, &two}) each->erase(first, end);
      ASSERT_TRUE(entries_of(one, 0, one.size(), false) == model);
      ASSERT_TRUE(pages_of(one) == pages_of(two));
      ASSERT_EQ(one.bytes(), reloaded(one).bytes());
    }
  }
}

TEST(Sequence, AMalformedPageIsRefusedWithoutEffect) {
  Sequence sequence = numbers_below(3);
  for (const char* page : {"", "\2", "\3\1\1ab", "\2\1", "\2\1\1a", "\2\1\1ab\200",
                           "\2\377\377\377\377\377\377\377\377\377\377\1\1"})
    EXPECT_THROW(sequence.load_page(page), std::runtime_error);
  EXPECT_EQ(sequence.bytes(), numbers_below(3).bytes());
  EXPECT_EQ(sequence.size(), 3U);
}

}  // namespace
}  // namespace ovid::table
