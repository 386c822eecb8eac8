#include "bench/contenders.hpp"

#include "bench/bare_rate.hpp"
#include "bench/grid_rate.hpp"
#include "bench/mesh_library.hpp"
#include "bench/nats_rate.hpp"
#include "bench/nng_baseline.hpp"
#include "bench/tcp_fan_out.hpp"
#include "bench/tcp_mesh.hpp"

namespace ovid::bench {
namespace {

Contender bare(const char* name, Bare how, Sessions sessions) {
  return {name, [=](const Load& load) { return bare_rate(how, load, sessions); }};
}

std::vector<Contender> plain_libzmq(Sessions sessions) {
  return {bare("bare, copied", Bare::Copy, sessions), bare("bare, shared", Bare::Shared, sessions)};
}

}  // namespace

std::vector<Contender> library_contenders(Sessions sessions) {
  std::vector<Contender> all = plain_libzmq(sessions);
  if (has_nng()) all.push_back({kNng, [=](const Load& load) { return nng_rate(load, sessions); }});
  all.push_back({kOvid, [=](const Load& load) { return library_rate(load, sessions); }});
  return all;
}

std::vector<Contender> contenders(const Choice& choice) {
  const Sessions sessions = choice.sessions;
  std::vector<Contender> all = plain_libzmq(sessions);
  const auto grid = [&](const char* name, const Starter& starter) {
    all.push_back({name, [=](const Load& load) { return grid_rate(starter, load); }});
  };
  all.push_back(bare("bare, kept", Bare::Kept, sessions));
  all.push_back(
      {"TCP fan-out", [=](const Load& load) { return tcp_fan_out_rate(load, sessions); }});
  grid("TCP mesh", tcp_mesh(sessions));
  if (!choice.nats.empty())
    all.push_back({kNats, [sessions, program = choice.nats](const Load& load) {
                     return nats_rate(program, load, sessions);
                   }});
  grid(kOvid, nodes_of(choice.program, sessions));
  if (choice.against.empty()) return all;
  grid("the other", nodes_of(choice.against, sessions));
  // How far apart two runs of one program are.
  grid("ovid again", nodes_of(choice.program, sessions));
  return all;
}

}  // namespace ovid::bench
