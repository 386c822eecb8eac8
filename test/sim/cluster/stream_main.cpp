// `ovid` with the kinds of agents that only the campaigns use.

#include "../../unit/replication/cluster/version_kinds.hpp"
#include "auction_kinds.hpp"
#include "bank_kinds.hpp"
#include "stream_kinds.hpp"

#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  ovid::app::AgentKinds kinds = ovid::test::stream::kinds();
  ovid::test::versions::add_kinds(kinds);
  ovid::test::bank::add_kinds(kinds);
  ovid::test::auction::add_kinds(kinds);
  return ovid::app::program(argc, argv, kinds);
}
