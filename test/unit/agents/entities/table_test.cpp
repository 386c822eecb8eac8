#include "core/table/table.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>

#include <gtest/gtest.h>

namespace ovid::table {
namespace {

Table filled_table() {
  Table table;
  for (std::uint16_t slot = 0; slot < 300; ++slot)
    for (const Space space : {Space{0}, Space{3}})
      table.put(prefix_of(space, slot) + "key", std::to_string(slot));
  return table;
}

TEST(Table, ACopyDoesNotSeeLaterChanges) {
  Table table = filled_table();
  const Table copy = table;
  table.put(prefix_of(0, 7) + "key", "new");
  table.put(prefix_of(0, 8) + "key", std::nullopt);
  EXPECT_EQ(copy.find(prefix_of(0, 7) + "key"), "7");
  EXPECT_EQ(copy.find(prefix_of(0, 8) + "key"), "8");
  EXPECT_EQ(table.find(prefix_of(0, 7) + "key"), "new");
  EXPECT_EQ(table.find(prefix_of(0, 8) + "key"), std::nullopt);
  EXPECT_EQ(table.find(prefix_of(0, 7) + "ke"), std::nullopt);
}

TEST(Table, AMoveTakesTheSlotsOfEverySpaceWithTheirUsage) {
  Table source = filled_table();
  const std::size_t bytes = source.bytes();
  Table target;
  for (const base::Bytes& page : source.export_slots({250, agent::kHashSlots}))
    target.merge(page.view());
  source.drop({250, agent::kHashSlots});
  EXPECT_EQ(source.usage(3).entries, 250U);
  EXPECT_EQ(target.usage(3).entries, 50U);
  EXPECT_EQ(source.bytes() + target.bytes(), bytes);
  EXPECT_EQ(target.usage(0).bytes + target.usage(3).bytes, target.bytes());
  EXPECT_EQ(target.find(prefix_of(3, 256) + "key"), "256");
}

TEST(Table, LoadsItsPagesOnlyInOrder) {
  base::Rope pages = filled_table().pages();
  EXPECT_EQ(Table(pages).usage(0).entries, 300U);
  std::ranges::reverse(pages);
  EXPECT_THROW(Table{pages}, std::runtime_error);
}

}  // namespace
}  // namespace ovid::table
