// A grid accepts no service file that a box of its level may be unable to read.

#include "runtime/server/service/gateway_settings.hpp"

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

TEST(GatewaySettings, TheSentinelSeesWhichBoxesCanServe) {
  config::Gateway gateway;
  gateway.to = "kv";
  gateway.listen = {{"a", {"a", 1}}, {"b", {"b", 1}}};
  cluster::Layout layout;
  layout.spec.boxes = {{"a", 1}, {"b", 2}, {"c", 3}};
  layout.groups[1] = {.agent = "kv", .boxes = {1, 2, 3}, .slots = {agent::SlotRange{}}};
  cluster::Reports up;
  up[1].replicas[1] = up[2].replicas[1] = {};
  const auto view = [&] { return sentinel_view(gateway, {}, layout, up); };
  EXPECT_FALSE(view().misses_leader) << "an election is under way";
  up[2].replicas[1].follows = true;
  EXPECT_TRUE(view().misses_leader);
  up[3].replicas[1].leads = true;
  EXPECT_FALSE(view().misses_leader);
  EXPECT_FALSE(view().members.at(0).follows);
  EXPECT_TRUE(view().members.at(1).follows);
  EXPECT_TRUE(view().members.at(1).is_up);
  up[2].stopping = true;
  EXPECT_FALSE(view().members.at(1).is_up);
}

TEST(GatewaySettings, TlsAndAnnouncedAddressesNeedLevel3) {
  config::Configuration plain;
  plain.text = "[gateways.redis]\nprotocol = 'resp'\n";
  EXPECT_EQ(file_objection({plain}, 2), "");
  config::Configuration with_tls = plain, announced = plain;
  with_tls.text += "tls_cert_file = 'redis.crt'";
  announced.text += "announce.a = 'alpha:6379'";
  for (const config::Configuration& file : {with_tls, announced}) {
    EXPECT_TRUE(file_objection({file}, 2).ends_with("`ovid upgrade` first"));
    EXPECT_EQ(file_objection({file}, 3), "");
  }
}

TEST(GatewaySettings, HttpNeedsLevel4) {
  config::Configuration file;
  file.text = "[gateways.web]\nprotocol = 'http'";
  EXPECT_NE(file_objection({file}, 3).find("gateway web: HTTP needs level 4"), std::string::npos);
  EXPECT_EQ(file_objection({file}, 4), "");
}

TEST(GatewaySettings, AnEnvironmentNeedsLevel5) {
  config::Configuration file;
  file.text = "[environment]";
  EXPECT_NE(file_objection({file}, 4).find("`environment` needs level 5"), std::string::npos);
  EXPECT_EQ(file_objection({file}, 5), "");
}

}  // namespace
}  // namespace ovid::app
