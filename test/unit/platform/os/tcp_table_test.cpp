#include "platform/os/tcp_table.hpp"

#include <bit>
#include <sstream>

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

constexpr const char* kHead =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout "
    "inode\n";

std::vector<TcpSocket> table_of(const std::string& text) {
  std::istringstream lines(text);
  return read_tcp_table(lines);
}

class TcpTable : public testing::Test {
 protected:
  void SetUp() override {
    if (std::endian::native != std::endian::little)
      GTEST_SKIP() << "the lines are of such machines";
  }
};

TEST_F(TcpTable, IsReadAsTheKernelWritesIt) {
  const auto table = table_of(
      std::string(kHead) +
      "   0: 0100007F:0BB8 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 "
      "4711 1 0000000000000000 100 0 0 10 0\n"
      "   1: 0100007F:9C40 0200007F:0BB9 01 00000000:00000000 00:00000000 00000000     0        0 "
      "4712 1 0000000000000000 20 4 30 10 -1\n"
      "   2: 0100007F:9C41 0200007F:0BB9 06 00000000:00000000 00:00000000 00000000     0        0 "
      "0 3 0000000000000000\n");
  using State = TcpSocket::State;
  EXPECT_EQ(table, (std::vector<TcpSocket>{
                       {{"127.0.0.1", 3000}, {"0.0.0.0", 0}, State::Listens, 1000, 4711},
                       {{"127.0.0.1", 40000}, {"127.0.0.2", 3001}, State::Connected, 0, 4712},
                       {{"127.0.0.1", 40001}, {"127.0.0.2", 3001}, State::Other, 0, 0}}));
}

TEST_F(TcpTable, WritesAddressesAsUsual) {
  const std::string zeros(32, '0');
  const std::string rest = " 00000000:00000000 00:00000000 00000000 0 0 7 1\n";
  const auto table = table_of(
      "0: " + zeros + ":0BB8 " + zeros + ":0000 0A" + rest +  // ::
      "1: 0000000000000000FFFF00000100007F:0BB9 0000000000000000FFFF00000100007F:9C40 01" + rest +
      "2: 00000000000000000000000001000000:0BBA " + zeros + ":0000 0A" + rest);  // ::1
  ASSERT_EQ(table.size(), 3u);
  EXPECT_EQ(table[0].here, (net::Address{"::", 3000}));
  EXPECT_EQ(table[1].here, (net::Address{"127.0.0.1", 3001}));
  EXPECT_EQ(table[2].here, (net::Address{"::1", 3002}));
}

TEST_F(TcpTable, LeavesOutWhatItCannotRead) {
  EXPECT_TRUE(table_of("").empty());
  EXPECT_TRUE(table_of(kHead).empty());
  EXPECT_TRUE(table_of("0: x:1 y:2 0A 0 0 0 0 0 1\n0: 01:1 02:2 0A 0 0 0 0 0 1\n0:\n").empty());
}

TEST(ListenerAt, PrefersTheSocketOfTheAddressToThatOfAllAddresses) {
  const auto listens = [](const char* host, int port, std::uint64_t inode) {
    return TcpSocket{{host, port}, {}, TcpSocket::State::Listens, 0, inode};
  };
  const std::vector<TcpSocket> table{{{"127.0.0.1", 3000}, {}, TcpSocket::State::Connected, 0, 1},
                                     listens("0.0.0.0", 3000, 2),
                                     listens("127.0.0.1", 3000, 3),
                                     listens("127.0.0.1", 3001, 4),
                                     listens("::", 3002, 5)};
  EXPECT_EQ(listener_at(table, {"127.0.0.1", 3000})->inode, 3u);
  EXPECT_EQ(listener_at(table, {"127.0.0.2", 3000})->inode, 2u);
  EXPECT_EQ(listener_at(table, {"127.0.0.2", 3001}), nullptr);
  EXPECT_EQ(listener_at(table, {"127.0.0.2", 3002})->inode, 5u);
  EXPECT_EQ(listener_at(table, {"::1", 3002})->inode, 5u);
  EXPECT_EQ(listener_at(table, {"::1", 3000}), nullptr);
}

}  // namespace
}  // namespace ovid::app
