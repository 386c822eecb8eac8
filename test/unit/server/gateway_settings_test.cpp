// A grid accepts no service file that a box of its level may be unable to read.

#include "server/service/gateway_settings.hpp"

#include <gtest/gtest.h>

namespace ovid::app {
namespace {

TEST(GatewaySettings, TlsAndAnnouncedAddressesNeedLevel3) {
  config::Configuration plain;
  plain.gateways.emplace_back();
  EXPECT_EQ(file_objection({plain}, 2), "");
  config::Configuration with_tls = plain, announced = plain;
  with_tls.gateways[0].tls_cert_file = "redis.crt";
  announced.gateways[0].announce["a"];
  for (const config::Configuration& file : {with_tls, announced}) {
    EXPECT_TRUE(file_objection({file}, 2).ends_with("`ovid upgrade`"));
    EXPECT_EQ(file_objection({file}, 3), "");
  }
}

TEST(GatewaySettings, HttpNeedsLevel4) {
  config::Configuration file;
  file.gateways.emplace_back().protocol = "http";
  EXPECT_NE(file_objection({file}, 3).find("HTTP needs level 4"), std::string::npos);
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
