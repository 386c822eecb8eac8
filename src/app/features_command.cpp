#include "app/features_command.hpp"

#include <fmt/format.h>

#include "agents/kvs/script.hpp"
#include "platform/web/page_server.hpp"
#include "platform/zeromq/curve.hpp"
#include "replication/config/kind_loader.hpp"
#include "runtime/gateways/http/parser.hpp"
#include "runtime/gateways/tls.hpp"

namespace ovid::app {
namespace {

#ifdef OVID_HAS_LIBEDIT
constexpr bool kHasLibedit = true;
#else
constexpr bool kHasLibedit = false;
#endif

#ifdef OVID_HAS_NCURSES
constexpr bool kHasNcurses = true;
#else
constexpr bool kHasNcurses = false;
#endif

#ifdef OVID_HAS_PROMETHEUS
constexpr bool kHasPrometheus = true;
#else
constexpr bool kHasPrometheus = false;
#endif

#ifdef OVID_HAS_ZLIB
constexpr bool kHasZlib = true;
#else
constexpr bool kHasZlib = false;
#endif

struct Feature {
  const char* name;
  bool is_available;
  const char* provides;
  const char* needs;
};

}  // namespace

std::string feature_table(const AgentKinds& kinds) {
  const std::optional<std::string>& obstacle = agents::script_obstacle();
  const std::string lua = "Lua 5.1 and cjson; " + obstacle.value_or("");
  std::string table;
  for (const auto& [name, is_available, provides, needs] : {
           Feature{"scripts", !obstacle, "Lua scripts in the store", lua.c_str()},
           Feature{"line-editing", kHasLibedit, "line editing in ovid chat", "libedit"},
           Feature{"top", kHasNcurses, "the live screen of ovid top", "ncurses"},
           Feature{"metrics", kHasPrometheus, "the exporter, ovid metrics", "prometheus-cpp"},
           Feature{"stepper", web::can_serve(), "the pages of ovid explore and status --serve",
                   "cpp-httplib"},
           Feature{"compression", kHasZlib, "the HTML pages of ovid draw", "zlib"},
           Feature{"http", gateways::http::is_supported(), "the HTTP gateway", "Boost.Beast"},
           Feature{"tls", gateways::has_tls(), "TLS for Redis and HTTP clients", "OpenSSL"},
           Feature{"curve", net::has_curve(), "authentication and encryption",
                   "a libzmq with CURVE"},
           Feature{"python", loader_of(kinds, "python:") != nullptr, "agents in Python",
                   "pybind11 and Python 3.11 or later"},
       })
    table += is_available ? fmt::format("{:<13} yes  {}\n", name, provides)
                          : fmt::format("{:<13} no   needs {}\n", name, needs);
  return table;
}

}  // namespace ovid::app
