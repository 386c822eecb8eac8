#include "sdk/mesh/membership/membership.hpp"

#include <gtest/gtest.h>

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

class MeshMembership : public testing::Test {
 protected:
  static View view(int id, const std::string& address, Rank rank = Rank::Member) {
    return {.id = id, .address = address, .rank = rank};
  }
  Membership::Turn after(base::Duration duration) { return membership_.end_turn(now_ += duration); }
  void join(int id, const std::string& address) {
    ASSERT_TRUE(membership_.greeted(now_, id, {.address = address}));
    membership_.peer_up(id);
  }

  base::Time now_ = base::Time{} + 1h;
  Membership membership_{{view(7, "here:7"), {"seed:1"}, [](const std::string& address) {
                            return address.starts_with("here");
                          }}};
};

TEST_F(MeshMembership, SeedsAreAskedEverySecondUntilAPeerIsUp) {
  EXPECT_EQ(after(0s).to_ask, std::vector<std::string>{"seed:1"});
  membership_.request_failed("seed:1", "connection refused");
  const Membership::Turn second = after(1s);
  EXPECT_EQ(second.to_ask.size(), 1);
  EXPECT_EQ(second.warnings, std::vector<std::string>{"seed seed:1: connection refused"});
  membership_.handle_reply(now_, "seed:1", encode(view(1, "seed:1")));
  join(1, "seed:1");
  EXPECT_TRUE(after(4s).to_ask.empty());
  EXPECT_EQ(after(1s).to_ask.size(), 1);
}

TEST_F(MeshMembership, AReplyListsOnlyMembersThatAreUp) {
  join(1, "a:1");
  join(2, "b:1");
  membership_.peer_down(now_, 2);
  const View reply = decode_view(membership_.handle_request(now_, encode(view(3, "c:1")))).value();
  EXPECT_EQ(reply.up, (std::map<int, std::string>{{1, "a:1"}}));
}

TEST_F(MeshMembership, TimeoutsFollowTheMembersOnThisMachine) {
  join(1, "here:1");
  join(2, "there:1");
  EXPECT_EQ(after(0s).announcement.value().nodes_here, 2);
  membership_.peer_down(now_, 1);
  EXPECT_FALSE(after(59s).members);
  EXPECT_EQ(after(1s).announcement.value().nodes_here, 1);
}

TEST_F(MeshMembership, ANewcomerOutlastsAStaleListingOfItsIdButNotALiveRival) {
  View seed = view(1, "seed:1");
  seed.up[7] = "there:7";
  after(0s);
  membership_.handle_reply(now_, "seed:1", encode(seed));
  const Membership::Turn turn = after(1ms);
  EXPECT_EQ(turn.to_ask, std::vector<std::string>{"there:7"});
  EXPECT_FALSE(turn.members);
  membership_.request_failed("there:7", "connection refused");
  EXPECT_EQ(after(1ms).failure, "");
  membership_.handle_reply(now_, "there:7", encode(view(7, "there:7", Rank::Seed)));
  EXPECT_EQ(after(1ms).failure, "the id 7 belongs to a live member at there:7; choose another id");
}

TEST_F(MeshMembership, ANodeOfAnotherGridIsNeitherAdmittedNorARival) {
  after(0s);
  View other = view(7, "a:1");
  other.grid = "other";
  membership_.handle_request(now_, encode(other));
  const Membership::Turn turn = after(1ms);
  EXPECT_TRUE(turn.failure.empty() && !turn.members);
  EXPECT_EQ(turn.warnings.size(), 1);
}

TEST_F(MeshMembership, MalformedViewsAndTermsAreRefusedAndLaterFieldsIgnored) {
  View valid = view(999, "[::1]:3000");
  valid.up = {{0, "a:1"}, {5, "b:2"}};
  const std::string text = encode(valid);
  EXPECT_EQ(decode_view(text + " 7 later"), valid);
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_EQ(membership_.handle_request(now_, text.substr(0, size)), "") << size;
  for (const View& bad : {view(1000, "a:1"), view(1, "a b:1"), view(1, std::string(300, ':'))})
    EXPECT_FALSE(decode_view(encode(bad)));
  EXPECT_FALSE(membership_.greeted(now_, 1, {.address = "no port"}));

  const wire::Terms terms{600ms, 5, "a:1", Membership::Ids().set(2).set(999), true, 0};
  EXPECT_EQ(wire::decode_terms(wire::encode(terms) + " later=1"), terms);
  for (const std::string& bad :
       {std::string("hello"), std::string("terms silence_ms=60001"), std::string("terms up=g"),
        std::string("terms last_record=-1"), "terms up=" + std::string(251, '1')})
    EXPECT_FALSE(wire::decode_terms(bad)) << bad;
}

}  // namespace
}  // namespace ovid::mesh
