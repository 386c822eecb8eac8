#include "platform/zeromq/accepted_peers.hpp"

#include <gtest/gtest.h>

namespace ovid::net {
namespace {

constexpr int kDescriptor = 7;
const KnownPeer kOld{{1}, {0xa}, {0xb}};
const KnownPeer kNew{{2}, {0xc}, {0xd}};

TEST(AcceptedPeers, AMessageNamesAConnectionOnceTheSocketWasEmpty) {
  AcceptedPeers peers;
  peers.accepted(kDescriptor);
  EXPECT_FALSE(peers.is_open_question(kDescriptor)) << "the message may be an old one";
  peers.emptied();
  ASSERT_TRUE(peers.is_open_question(kDescriptor));
  peers.name(kDescriptor, kOld);
  EXPECT_EQ(peers.find(kDescriptor), kOld);
  EXPECT_FALSE(peers.is_open_question(kDescriptor));
}

TEST(AcceptedPeers, AnotherConnectionWithTheSameDescriptorIsNotNamedByOldMessages) {
  AcceptedPeers peers;
  peers.accepted(kDescriptor);
  peers.emptied();
  peers.name(kDescriptor, kOld);
  peers.closed(kDescriptor);
  peers.emptied();
  EXPECT_FALSE(peers.is_open_question(kDescriptor)) << "it is nobody's";
  EXPECT_EQ(peers.find(kDescriptor), std::nullopt);
  peers.accepted(kDescriptor);
  EXPECT_FALSE(peers.is_open_question(kDescriptor)) << "messages of the old one may be left";
  peers.emptied();
  ASSERT_TRUE(peers.is_open_question(kDescriptor));
  peers.name(kDescriptor, kNew);
  EXPECT_EQ(peers.find(kDescriptor), kNew);
}

TEST(AcceptedPeers, AConnectionOfBeforeIsNamedToo) {
  AcceptedPeers peers;
  EXPECT_FALSE(peers.is_open_question(kDescriptor));
  peers.emptied();
  EXPECT_TRUE(peers.is_open_question(kDescriptor));
}

}  // namespace
}  // namespace ovid::net
